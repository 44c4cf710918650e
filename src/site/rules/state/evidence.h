// When a rule that switches may believe a condition that looks back in time, from level 6 on. Plain windows and queries
// both ask here. All is found from stored samples, so a new leader agrees.
//
//     x  x  x  x              x  x  x  x  x  x  x        x a reading
//              |---- gap -----|--- look-back ---|------ whole
//
// A *gap* is a pause that is unusual for its series, and more than a tenth of the look-back; for a level (measure.h), more
// than half. Invalid readings do not end one, and an outranked sample (outranked.h) is one. So is the seam of a guess (seam.h).
//
// Invariants
//   E1  An end is *witnessed* if each input has been heard since the condition last held, and no gap can have made it.
//       A level whose last reading still counts need only not be overdue. A window that has run empty is no witness.
//   E2  Ordinary loss is no doubt. A level needs the last half of its look-back, a difference both edges and most of what
//       lies between, and only a total all of it.
//   E3  Doubt never delays a stop. Only a rule that *protects*, whose end may start something, goes on holding until that
//       is witnessed. Any other ends at once, but that is no edge. A query also asks node/bridges.h.
//   E4  Every wait is bounded or told. A rule that withholds its end for longer than sk_evidence_patience is blind,
//       whatever UNKNOWN says.
//   E5  Silence alone ends no protection that measures an amount, whatever the hold: a dead meter looks like a closed tap.
//       It does only if the meter is said to report changes and its device is online, and then a pause is no gap either.
//       A contact or a level that reports only changes is not awaited.
//   E6  A beginning is no edge if its look-back has a gap, or a reading is late. Nor is the end of what has held only
//       beside a gap.
//   E7  A condition that holds again while its end is withheld is renewed, so that waiting never costs a stop or an alarm.
//   E8  A rule that only *starts* something begins across a seam only if the readings since then say so by themselves. It
//       does not end for want of them: that would resolve its alarm, and its return would undo a person's stop.
//   E9  A query's look-back ends at the present, so it loses readings early if their clock is behind. An end is witnessed
//       only when that time has been made up. With several selectors, another may have ended it, so it does not wait.
#ifndef SK_SITE_RULES_STATE_EVIDENCE_H
#define SK_SITE_RULES_STATE_EVIDENCE_H

#include "site/rules/state/measure.h"
#include "site/rules/state/outranked.h"
#include "site/rules/state/truth.h"

enum { SK_LOOK_BACK_PARTS = 10 }; // a gap exceeds one part, or a lost reading would spoil a long window

// The evidence of one input, or of several. Zeroed: there is no doubt.
typedef struct sk_evidence {
    uint64_t heard_ms;     // the last reading of the input that has been silent longest; 0: silence means no change
    uint64_t expected_ms;  // when the next reading of any input is expected; 0: none is
    uint64_t due_ms;       // when a gap begins to matter, unless a reading comes first; 0: never
    uint64_t pause_ms;     // the longest pause that is usual for any input
    uint64_t gap_ms;       // the last reading before the recent gaps
    uint64_t last_gap_ms;  // the last reading before the latest of them, for one input and by its clock
    uint64_t whole_ms;     // when those gaps cease to matter; 0: there are none
    uint64_t borne_out_ms; // a condition that still holds at this time does not rest on the gaps
    uint32_t lag_ms;       // E9: by so much a query's look-back is shorter than it should be
    bool is_of_events;     // the readings come at no fixed pace, or only say that something has happened
} sk_evidence;

typedef struct sk_evidence_question {
    const sk_series *series; // as it is stored
    sk_outranked outranked;
    uint64_t until;        // later samples do not count
    uint64_t look_back_ms; // not 0
    uint64_t every_ms;     // from one judgement of the condition to the next
    uint64_t heard_ms;     // the arrival of the last valid reading; 0: its own time
    uint64_t online_ms;    // since then its device is known to be there, and the site to listen; 0: it is not
    uint64_t seam_ms;      // the time of the seam (seam.h); 0: there is none
    bool runs_empty;       // a window without samples has no value, though the series' last one may hold
    enum sk_measure measure;
} sk_evidence_question;

// It may read the series' files, so it decides nothing at apply.
sk_evidence sk_evidence_of(const sk_rule *rule, const sk_evidence_question *question);
// Whether the series only says that something has happened, at no fixed pace. Unless a window `counts` it, that takes
// nothing but ones.
bool sk_series_tells_events(const sk_rule *rule, const sk_series *series, uint64_t until, bool counts);
bool sk_series_has_only_events(const sk_rule *rule,
                               const sk_series *series);                     // ones at no fixed pace, whatever its hold
uint64_t sk_usual_interval_ms(const sk_rule *rule, const sk_series *series); // few of its recent ones are longer

// The pauses of a series' valid readings, by its own clock. Zeroed: nothing is known.
typedef struct sk_pauses {
    uint64_t least_ms; // a shorter time between two readings is no pause
    uint64_t ended_ms; // when the latest pause that reaches into the look-back ended; 0: there is none
    uint64_t last_ms;  // the time of the last reading, after which the next pause may be under way
    uint64_t every_ms; // the median interval; 0: the readings are irregular, or only say that something has happened
} sk_pauses;

sk_pauses sk_pauses_of(const sk_rule *rule, const sk_series *series, uint64_t until, uint64_t look_back_ms);

sk_evidence sk_evidence_shifted(sk_evidence evidence, uint64_t by_ms); // as a clock that is so far ahead has it
void sk_evidence_merge(sk_evidence *all, const sk_evidence *more);

bool sk_rule_only_starts(const sk_rule *rule); // E8: it is not critical, and neither protects nor cuts out

enum sk_truth_cause sk_evidence_cause_of_beginning(const sk_evidence *evidence, uint64_t now_ms);
// The condition was last seen to hold at `held_ms`.
bool sk_evidence_witnesses_end(const sk_evidence *evidence, uint64_t held_ms, uint64_t now_ms);
enum sk_truth_cause sk_evidence_cause_of_end(const sk_evidence *evidence, uint64_t began_ms, uint64_t held_ms,
                                             uint64_t now_ms);
uint64_t sk_evidence_patience(const sk_evidence *evidence, uint64_t grace_ms); // E4; a grace of 0 is the usual one
uint64_t sk_rule_holds_since(const sk_keyspace *keyspace, uint64_t rule, sk_slice subject); // 0: not known

#endif
