// Times for the readings that the leader sends to a mergeable space, from level 6 on. Such a space knows a repeat only
// by its time and value, and a new leader's copy may lack the last writes. So the log gives out the times, and remembers
// a few *runs* of them for each busy series: a spool, or a clock that was set back, begins another.
//
//     LAST_TIME   0, hash of a series' key -> the space's clock from which the row may go;
//                 varints: each run's first time and its length less one, the most recently used first
#ifndef SK_SITE_BROKER_STATE_DISTINCT_TIME_H
#define SK_SITE_BROKER_STATE_DISTINCT_TIME_H

#include "site/broker/state/link_write.h"

typedef struct sk_distinct_time {
    uint32_t lead_ms; // over the write's time
    bool is_shared;   // none could be given, so another reading may have this time too
} sk_distinct_time;

sk_distinct_time sk_mqtt_distinct_time(sk_mqtt_change *change, const sk_link_write *write, bool is_spooled);

#endif
