#include "rdb/read.h"

#include <inttypes.h>
#include <liblzf/lzf.h>
#include <math.h>
#include <stdlib.h>

#include "rdb/compact.h"

const char *sk_rdb_result_text(enum sk_rdb_result result)
{
    switch (result) {
    case SK_RDB_OK: return "no error";
    case SK_RDB_BAD_FOOTER: return "the checksum is wrong, or the RDB version is too new";
    case SK_RDB_MALFORMED: return "the data is malformed";
    case SK_RDB_UNSUPPORTED: return "the type is not supported (a module's, an array, or too new)";
    default: return "the value is too large";
    }
}

void sk_rdb_fail(sk_rdb_reader *reader, enum sk_rdb_result result)
{
    if (!reader->in.bad) reader->result = result;
    reader->in.bad = true;
}

enum sk_rdb_result sk_rdb_result_of(const sk_rdb_reader *reader)
{
    return reader->in.bad && !reader->result ? SK_RDB_MALFORMED : reader->result;
}

bool sk_rdb_charge(sk_rdb_reader *reader, uint64_t items, uint64_t bytes)
{
    reader->items += items;
    reader->bytes += bytes;
    if (reader->items_max && reader->items > reader->items_max) sk_rdb_fail(reader, SK_RDB_TOO_LARGE);
    if (reader->bytes_max && reader->bytes > reader->bytes_max) sk_rdb_fail(reader, SK_RDB_TOO_LARGE);
    return !reader->in.bad;
}

void sk_rdb_give(sk_rdb_reader *reader, const sk_rdb_item *item)
{
    sk_rdb_require(reader, !isnan(item->score) && item->time_ms >= 0 && item->active_ms >= -1);
    if (sk_rdb_charge(reader, 1, sk_rdb_item_size(item)) && reader->sink)
        sk_rdb_require(reader, reader->sink->take(reader->sink, item));
}

// ---- Lengths and strings ----

static uint64_t finish_length(sk_rdb_reader *reader, uint8_t first)
{
    if (first < 0x40) return first;
    if (first < 0x80) return (uint64_t)(first & 0x3f) << 8 | sk_read_u8(&reader->in);
    sk_rdb_require(reader, first <= 0x81);
    return sk_rdb_read_big(&reader->in, first == 0x80 ? 4 : 8);
}

uint64_t sk_rdb_read_length(sk_rdb_reader *reader)
{
    return finish_length(reader, sk_read_u8(&reader->in));
}

static sk_slice read_bytes(sk_rdb_reader *reader, uint64_t size)
{
    sk_rdb_require(reader, size <= sk_reader_left(&reader->in));
    return sk_read_bytes(&reader->in, (size_t)size);
}

static void inflate(sk_rdb_reader *reader, sk_buffer *out)
{
    enum { RATIO_MAX = 88, INFLATED_MAX = 1 << 30 }; // three bytes of LZF give at most 264
    uint64_t packed_size = sk_rdb_read_length(reader), size = sk_rdb_read_length(reader);
    sk_slice packed = read_bytes(reader, packed_size);
    if (!sk_rdb_require(reader, size && packed_size <= INFLATED_MAX && size <= packed_size * RATIO_MAX)) return;
    if (size > (reader->bytes_max ? reader->bytes_max - reader->inflated : INFLATED_MAX)) {
        sk_rdb_fail(reader, SK_RDB_TOO_LARGE);
        return;
    }
    reader->inflated += size;
    uint8_t *at = sk_buffer_reserve(out, (size_t)size);
    out->size = lzf_decompress(packed.data, (unsigned)packed.size, at, (unsigned)size);
    sk_rdb_require(reader, out->size == size);
}

sk_slice sk_rdb_read_string(sk_rdb_reader *reader, sk_buffer *room)
{
    enum { INT8 = 0xc0, LZF = 0xc3 };
    uint8_t first = sk_read_u8(&reader->in);
    if (first < INT8 || first > LZF) return read_bytes(reader, finish_length(reader, first));
    sk_buffer_clear(room);
    if (first == LZF) inflate(reader, room);
    else sk_buffer_printf(room, "%" PRId64, sk_rdb_read_signed(&reader->in, 1u << (first - INT8)));
    return sk_buffer_slice(room);
}

void sk_rdb_skip(sk_rdb_reader *reader, int strings, int lengths)
{
    sk_buffer room = {0};
    while (strings--) sk_rdb_read_string(reader, &room);
    while (lengths--) sk_rdb_read_length(reader);
    sk_buffer_deinit(&room);
}

// ---- Scores. NaN stands for anything malformed ----

