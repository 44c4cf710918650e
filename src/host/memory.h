// Makes libuv allocate through base/alloc.h, so that running out of memory exits with status 71 instead of aborting.
// Call once, before any other use of libuv.
#ifndef SK_HOST_MEMORY_H
#define SK_HOST_MEMORY_H

#include <stdint.h>

void sk_host_own_memory(void);
// The memory available to this process: the minimum of physical memory, its cgroup limits and its resource limits.
uint64_t sk_host_memory_total(void);
// The least limit of the cgroups that the file `list` names, as /proc/self/cgroup does. UINT64_MAX: none.
uint64_t sk_host_cgroup_memory(const char *list, const char *mount);
// What this process could still take under the same limits, with free swap and the page cache that can be dropped.
// The folders are like /proc and /sys/fs/cgroup. A limit whose use cannot be read does not count. UINT64_MAX: unknown.
uint64_t sk_host_memory_free(const char *proc, const char *mount);
// Drops the read-only pages of the program and its libraries from the resident set. Those that are used again come back
// from the page cache.
void sk_host_release_code(void);

#endif
