// How a new rule gets at what replicas cannot see in a series' record: its device's kind, name and place
// (site/series/state/device_labels.h), and the words of a state. From level 5 on; older rules keep their meaning.
//
// Replicas know neither other spaces nor users' rights. So they look a device up only for a rule of the default space whose
// creator may know all devices. Any other comparison that names such a label runs as a query. So does one with
// __state__, unless it asks for one word of single samples.
#ifndef SK_SITE_RULES_STEP_REACH_H
#define SK_SITE_RULES_STEP_REACH_H

#include "site/rules/step/step.h"

// `rule` has just been parsed from `create`. Without `may_know`, the run's rights to devices are not its user's.
// NULL, or the error, which may lie in the rule.
const char *sk_rule_settle_reach(const sk_rule_step *step, const sk_request *create, bool may_know, sk_rule *rule);
bool sk_rule_misses_device_labels(const sk_rule *rule); // its condition names one, and it sees only stored labels
// For SAY: `labels` with those of their device, if the rule has them or is a query. The result may lie in `room`.
sk_slice sk_rule_said_labels(const sk_rule_step *step, sk_slice labels, sk_buffer *room);

#endif
