// Dates and times as people and loggers write them: 2031-03-14T09:26:53.5+01:00, 14.3.2031 9:26, 3/14/31 9:26 AM,
// Fri, 14 Mar 2031 09:26:53 GMT, 20310314T092653.
#ifndef SK_CLI_SERIES_DATES_H
#define SK_CLI_SERIES_DATES_H

#include "base/calendar.h"

enum sk_date_order { SK_DMY = 1, SK_MDY = 2, SK_YMD = 4 };

typedef struct sk_written_date {
    int parts[3];
    unsigned orders; // those that make it a date
    bool is_certain; // its form allows only one order, as against its numbers
    bool has_clock, has_zone;
    sk_date date; // without year, month and day
} sk_written_date;

bool sk_written_date_read(sk_slice text, sk_written_date *out);
sk_date sk_written_date_as(const sk_written_date *written, enum sk_date_order order);

// Makes the zone of dates that name none: an offset, or a name from the system's database. False: it is neither.
bool sk_zone_set(const char *name);
// A time that a change of the clocks repeats is the earlier one, unless that is not after `before_ms`. False: the clocks
// skipped it.
bool sk_zone_to_ms(const sk_date *date, int64_t before_ms, int64_t *ms);

#endif
