// What the whole library takes from its process: the clock, random bytes, and each thread's text of skein_problem.
//
// The library runs in other people's programs, so it uses nothing of src/base that allocates or asserts.
#ifndef SK_LIBRARY_SYSTEM_H
#define SK_LIBRARY_SYSTEM_H

#include "base/time.h"
#include "skein/skein.h"

enum { SK_PROBLEM_MAX = 512, SK_UNIQUE_SIZE = 25 };

sk_ns sk_library_now(void); // CLOCK_BOOTTIME
void sk_library_sleep(sk_ns until);
bool sk_library_unique(char out[SK_UNIQUE_SIZE]); // a random name. False, with the problem set: there is no entropy
// Sets the problem, and returns `result`. An argument may be skein_problem().
skein_result sk_library_fail(skein_result result, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
