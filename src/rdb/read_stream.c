// Streams. The entries stand in nodes: a base ID and a listpack of
//
//     live count, deleted count, number of shared names, the names, 0
//     for each entry: flags, ID less the base, its values (or: count, names and values), a back link
//
// A group lists its pending entries, and then each consumer lists the IDs of its own.
#include <stdlib.h>

#include "base/arena.h"
#include "rdb/compact.h"
#include "rdb/read.h"

enum { ENTRY_DELETED = 1, ENTRY_SHARES_NAMES = 2 };

typedef struct delivery {
    sk_rdb_id id; // first
    int64_t time_ms;
    uint64_t count;
    bool owned;
} delivery;

typedef struct stream_reading {
    sk_rdb_reader *reader;
    uint8_t type;
    uint64_t length;
    sk_rdb_id first, last; // after the head, the last that was ever added
    sk_arena arena;        // for one node or group
    sk_buffer room, group_room;
    sk_compact node;
    sk_slice *names;
    size_t name_count;
} stream_reading;

static int compare_ids(const void *first, const void *second)
{
    const sk_rdb_id *a = first, *b = second;
    if (a->ms != b->ms) return a->ms < b->ms ? -1 : 1;
    return (a->sequence > b->sequence) - (a->sequence < b->sequence);
}

static sk_rdb_id read_raw_id(sk_reader *in)
{
    uint64_t ms = sk_rdb_read_big(in, 8);
    return (sk_rdb_id){ms, sk_rdb_read_big(in, 8)};
}

static sk_rdb_id read_id(sk_rdb_reader *reader)
{
    uint64_t ms = sk_rdb_read_length(reader);
    return (sk_rdb_id){ms, sk_rdb_read_length(reader)};
}

// ---- Entries ----

static sk_slice read_text(stream_reading *stream)
{
    char room[SK_COMPACT_TEXT_SIZE];
    sk_slice text = sk_compact_text(&stream->node, room);
    return text.data == (const uint8_t *)room ? sk_arena_copy(&stream->arena, text) : text;
}

// A number of fields that the rest of the node can hold and the bound allows. Else 0.
static size_t read_field_count(stream_reading *stream)
{
    sk_rdb_reader *reader = stream->reader;
    uint64_t count = (uint64_t)sk_compact_number(&stream->node);
    sk_rdb_require(reader, count <= sk_reader_left(&stream->node.in) / 2 && count < 1 << 26);
    if (reader->bytes_max && count > reader->bytes_max / (2 * SK_RDB_FIELD_OVERHEAD))
        sk_rdb_fail(reader, SK_RDB_TOO_LARGE);
    return reader->in.bad ? 0 : (size_t)count;
}

static void read_entry(stream_reading *stream, sk_rdb_id base)
{
    sk_compact *node = &stream->node;
    sk_rdb_item item = {.kind = SK_RDB_ENTRY, .id = base};
    int64_t flags = sk_compact_number(node);
    item.id.ms += (uint64_t)sk_compact_number(node);
    item.id.sequence += (uint64_t)sk_compact_number(node);
    item.field_count = 2 * (flags & ENTRY_SHARES_NAMES ? stream->name_count : read_field_count(stream));
    sk_slice *fields = sk_arena_take(&stream->arena, item.field_count * sizeof *fields);
    for (size_t i = 0; i < item.field_count; i++)
        fields[i] = (flags & ENTRY_SHARES_NAMES) && i % 2 == 0 ? stream->names[i / 2] : read_text(stream);
    item.fields = fields;
    sk_compact_number(node);
    if (!sk_rdb_require(stream->reader, !node->in.bad && item.field_count)) return;
    if (flags & ENTRY_DELETED) {
        sk_rdb_charge(stream->reader, 0, sk_rdb_item_size(&item));
        return;
    }
    sk_rdb_require(stream->reader, compare_ids(&stream->last, &item.id) < 0);
    sk_rdb_give(stream->reader, &item);
    stream->last = item.id;
    if (!stream->length++) stream->first = item.id;
}

static void read_node(stream_reading *stream)
{
    sk_rdb_reader *reader = stream->reader;
    sk_reader key = sk_reader_make(sk_rdb_read_string(reader, &stream->room));
    sk_rdb_id base = read_raw_id(&key);
    sk_rdb_require(reader, sk_reader_done(&key));
    sk_arena_reset(&stream->arena);
    stream->node = sk_compact_open(SK_LISTPACK, sk_rdb_read_string(reader, &stream->room));
    uint64_t length = stream->length + (uint64_t)sk_compact_number(&stream->node);
    sk_compact_number(&stream->node);
    stream->name_count = read_field_count(stream);
    sk_rdb_charge(reader, 0, stream->name_count * SK_RDB_FIELD_OVERHEAD);
    stream->names = sk_arena_take(&stream->arena, stream->name_count * sizeof *stream->names);
    for (size_t i = 0; i < stream->name_count; i++) stream->names[i] = read_text(stream);
    sk_rdb_require(reader, sk_compact_number(&stream->node) == 0);
    while (sk_reader_left(&stream->node.in) && !reader->in.bad) read_entry(stream, base);
    sk_rdb_require(reader, sk_compact_done(&stream->node) && stream->length == length);
}

