// Times as `skein` reads and prints them. A time has a unit: ms, s, m, h, d, w, or y (365 days).
//
// A flag whose value is called TIME is read with sk_duration_read. One whose value is called SECONDS, S, MS or DAYS also
// takes a bare number in that unit; sk_cli_sort turns a time into that number, so its subcommand reads only numbers.
#ifndef SK_KIT_DURATION_H
#define SK_KIT_DURATION_H

#include "kit/cli.h"

#define SK_DAY_MS UINT64_C(86400000)

enum { SK_SPAN_TEXT_SIZE = 32 };

int64_t sk_wall_ms(void); // this machine's clock, since 1970

// Reads a date in UTC, by a format of strptime, as seconds since 1970. The text may go on behind it.
bool sk_utc_read(const char *text, const char *format, int64_t *seconds);

#define SK_DURATION_FORM "a time as a whole number with one unit, such as 30s, 90m or 8h"

// A time with its unit, or "0". Other bare numbers are refused: the node would take them for milliseconds, which people
// seldom mean. Without `text`, `*ms` stays. False: it is no time, or lies outside the bounds.
bool sk_duration_read(const char *text, uint64_t least_ms, uint64_t most_ms, uint64_t *ms);
// The same for a flag. Returns 0, or prints an error and returns SK_EXIT_USAGE.
int sk_duration_flag(const sk_arguments *arguments, const char *name, uint64_t least_ms, uint64_t most_ms,
                     uint64_t *ms);

// Rounded for people: "45 s", "3 min", "5 h", "12 days". Returns `out`.
const char *sk_duration_rounded(char out[SK_SPAN_TEXT_SIZE], int64_t ms);

#endif
