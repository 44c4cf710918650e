// How an alarm speaks of a series: "Heater: power is 808 W". A series that nobody has described, and whose device has no
// name, goes by its key: "power{device=p1} is at 807.6".
#ifndef SK_SITE_RULES_STEP_WORDING_H
#define SK_SITE_RULES_STEP_WORDING_H

#include "site/rules/step/step.h"
#include "site/series/format/description.h"

// It borrows from the key space, until that is written.
typedef struct sk_alarm_wording {
    const sk_rule *rule;
    sk_slice key, labels;
    sk_description description;
    sk_slice device; // its name, or else its id
    bool is_described;
} sk_alarm_wording;

sk_alarm_wording sk_alarm_wording_of(const sk_rule_step *step, sk_slice subject);
// Of the device in these labels. Empty: it has none, or the rule may not know it.
sk_slice sk_alarm_device_name(const sk_rule_step *step, sk_slice labels);
bool sk_alarm_word_of(const sk_alarm_wording *wording, double value, sk_slice *word); // false: it is a number

void sk_alarm_append_subject(sk_buffer *out, const sk_alarm_wording *wording);
// A word, or a number with its unit. It is rounded only so far that it stays on its side of the rule's limits.
void sk_alarm_append_value(sk_buffer *out, const sk_alarm_wording *wording, double value);

#endif
