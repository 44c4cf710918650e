// Whether a rule's condition holds now, and why that may have changed. An alarm also tells of the past, and stays open
// while its sensor is silent, so whatever acts on the world asks here. It is for rules with DESIRE, from level 6 on.
//
// Invariants
//   T1  A step of the rule follows each change of its truth.
//   T2  Whatever but a reading or the passing of time may change that truth, calls sk_rule_unsettle first.
#ifndef SK_SITE_RULES_STATE_TRUTH_H
#define SK_SITE_RULES_STATE_TRUTH_H

#include "site/rules/state/alarm.h"

// A truth is a set of these, and that of several subjects is their union. The empty set: they are known not to hold.
enum {
    SK_TRUTH_HOLDS = 1,     // the condition holds by a known value
    SK_TRUTH_HELD = 2,      // the condition held when its value was last known
    SK_TRUTH_WAITS = 4,     // it meets the condition, but not yet for as long as FOR
    SK_TRUTH_PENDING = 8,   // there is nothing to judge, a value is missing, or old readings are coming in
    SK_TRUTH_UNKNOWN = 16,  // a value is missing, and the rule's grace for that is over
    SK_TRUTH_UNJUDGED = 32, // the rule has work to do on its subjects; that passes by itself
    SK_TRUTH_ACKED = 64,    // UNTILACK or an empty window has ended it. This alone is as good as the empty set
    SK_TRUTH_TRIPS = 128,   // a cut-out's condition holds by a reading that may be live or old
    SK_TRUTH_TRIPPED = 256  // beside HELD: such a reading trips it, though its value has run out
};

bool sk_rule_cuts_out(const sk_rule *rule);       // its first word is a cut-out, by sk_word_cuts_out
bool sk_rule_latches(const sk_rule *rule);        // it has no second word
bool sk_rule_holds_stopped(const sk_rule *rule);  // its first word stops something
bool sk_rule_only_stops(const sk_rule *rule);     // and does nothing else
bool sk_rule_stops_urgently(const sk_rule *rule); // it stops something, and each stop is urgent by sk_word_is_urgent
bool sk_rule_rests_stopped(const sk_rule *rule);  // its second word stops something
bool sk_rule_has_safe_stop(const sk_rule *rule);  // its safe word does
bool sk_rule_protects(const sk_rule *rule); // its first word stops something, or it is critical and its second does not

bool sk_rule_has_told_unknown(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject); // its alarm stands
unsigned sk_rule_truth_for(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject);
unsigned sk_rule_truth_of_whole(const sk_keyspace *keyspace, const sk_rule *rule); // what it adds to each subject's
bool sk_rule_is_judged(const sk_keyspace *keyspace, const sk_rule *rule); // else its subjects may be of the past
// The subject rests on no live input. One that is called UNKNOWN may have one, or may just have come back.
bool sk_rule_subject_is_dead(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject);

// Why the rule's truth may differ from what it has last told. Of several, the last counts. The numbers are stored.
enum sk_truth_cause {
    SK_BY_READING,
    SK_BY_GAP,        // the readings have a gap (evidence.h)
    SK_BY_REMOVAL,    // a series was removed
    SK_BY_DEFINITION, // the definition, a label or an offset changed, or there was a pause or an undo
    SK_BY_ADDITION,   // somebody has just given the rule its device
    SK_BY_RESTORE,    // a FOR has run out on a backup's reading (inherited.h)
};

// What a rule remembers for all its devices, in the WISH row without a name. Zeroed: it has not wished yet.
typedef struct sk_rule_wishing {
    bool has_begun;
    bool is_inherited; // it had its device below level 6
    bool is_due;       // its next step has to look
    enum sk_truth_cause cause;
    uint32_t users_version; // the version of the users at the last check of the rule's rights
    bool restates;          // it was paused, or has got other terms, and has not been judged since
} sk_rule_wishing;

sk_rule_wishing sk_rule_wishing_get(const sk_keyspace *keyspace, uint64_t id);
void sk_rule_wishing_put(sk_rule_editor *editor, uint64_t id, sk_rule_wishing wishing);
enum { SK_WISH_ROW_DOUBTED = 16 };                                  // among the bits of step/wishes.c; see sk_wish
bool sk_rule_is_in_doubt(const sk_keyspace *keyspace, uint64_t id); // for some device
// The cause lasts until the rule is judged. False: the rule has no wishes.
bool sk_rule_unsettle(sk_rule_editor *editor, uint64_t id, enum sk_truth_cause cause);

#endif
