#include "site/uplinks/state/aside.h"

#include "base/hash.h"
#include "base/words.h"
#include "redis/family/stream_call.h"
#include "resp/number.h"
#include "resp/pairs.h"
#include "site/uplinks/state/confirmed.h"
#include "site/uplinks/state/members.h"
#include "site/uplinks/state/series.h"

enum { HEAD = 'x', HEAD_SIZE = 1 + sizeof(uint64_t), LISTED_MAX = 1000, PREFIX_SIZE_MAX = 255 };
enum { ENTRIES_MAX = 1000, ENTRIES_BYTES_MAX = 4 * 1024 * 1024, WHY_SIZE_MAX = 256 }; // decide outcomes
enum entry_state { SET_ASIDE, WAITING, PASSED };                                      // the last only within an ACK

// The rows of one uplink. What it shows is borrowed until the table is written.
typedef struct aside_walk {
    const sk_keyspace *keyspace;
    const sk_uplink *uplink;
    uint64_t place;
    sk_slice name; // a series' key, or an entry's ID
    sk_value value;
    sk_buffer key, bytes;
} aside_walk;

static const sk_tree *table_of(const sk_keyspace *keyspace)
{
    return &keyspace->metadata.tables[SK_TABLE_UPLINKS];
}

static void add_number(sk_buffer *key, uint64_t number)
{
    for (int shift = 56; shift >= 0; shift -= 8) sk_buffer_append_byte(key, (uint8_t)(number >> shift));
}

static sk_slice set_key(aside_walk *walk, sk_slice name)
{
    sk_buffer_clear(&walk->key);
    sk_buffer_append_byte(&walk->key, HEAD);
    add_number(&walk->key, walk->uplink->epoch);
    sk_buffer_append_slice(&walk->key, name);
    return sk_buffer_slice(&walk->key);
}

// Also sets `key`.
static bool next_row(aside_walk *walk)
{
    const sk_tree *table = table_of(walk->keyspace);
    sk_slice head = set_key(walk, (sk_slice){0}), key;
    if (!sk_tree_at(table, sk_tree_rank(table, head) + walk->place, &key, &walk->value) || !sk_text_begins(key, head))
        return false;
    walk->place++;
    walk->name = sk_text_after(set_key(walk, sk_text_after(key, HEAD_SIZE)), HEAD_SIZE);
    return walk->uplink->kind == SK_UPLINK_SERIES || walk->name.size == sizeof(sk_stream_id);
}

static void remove_row(sk_keyspace *keyspace, aside_walk *walk)
{
    sk_metadata_remove(&keyspace->metadata, SK_TABLE_UPLINKS, sk_buffer_slice(&walk->key));
    walk->place--;
}

static void put_row(sk_keyspace *keyspace, aside_walk *walk, uint64_t meta)
{
    sk_metadata_put(&keyspace->metadata, SK_TABLE_UPLINKS, sk_buffer_slice(&walk->key), sk_buffer_slice(&walk->bytes),
                    meta);
}

static void set_state(sk_keyspace *keyspace, aside_walk *walk, enum entry_state state)
{
    sk_buffer_set(&walk->bytes, walk->value.bytes);
    put_row(keyspace, walk, state);
}

static void end_walk(aside_walk *walk)
{
    sk_buffer_deinit(&walk->key);
    sk_buffer_deinit(&walk->bytes);
}

static sk_slice shorten(sk_slice why)
{
    return sk_slice_make(why.data, why.size < WHY_SIZE_MAX ? why.size : WHY_SIZE_MAX);
}

// ---- Series ----

typedef struct aside_series {
    uint64_t count;
    sk_time_span spans[SK_SPANS_MAX];
    sk_slice why;
} aside_series;

static aside_series read_series(sk_slice bytes)
{
    sk_reader reader = sk_reader_make(bytes);
    aside_series row = {.count = sk_read_varint(&reader)};
    sk_spans_read(&reader, row.spans);
    row.why = sk_read_sized(&reader);
    return row;
}

