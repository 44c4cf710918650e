// An *excess* records that an account (account.h) was refused or slowed, so that every node can name it. It is a row of
// the series' table, in the space where it happened; the broker notes its own there too. Rows outlast their cause, and
// server/report/shares.h judges which still hold.
#ifndef SK_SITE_SERIES_STATE_EXCESS_H
#define SK_SITE_SERIES_STATE_EXCESS_H

#include "redis/keyspace/data.h"
#include "site/series/format/account.h"

// The numbers are stored.
enum sk_resource {
    SK_RESOURCE_SERIES,
    SK_RESOURCE_RETAINED,
    SK_RESOURCE_QUEUED,
    SK_RESOURCE_WRITES,
    SK_RESOURCE_HISTORY,
    SK_RESOURCES
};

// These decide outcomes.
enum {
    SK_EXCESSES_MAX = 64,            // in a space; the oldest makes way
    SK_EXCESS_EXAMPLE_MAX = 120,     // bytes
    SK_EXCESS_RENEWAL_MS = 60 * 1000 // a row is written no more often
};

typedef struct sk_excess {
    enum sk_resource resource;
    sk_slice account;
    sk_slice example;  // a key or a topic; may be empty
    uint64_t clock_ms; // the space's, when it was last noted
} sk_excess;

void sk_excess_note(sk_keyspace *keyspace, enum sk_resource resource, sk_slice account, sk_slice example);
// Whether noting it at that time would change nothing.
bool sk_excess_is_fresh(const sk_keyspace *keyspace, enum sk_resource resource, sk_slice account, uint64_t clock_ms);
bool sk_excess_at(const sk_keyspace *keyspace, uint64_t index, sk_excess *out); // borrows from the table

#endif