static void read_head(stream_reading *stream)
{
    sk_rdb_reader *reader = stream->reader;
    sk_rdb_require(reader, sk_rdb_read_length(reader) == stream->length);
    sk_rdb_item item = {.kind = SK_RDB_HEAD, .id = read_id(reader), .count = stream->length};
    if (stream->type >= SK_RDB_TYPE_STREAM_2) {
        read_id(reader); // of the first entry
        item.deleted_max = read_id(reader);
        item.count = sk_rdb_read_length(reader);
    }
    sk_rdb_require(reader, compare_ids(&stream->last, &item.id) <= 0 && item.count >= stream->length);
    stream->last = item.id;
    sk_rdb_give(reader, &item);
}

// ---- Groups ----

static void read_consumer(stream_reading *stream, sk_slice group, delivery *pending, size_t count)
{
    sk_rdb_reader *reader = stream->reader;
    sk_rdb_item item = {.kind = SK_RDB_CONSUMER, .group = group, .name = sk_rdb_read_string(reader, &stream->room)};
    item.time_ms = (int64_t)sk_read_u64(&reader->in);
    item.active_ms = stream->type >= SK_RDB_TYPE_STREAM_3 ? (int64_t)sk_read_u64(&reader->in) : item.time_ms;
    sk_rdb_give(reader, &item);
    item.kind = SK_RDB_PENDING;
    item.active_ms = 0;
    for (uint64_t left = sk_rdb_read_length(reader); left; left--) {
        item.id = read_raw_id(&reader->in);
        delivery *found = bsearch(&item.id, pending, count, sizeof *pending, compare_ids);
        if (!sk_rdb_require(reader, found && !found->owned)) return;
        found->owned = true;
        item.time_ms = found->time_ms;
        item.count = found->count;
        sk_rdb_give(reader, &item);
    }
}

// The oldest layout does not say how many entries a group has read. At the two ends of the stream that is known anyway.
static uint64_t entries_until(const stream_reading *stream, sk_rdb_id id)
{
    if (!stream->length || compare_ids(&id, &stream->last) == 0) return stream->length;
    int order = compare_ids(&id, &stream->first);
    return order < 0 ? 0 : order == 0 ? 1 : UINT64_MAX;
}

static void read_group(stream_reading *stream)
{
    sk_rdb_reader *reader = stream->reader;
    sk_rdb_item item = {.kind = SK_RDB_GROUP, .group = sk_rdb_read_string(reader, &stream->group_room)};
    item.id = read_id(reader);
    item.count = stream->type >= SK_RDB_TYPE_STREAM_2 ? sk_rdb_read_length(reader) : entries_until(stream, item.id);
    sk_rdb_give(reader, &item);
    uint64_t claimed = sk_rdb_read_length(reader);
    sk_rdb_require(reader, claimed <= sk_reader_left(&reader->in) / (SK_RDB_ID_SIZE + 8));
    if (reader->items_max && claimed > reader->items_max) sk_rdb_fail(reader, SK_RDB_TOO_LARGE);
    if (reader->in.bad) return;
    size_t count = (size_t)claimed;
    sk_arena_reset(&stream->arena);
    delivery *pending = sk_arena_take(&stream->arena, count * sizeof *pending);
    for (size_t i = 0; i < count; i++) {
        pending[i] = (delivery){.id = read_raw_id(&reader->in)};
        pending[i].time_ms = (int64_t)sk_read_u64(&reader->in);
        pending[i].count = sk_rdb_read_length(reader);
    }
    qsort(pending, count, sizeof *pending, compare_ids);
    for (size_t i = 1; i < count; i++) sk_rdb_require(reader, compare_ids(&pending[i - 1], &pending[i]) != 0);
    for (uint64_t left = sk_rdb_read_length(reader); left && !reader->in.bad; left--)
        read_consumer(stream, item.group, pending, count);
    if (stream->type >= SK_RDB_TYPE_STREAM_5 && sk_rdb_read_length(reader)) sk_rdb_fail(reader, SK_RDB_UNSUPPORTED);
    for (size_t i = 0; i < count; i++) sk_rdb_require(reader, pending[i].owned);
}

// Two settings, the idempotent producers, two counters. We have no such producers, so there must be none.
static void read_producers(sk_rdb_reader *reader)
{
    sk_rdb_skip(reader, 0, 2);
    if (sk_rdb_read_length(reader)) sk_rdb_fail(reader, SK_RDB_UNSUPPORTED);
    sk_rdb_skip(reader, 0, 2);
}

void sk_rdb_read_stream(sk_rdb_reader *reader, uint8_t type)
{
    stream_reading stream = {.reader = reader, .type = type};
    for (uint64_t left = sk_rdb_read_length(reader); left && !reader->in.bad; left--) read_node(&stream);
    read_head(&stream);
    for (uint64_t left = sk_rdb_read_length(reader); left && !reader->in.bad; left--) read_group(&stream);
    if (type >= SK_RDB_TYPE_STREAM_4) read_producers(reader);
    sk_arena_deinit(&stream.arena);
    sk_buffer_deinit(&stream.room);
    sk_buffer_deinit(&stream.group_room);
}
