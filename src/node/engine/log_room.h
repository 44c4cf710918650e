// Only a snapshot lets the log and the history shrink. So the log never grows into the room that the next one needs.
//
// But no snapshot frees entries that are not committed. If they filled the log, the vote or the first entry of a new
// term would wait behind them for good, and nothing commits them before that is written. So while any member's disk is
// low (cluster/disks.h), a leader leaves at most an eighth of a segment uncommitted, and one more entry of any size.
// What comes then waits in the queue of scripts (space/scripts.h) until all is applied (order.c).
#ifndef SK_NODE_ENGINE_LOG_ROOM_H
#define SK_NODE_ENGINE_LOG_ROOM_H

#include "node/engine/engine.h"

uint64_t sk_next_snapshot_size(const sk_space *space);  // roughly, and rather too much
uint64_t sk_log_room_needed(const sk_engines *engines); // the free bytes without which the log gets no new segment
bool sk_log_may_grow(sk_wal_owner *owner);              // asks the host; true if that cannot tell

#endif
