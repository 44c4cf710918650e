// The rows by which search.h finds the rules of a series without asking each, so that a reading costs the same whether a
// space has ten rules or a thousand. The index begins with the first rule that is created or changed at level 5, when the
// table gets its STAMP row.
//
// Invariants, while there is a stamp
//   I1  A rule with a NAME row has a WATCHER row for each of its tracks.
//   I2  A rule on series is LISTED if it has no NAME row, or has not yet found all its series.
//   I3  The stamp changes in each entry that gives a rule earlier work, unless that is an entry of the rule's stream.
//   I4  Its bytes are the ids, newest first, for which its last changes were made, back to one that was for no single rule.
#ifndef SK_SITE_RULES_STATE_INDEX_H
#define SK_SITE_RULES_STATE_INDEX_H

#include "site/rules/state/definition.h"

uint64_t sk_rule_stamp(const sk_keyspace *keyspace); // 0: the index has not begun
void sk_rule_stamp_change(sk_rule_editor *editor);   // does nothing before it has
// The same, if no other rule has got work, and no definition has changed. From level 6 on the stamp remembers its last few.
void sk_rule_stamp_change_for(sk_rule_editor *editor, uint64_t id, unsigned level);

enum { SK_STAMPED_RULES_MAX = 16 }; // it decides what is stored
typedef struct sk_stamped_rules {
    size_t count;
    uint64_t ids[SK_STAMPED_RULES_MAX]; // one may come several times
} sk_stamped_rules;

// The rules for which the stamp has changed since it was `since`. False: anything may have changed.
bool sk_rule_stamped_since(const sk_keyspace *keyspace, uint64_t since, sk_stamped_rules *out);

void sk_rule_index_begin(sk_rule_editor *editor);
// The rule has been stored with a new definition, or `is_new`, with a new id.
void sk_rule_index_define(sk_rule_editor *editor, const sk_rule *rule, bool is_new);
void sk_rule_index_renumber(sk_rule_editor *editor, const sk_rule *rule); // it has no tracks now
void sk_rule_index_scanned(sk_rule_editor *editor, const sk_rule *rule);
void sk_rule_index_drop(sk_rule_editor *editor, const sk_rule *rule);
void sk_rule_index_track(sk_rule_editor *editor, uint64_t id, sk_slice key, bool exists); // it is made, or removed
uint64_t sk_rule_index_hash(sk_slice key); // with which a series' WATCHER rows begin

#endif
