// The uplinks of a key space (docs/manual/uplinks.md), in a metadata table. An uplink keeps no records, only how far the
// receiver has confirmed those of its source.
//
//     'a', name -> sk_uplink        first in the table; series.c, members.h, side_rows.h, departures.h and aside.c have the rest
//
// Invariants
//   U1  Every record that the source has accepted is sent, rejected, lost or waiting.
//   U2  A cursor is good for one ACK. It begins with `serial`, which changes whenever a cursor that was given out could
//       pass over a record that its holder has not seen.
//   U3  Within one `epoch`, a record's id is never used again.
#ifndef SK_SITE_UPLINKS_STATE_TABLE_H
#define SK_SITE_UPLINKS_STATE_TABLE_H

#include "redis/keyspace/data.h"
#include "redis/keyspace/stream.h"

enum { SK_UPLINKS_MAX = 16, SK_UPLINK_NAME_MAX = 64, SK_UPLINK_SOURCE_MAX = 1024, SK_UPLINK_KEYS_MAX = 256 };

enum sk_uplink_kind { SK_UPLINK_STREAM, SK_UPLINK_SERIES, SK_UPLINK_KINDS };

// A copy: it stays good when the table is written.
typedef struct sk_uplink {
    enum sk_uplink_kind kind;
    bool trim;
    bool has_members;    // SERIES: it selects as a query does (members.h)
    bool tells_changes;  // SERIES, from level 6 on: it was made WITH DESCRIPTIONS (resend.h)
    bool losing;         // it has lost or rejected a record since the last batch that arrived whole
    uint64_t age_max_ms; // 0: none
    uint64_t epoch, serial;
    uint64_t sent, rejected, lost;
    uint64_t acknowledged_ms; // wall time of the last ACK with records; 0: never
    sk_stream_id last;        // STREAM: that was acknowledged
    uint64_t depth, rows;     // SERIES: see series.c. STREAM: `depth` counts the rejected entries that wait again
    uint32_t maker;           // SERIES: the user whose rights it needs (maker.h); 0: none
    size_t name_size, source_size, keys_size;
    char name[SK_UPLINK_NAME_MAX + 1];
    uint8_t source[SK_UPLINK_SOURCE_MAX]; // a key, or filters encoded as a command's arguments
    uint8_t keys[SK_UPLINK_KEYS_MAX];     // SERIES: the pattern of KEYS; empty: all
} sk_uplink;

static inline sk_slice sk_uplink_name(const sk_uplink *uplink)
{
    return sk_slice_make(uplink->name, uplink->name_size);
}

static inline sk_slice sk_uplink_source(const sk_uplink *uplink)
{
    return sk_slice_make(uplink->source, uplink->source_size);
}

static inline sk_slice sk_uplink_keys(const sk_uplink *uplink)
{
    return sk_slice_make(uplink->keys, uplink->keys_size);
}

static inline bool sk_uplink_has_prefix(const sk_uplink *uplink, sk_slice prefix)
{
    return uplink->name_size >= prefix.size && sk_slice_equal(sk_slice_make(uplink->name, prefix.size), prefix);
}

static inline void sk_uplink_lose(sk_uplink *uplink, uint64_t count)
{
    uplink->lost += count;
    uplink->losing |= count > 0;
}

bool sk_uplink_name_valid(sk_slice name);
bool sk_uplink_get(const sk_keyspace *keyspace, sk_slice name, sk_uplink *out);
// By name, from index 0 on. False: there are no more.
bool sk_uplink_at(const sk_keyspace *keyspace, size_t index, sk_uplink *out);
void sk_uplink_put(sk_keyspace *keyspace, const sk_uplink *uplink);
void sk_uplink_remove(sk_keyspace *keyspace, const sk_uplink *uplink);
bool sk_uplink_reads(const sk_uplink *uplink, sk_slice key);                                // the stream at this key
const sk_branch *sk_uplink_stream_of(const sk_keyspace *keyspace, const sk_uplink *uplink); // NULL: there is none
bool sk_uplink_is_trimmed(const sk_keyspace *keyspace, const sk_uplink *uplink);            // by it, or by another
// Wakes those who wait in UPLINK NEXT.
void sk_uplink_announce(const sk_keyspace *keyspace, const sk_uplink *uplink);

// What a new sample needs of an uplink, which is cheaper than a copy. Good until the table is written.
typedef struct sk_uplink_glance {
    size_t index;
    enum sk_uplink_kind kind;
    bool has_members;
    uint64_t epoch, serial, depth;
    sk_slice key, row, stored_depth; // the last is a part of `row`
} sk_uplink_glance;

bool sk_uplink_glance_at(const sk_keyspace *keyspace, size_t index, sk_uplink_glance *out);  // as sk_uplink_at
void sk_uplink_deepen(sk_keyspace *keyspace, const sk_uplink_glance *uplink, uint64_t more); // and announces it

#endif
