// Finds the rules of a series, by the index (index.h) once that has begun.
#ifndef SK_SITE_RULES_STATE_SEARCH_H
#define SK_SITE_RULES_STATE_SEARCH_H

#include "site/rules/state/known.h"
#include "site/rules/state/track.h"
#include "site/series/state/handle.h"

// Visits the rules on series that have a track for a key, or may still get one by their scan. The tracks may be written
// meanwhile, but not removed.
typedef struct sk_rule_search {
    const sk_keyspace *keyspace;
    sk_slice key;
    bool takes_all; // also those that have never matched the key
    uint64_t work;

    const sk_rule *rule;
    sk_rule_track track;
    bool has_track;
    sk_tree_guess *guess; // of that track's place, or NULL

    enum sk_rules_among among;
    uint64_t at;
    bool found_listed;
    sk_series_handle *handle; // NULL: it remembers nothing
    sk_rules_known *known;    // likewise
    sk_tree_guess track_guess;
    sk_rule room;
} sk_rule_search;

void sk_rule_search_begin(sk_rule_search *search, const sk_keyspace *keyspace, sk_slice key, bool takes_all);
// The same for a sample of the series that has this handle, and without `takes_all`. Such searches do not nest.
void sk_rule_search_begin_by_handle(sk_rule_search *search, sk_keyspace *keyspace, sk_slice key,
                                    sk_series_handle *handle);
bool sk_rule_search_next(sk_rule_search *search);

#endif
