// The kind, name and place that removed devices had, so that their series keep them (device_labels.h). From level 6 on.
//
// A REMOVED row has the three as sized texts, and as its number whether a gateway withdrew the device. It lasts until the
// id is in use again, and so does the device's row of absences (absences.h).
//
// Only the default space's series can be seen from here, so nobody can tell that a row is needless. A device that a user
// has removed is therefore never forgotten; too many make the registry full. A gateway must not be able to do that, so
// the devices that it has withdrawn give way at last, if they have no series where discovery puts them.
#ifndef SK_SITE_SERIES_STATE_REMOVED_DEVICES_H
#define SK_SITE_SERIES_STATE_REMOVED_DEVICES_H

#include "site/series/state/events.h"

void sk_removed_device_put(sk_keyspace *keyspace, sk_slice id, const sk_slice labels[SK_DEVICE_LABEL_COUNT],
                           bool is_withdrawn);
// Forgets a few withdrawn devices, while there are more than `spared` rows.
void sk_removed_devices_sweep(sk_keyspace *keyspace, uint64_t spared);
// Removes its row, and moves the labels into `room`. False, with nothing changed: it has no row.
bool sk_removed_device_take(sk_keyspace *keyspace, sk_slice id, sk_slice out[SK_DEVICE_LABEL_COUNT], sk_buffer *room);

// These read the series' table (table.h), or a snapshot of it. Results are borrowed from that.
uint64_t sk_removed_devices_count(const sk_tree *table);
bool sk_removed_device_find(const sk_tree *table, sk_slice id, sk_slice out[SK_DEVICE_LABEL_COUNT]);
bool sk_device_was_removed_by_user(const sk_tree *table, sk_slice id); // and not withdrawn by a gateway
bool sk_removed_device_next(const sk_tree *table, sk_slice *id);       // `id` begins empty. False: there are no more

#endif
