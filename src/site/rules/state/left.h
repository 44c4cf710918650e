// A device has *left* a rule if the rule chooses one of its series with a kind, name or place that the device had, and not
// with the present ones. From level 6 on.
//
// Each replica asks that in the entry that changes the device, and keeps the former labels in a LEFT row. So it does not
// matter whether the rule is paused or has a leader then. Each survey asks again, and tells people (node/left_alarms.h).
//
// A gateway renames a device by withdrawing it and announcing it again, so a row outlasts that. A removal by a person
// retires the series, which ends it.
//
// A label that was empty takes nothing away: a new device is only being described. Only the default space is looked at.
//
// A series leaves in the same way if TS.ALTER replaces its stored labels. Its row is named SK_LEFT_SERIES and its key, and
// has all its former labels. A rule of any space gets that for the series of its own space.
#ifndef SK_SITE_RULES_STATE_LEFT_H
#define SK_SITE_RULES_STATE_LEFT_H

#include "site/rules/state/concerns.h"
#include "site/series/state/events.h"

enum { SK_LEFT_MAX = 64 }; // rows of one rule; it decides what is stored

// The row's number: the rule had the alarm (rule) or (part) before, so that one does not tell of this device.
enum { SK_LEFT_AFTER_COMPLAINT = 1 };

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
