// What silences (site/rules/state/coverage.h) do to an alarm's row, and the commands that set them.
//
// An *episode* lasts from a firing to its end. It is *announced* as soon as it holds outside all silences. From level 6 on:
//   S1  People hear nothing of an episode before it is announced. From then on it is owed to them, whatever silence follows.
//   S2  When a silence ends, an acknowledgement lapses if its episode is unannounced, or was shelved after it.
#ifndef SK_SITE_RULES_STEP_SILENCING_H
#define SK_SITE_RULES_STEP_SILENCING_H

#include "site/rules/state/coverage.h"
#include "site/rules/step/step.h"

sk_coverage sk_alarm_coverage(const sk_rule_step *step, const sk_alarm *alarm); // Returns the present coverage.
// Brings `shelved_until` up to date, without storing the alarm. Returns whether a quiet time is what covers it.
bool sk_alarm_ask_silences(const sk_rule_step *step, sk_alarm *alarm);
// Whether the alarm begins and ends at its readings' own times, which may be long past.
bool sk_alarm_goes_by_readings(const sk_rule_step *step, const sk_alarm *alarm);
// For an unannounced episode that ends at this time of day: has it held outside all silences, with no step to see that?
bool sk_alarm_has_escaped(const sk_rule_step *step, const sk_alarm *alarm, uint64_t end_ms);
// Call this after the silences have changed. The alarm's timer makes the event.
void sk_alarm_follow_silences(sk_rule_step *step, enum sk_alarm_cause cause, sk_slice subject);

// ALARM SHELVE and QUIET. The step has no rule if they are for all rules. NULL, or the error.
const char *sk_alarm_run_shelve(sk_rule_step *step, const sk_request *request, sk_reply *reply);
const char *sk_alarm_run_quiet(sk_rule_step *step, const sk_request *request, sk_reply *reply);
sk_slice sk_alarm_caller(const sk_rule_step *step); // the name of the command's user

#endif