// Only what the uplink may send, or its sender could ask for any series.
static bool find_series(const aside_walk *walk, sk_slice key, sk_series *series)
{
    sk_series_store store = sk_series_store_of(walk->keyspace);
    store.clock_ms = 0;
    return sk_series_get(&store, key, series) && sk_uplink_selects(walk->keyspace, walk->uplink, key, series);
}

static bool has_sample(const aside_walk *walk, sk_slice key, size_t prefix_size, uint64_t time)
{
    sk_series series;
    return prefix_size <= key.size && find_series(walk, sk_text_after(key, prefix_size), &series) &&
           sk_series_count(&series, time, time);
}

// `id` is key@time=value, and the key has its space's prefix, which is not known here. *prefix_size is the last guess.
static void keep_sample(sk_command_call *call, aside_walk *walk, sk_slice id, sk_slice why, size_t *prefix_size)
{
    const uint8_t *sign = id.size ? memrchr(id.data, '@', id.size) : NULL;
    if (!sign) return;
    sk_slice key = sk_slice_make(id.data, (size_t)(sign - id.data)), rest = sk_text_after(id, key.size + 1), digits;
    int64_t time;
    if (!sk_text_next(&rest, '=', &digits) || !sk_number_parse(digits, &time) || (uint64_t)time > SK_TIME_MAX) return;
    for (size_t guess = 0; !has_sample(walk, key, *prefix_size, (uint64_t)time); *prefix_size = guess++) {
        sk_collection_charge(call, 1, 0);
        if (guess > key.size || guess > PREFIX_SIZE_MAX) return;
    }
    sk_value old = {0};
    sk_tree_get(table_of(call->keyspace), set_key(walk, sk_text_after(key, *prefix_size)), &old);
    aside_series row = read_series(old.bytes);
    sk_spans_add(row.spans, (sk_time_span){(uint64_t)time, (uint64_t)time}, SK_SPANS_MAX,
                 (sk_time_span[SK_SPANS_MAX + 2]){0});
    sk_buffer_clear(&walk->bytes);
    sk_write_varint(&walk->bytes, row.count + 1);
    sk_spans_write(&walk->bytes, row.spans);
    sk_write_sized(&walk->bytes, shorten(why));
    put_row(call->keyspace, walk, 0);
}

void sk_aside_series_goes(sk_keyspace *keyspace, sk_slice key)
{
    sk_uplink uplink;
    aside_walk walk = {.keyspace = keyspace, .uplink = &uplink};
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        if (uplink.kind == SK_UPLINK_SERIES && sk_tree_get(table_of(keyspace), set_key(&walk, key), &walk.value))
            remove_row(keyspace, &walk);
    }
    end_walk(&walk);
}

// ---- Entries ----

// From the row's copy, or else from the stream. False: it has gone.
static bool find_entry(const aside_walk *walk, sk_stream_id id, sk_slice row, sk_slice *fields)
{
    sk_reader reader = sk_reader_make(row);
    sk_read_sized(&reader);
    *fields = reader.bad ? (sk_slice){0} : sk_read_bytes(&reader, sk_reader_left(&reader));
    const sk_branch *stream = sk_uplink_stream_of(walk->keyspace, walk->uplink);
    return fields->size || (stream && sk_stream_get(stream, id, fields));
}

static void keep_entry(sk_command_call *call, aside_walk *walk, sk_slice text, sk_slice why)
{
    sk_stream_id id;
    sk_value old = {0};
    sk_slice fields;
    if (!sk_stream_id_parse(text, 0, &id) || sk_stream_id_less(walk->uplink->last, id)) return;
    set_key(walk, (sk_slice){0});
    add_number(&walk->key, id.ms);
    add_number(&walk->key, id.sequence);
    bool is_known = sk_tree_get(table_of(call->keyspace), sk_buffer_slice(&walk->key), &old);
    if ((is_known && old.meta == WAITING) || !find_entry(walk, id, old.bytes, &fields)) return;
    sk_buffer_clear(&walk->bytes);
    sk_write_sized(&walk->bytes, shorten(why));
    if (sk_uplink_is_trimmed(call->keyspace, walk->uplink)) sk_buffer_append_slice(&walk->bytes, fields);
    put_row(call->keyspace, walk, SET_ASIDE);
    sk_collection_charge(call, 1, walk->bytes.size);
}

