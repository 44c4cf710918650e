// Only a snapshot lets the log and the history shrink. So the log never grows into the room that the next one needs.
//
// But no snapshot frees entries that are not committed. If they filled the log, the vote or the first entry of a new
// term would wait behind them for good, and nothing commits them before that is written. So while any member's disk is
// low (cluster/disks.h), a leader leaves at most an eighth of a segment uncommitted, and one more entry of any size.
// What comes then waits in the queue of scripts (space/scripts.h) until all is applied (order.c).
//
// Other programs may take any room, though. So there is one way out that does not depend on how a log has filled: a
// follower whose full log stands still asks for the leader's snapshot, and outdated history makes way for that file
// (preview.h) and for its runs (history/history.h). It stays behind only if those do not fit beside its own snapshots
// and its log. A follower that has applied everything gets no such snapshot, so outdated history makes way for its own
// too.
//
// Only a peer's snapshot frees the log of a replica that has diverged (mend.h), or has shed its history for that
// snapshot. So that log leaves room for the peer's runs too, as long as the site can do without it (cluster/disks.c).
#ifndef SK_NODE_ENGINE_LOG_ROOM_H
#define SK_NODE_ENGINE_LOG_ROOM_H

#include "node/engine/engine.h"

uint64_t sk_next_snapshot_size(const sk_space *space);  // roughly, and rather too much
uint64_t sk_log_room_needed(const sk_engines *engines); // the free bytes without which the log gets no new segment
uint64_t sk_free_disk_bytes(const sk_engines *engines); // asks the host; UINT64_MAX if that cannot tell
bool sk_log_has_room_for(const sk_engines *engines, uint64_t bytes); // in a new segment, of that size if need be
bool sk_log_may_grow(sk_wal_owner *owner);
void sk_log_seek_room(sk_engine *engine); // in each turn of a space that can have history

#endif
