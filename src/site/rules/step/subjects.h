// What an alarm is about: a series, a device, a finding or a name; and its text.
#ifndef SK_SITE_RULES_STEP_SUBJECTS_H
#define SK_SITE_RULES_STEP_SUBJECTS_H

#include "site/rules/step/step.h"

enum { SK_CHANGE_DROPS = 1, SK_CHANGE_RENEWS = 2 }; // the number of a CHANGED row, unless it is 0

// A subject as it is now.
typedef struct sk_alarm_subject {
    sk_buffer labels;
    sk_rule_claimed claims[SK_RULE_CLAIMS];
    double value;    // NaN: it has no single one
    bool holds;      // of a device or a name: the rule's condition
    bool is_unknown; // of a series or a query
    bool is_gone;    // of a device
    uint64_t since;  // of that condition
} sk_alarm_subject;

void sk_alarm_subject_read(const sk_rule_step *step, sk_slice name, sk_alarm_subject *out); // the caller frees `labels`
// A present reading has made this event, though the leader may not have found yet that its sensor is back.
bool sk_alarm_is_just_read(const sk_rule_step *step, const sk_rule_event *event);
// Sets the text, from the alarm's subject and value.
void sk_alarm_describe(const sk_rule_step *step, sk_alarm *alarm, sk_slice labels);
// The same for a reading that begins or renews the alarm, which may come before the end of an absence.
void sk_alarm_describe_reading(const sk_rule_step *step, sk_alarm *alarm, sk_slice labels);
// Adds the value with which a condition on a series has ended, so that the text does not say that it holds.
void sk_alarm_describe_end(const sk_rule_step *step, sk_alarm *alarm, double value);
uint64_t sk_alarm_wait_ms(const sk_rule_step *step, const sk_alarm *alarm); // from its beginning until it fires
// For a series that has been silent for IDLE: the space's clock at which that counts, if the site could not hear it
// meanwhile. SK_RULE_NEVER: not before its gateway's alarm ends. 0: it counts now.
uint64_t sk_alarm_silence_counts_at(const sk_rule_step *step, const sk_series *series);
uint64_t sk_step_online_since(const sk_rule_step *step, const sk_series *series); // as sk_series_online_since
// Marks as changed the devices that were lost before the rule.
void sk_alarm_scan_devices(sk_rule_step *step);

// Notes what the leader has found, for the step that follows.
void sk_alarm_take_findings(sk_rule_step *step, sk_slice findings);

#endif
