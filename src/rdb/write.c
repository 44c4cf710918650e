#include "rdb/write.h"

#include "base/assert.h"
#include "rdb/compact.h"

static void write_big(sk_buffer *out, uint64_t value, int size)
{
    while (size--) sk_write_u8(out, (uint8_t)(value >> (8 * size)));
}

static void write_length(sk_buffer *out, uint64_t length)
{
    if (length < 1 << 6) {
        write_big(out, length, 1);
    } else if (length < 1 << 14) {
        write_big(out, 1 << 14 | length, 2);
    } else {
        sk_write_u8(out, length <= UINT32_MAX ? 0x80 : 0x81);
        write_big(out, length, length <= UINT32_MAX ? 4 : 8);
    }
}

void sk_rdb_write_string(sk_buffer *out, sk_slice bytes)
{
    write_length(out, bytes.size);
    sk_buffer_append_slice(out, bytes);
}

void sk_rdb_write_footer(sk_buffer *payload, uint32_t version)
{
    sk_write_u16(payload, (uint16_t)version);
    sk_write_u64(payload, sk_rdb_checksum(0, sk_buffer_slice(payload)));
}

// Counts one more thing, and returns where to write it.
static sk_buffer *add_to(sk_rdb_part *part)
{
    part->count++;
    return &part->bytes;
}

static void move_part(sk_buffer *out, sk_rdb_part *part)
{
    write_length(out, part->count);
    sk_buffer_append_slice(out, sk_buffer_slice(&part->bytes));
    part->count = part->bytes.size = 0;
}

// ---- Streams (read_stream.c has the layout). Our nodes share no names ----

static void write_raw_id(sk_buffer *out, sk_rdb_id id)
{
    write_big(out, id.ms, 8);
    write_big(out, id.sequence, 8);
}

static void write_id(sk_buffer *out, sk_rdb_id id)
{
    write_length(out, id.ms);
    write_length(out, id.sequence);
}

static void end_node(sk_rdb_writer *writer)
{
    enum { HEAD_ELEMENTS = 4, FRAME_SIZE = 4 + 2 + HEAD_ELEMENTS * 2 + 1 };
    if (!writer->node.count) return;
    SK_ASSERT(writer->node.count < 128); // so each element of the head takes two bytes
    sk_buffer *out = add_to(&writer->body);
    uint64_t size = writer->node.bytes.size + FRAME_SIZE, elements = writer->node_elements + HEAD_ELEMENTS;
    write_length(out, SK_RDB_ID_SIZE);
    write_raw_id(out, writer->base);
    write_length(out, size);
    sk_write_u32(out, (uint32_t)size);
    sk_write_u16(out, elements < UINT16_MAX ? (uint16_t)elements : UINT16_MAX);
    for (int i = 0; i < HEAD_ELEMENTS; i++) sk_listpack_add_number(out, i ? 0 : writer->node.count);
    sk_buffer_append_slice(out, sk_buffer_slice(&writer->node.bytes));
    sk_write_u8(out, 0xff);
    writer->node_elements = writer->node.count = writer->node.bytes.size = 0;
}

static void add_entry(sk_rdb_writer *writer, const sk_rdb_item *item)
{
    enum { NODE_ENTRIES = 100, NODE_BYTES = 4096 }; // Redis's defaults
    if (!writer->items) writer->first = item->id;
    if (!writer->node.count) writer->base = item->id;
    sk_buffer *out = add_to(&writer->node);
    sk_listpack_add_number(out, 0);
    sk_listpack_add_number(out, item->id.ms - writer->base.ms);
    sk_listpack_add_number(out, item->id.sequence - writer->base.sequence);
    sk_listpack_add_number(out, item->field_count / 2);
    for (size_t i = 0; i < item->field_count; i++) sk_listpack_add_text(out, item->fields[i]);
    sk_listpack_add_number(out, item->field_count + 4);
    writer->node_elements += item->field_count + 5;
    if (writer->node.count == NODE_ENTRIES || out->size >= NODE_BYTES) end_node(writer);
}

static void add_head(sk_rdb_writer *writer, const sk_rdb_item *item)
{
    sk_buffer *out = &writer->body.bytes;
    end_node(writer);
    write_length(out, writer->items);
    write_id(out, item->id);
    write_id(out, writer->first);
    write_id(out, item->deleted_max);
    write_length(out, item->count);
}

static void end_consumer(sk_rdb_writer *writer)
{
    if (writer->consumers.count) move_part(&writer->consumers.bytes, &writer->owned);
}

static void end_group(sk_rdb_writer *writer)
{
    if (!writer->groups.count) return;
    end_consumer(writer);
    move_part(&writer->groups.bytes, &writer->pending);
    move_part(&writer->groups.bytes, &writer->consumers);
}

static void add_group(sk_rdb_writer *writer, const sk_rdb_item *item)
{
    end_group(writer);
    sk_buffer *out = add_to(&writer->groups);
    sk_rdb_write_string(out, item->group);
    write_id(out, item->id);
    write_length(out, item->count);
}

static void add_consumer(sk_rdb_writer *writer, const sk_rdb_item *item)
{
    end_consumer(writer);
    sk_buffer *out = add_to(&writer->consumers);
    sk_rdb_write_string(out, item->name);
    sk_write_u64(out, (uint64_t)item->time_ms);
    if (!writer->for_7_0) sk_write_u64(out, (uint64_t)item->active_ms);
}

static void add_pending(sk_rdb_writer *writer, const sk_rdb_item *item)
{
    sk_buffer *out = add_to(&writer->pending);
    write_raw_id(out, item->id);
    sk_write_u64(out, (uint64_t)item->time_ms);
    write_length(out, item->count);
    write_raw_id(add_to(&writer->owned), item->id);
}