static double parse_score(sk_slice text)
{
    char copy[256], *end;
    if (!text.size || text.size >= sizeof copy) return NAN;
    memcpy(copy, text.data, text.size);
    copy[text.size] = 0;
    double score = strtod(copy, &end);
    return end == copy + text.size ? score : NAN;
}

static double read_score(sk_reader *in, bool binary)
{
    if (binary) {
        double score;
        uint64_t bits = sk_read_u64(in);
        memcpy(&score, &bits, sizeof score);
        return score;
    }
    uint8_t size = sk_read_u8(in);
    return size == 255 ? -INFINITY : size == 254 ? INFINITY : size == 253 ? NAN : parse_score(sk_read_bytes(in, size));
}

// ---- Values ----

static void read_single(sk_rdb_reader *reader, enum sk_rdb_kind kind)
{
    sk_buffer room = {0};
    sk_rdb_give(reader, &(sk_rdb_item){.kind = kind, .value = sk_rdb_read_string(reader, &room)});
    sk_buffer_deinit(&room);
}

// A count, then the elements one by one.
static void read_plain(sk_rdb_reader *reader, uint8_t type, enum sk_rdb_kind kind)
{
    sk_buffer name = {0}, value = {0};
    uint64_t earliest = type == SK_RDB_TYPE_HASH_TIMED ? sk_read_u64(&reader->in) : 0;
    for (uint64_t left = sk_rdb_read_length(reader); left && !reader->in.bad; left--) {
        sk_rdb_item item = {.kind = kind};
        uint64_t later = type == SK_RDB_TYPE_HASH_TIMED ? sk_rdb_read_length(reader) : 0;
        if (later) item.time_ms = (int64_t)(earliest + later - 1);
        if (kind != SK_RDB_ELEMENT) item.name = sk_rdb_read_string(reader, &name);
        if (kind == SK_RDB_ELEMENT || kind == SK_RDB_FIELD) item.value = sk_rdb_read_string(reader, &value);
        if (kind == SK_RDB_SCORED) item.score = read_score(&reader->in, type == SK_RDB_TYPE_ZSET);
        if (type == SK_RDB_TYPE_HASH_TIMED_VALKEY) item.time_ms = (int64_t)sk_read_u64(&reader->in);
        if (item.time_ms == -1) item.time_ms = 0; // Valkey's "none"
        sk_rdb_give(reader, &item);
    }
    sk_buffer_deinit(&name);
    sk_buffer_deinit(&value);
}

static void read_compact(sk_rdb_reader *reader, uint8_t type, enum sk_compact_form form, enum sk_rdb_kind kind)
{
    sk_buffer room = {0};
    bool timed = type == SK_RDB_TYPE_HASH_TIMED_LISTPACK;
    if (timed) sk_read_u64(&reader->in); // the earliest deadline
    sk_compact list = sk_compact_open(form, sk_rdb_read_string(reader, &room));
    while (sk_reader_left(&list.in) && !reader->in.bad) {
        char name[SK_COMPACT_TEXT_SIZE], value[SK_COMPACT_TEXT_SIZE];
        sk_rdb_item item = {.kind = kind};
        if (kind != SK_RDB_ELEMENT) item.name = sk_compact_text(&list, name);
        if (kind == SK_RDB_ELEMENT || kind == SK_RDB_FIELD) item.value = sk_compact_text(&list, value);
        if (kind == SK_RDB_SCORED) item.score = parse_score(sk_compact_text(&list, value));
        if (timed) item.time_ms = sk_compact_number(&list);
        if (!list.in.bad) sk_rdb_give(reader, &item);
    }
    sk_rdb_require(reader, sk_compact_done(&list));
    sk_buffer_deinit(&room);
}

static void read_quicklist(sk_rdb_reader *reader, uint8_t type, enum sk_compact_form form)
{
    enum { NODE_SINGLE = 1, NODE_COMPACT = 2 };
    for (uint64_t left = sk_rdb_read_length(reader); left && !reader->in.bad; left--) {
        uint64_t node = form == SK_LISTPACK ? sk_rdb_read_length(reader) : NODE_COMPACT;
        if (node == NODE_SINGLE) read_single(reader, SK_RDB_ELEMENT);
        else if (sk_rdb_require(reader, node == NODE_COMPACT)) read_compact(reader, type, form, SK_RDB_ELEMENT);
    }
}

