// What wal/damaged (store/wal.h) says about snapshots. While the only damage is to the snapshots of one space, the marker
// holds that space's id and its complement, in four bytes each. With any other content, or none, anything may be damaged.
#ifndef SK_STORE_DAMAGE_MARKER_H
#define SK_STORE_DAMAGE_MARKER_H

#include "store/disk.h"

// Makes the marker durable. Without it a log whose snapshot is gone would look new, and the replica would vote with an
// empty log (D14). 0 or the disk's error.
int sk_damage_mark_snapshot(sk_disk *disk, uint32_t space);
// The only space that is damaged. SK_ENOENT: there is no marker; another error: anything may be damaged.
int64_t sk_damage_only_space(sk_disk *disk);

#endif