// The newest stays, however large it is.
static void bound_entries(sk_command_call *call, aside_walk *walk)
{
    uint64_t count = 0, bytes = 0;
    for (walk->place = 0; next_row(walk);) {
        count += walk->value.meta == SET_ASIDE;
        bytes += walk->value.meta == SET_ASIDE ? walk->value.bytes.size : 0;
        if (walk->value.meta == PASSED) remove_row(call->keyspace, walk);
    }
    sk_collection_charge(call, walk->place, 0);
    for (walk->place = 0; count > 1 && (count > ENTRIES_MAX || bytes > ENTRIES_BYTES_MAX) && next_row(walk);) {
        if (walk->value.meta != SET_ASIDE) continue;
        count--;
        bytes -= walk->value.bytes.size;
        remove_row(call->keyspace, walk);
    }
}

static bool next_waiting(aside_walk *walk)
{
    while (next_row(walk)) {
        if (walk->value.meta == WAITING) return true;
    }
    return false;
}

uint64_t sk_aside_oldest_ms(const sk_keyspace *keyspace, const sk_uplink *uplink)
{
    aside_walk walk = {.keyspace = keyspace, .uplink = uplink};
    uint64_t oldest_ms = next_waiting(&walk) ? sk_stream_id_of(walk.name).ms : 0;
    end_walk(&walk);
    return oldest_ms;
}

// The cursor has how many rows the batch is made of, and a digest of their IDs.
uint64_t sk_aside_next(sk_command_call *call, const sk_uplink *uplink, uint64_t count, sk_buffer *cursor)
{
    aside_walk walk = {.keyspace = call->keyspace, .uplink = uplink};
    size_t start = call->reply.out->size, bytes = 0;
    uint64_t found = 0, rows = 0, digest = 0;
    for (; found < count && sk_uplink_has_room(found, bytes) && next_waiting(&walk); rows++) {
        sk_slice fields;
        digest = sk_hash64(digest, walk.name.data, walk.name.size);
        if (!find_entry(&walk, sk_stream_id_of(walk.name), walk.value.bytes, &fields)) continue;
        sk_reply_stream_entry(&call->reply, sk_stream_id_of(walk.name), fields);
        bytes += fields.size;
        found++;
    }
    sk_reply_insert_head(&call->reply, start, sk_reply_array, (size_t)found);
    sk_uplink_cursor_add(cursor, rows);
    sk_uplink_cursor_add(cursor, (uint32_t)digest);
    sk_collection_charge(call, walk.place, bytes);
    end_walk(&walk);
    return found;
}

enum sk_uplink_passed sk_aside_pass(sk_command_call *call, sk_uplink *uplink, sk_slice cursor, uint64_t count)
{
    uint64_t rows, wanted, digest = 0, found = 0;
    if (!sk_uplink_cursor_take(&cursor, &rows) || !sk_uplink_cursor_take(&cursor, &wanted)) return SK_UPLINK_MALFORMED;
    if (cursor.size || count > rows || rows > uplink->depth) return SK_UPLINK_STALE;
    aside_walk walk = {.keyspace = call->keyspace, .uplink = uplink};
    for (; found < rows && next_waiting(&walk); found++) digest = sk_hash64(digest, walk.name.data, walk.name.size);
    bool same = found == rows && (uint32_t)digest == wanted;
    for (walk.place = found = 0; same && found < rows && next_waiting(&walk); found++)
        set_state(call->keyspace, &walk, PASSED);
    sk_collection_charge(call, 2 * walk.place, 0);
    end_walk(&walk);
    if (!same) return SK_UPLINK_STALE;
    uplink->depth -= rows;
    sk_uplink_lose(uplink, rows - count);
    return SK_UPLINK_PASSED;
}

// ---- Both ----

