// The machine's clocks and its randomness.
#ifndef SK_HOST_CLOCK_H
#define SK_HOST_CLOCK_H

#include <stdbool.h>
#include <stddef.h>
#include "base/time.h"

sk_ns sk_clock_boot(void);           // since the machine's boot, suspends included; never back
uint64_t sk_clock_wall_us(void);     // UTC since 1970, whatever this machine believes
bool sk_clock_is_synchronised(void); // a time server has lately set that
// Bytes from getrandom. Blocks only until the kernel's generator is initialised; exits with a message on failure.
void sk_random_bytes(void *out, size_t size);
uint64_t sk_random_u64(void);
size_t sk_memory_rss(void);     // resident bytes of this process; 0: unknown
sk_cpu_time sk_clock_cpu(void); // of all threads of this process

// The same, as of the kernel's last tick, and so mostly without a system call. Starts zeroed.
typedef struct sk_cpu_clock {
    sk_ns tick;
    sk_cpu_time used;
} sk_cpu_clock;
sk_cpu_time sk_cpu_clock_read(sk_cpu_clock *clock);

#endif
