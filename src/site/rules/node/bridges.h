// Which absences (promql/reception.h) a value outlasts in the window of a rule, from level 6 on. To *bridge* an absence is
// to let the last value hold through it. The silence of a series with the hold `change` is an answer, so its gaps are these:
//
//     a null                    is bridged, unless the series is opened with `shows_unread`
//     a loss of up to a minute  is bridged once it is over, so that a poor radio link takes nothing off an amount
//     any other absence         is bridged only in a trial (B1)
//
// Any other series has a gap wherever its readings pause. That matters to `integrate` and `sum_over_time`, which take a gap
// for zero, so B1 bridges it for them. A rule that protects needs no trial for that: it waits for evidence (state/evidence.h).
//
// A device that was away for long may have had no power, so its last value must not begin anything, nor see FOR out.
//
// Invariants
//   B1  A gap alone ends no result, whatever the rule does. A window with an unknown part is also tried with that part
//       bridged. While that gives the result, its end is withheld, so E4 and E7 of state/evidence.h apply.
//   B2  Where waiting does harm, the *present* reading is evidence too: the result ends unless it is also given as if that
//       reading had held all along. Otherwise an old value would run a pump dry, or keep a heater off in a frost.
//       sk_gap_trial_of says for which rules that holds.
//   B3  A rule that only starts something makes no edge while a gap lies in an amount (E3 and E6 of state/evidence.h).
//       For an amount over a short time, a beginning has the trial too, as a part of G9 of gaps.h.
//   B4  A result that has outlasted a gap by B2 returns without an edge, so a pump that a person has stopped stays off.
//   B5  A meter that is bridged seems to rest. So for a rule that protects, its look-back is not whole (state/evidence.h)
//       until the site and the device have been back for that long, or for a minute if the absence was no gap.
//       That is about the window, whatever is taken from it. When a `rate` falls to 0 is up to promql/rest.h.
//   B6  An outage of the site takes from any amount, and a meter's use is no value that could hold. So where B1 has no value
//       to bridge with, the window is made longer by what it lacks, and is read as it was at the last reading while the
//       series is awaited (downtime.h). It does not lack the time that a meter's step across the outage covers. Meters that
//       are weighed against each other get the same window. A rule with B2 has no such trial, and events, of which none was
//       due, run out. Ordinary use may keep the result up for a whole window. An alarm can afford that, but a rule that
//       protects only for up to an hour.
#ifndef SK_SITE_RULES_NODE_BRIDGES_H
#define SK_SITE_RULES_NODE_BRIDGES_H

#include "promql/source.h"
#include "site/rules/node/gaps.h"
#include "site/rules/node/look_for_unknown.h"

// Of the open series. Zeroed: none is bridged.
typedef struct sk_bridges {
    bool over_null, over_brief_loss, over_all;
    sk_buffer presence; // holds the block of sk_bridges_amend_presence
} sk_bridges;

// In place of history->reception.
sk_reception sk_bridges_reception(const sk_bridges *bridges, sk_promql_source *history, int64_t time, double *scale);
// Takes the brief losses out of a block of SK_TRACK_PRESENCE. The block is valid until the next call.
void sk_bridges_amend_presence(sk_bridges *bridges, sk_promql_block *block);

// Returns the whole length of the longest absence, of any kind, that reaches into the last `span_ms`.
// 0: there is none, or the input's hold is not `change`.
uint64_t sk_longest_absence_ms(const sk_look *look, const sk_watched_input *input, uint64_t span_ms);
bool sk_absence_is_gap(uint64_t absence_ms, uint64_t look_back_ms); // B3
// B5, after sk_gaps_weigh_input. `online_ms` is that of sk_series_online_since.
void sk_bridges_await_window(const sk_rule_gaps *gaps, const sk_look *look, const sk_series *series, uint64_t online_ms,
                             sk_watched_input *input);

// For a moment of the past: whether it lies in an outage of the site, and the input's value holds there all the same.
// That is so for a set-point that only programs write, since none could come. A device may have lost its power too.
bool sk_outlasts_outage(const sk_look *look, const sk_rule *rule, const sk_condition_selector *selector,
                        const sk_watched_input *input, uint64_t time);

// G1 of gaps.h: whether the end of a result silences a siren, and stops nothing else.
bool sk_gaps_must_sound(const sk_rule_gaps *gaps, const sk_look *look, const sk_rule *rule);
// Whether the first word does more than stop devices and sound sirens. UNTILACK tells of a siren on a plug.
bool sk_gaps_may_start_machine(const sk_look *look, const sk_rule *rule);

// Whether G9 of gaps.h applies to this input. Of a critical rule it applies only to an interlock.
bool sk_gaps_heed_veto(const sk_rule_gaps *gaps, const sk_look *look, const sk_rule *rule,
                       const sk_watched_input *input);

// Sets the `pauses` of an input that has just been judged, and is not idle.
void sk_bridges_follow_pauses(const sk_rule_gaps *gaps, sk_look *look, const sk_rule *rule, const sk_series *series,
                              sk_watched_input *input);

// Whether B6 is for this selector's window of the input's series, should it lack something.
bool sk_gaps_bridge_outage(const sk_rule_gaps *gaps, const sk_look *look, const sk_rule *rule,
                           const sk_condition_selector *selector, const sk_watched_input *input);

enum sk_gap_trial {
    SK_GAP_TRIAL_NONE,    // the input has no gap in the look-back
    SK_GAP_TRIAL_WHOLE,   // B1
    SK_GAP_TRIAL_PRESENT, // B1 and B2
};

enum sk_gap_trial sk_gap_trial_of(const sk_rule_gaps *gaps, const sk_look *look, const sk_rule *rule,
                                  const sk_watched_input *input);

#endif
