// What a space still takes when its disks have only their last room left (node/cluster/disks.h).
#ifndef SK_NODE_PENDING_LAST_ROOM_H
#define SK_NODE_PENDING_LAST_ROOM_H

#include "redis/request.h"

// Deleted keys and samples leave the disk only with the next snapshot, which may not fit.
#define SK_REPLY_DISKS_FULL                                                                                      \
    "-OOM the disk is full, so only commands that delete are taken: remove other files. Deleting data may free " \
    "nothing: see docs/manual/full-disk.md\r\n"

bool sk_last_room_takes(const sk_request *request);
bool sk_last_room_takes_encoded(sk_slice command); // also a transaction of such, and what rules and the broker order

#endif