void sk_rdb_read_value(sk_rdb_reader *reader, uint8_t type)
{
    // From here on Redis and Valkey number their types apart.
    if (type > SK_RDB_TYPE_STREAM_3 && (type == SK_RDB_TYPE_HASH_TIMED_VALKEY) != (reader->version == SK_RDB_VALKEY_9))
        sk_rdb_fail(reader, SK_RDB_UNSUPPORTED);
    switch (type) {
    case SK_RDB_TYPE_STRING: read_single(reader, SK_RDB_STRING); break;
    case SK_RDB_TYPE_LIST: read_plain(reader, type, SK_RDB_ELEMENT); break;
    case SK_RDB_TYPE_LIST_ZIPLIST: read_compact(reader, type, SK_ZIPLIST, SK_RDB_ELEMENT); break;
    case SK_RDB_TYPE_LIST_ZIPLISTS: read_quicklist(reader, type, SK_ZIPLIST); break;
    case SK_RDB_TYPE_LIST_LISTPACKS: read_quicklist(reader, type, SK_LISTPACK); break;
    case SK_RDB_TYPE_SET: read_plain(reader, type, SK_RDB_MEMBER); break;
    case SK_RDB_TYPE_SET_INTSET: read_compact(reader, type, SK_INTSET, SK_RDB_MEMBER); break;
    case SK_RDB_TYPE_SET_LISTPACK: read_compact(reader, type, SK_LISTPACK, SK_RDB_MEMBER); break;
    case SK_RDB_TYPE_ZSET_TEXT:
    case SK_RDB_TYPE_ZSET: read_plain(reader, type, SK_RDB_SCORED); break;
    case SK_RDB_TYPE_ZSET_ZIPLIST: read_compact(reader, type, SK_ZIPLIST, SK_RDB_SCORED); break;
    case SK_RDB_TYPE_ZSET_LISTPACK: read_compact(reader, type, SK_LISTPACK, SK_RDB_SCORED); break;
    case SK_RDB_TYPE_HASH:
    case SK_RDB_TYPE_HASH_TIMED:
    case SK_RDB_TYPE_HASH_TIMED_VALKEY: read_plain(reader, type, SK_RDB_FIELD); break;
    case SK_RDB_TYPE_HASH_ZIPMAP: read_compact(reader, type, SK_ZIPMAP, SK_RDB_FIELD); break;
    case SK_RDB_TYPE_HASH_ZIPLIST: read_compact(reader, type, SK_ZIPLIST, SK_RDB_FIELD); break;
    case SK_RDB_TYPE_HASH_LISTPACK:
    case SK_RDB_TYPE_HASH_TIMED_LISTPACK: read_compact(reader, type, SK_LISTPACK, SK_RDB_FIELD); break;
    case SK_RDB_TYPE_STREAM_1:
    case SK_RDB_TYPE_STREAM_2:
    case SK_RDB_TYPE_STREAM_3:
    case SK_RDB_TYPE_STREAM_4:
    case SK_RDB_TYPE_STREAM_5: sk_rdb_read_stream(reader, type); break;
    case SK_RDB_TYPE_TEMPLATE_LISTPACK:
    case SK_RDB_TYPE_TEMPLATE: sk_rdb_read_template(reader, type); break;
    default: sk_rdb_fail(reader, SK_RDB_UNSUPPORTED);
    }
}

enum sk_rdb_result sk_rdb_open_payload(sk_rdb_reader *reader, sk_slice payload)
{
    if (payload.size < SK_RDB_FOOTER_SIZE) return SK_RDB_BAD_FOOTER;
    if (reader->bytes_max && payload.size / 2 > reader->bytes_max) return SK_RDB_TOO_LARGE;
    size_t size = payload.size - SK_RDB_FOOTER_SIZE;
    sk_reader footer = sk_reader_make(sk_slice_make(payload.data + size, SK_RDB_FOOTER_SIZE));
    reader->version = sk_read_u16(&footer);
    if (!sk_rdb_version_known(reader->version)) return SK_RDB_BAD_FOOTER;
    if (reader->before_15 && reader->version == SK_RDB_REDIS_8_10) return SK_RDB_BAD_FOOTER;
    if (sk_read_u64(&footer) != sk_rdb_checksum(0, sk_slice_make(payload.data, size + 2))) return SK_RDB_BAD_FOOTER;
    reader->in = sk_reader_make(sk_slice_make(payload.data, size));
    return SK_RDB_OK;
}

enum sk_rdb_result sk_rdb_read_payload(sk_rdb_reader *reader, sk_slice payload)
{
    enum sk_rdb_result result = sk_rdb_open_payload(reader, payload);
    if (result != SK_RDB_OK) return result;
    sk_rdb_read_value(reader, sk_read_u8(&reader->in));
    // KeyDB adds a time stamp.
    if (sk_reader_left(&reader->in) && sk_rdb_require(reader, sk_read_u8(&reader->in) == SK_RDB_AUX))
        sk_rdb_skip(reader, 2, 0);
    sk_rdb_require(reader, reader->items && sk_reader_done(&reader->in));
    return sk_rdb_result_of(reader);
}
