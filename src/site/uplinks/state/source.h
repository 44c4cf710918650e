// What differs between an uplink of a stream and one of series.
#ifndef SK_SITE_UPLINKS_STATE_SOURCE_H
#define SK_SITE_UPLINKS_STATE_SOURCE_H

#include "base/level.h"
#include "site/uplinks/state/table.h"

enum { SK_UPLINK_COUNT_MAX = 10000, SK_UPLINK_BATCH_BYTES = 1024 * 1024 }; // a single record may be larger

// Within a transaction, NEXT's reply is part of an entry's result, which below level 4 must be what older programs get.
static inline bool sk_uplink_answers_as_level_3(const sk_command_call *call)
{
    return call->context->level < SK_LEVEL_4 && !call->context->user_may;
}

// May a batch of entries with so many bytes have one more? Even a large one gets a few behind it, so that a sender can
// tell whether it alone fails.
static inline bool sk_uplink_has_room(uint64_t count, size_t bytes)
{
    return bytes <= (count < 4 ? 16 : 1) * (size_t)SK_UPLINK_BATCH_BYTES;
}

typedef struct sk_uplink_backlog {
    uint64_t depth;
    uint64_t oldest_ms; // wall time; only if there is a depth
} sk_uplink_backlog;

static inline uint64_t sk_uplink_age_ms(const sk_uplink_backlog *backlog, uint64_t now_ms)
{
    return backlog->depth && now_ms > backlog->oldest_ms ? now_ms - backlog->oldest_ms : 0;
}

// A failover that loses writes takes the uplink back with its source, so `serial` cannot tell that a batch came from the
// history that was lost. Its cursor therefore has digests of all its records and of the last. What an ACK would pass must
// have the first; or the second, if this history has itself changed the batch on its way.
enum sk_uplink_passed { SK_UPLINK_PASSED, SK_UPLINK_STALE, SK_UPLINK_MALFORMED };

#define SK_UPLINK_FAILED UINT64_MAX // from `next`: `cursor` has the error

typedef struct sk_uplink_source_ops {
    const char *name;
    sk_uplink_backlog (*backlog)(const sk_keyspace *keyspace, const sk_uplink *uplink);
    // Replies an array of at most `count` records from `since_ms` on, and appends to `cursor` what `pass` needs. Returns
    // how many. Older records are passed over. It leaves `cursor` alone if an ACK would have nothing to do.
    uint64_t (*next)(sk_command_call *call, const sk_uplink *uplink, uint64_t count, uint64_t since_ms,
                     sk_buffer *cursor);
    // The same for what has come since a batch of `held` records, whose own part of the cursor is `marks`. What it appends
    // is for both batches. Returns 0, with any reply and cursor, if it can add nothing to that batch.
    uint64_t (*after)(sk_command_call *call, const sk_uplink *uplink, uint64_t count, uint64_t since_ms, uint64_t held,
                      sk_slice marks, sk_buffer *cursor);
    // Moves the uplink behind a batch of `count` records, and corrects `lost`; or changes nothing. `thinned`: records
    // were lost since NEXT. The caller puts the uplink.
    enum sk_uplink_passed (*pass)(sk_command_call *call, sk_uplink *uplink, sk_slice cursor, uint64_t count,
                                  bool thinned);
    // It is about to be put for the first time, or removed. Both may be NULL.
    void (*begin)(sk_command_call *call, sk_uplink *uplink);
    void (*end)(sk_command_call *call, sk_uplink *uplink);
} sk_uplink_source_ops;

const sk_uplink_source_ops *sk_uplink_source_of(const sk_uplink *uplink); // in part.c

// A cursor is decimal numbers with dots between them.
void sk_uplink_cursor_add(sk_buffer *cursor, uint64_t number);
bool sk_uplink_cursor_take(sk_slice *cursor, uint64_t *number);
// An ACK found `present` of a batch's `count` records. The others were removed on their way, counted as lost, and have
// arrived after all.
void sk_uplink_recount(sk_uplink *uplink, uint64_t present, uint64_t count);

// ---- stream.c ----

// Removes what all of the stream's uplinks have passed, if one of them says TRIM: as much as one command may.
void sk_uplink_trim(sk_command_call *call, const sk_uplink *uplink);

// ---- Changes of a stream, as in redis/part.h ----

void sk_uplinks_stream_changed(const sk_keyspace *keyspace, sk_slice key);
void sk_uplinks_entries_leave(sk_keyspace *keyspace, sk_slice key, const sk_branch *stream, sk_stream_span span);
void sk_uplinks_stream_rewinds(sk_keyspace *keyspace, sk_slice key, sk_stream_id last);

#endif
