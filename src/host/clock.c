#include "host/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/timex.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"

enum { EXIT_NO_ENTROPY = 71 }; // EX_OSERR of sysexits.h

sk_ns sk_clock_boot(void)
{
    struct timespec now;
    int error = clock_gettime(CLOCK_BOOTTIME, &now);
    SK_ASSERT(error == 0);
    return (sk_ns)now.tv_sec * SK_S + (sk_ns)now.tv_nsec;
}

uint64_t sk_clock_wall_us(void)
{
    struct timespec now;
    int error = clock_gettime(CLOCK_REALTIME, &now);
    SK_ASSERT(error == 0);
    return now.tv_sec < 0 ? 0 : (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

// The kernel's estimate of the error is 16 s until a time daemon lowers it; timedatectl goes by that too. STA_UNSYNC would
// not do, since a daemon may leave it set to keep the kernel from writing the hardware clock. Where a sandbox forbids the
// call, systemd-timesyncd's file is left.
bool sk_clock_is_synchronised(void)
{
    const long unknown_us = 16 * 1000 * 1000;
    struct timex state = {0};
    if (adjtimex(&state) >= 0) return state.maxerror < unknown_us;
    return !access("/run/systemd/timesync/synchronized", F_OK);
}

void sk_random_bytes(void *out, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t got = getrandom((char *)out + done, size - done, 0);
        if (got > 0) {
            done += (size_t)got;
        } else if (got < 0 && errno != EINTR) {
            sk_print_last_line("level=error msg=\"the kernel gives no random bytes\" errno=%d", errno);
            _Exit(EXIT_NO_ENTROPY);
        }
    }
}

uint64_t sk_random_u64(void)
{
    uint64_t value;
    sk_random_bytes(&value, sizeof value);
    return value;
}

static sk_ns of_timeval(struct timeval time)
{
    return (sk_ns)time.tv_sec * SK_S + (sk_ns)time.tv_usec * SK_US;
}

sk_cpu_time sk_clock_cpu(void)
{
    struct rusage usage;
    if (getrusage(RUSAGE_SELF, &usage) < 0) return (sk_cpu_time){0};
    return (sk_cpu_time){.user = of_timeval(usage.ru_utime), .system = of_timeval(usage.ru_stime)};
}

sk_cpu_time sk_cpu_clock_read(sk_cpu_clock *clock)
{
    struct timespec now;
    if (clock_gettime(CLOCK_MONOTONIC_COARSE, &now) < 0) return sk_clock_cpu();
    sk_ns tick = (sk_ns)now.tv_sec * SK_S + (sk_ns)now.tv_nsec;
    if (tick != clock->tick) *clock = (sk_cpu_clock){.tick = tick, .used = sk_clock_cpu()};
    return clock->used;
}

size_t sk_memory_rss(void)
{
    int fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    if (fd < 0) return 0;
    char text[128];
    ssize_t size = read(fd, text, sizeof text - 1);
    close(fd);
    if (size <= 0) return 0;
    text[size] = 0;
    unsigned long long pages = 0;
    if (sscanf(text, "%*u %llu", &pages) != 1) return 0;
    long page_size = sysconf(_SC_PAGESIZE);
    return page_size > 0 ? (size_t)pages * (size_t)page_size : 0;
}
