// A device has *left* a rule if the rule chooses one of its series with a kind, name or place that the device had, and not
// with the present ones. From level 6 on.
//
// Each replica asks that in the entry that changes the device, and keeps the former labels in a LEFT row. So it does not
// matter whether the rule is paused or has a leader then. Each survey asks again, and tells people (node/left_alarms.h).
//
// A gateway renames a device by withdrawing it and announcing it again, so a row outlasts that. A removal by a person
// retires the series, which ends it.
//
// A label that was empty takes nothing away: a new device is only being described.
//
// A series leaves in the same way if TS.ALTER replaces its stored labels. Its row is named SK_LEFT_SERIES and its key, and
// has all its former labels. An entry sees only its own space, so the leader looks after the rest (node/left_alarms.h).
//
// A rule's first rows have an alarm each. Further ones share the alarm of a *group*. Once that has fired, later rows begin
// another group, so that its acknowledgement dismisses nothing new. What gets no row, for want of room, is stood for by a
// row with its group's name. Only an acknowledgement ends that one.
#ifndef SK_SITE_RULES_STATE_LEFT_H
#define SK_SITE_RULES_STATE_LEFT_H

#include "site/rules/state/concerns.h"
#include "site/rules/state/condition.h"
#include "site/series/state/events.h"
#include "site/series/state/selection.h"

// These decide what is stored. All are for one rule.
enum { SK_LEFT_MAX = 1024, SK_LEFT_ALONE_MAX = 3, SK_LEFT_GROUPS_MAX = 64, SK_LEFT_NAME_MAX = 8200 };

// A row's number has its group, or 0, and perhaps this flag: the rule had the alarm (rule) or (part) before, so that one
// does not tell of this device.
enum { SK_LEFT_GROUP_BITS = 0xff, SK_LEFT_AFTER_COMPLAINT = 0x100 };

// Replaces `out` by the subject of a group's alarm, or for the group 0 by that of the row `name`.
void sk_left_subject(unsigned group, sk_slice name, sk_buffer *out);
bool sk_left_alarm_has(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject, unsigned flags);

// Whether the query has chosen the series as it was `before`, and misses it now.
bool sk_left_query(const sk_selector_scope *scope, const sk_condition *condition, sk_slice key, const sk_series *before,
                   const sk_series *now, uint64_t *work);
// Visits the series that the rule has lost. Retired ones count unless the device is removed, since the reading that
// revives one may be a leak's. False: the visitor has stopped it.
bool sk_left_visit(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice device,
                   const sk_slice former[SK_DEVICE_LABEL_COUNT], sk_concern_visitor *visit, void *context,
                   uint64_t *work);
void sk_left_note(sk_keyspace *keyspace, const sk_rule *rule, sk_slice device,
                  const sk_slice former[SK_DEVICE_LABEL_COUNT]);
void sk_left_note_edit(sk_keyspace *keyspace, sk_slice key, sk_slice former_labels);
// Whether the rule would choose the series with those stored labels, and does not with its present ones.
bool sk_left_by_edit(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice key, sk_slice former_labels,
                     uint64_t *work);
void sk_left_read(sk_slice row, sk_slice former[SK_DEVICE_LABEL_COUNT]); // they borrow from the row's bytes

#endif
