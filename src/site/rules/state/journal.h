// What has happened to a space's series since its leader last asked, so that a reading wakes only the rules that read it.
// It is no part of the state, and a node that does not ask keeps none.
#ifndef SK_SITE_RULES_STATE_JOURNAL_H
#define SK_SITE_RULES_STATE_JOURNAL_H

#include "redis/keyspace/data.h"
#include "site/series/state/events.h"

typedef struct sk_series_news {
    uint64_t series;                                                     // the hash of its key (index.h)
    uint64_t from, to;                                                   // the times of the samples
    double value;                                                        // the newest sample's value
    enum { SK_SAMPLES_ADDED, SK_SAMPLES_LATE, SK_SAMPLES_CHANGED } kind; // CHANGED samples are no readings
} sk_series_news;

void sk_rule_journal_note(sk_keyspace *keyspace, const sk_series_event *event);

typedef struct sk_rule_journal {
    const sk_series_news *news; // borrowed until the space is written
    size_t count;
    bool is_whole;       // false: anything more may have happened, to any series
    bool has_overflowed; // the journal was full, so even readings are missing
} sk_rule_journal;

sk_rule_journal sk_rule_journal_take(sk_keyspace *keyspace); // also begins the next journal

#endif
