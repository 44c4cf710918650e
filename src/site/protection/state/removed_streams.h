// The site's streams in the trash (redis/keyspace/trash.h).
//
//     SK_ITEM_STREAM    key                 whether it was adopted (owned.h); its head; how far each uplink had come
//     SK_ITEM_PIECE     sized key, number   some rows of its trees, the oldest entries first
//
// Invariant: no rule and no uplink acts on an entry again because it has come back.
#ifndef SK_SITE_PROTECTION_STATE_REMOVED_STREAMS_H
#define SK_SITE_PROTECTION_STATE_REMOVED_STREAMS_H

#include "redis/keyspace/data.h"

void sk_stream_keep(sk_keyspace *keyspace, sk_slice key, const sk_branch *stream); // before it leaves the key
// The old entries go before those that have come since. See sk_series_hooks.undo.
size_t sk_streams_bring_back(sk_command_call *call, uint64_t deletion);

#endif
