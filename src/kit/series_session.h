// skein series: what its parts share.
#ifndef SK_KIT_SERIES_SESSION_H
#define SK_KIT_SERIES_SESSION_H

#include "kit/server.h"
#include "site/series/format/calendar_buckets.h"

typedef struct sk_series_session {
    const sk_arguments *arguments;
    sk_server server;
    uint64_t from, to;        // of --from and --to
    uint64_t now_ms;          // the site's, for a query, a plot, and a bound that is an age
    bool is_optional;         // a refusal of the next calls is no failure
    enum sk_calendar_unit by; // of --by; NONE also for hours, which are no unit of the calendar
} sk_series_session;

// These return an exit code, and have printed the reason.
int sk_series_call(sk_series_session *session, size_t argc, const sk_slice *argv, const sk_resp_value **reply);
int sk_series_refused(sk_slice key, const sk_resp_value *reply);

uint64_t sk_series_history_ms(void); // rules raise no alarms for imported samples before this time

sk_sample sk_series_row(const sk_resp_value *row, size_t column); // of TS.RANGE; columns count from 1

enum { SK_TIME_TEXT_MAX = 40 };
sk_slice sk_series_number(char text[SK_TIME_TEXT_MAX], uint64_t number);
// RFC 3339 in UTC, with milliseconds if there are any. Beyond the year 9999 the number itself.
sk_slice sk_series_time(char text[SK_TIME_TEXT_MAX], uint64_t ms);

#endif
