// What a rule makes of a series' labels: {room} in its topic, its device and its KEYS.
//
// Whoever may write a series chooses its labels, and so which topic or device the rule acts on, with the rule's rights.
// Keys have owners, so KEYS ties labels to keys. A rule without KEYS that was made at level 4 or later keeps *claims*
// instead: for each topic and device, the series that name it, in the order in which they came to do so. The leader
// lets a later one act only if that gives no user a new hold on it (site/rules/step/rights.h).
#ifndef SK_SITE_RULES_STATE_LABELS_H
#define SK_SITE_RULES_STATE_LABELS_H

#include "site/rules/state/track.h"

// Replaces `out` by the text with the labels' values in it. False: the series lacks one.
bool sk_rule_expand(sk_slice text, sk_slice labels, sk_buffer *out);
// Is this a series of the rule, by its filter and KEYS? `keyspace` has the devices, and may be NULL.
bool sk_rule_selects(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice key, sk_slice labels);
// Its two halves.
bool sk_rule_meets_condition(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice key, sk_slice labels);
bool sk_rule_allows_key(const sk_rule *rule, sk_slice key, sk_slice labels);

// Brings the track's claims in line with these labels. `is_new`: the series was not there before the rule.
void sk_rule_claim(sk_rule_editor *editor, const sk_rule *rule, sk_slice labels, bool is_new, sk_rule_track *track);
// The series with this place among those that made the same claim earlier. `key` is borrowed from the table.
bool sk_rule_earlier_claim(const sk_keyspace *keyspace, uint64_t id, sk_rule_claimed claim, uint64_t index,
                           sk_slice *key);
// Whether it is a rule on series, and selects the one at this key.
bool sk_rule_judges(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice key);

#endif
