// Which series or devices an alarm is about, whatever its name is. It depends only on the state of the rule's space.
#ifndef SK_SITE_RULES_STATE_CONCERNS_H
#define SK_SITE_RULES_STATE_CONCERNS_H

#include "site/rules/state/alarm.h"

// `labels` are as series store them. A device has no key, and only the label `device`. The same may come twice. The
// visitor must not write to the space. False: the visit is to stop.
typedef bool sk_concern_visitor(void *context, sk_slice key, sk_slice labels);

// Visits a plain rule's series, the inputs behind a query's result, or what the rule cannot see behind a gateway. An
// alarm on health has a device only if it is about that one's orders, and one on the rule itself has none. False: the
// visitor has stopped it, or some are in other spaces.
bool sk_alarm_visit_concerned(const sk_keyspace *keyspace, const sk_rule *rule, enum sk_alarm_cause cause,
                              sk_slice subject, sk_concern_visitor *visit, void *context);
// The same for all that the rule watches. Only this one visits retired series, which a reading may revive.
bool sk_rule_visit_watched(const sk_keyspace *keyspace, const sk_rule *rule, sk_concern_visitor *visit, void *context);
// How many series of this device the rule reads now, or 1 if it watches the device itself. An empty `device` means any
// series. A query counts a series once for each selector. `work` grows by the number that were looked at.
uint64_t sk_rule_count_sensors(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice device, size_t *work);

// What has left a rule (left.h) is named by the id of a device, which has no blank, or by this and the key of a series.
#define SK_LEFT_SERIES "series "
#define SK_LEFT_GROUP  "group "         // and its number. Its alarm is no single sensor's
sk_slice sk_left_key_of(sk_slice name); // empty: it is a device

#endif
