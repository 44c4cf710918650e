// Finds the rules of a series, by the index (index.h) once that has begun.
#ifndef SK_SITE_RULES_STATE_SEARCH_H
#define SK_SITE_RULES_STATE_SEARCH_H

#include "site/rules/state/track.h"

// Visits the rules on series that have a track for a key, or may still get one by their scan. The tracks may be written
// meanwhile, but not removed.
typedef struct sk_rule_search {
    const sk_keyspace *keyspace;
    sk_slice key;
    bool takes_all; // also those that have never matched the key
    uint64_t work;

    sk_rule rule;
    sk_rule_track track;
    bool has_track;

    enum { SK_AMONG_ALL, SK_AMONG_LISTED, SK_AMONG_WATCHERS, SK_AMONG_NONE } among;
    uint64_t at;
    bool found_listed;
} sk_rule_search;

void sk_rule_search_begin(sk_rule_search *search, const sk_keyspace *keyspace, sk_slice key, bool takes_all);
bool sk_rule_search_next(sk_rule_search *search);

#endif