void sk_aside_keep(sk_command_call *call, sk_uplink *uplink, const sk_slice *words, size_t count)
{
    aside_walk walk = {.keyspace = call->keyspace, .uplink = uplink};
    size_t prefix_size = 0;
    for (const sk_slice *one = words; one < words + 3 * count; one += 3) {
        if (uplink->kind == SK_UPLINK_SERIES) keep_sample(call, &walk, one[1], one[2], &prefix_size);
        else keep_entry(call, &walk, one[1], one[2]);
    }
    if (uplink->kind == SK_UPLINK_STREAM) bound_entries(call, &walk);
    end_walk(&walk);
}

static void reply_series(sk_reply *reply, const aside_walk *walk)
{
    aside_series row = read_series(walk->value.bytes);
    sk_reply_map(reply, 5);
    sk_pair_bytes(reply, "key", walk->name);
    sk_pair_integer(reply, "count", row.count);
    sk_pair_integer(reply, "from", sk_spans_hull(row.spans).from);
    sk_pair_integer(reply, "to", sk_spans_hull(row.spans).to);
    sk_pair_bytes(reply, "why", row.why);
}

static void reply_entry(sk_reply *reply, const aside_walk *walk)
{
    sk_reader reader = sk_reader_make(walk->value.bytes);
    sk_reply_map(reply, 2);
    sk_reply_text(reply, "id");
    sk_reply_stream_id(reply, sk_stream_id_of(walk->name));
    sk_pair_bytes(reply, "why", sk_read_sized(&reader));
}

void sk_aside_reply(sk_command_call *call, const sk_uplink *uplink)
{
    aside_walk walk = {.keyspace = call->keyspace, .uplink = uplink};
    size_t start = call->reply.out->size, count = 0;
    while (count < LISTED_MAX && next_row(&walk)) {
        if (walk.value.meta != SET_ASIDE) continue;
        (uplink->kind == SK_UPLINK_SERIES ? reply_series : reply_entry)(&call->reply, &walk);
        count++;
    }
    sk_reply_insert_head(&call->reply, start, sk_reply_array, count);
    sk_collection_charge(call, walk.place, 0);
    end_walk(&walk);
}

bool sk_aside_has_any(const sk_keyspace *keyspace, const sk_uplink *uplink)
{
    aside_walk walk = {.keyspace = keyspace, .uplink = uplink};
    bool found = false;
    while (!found && next_row(&walk)) found = walk.value.meta == SET_ASIDE;
    end_walk(&walk);
    return found;
}

uint64_t sk_aside_retry(sk_command_call *call, sk_uplink *uplink)
{
    aside_walk walk = {.keyspace = call->keyspace, .uplink = uplink};
    uint64_t before = uplink->depth;
    while (next_row(&walk)) {
        sk_series series;
        sk_keyspace_pace(call->keyspace, 8);
        sk_collection_charge(call, 8, 0);
        if (uplink->kind == SK_UPLINK_SERIES) {
            aside_series row = read_series(walk.value.bytes);
            remove_row(call->keyspace, &walk);
            sk_uplink_forget_carrier(call->keyspace, uplink, walk.name, sk_spans_hull(row.spans));
            if (find_series(&walk, walk.name, &series))
                sk_uplink_series_again(call->keyspace, uplink, walk.name, &series, row.spans);
        } else if (walk.value.meta == SET_ASIDE) {
            set_state(call->keyspace, &walk, WAITING);
            uplink->depth++;
        }
    }
    end_walk(&walk);
    return uplink->depth - before;
}

uint64_t sk_aside_forget(sk_keyspace *keyspace, sk_uplink *uplink, bool all)
{
    aside_walk walk = {.keyspace = keyspace, .uplink = uplink};
    uint64_t count = 0;
    while (next_row(&walk)) {
        if (walk.value.meta == SET_ASIDE)
            count += uplink->kind == SK_UPLINK_SERIES ? read_series(walk.value.bytes).count : 1;
        if (walk.value.meta == SET_ASIDE || all) remove_row(keyspace, &walk);
        if (uplink->kind == SK_UPLINK_SERIES) sk_keyspace_pace(keyspace, 2);
    }
    end_walk(&walk);
    if (!all || uplink->kind != SK_UPLINK_STREAM) return count;
    sk_uplink_lose(uplink, uplink->depth);
    uplink->depth = 0;
    return count;
}
