// Alarms within a rule's step (site/rules/state/alarm.h). An event and the change of the alarm's row are in one entry.
//
//   alarms.c           an alarm's life
//   subjects.h         what it is about: a series, a device, a finding or a name; its text
//   alarm_commands.c   ALARM ACK and SET
//   silencing.h        what silences do to it; ALARM SHELVE and QUIET
#ifndef SK_SITE_RULES_STEP_ALARMS_H
#define SK_SITE_RULES_STEP_ALARMS_H

#include "site/rules/state/alarm.h"
#include "site/rules/step/step.h"

// A condition of the event's subject has begun or ended. It takes the place of sk_rule_event_emit, and returns as that.
bool sk_alarm_follow(sk_rule_step *step, const sk_rule_event *event, enum sk_alarm_cause cause, bool holds);
// For a review (review.h). The first returns as sk_alarm_follow.
bool sk_alarm_drop(sk_rule_step *step, enum sk_alarm_cause cause, sk_slice subject);
void sk_alarm_plan_again(sk_rule_step *step, enum sk_alarm_cause cause, sk_slice subject); // by FOR and REMIND
// The rest of a step, after the series: devices and names that have changed, and what is due.
void sk_alarms_step(sk_rule_step *step);

void sk_alarm_run_command(sk_eval_run *run, const sk_request *request, sk_reply *reply);

#endif
