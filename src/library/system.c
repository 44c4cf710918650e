#include "library/system.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

static _Thread_local char problem[SK_PROBLEM_MAX];

const char *skein_problem(void)
{
    return problem;
}

skein_result sk_library_fail(skein_result result, const char *format, ...)
{
    char text[SK_PROBLEM_MAX] = "";
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    size_t size = 0;
    for (; text[size]; size++) problem[size] = (char)((unsigned char)text[size] < ' ' ? '?' : text[size]);
    problem[size] = 0;
    return result;
}

sk_ns sk_library_now(void)
{
    struct timespec now;
    clock_gettime(CLOCK_BOOTTIME, &now);
    return (sk_ns)now.tv_sec * SK_S + (sk_ns)now.tv_nsec;
}

void sk_library_sleep(sk_ns until)
{
    struct timespec at = {.tv_sec = (time_t)(until / SK_S), .tv_nsec = (long)(until % SK_S)};
    while (clock_nanosleep(CLOCK_BOOTTIME, TIMER_ABSTIME, &at, NULL) == EINTR) continue;
}

bool sk_library_unique(char out[SK_UNIQUE_SIZE])
{
    uint8_t bytes[SK_UNIQUE_SIZE - 1];
    ssize_t size;
    while ((size = getrandom(bytes, sizeof bytes, 0)) < 0 && errno == EINTR) continue;
    if (size != (ssize_t)sizeof bytes) {
        sk_library_fail(SKEIN_NOT_APPLIED, "no random numbers: %m");
        return false;
    }
    for (size_t i = 0; i < sizeof bytes; i++) out[i] = "0123456789abcdefghijklmnopqrstuv"[bytes[i] % 32];
    out[sizeof bytes] = 0;
    return true;
}