// ---- Hashes. The layout depends on the earliest deadline, so the fields wait in a form of our own ----

static void add_field(sk_rdb_writer *writer, const sk_rdb_item *item)
{
    sk_buffer *out = add_to(&writer->body);
    sk_write_varint(out, (uint64_t)item->time_ms);
    sk_write_sized(out, item->name);
    sk_write_sized(out, item->value);
    if (item->time_ms && (!writer->earliest_ms || item->time_ms < writer->earliest_ms))
        writer->earliest_ms = item->time_ms;
}

static uint32_t write_hash_of_valkey(sk_rdb_writer *writer, sk_buffer *out)
{
    sk_write_u8(out, SK_RDB_TYPE_HASH_TIMED_VALKEY);
    write_length(out, writer->body.count);
    for (sk_reader in = sk_reader_make(sk_buffer_slice(&writer->body.bytes)); sk_reader_left(&in);) {
        uint64_t deadline = sk_read_varint(&in);
        sk_rdb_write_string(out, sk_read_sized(&in));
        sk_rdb_write_string(out, sk_read_sized(&in));
        sk_write_u64(out, deadline ? deadline : UINT64_MAX);
    }
    return SK_RDB_VALKEY_9;
}

static uint32_t write_hash(sk_rdb_writer *writer, sk_buffer *out)
{
    if (writer->earliest_ms && writer->for_valkey) return write_hash_of_valkey(writer, out);
    uint64_t earliest = (uint64_t)writer->earliest_ms;
    sk_write_u8(out, earliest ? SK_RDB_TYPE_HASH_TIMED : SK_RDB_TYPE_HASH);
    if (earliest) sk_write_u64(out, earliest);
    write_length(out, writer->body.count);
    for (sk_reader in = sk_reader_make(sk_buffer_slice(&writer->body.bytes)); sk_reader_left(&in);) {
        uint64_t deadline = sk_read_varint(&in);
        if (earliest) write_length(out, deadline ? deadline - earliest + 1 : 0);
        sk_rdb_write_string(out, sk_read_sized(&in));
        sk_rdb_write_string(out, sk_read_sized(&in));
    }
    return earliest ? SK_RDB_REDIS_7_4 : SK_RDB_REDIS_5;
}

// ---- Any value ----

static void add_scored(sk_rdb_writer *writer, const sk_rdb_item *item)
{
    uint64_t bits;
    memcpy(&bits, &item->score, sizeof bits);
    sk_rdb_write_string(add_to(&writer->body), item->name);
    sk_write_u64(&writer->body.bytes, bits);
}

static bool take(sk_rdb_sink *sink, const sk_rdb_item *item)
{
    sk_rdb_writer *writer = (sk_rdb_writer *)sink;
    switch (item->kind) {
    case SK_RDB_STRING:
    case SK_RDB_ELEMENT: sk_rdb_write_string(add_to(&writer->body), item->value); break;
    case SK_RDB_MEMBER: sk_rdb_write_string(add_to(&writer->body), item->name); break;
    case SK_RDB_SCORED: add_scored(writer, item); break;
    case SK_RDB_FIELD: add_field(writer, item); break;
    case SK_RDB_ENTRY: add_entry(writer, item); break;
    case SK_RDB_HEAD: add_head(writer, item); break;
    case SK_RDB_GROUP: add_group(writer, item); break;
    case SK_RDB_CONSUMER: add_consumer(writer, item); break;
    case SK_RDB_PENDING: add_pending(writer, item); break;
    }
    writer->kind = item->kind;
    writer->items++;
    return true;
}

static uint32_t write_value(sk_rdb_writer *writer, sk_buffer *out)
{
    switch (writer->kind) {
    case SK_RDB_STRING:
        sk_write_u8(out, SK_RDB_TYPE_STRING);
        sk_buffer_append_slice(out, sk_buffer_slice(&writer->body.bytes));
        return SK_RDB_REDIS_5;
    case SK_RDB_ELEMENT: sk_write_u8(out, SK_RDB_TYPE_LIST); break;
    case SK_RDB_MEMBER: sk_write_u8(out, SK_RDB_TYPE_SET); break;
    case SK_RDB_SCORED: sk_write_u8(out, SK_RDB_TYPE_ZSET); break;
    case SK_RDB_FIELD: return write_hash(writer, out);
    default:
        sk_write_u8(out, writer->for_7_0 ? SK_RDB_TYPE_STREAM_2 : SK_RDB_TYPE_STREAM_3);
        move_part(out, &writer->body);
        end_group(writer);
        move_part(out, &writer->groups);
        return writer->for_7_0 ? SK_RDB_REDIS_7_0 : SK_RDB_REDIS_7_2;
    }
    move_part(out, &writer->body);
    return SK_RDB_REDIS_5;
}

void sk_rdb_writer_init(sk_rdb_writer *writer)
{
    *writer = (sk_rdb_writer){.sink = {take}};
}

uint32_t sk_rdb_writer_finish(sk_rdb_writer *writer, sk_buffer *out)
{
    SK_ASSERT(writer->items && writer->kind != SK_RDB_ENTRY);
    sk_buffer_clear(out);
    uint32_t version = write_value(writer, out);
    sk_rdb_write_footer(out, version);
    return version;
}

void sk_rdb_writer_deinit(sk_rdb_writer *writer)
{
    sk_rdb_part *parts[] = {&writer->body,    &writer->node,      &writer->groups,
                            &writer->pending, &writer->consumers, &writer->owned};
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) sk_buffer_deinit(&parts[i]->bytes);
}
