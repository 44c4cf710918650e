// The results for which a query holds, as the rule's rows will have them once the findings so far are ordered.
#ifndef SK_SITE_RULES_NODE_HELD_RESULTS_H
#define SK_SITE_RULES_NODE_HELD_RESULTS_H

#include "site/rules/node/backlog.h"
#include "site/rules/node/departures.h"
#include "site/rules/node/values.h"

// The group of rows whose labels were too long to store. Such a row ends last, unless another group gives it again.
#define SK_HELD_LAST_GROUP UINT64_MAX

typedef struct sk_held_result {
    sk_buffer name, set;
    uint64_t evaluation;          // the last evaluation that gave this result
    uint64_t replayed;            // the last step of a replay that gave it
    uint64_t renewal;             // the latest `renewal` of its sk_result_doubts
    uint64_t given_ms;            // the wall time of `evaluation`
    uint64_t given_in;            // 1 + the number of the last look in which the query has given it; or 0
    uint64_t rests_ms;            // the wall time since which it rests on last values (G4 of gaps.h); 0: it does not
    uint64_t revived_ms;          // since when live inputs have given it again, until that renews it; 0: they do not
    uint64_t backlog_ms;          // since when its end has waited for a backlog; 0: it is not waiting
    uint64_t began_ms;            // the time of the moment that has begun it; 0: it was loaded
    uint64_t emptied_ms;          // that of its sk_deletion_doubts at `evaluation`
    sk_sample late_first;         // the earliest of a row of late moments that have all given it
    uint64_t late_last;           // the time of that row's latest moment; 0: there is no such row
    uint64_t late_next;           // the time of the stored reading that follows the row; 0: none is known
    uint64_t late_lapse;          // the time of the latest late moment that has not given it
    sk_sample joined;             // the first of a row that reaches `began_ms`; its time is 0 if there is none
    bool is_beside_gap;           // an input was missing at `evaluation`
    bool needs_gap;               // that input's last value would not have given the result
    bool is_fresh;                // an input was stale at `evaluation`, but the others gave the result too
    bool is_old;                  // it is marked as stale
    bool is_late;                 // a late reading has begun it, and no other has come since
    bool is_of_last_step;         // that step has begun it (unjudged.h)
    bool is_inherited;            // its alarm comes from a backup, and the next reading renews it
    bool awaits_upload;           // it began during an upload (G6) or by a deletion, and starts nothing yet
    bool has_lapsed;              // its inputs have no longer given it, and its end has been withheld
    bool has_run_out;             // G3 of gaps.h
    bool keeps_stop;              // its return from that lapse makes no edge (B4 of bridges.h)
    enum sk_truth_cause on_paper; // why it is no longer given, while its end waits for evidence
    enum sk_truth_cause revival;  // the cause of its beginning at `revived_ms`
    enum sk_departure departure;  // of its inputs, since it was last given
} sk_held_result;

// Set the first two, and zero the rest.
typedef struct sk_rule_results {
    sk_rule_backlog *backlog;
    uint64_t for_ms; // the rule's FOR; 0 below level 6
    sk_ordered held; // the results, keyed by group and hash of the name
    uint64_t evaluations;
    bool has_gained_input, has_lost_input; // since the last look that evaluated, if the rule switches
    bool has_regained_input;               // likewise: one is back for which no value has stood
    sk_ordered departures;                 // likewise, for any rule
    sk_ordered ended;                      // by the first look, with the keys of `held` (unjudged.h)
    // What the trials give (values.h), with the keys of `held`.
    sk_ordered filled, fresh, resumed, recent, unvetoed, present, bridged, heard; // in the evaluation under way
    sk_ordered undeleted, run_out, levels;                                        // likewise
    sk_ordered unchanged;     // likewise, and each key ends with one of SK_TRIALS_OF_RETURN
    sk_ordered filled_before; // `filled` of each group's last evaluation
    sk_buffer
        by_last_values; // in the evaluation under way, what may begin by G1 of gaps.h: values and sized label sets
} sk_rule_results;

void sk_rule_results_load(sk_rule_results *results, const sk_keyspace *keyspace, uint64_t rule,
                          const sk_label_choice *group, bool start_waits);
void sk_rule_results_wake(const sk_rule_results *results, sk_ordered *moments); // adds the present of their groups
void sk_rule_results_tell_rests(const sk_rule_results *results, uint64_t group, sk_rule_values *values); // G4 of gaps.h
// After each judgement of an input. `are_known`: this is not the first look.
void sk_rule_results_follow_input(sk_rule_results *results, const sk_rule_gaps *gaps, bool are_known,
                                  const sk_watched_input *before, const sk_watched_input *input);
void sk_rule_results_clear(sk_rule_results *results);

sk_ordered_key sk_held_key(uint64_t group, sk_slice name);
sk_held_result *sk_held_from(const sk_rule_results *results, sk_ordered_key *at); // NULL: there is none from `at` on
sk_held_result *sk_held_add(sk_rule_results *results, uint64_t group, sk_slice name, sk_slice set);
void sk_held_remove(sk_rule_results *results, sk_ordered_key key);

#endif
