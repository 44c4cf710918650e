// What a query that switches makes of an input that is silent, invalid or old, from level 6 on. A plain rule keeps such a
// series' last truth, and goes on with the others. These give a query the same answers, whatever UNKNOWN says.
//
// Invariants
//   G1  A result does not end while the last values of its missing inputs still give it. If they do not and no
//       input is left, its alarm stays, but a start has run out (G3), and any other result is renewed when it is back.
//       When a rule whose first word stops is added, changed or resumed, those values also begin a result. If that
//       word also starts a machine, the result is unseen at once, whatever UNKNOWN says. At that first judgement
//       the last value of a level (state/measure.h) fills its window, if the rule is critical or that word's stops
//       latch. Any other may be a thermostat, which G2 would then keep off. For a siren, it fills the window for as long
//       as the result lasts. A window of a rise keeps its readings, and that value only goes on after them.
//   G2  If those values are not to be had, as for most windows, a cut-out stays. Another result ends only if the inputs that
//       are left have given it, and give it no longer. If a stop stays though the last value of a missing level speaks
//       against it, the rule goes blind even with UNKNOWN OFF (E4 of state/evidence.h).
//   G3  What looks back in time is believed as state/evidence.h says. Only a count of events that starts something may run
//       out, as that of a motion sensor has to. An empty window gives no count, so a result lasts while the query gives it
//       with zero for that (state/empty_windows.h). If it has started a device, it has *run out* and is only an alarm, or
//       a dead sensor would keep a pump running. Once the query gives it again it ends, so that a start begins anew.
//   G4  A result that begins or ends only because an input has gone, is back or has got another offset, makes no edge
//       (state/truth.h). A rule in doubt makes none either if it cannot tell that the result was not given before.
//       A result *rests* while only missing inputs keep it (G1, G2). When live inputs then give it as they would begin it, and
//       for as long as FOR, it is renewed, with an edge only if a beginning would make one. The return of an input that
//       has been missing throughout the rest renews nothing if it shows the old danger: the result is also given with
//       the value with which it went, and without any input's rise, or fall, since the rest began. Nor does a loss.
//       The rest is stored, so it outlasts a leader. The renewal of a rule that only sounds a siren always makes an edge.
//   G5  An input with old readings (state/stale.h) puts no result in doubt that the other inputs give by themselves.
//       Nor do such readings hold back the stop of a machine, if its result has outlasted them and another input is fresh.
//   G6  An upload that has filled only a part of a gap leaves a late reading that holds into the look-back. While it goes
//       on, a result that begins starts nothing, and a cut-out does not end. That lasts no longer than the look-back
//       begins in the gap.
//   G7  A rule that only starts something is tried without what its inputs had before a seam (E8 of state/evidence.h),
//       or a meter before a gap longer than the look-back. A result begins only if it is given both ways. A critical
//       rule's alarm does not wait for that, but its start does (state/outdated.h).
//       In that trial, the look-back of an input whose clock is behind is whole, and ends at that clock's present.
//   G8  Of what a meter has used in a gap, a look-back gets only its share by time. Across a seam that share is not known.
//       A stop then gets none while a confirmation may yet tell it, and afterwards all, if it looks back so far.
//   G9  A rule that only starts something, or whose safe word stops the machine that it starts, is also tried with each
//       lost input that has a veto (state/vetoes.h) as it last was. A result begins only if it is given both ways. The rule
//       tells of such an input, so with UNKNOWN OFF none has one.
#ifndef SK_SITE_RULES_NODE_GAPS_H
#define SK_SITE_RULES_NODE_GAPS_H

#include "site/rules/node/inputs.h"
#include "site/rules/state/condition.h"

typedef struct sk_rule_gaps {
    const sk_condition *condition;
    bool switches;      // the rule switches; otherwise nothing here applies
    bool protects;      // see state/evidence.h
    bool only_starts;   // likewise
    bool releases;      // it protects, and has a second word
    bool keeps_stops;   // it neither protects nor has UNTILACK (B4 of bridges.h)
    bool tells_vetoes;  // it raises an alarm for a lost input with a veto
    bool outlasts_null; // behind `unless`, a value goes on though its sensor sends no number
    uint64_t grace_ms;  // the time that the option UNKNOWN gives
    uint64_t looks;
} sk_rule_gaps;

sk_rule_gaps sk_rule_gaps_of(const sk_rule *rule, const sk_condition *condition, unsigned level);

// Somebody has just added, changed, resumed or brought back the rule, and its first judgement is yet to be stored.
bool sk_gaps_is_rule_new(const sk_keyspace *keyspace, const sk_rule *rule);
// Whether a result is in doubt while a series of this selector is missing.
bool sk_gaps_matter(const sk_rule_gaps *gaps, const sk_rule *rule, const sk_condition_selector *selector);
bool sk_gaps_can_fill(const sk_rule_gaps *gaps, const sk_watched_input *input); // G1: its last value can stand for it
// G9. The silence of a series of events is an answer.
bool sk_gaps_give_veto(const sk_rule_gaps *gaps, const sk_rule *rule, const sk_condition_selector *selector,
                       const sk_series *series, uint64_t now_ms);
// G9, for an input that looks back. Returns when it was last whole, by its own clock. 0: it is not lost.
uint64_t sk_gaps_last_whole(const sk_condition_selector *selector, const sk_watched_input *input, uint64_t wall_ms);
// G9, for an input that is back. Returns how far back an absence is bridged in the trial. 0: none is.
uint64_t sk_gaps_vetoed_ms(const sk_rule_gaps *gaps, const sk_watched_input *input);
// After each judgement of an input that is not idle.
void sk_gaps_follow_input(const sk_rule_gaps *gaps, const sk_rule *rule, const sk_condition_selector *selector,
                          const sk_series *series, const sk_watched_input *before, sk_watched_input *input);
// `site` is the key space of the rule.
void sk_gaps_weigh_input(const sk_rule_gaps *gaps, const sk_keyspace *site, const sk_rule *rule,
                         const sk_condition_selector *selector, const sk_series *series, sk_outranked outranked,
                         uint64_t online_ms,
                         sk_watched_input *input); // likewise; G3

// Whether the query calculates with this input or compares another with it, in a look-back that does not see a held value.
bool sk_gaps_need_sample(const sk_rule_gaps *gaps, const sk_condition_selector *selector,
                         const sk_watched_input *input);

#endif
