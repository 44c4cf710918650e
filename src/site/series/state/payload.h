// A series as DUMP gives it. Redis cannot read it: its type is one that Redis does not have.
//
//     SK_PAYLOAD_SERIES; due, in a byte; for each tree (record.h) a count, and the entries' keys and values with their
//     sizes; from level 6 on its UNREAD row (absences.h) with its size, if it has one; Redis's footer
#ifndef SK_SITE_SERIES_STATE_PAYLOAD_H
#define SK_SITE_SERIES_STATE_PAYLOAD_H

#include "data/tree.h"
#include "redis/request.h"

enum { SK_PAYLOAD_SERIES = 166 };

static inline bool sk_is_series_payload(sk_slice payload)
{
    return payload.size && payload.data[0] == SK_PAYLOAD_SERIES;
}

// Is it a command of series, or the RESTORE of one? Also if IFTOKEN wraps it.
bool sk_request_uses_series(const sk_request *request);

// Is it a TS.DEL with RAW, or with BUCKETS and a width? Those need level 5.
bool sk_series_del_gives_up(size_t argc, const sk_slice *argv);
bool sk_series_del_keeps(size_t argc, const sk_slice *argv); // with TRASH, which does too

// Replaces `out`. Returns the version in the footer.
uint32_t sk_series_dump(const sk_keyspace *keyspace, sk_slice key, const sk_branch *series, sk_buffer *out);
// Writes the dump as level 5 reads it to the empty `out`. False: it has no gaps, or is damaged.
bool sk_series_dump_without_gaps(sk_slice dump, sk_buffer *out);
// `body`: behind the type, without the footer. One reference, the caller's. NULL: malformed.
// `gaps` gets the UNREAD row, which is borrowed from `body` and may be empty.
sk_branch *sk_series_undump(sk_keyspace *keyspace, sk_slice body, sk_slice *gaps);

#endif
