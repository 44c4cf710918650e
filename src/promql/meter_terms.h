// What has been declared about a meter. All figures are in the unit of its raw readings.
#ifndef SK_PROMQL_METER_TERMS_H
#define SK_PROMQL_METER_TERMS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { SK_METER_EXCHANGES_MAX = 32 };

enum sk_meter_falls { SK_FALLS_UNDECLARED, SK_FALLS_RESTART, SK_FALLS_NET, SK_FALLS_WRAP };

// The first reading at or after `time` is the new meter's.
typedef struct sk_meter_exchange {
    int64_t time;
    double old_reading, new_reading; // the old meter's last and the new one's first; NaN: not given
} sk_meter_exchange;

// A zeroed struct declares nothing.
typedef struct sk_meter_terms {
    bool is_counter; // the series' type is counter
    enum sk_meter_falls falls;
    // Only the owner can say this. Devices announce lifelong meters as restarting too, and those show false zeros.
    bool zeros_restart;
    double wrap; // the register's size
    double most; // the most that the meter counts in an hour, or 0 if not declared
    size_t exchange_count;
    sk_meter_exchange exchanges[SK_METER_EXCHANGES_MAX]; // the earliest first
} sk_meter_terms;

#endif
