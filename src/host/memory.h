// libuv's memory comes from base/alloc.h: where libuv would abort for want of it, the process ends with status 71 and
// its line, as everywhere else. The allocator is the process's: set once, before anything else of libuv.
#ifndef SK_HOST_MEMORY_H
#define SK_HOST_MEMORY_H

#include <stdint.h>

void sk_host_own_memory(void);
// Bytes that this process may come to use: the least of the machine's memory, of what its cgroup and those above it are
// given, and of its own limits.
uint64_t sk_host_memory_total(void);

#endif
