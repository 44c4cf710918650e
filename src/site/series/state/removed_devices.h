// The kind, name and place that removed devices had, so that their series keep them (device_labels.h). From level 6 on.
//
// A REMOVED row has the three as sized texts. It lasts until the id is in use again. Beyond 1,024 rows, those of devices
// that have no series in the default space are forgotten.
#ifndef SK_SITE_SERIES_STATE_REMOVED_DEVICES_H
#define SK_SITE_SERIES_STATE_REMOVED_DEVICES_H

#include "site/series/state/events.h"

void sk_removed_device_put(sk_keyspace *keyspace, sk_slice id, const sk_slice labels[SK_DEVICE_LABEL_COUNT]);
// Removes its row, and moves the labels into `room`. False, with nothing changed: it has no row.
bool sk_removed_device_take(sk_keyspace *keyspace, sk_slice id, sk_slice out[SK_DEVICE_LABEL_COUNT], sk_buffer *room);

// These read the series' table (table.h), or a snapshot of it. Results are borrowed from that.
uint64_t sk_removed_devices_count(const sk_tree *table);
bool sk_removed_device_find(const sk_tree *table, sk_slice id, sk_slice out[SK_DEVICE_LABEL_COUNT]);
bool sk_removed_device_next(const sk_tree *table, sk_slice *id); // `id` begins empty. False: there are no more

#endif
