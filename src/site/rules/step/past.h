// A subject has one alarm, and one wait for FOR. That wait cannot measure a backlog which comes behind the reading that
// has begun it, or which comes newest first. So from level 6 on, late readings leave a note beside a waiting alarm.
// If the wait runs out, the alarm fires as ever. If it is cut short, the note says whether the alarm is owed anyway.
//
// The note is a BEGUN_LATE row with the number 0, and lasts until the condition ends.
#ifndef SK_SITE_RULES_STEP_PAST_H
#define SK_SITE_RULES_STEP_PAST_H

#include "site/rules/state/alarm.h"
#include "site/rules/step/step.h"

// The condition held from `first`, by the stored readings.
typedef struct sk_excursion {
    sk_sample first;
    uint64_t until;
} sk_excursion;

// The present, for the times of the alarm's readings. Under a guess, a plain rule takes it from a clock that it follows.
uint64_t sk_past_now(const sk_rule_step *step, const sk_alarm *alarm);
// For a plain rule, `late` is any late sample that meets the condition. For a query it is the first of an excursion
// that the leader has found to outlast FOR.
void sk_past_note(sk_rule_step *step, sk_slice subject, sk_sample late);
// False: the note shows no excursion that has outlasted FOR and has not had its alarm.
bool sk_past_find(sk_rule_step *step, const sk_alarm *alarm, sk_excursion *out);
void sk_past_forget(sk_rule_step *step, const sk_alarm *alarm);

#endif
