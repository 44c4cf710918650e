// What a space still takes when its disks have only their last room left (node/cluster/disks.h).
#ifndef SK_NODE_PENDING_LAST_ROOM_H
#define SK_NODE_PENDING_LAST_ROOM_H

#include "redis/request.h"

#define SK_REPLY_DISKS_FULL                                                                                     \
    "-OOM the disk is full, so only commands that delete are taken: remove other files, delete keys, or lower " \
    "history-max\r\n"

bool sk_last_room_takes(const sk_request *request);
bool sk_last_room_takes_encoded(sk_slice command); // also a transaction of such, and what rules and the broker order

#endif
