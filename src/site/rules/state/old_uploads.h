// Rules go back a day for late samples. From level 6 on, a series has a row with the periods that its last *old upload*
// has filled before that, so that the leader can tell of an alarm that was missed there (node/passed_over.h).
//
// Writes that are less than an hour apart are one upload. Imports, replaced values and samples over a month old are none.
#ifndef SK_SITE_RULES_STATE_OLD_UPLOADS_H
#define SK_SITE_RULES_STATE_OLD_UPLOADS_H

#include "redis/keyspace/outage.h"
#include "site/series/state/events.h"

enum { SK_OLD_PERIODS_MAX = 4 }; // it decides outcomes

// The kinds of rule that pass old samples over. The numbers are stored.
enum {
    SK_PASSED_BY_POLLED = 1,  // queries that are not evaluated for each reading
    SK_PASSED_BY_WOKEN = 2,   // those that are
    SK_PASSED_BY_WINDOWS = 4, // a plain rule with WINDOW
    SK_PASSED_BY_PLAIN = 8,   // one without
};

typedef struct sk_old_period {
    uint64_t from, to; // both included
    uint8_t passed_by;
} sk_old_period;

typedef struct sk_old_upload {
    uint64_t came_ms; // the wall time of its last write
    size_t count;     // 0: there is none
    sk_old_period periods[SK_OLD_PERIODS_MAX];
} sk_old_upload;

void sk_old_upload_note(sk_keyspace *keyspace, const sk_series_event *event); // before any rule hears of it
void sk_old_uploads_follow_outage(sk_keyspace *keyspace, const sk_outage *outage);
sk_old_upload sk_old_upload_of(const sk_keyspace *keyspace, sk_slice key);

#endif
