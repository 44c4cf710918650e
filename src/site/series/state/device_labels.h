// The labels `kind`, `name` and `place`, which a series has from the device that its label `device` names. They are
// looked up in the registry when a query or a rule names them, and do not exist otherwise. So no key and no earlier result
// changes, and history follows a device that moves. A stored label wins. They need level 5.
//
// From level 6 on, a removed device's series keep the labels that it had last (removed_devices.h). Only rules do not see
// those, since a rule for all freezers must let go of one that was removed, even if its readings still come.
#ifndef SK_SITE_SERIES_STATE_DEVICE_LABELS_H
#define SK_SITE_SERIES_STATE_DEVICE_LABELS_H

#include "site/series/format/labels.h"
#include "site/series/state/events.h"

enum { SK_DEVICE_LABELS_ALL = (1 << SK_DEVICE_LABEL_COUNT) - 1 };

const char *sk_device_label_name(size_t label); // of an enum sk_device_label
// Sets of these labels are bits, 1 << enum sk_device_label. 0: it is another label.
unsigned sk_device_label_bit(sk_slice name);
unsigned sk_device_labels_in(const sk_filter *filter);
// Takes out the conditions that the index cannot answer, since it has only stored labels.
void sk_filter_without_device_labels(const sk_filter *filter, sk_filter *out);

// The registry as one user may see it, borrowed until the default space is written. Zeroed, it has no devices.
typedef struct sk_device_labels sk_device_labels;
struct sk_device_labels {
    sk_tree table;
    sk_device_labels_finder *find;
    sk_device_lister *list;
    sk_tree removed;                                  // the series' table, if it has removed devices
    bool (*may_know)(const void *owner, sk_slice id); // NULL: all devices
    const void *owner;
};

sk_device_labels sk_device_labels_of(const sk_keyspace *keyspace); // no devices unless it is the default space
sk_device_labels sk_device_labels_of_registered(const sk_keyspace *keyspace); // for rules: without removed devices
// Makes it a snapshot, in O(1). Release it before the default space closes.
void sk_device_labels_hold(sk_device_labels *devices);
void sk_device_labels_release(sk_device_labels *devices);

bool sk_device_labels_are_empty(const sk_device_labels *devices);
// As sk_device_labels_finder and sk_device_lister (events.h), but with the removed devices. They ignore `may_know`.
bool sk_device_labels_find(const sk_device_labels *devices, sk_slice id, sk_slice out[SK_DEVICE_LABEL_COUNT]);
bool sk_device_labels_next(const sk_device_labels *devices, enum sk_device_label label, sk_slice value, sk_slice *id,
                           uint64_t *count);

// Returns `labels` (labels.h) with those of `wanted` that they lack and their device has. If there are any, the result
// lies in `room`. `devices` may be NULL.
sk_slice sk_device_labels_add(const sk_device_labels *devices, unsigned wanted, sk_slice labels, sk_buffer *room);
// The same with a device's values at hand.
sk_slice sk_device_labels_join(sk_slice labels, unsigned wanted, const sk_slice values[SK_DEVICE_LABEL_COUNT],
                               sk_buffer *room);

#endif
