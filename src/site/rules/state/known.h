// What a space remembers of its rules' table, since each sample asks. It is read anew when those rows have been written,
// or a snapshot installed (the letters of redis/keyspace/metadata.h).
#ifndef SK_SITE_RULES_STATE_KNOWN_H
#define SK_SITE_RULES_STATE_KNOWN_H

#include "site/rules/state/definition.h"

enum { SK_KNOWN_RULES = 8 };

// Where a search (search.h) begins, or is.
enum sk_rules_among { SK_AMONG_ALL, SK_AMONG_LISTED, SK_AMONG_WATCHERS, SK_AMONG_NONE };

typedef struct sk_rules_known {
    sk_keyspace *keyspace; // the key space that this cache belongs to
    enum sk_rules_among among;
    uint64_t depth;      // the number in the DEPTH row
    uint32_t generation; // changes with the WATCHER rows; never 0
    // While the key space `is_appending`: whether the rule's count of inputs has a row, and what that lacks.
    bool counts[SK_KNOWN_RULES];
    uint64_t inputs[SK_KNOWN_RULES];
    uint64_t ids[SK_KNOWN_RULES];
    sk_rule rules[SK_KNOWN_RULES]; // large, and only touched as far as they are used
} sk_rules_known;

enum sk_rules_among sk_rules_among(const sk_keyspace *keyspace); // reads the table, not the cache
// Up to date until the table is written.
sk_rules_known *sk_rules_known_of(sk_keyspace *keyspace);
// The rule with this name, if it has this id; else NULL. Good until the next call.
const sk_rule *sk_rule_recall(sk_rules_known *known, uint64_t id, sk_slice name);

// Adds to a rule's count of inputs. For a rule that was recalled, that may wait for sk_rules_settle.
void sk_rule_count_inputs(sk_keyspace *keyspace, const sk_rule *rule, uint64_t more);
void sk_rules_settle(sk_keyspace *keyspace);

#endif
