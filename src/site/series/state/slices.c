#include "site/series/state/slices.h"

#include <math.h>

#include "redis/keyspace/expiry.h"
#include "redis/keyspace/keyspace.h"
#include "redis/mergespace/data.h"
#include "site/series/format/description.h"
#include "site/series/state/index.h"
#include "site/series/state/record.h"

enum { LEVELS = 64, ROOMY = 255 };

// ---- Cards ----

static bool read_card(sk_slice value, sk_series_card *out)
{
    sk_reader in = sk_reader_make(value);
    sk_read_bytes(&in, SK_MARK_SIZE);
    *out = (sk_series_card){.version = sk_read_u64(&in)};
    if (!sk_is_marked(value) || !sk_series_head_read(sk_read_sized(&in), &out->series)) return false;
    sk_slice description = out->series.tail;
    if (out->series.nesting || !sk_description_is_valid(description)) return false;
    out->series = (sk_series){.settings = out->series.settings,
                              .description = description,
                              .horizon = out->series.horizon,
                              .labels = sk_slice_make(in.at, sk_reader_left(&in))};
    return out->series.labels.size <= SK_LABELS_SIZE_MAX;
}

void sk_series_card_read(const sk_value *entry, sk_series_card *out)
{
    sk_head head = {0};
    sk_slice best = {0};
    sk_head_of(entry, &head);
    *out = (sk_series_card){0};
    for (size_t i = 0; i < head.scalar.reg.count; i++) {
        sk_slice value = head.scalar.reg.list[i].value;
        sk_series_card card;
        if (!read_card(value, &card) || card.version < out->version) continue;
        if (card.version == out->version && sk_slice_compare(value, best) < 0) continue;
        *out = card;
        best = value;
    }
    out->series.settings.duplicates = SK_DUPLICATES_MAX;
    sk_head_deinit(&head);
}

void sk_series_card_write(sk_buffer *out, const sk_series_card *card)
{
    uint8_t head[SK_SERIES_HEAD_SIZE_MAX];
    sk_series plain = {.settings = card->series.settings, .horizon = card->series.horizon};
    sk_buffer_clear(out);
    sk_buffer_append(out, SK_MARK, SK_MARK_SIZE);
    sk_write_u64(out, card->version);
    size_t size = sk_series_head_put(head, &plain, NULL, 0);
    sk_write_varint(out, size + card->series.description.size);
    sk_buffer_append(out, head, size);
    sk_buffer_append_slice(out, card->series.description);
    sk_buffer_append_slice(out, card->series.labels);
}

// ---- Slices ----

sk_slice sk_slice_key(sk_buffer *buffer, sk_slice series, const uint8_t id[SK_SLICE_ID_SIZE])
{
    sk_buffer_clear(buffer);
    sk_buffer_append(buffer, SK_MARK, SK_MARK_SIZE);
    sk_write_sized(buffer, series);
    sk_buffer_append(buffer, id, SK_SLICE_ID_SIZE);
    return sk_buffer_slice(buffer);
}

static sk_slice chunk_of(const sk_value *entry)
{
    sk_head head = {0};
    sk_head_of(entry, &head);
    sk_slice value = sk_register_winner(&head.scalar.reg)->value;
    sk_head_deinit(&head);
    return sk_slice_make(value.data + SK_MARK_SIZE, value.size - SK_MARK_SIZE);
}

static bool find_marked(const sk_series_store *store, sk_slice key, sk_value *entry)
{
    return sk_keys_get(&store->keys, key, entry) && (entry->tag & SK_TAG_MARKED) &&
           !sk_expired(entry->meta, store->clock_ms);
}

size_t sk_slice_read(const sk_series_store *store, sk_slice key, sk_sample out[SK_CHUNK_SAMPLES_MAX])
{
    sk_value entry;
    return find_marked(store, key, &entry) ? sk_chunk_decode(chunk_of(&entry), out) : 0;
}

static void append_time(sk_buffer *out, uint64_t time)
{
    uint8_t room[8];
    sk_buffer_append_slice(out, sk_time_key(room, time));
}

static void change_entry(sk_tree *tree, const sk_buffer *key, sk_value value, bool add)
{
    if (add) sk_tree_put(tree, sk_buffer_slice(key), value);
    else sk_tree_remove(tree, sk_buffer_slice(key));
}

static void derive_slice(sk_tree *slices, sk_slice key, const sk_value *entry, bool add)
{
    sk_reader in = sk_reader_make(sk_slice_make(key.data + SK_MARK_SIZE, key.size - SK_MARK_SIZE));
    sk_slice series = sk_read_sized(&in), id = sk_read_bytes(&in, SK_SLICE_ID_SIZE);
    sk_chunk_head head = sk_chunk_peek(chunk_of(entry));
    if (!sk_reader_done(&in) || !head.count) return;
    uint8_t facts[9] = {[8] = (uint8_t)(head.count - 1)};
    sk_time_key(facts, head.last);
    sk_buffer name = {0};
    sk_write_sized(&name, series);
    size_t prefix_size = name.size;
    sk_write_u8(&name, (uint8_t)(head.last > head.first ? 64 - __builtin_clzll(head.last - head.first) : 0));
    append_time(&name, head.first);
    sk_buffer_append_slice(&name, id);
    change_entry(slices, &name, (sk_value){.bytes = sk_slice_make(facts, sizeof facts), .meta = entry->meta}, add);
    name.size = prefix_size;
    sk_write_u8(&name, ROOMY);
    sk_buffer_append_slice(&name, id);
    if (head.count + SK_TAIL_MAX <= SK_CHUNK_SAMPLES_MAX && sk_time_of_key(id.data + 8))
        change_entry(slices, &name, (sk_value){0}, add);
    sk_buffer_deinit(&name);
}

void sk_slices_derive(sk_mergeable *state, sk_slice key, const sk_value *entry, bool add)
{
    sk_series_card card;
    if (entry->tag & SK_TAG_HIDDEN) {
        derive_slice(&state->derived[SK_DERIVED_SLICES], key, entry, add);
        return;
    }
    sk_series_card_read(entry, &card);
    sk_postings_change(&state->derived[SK_DERIVED_POSTINGS], key, card.series.labels, add);
}

void sk_slices_begin(sk_slices_cursor *cursor, const sk_tree *slices, sk_slice series)
{
    cursor->tree = slices;
    cursor->key = (sk_buffer){0};
    sk_write_sized(&cursor->key, series);
    cursor->prefix_size = cursor->key.size;
    sk_tree_seek(&cursor->cursor, slices, sk_buffer_slice(&cursor->key));
}

void sk_slices_end(sk_slices_cursor *cursor)
{
    sk_buffer_deinit(&cursor->key);
}

static void seek_level(sk_slices_cursor *cursor, unsigned level, uint64_t first)
{
    cursor->key.size = cursor->prefix_size;
    sk_write_u8(&cursor->key, (uint8_t)level);
    append_time(&cursor->key, first);
    sk_tree_seek(&cursor->cursor, cursor->tree, sk_buffer_slice(&cursor->key));
}

// What follows the series' name in the adjacent entry. NULL: that is of another series.
static const uint8_t *step(sk_slices_cursor *cursor, bool back, sk_value *value)
{
    sk_slice key;
    if (!(back ? sk_tree_previous : sk_tree_next)(&cursor->cursor, &key, value)) return NULL;
    bool same = key.size > cursor->prefix_size && !memcmp(key.data, cursor->key.data, cursor->prefix_size);
    return same ? key.data + cursor->prefix_size : NULL;
}

static bool take_entry(sk_slices_cursor *cursor, bool back, sk_slice_entry *out)
{
    sk_value value;
    const uint8_t *rest = step(cursor, back, &value);
    if (!rest || rest[0] == ROOMY) return false;
    cursor->level = rest[0];
    memcpy(out->id, rest + 9, SK_SLICE_ID_SIZE);
    out->head = (sk_chunk_head){value.bytes.data[8] + 1u, sk_time_of_key(rest + 1), sk_time_of_key(value.bytes.data)};
    out->deadline = value.meta;
    return true;
}

bool sk_slices_next(sk_slices_cursor *cursor, sk_slice_entry *out)
{
    return take_entry(cursor, false, out);
}

bool sk_slices_roomy(const sk_series_store *store, sk_slice series, sk_actor actor, uint8_t id[SK_SLICE_ID_SIZE])
{
    sk_slices_cursor cursor;
    sk_slices_begin(&cursor, &store->slices, series);
    seek_level(&cursor, ROOMY, actor + 1);
    const uint8_t *rest = step(&cursor, true, &(sk_value){0});
    bool found = rest && rest[0] == ROOMY && sk_time_of_key(rest + 1) == actor;
    if (found) memcpy(id, rest + 1, SK_SLICE_ID_SIZE);
    sk_slices_end(&cursor);
    return found;
}

// ---- Reading ----

// A total order, so that all replicas show the same bits: NaN is less than any number.
static bool is_greater(double a, double b)
{
    if (!isnan(a) != !isnan(b)) return isnan(b);
    return a > b || (!(a < b) && sk_bits_of(a) < sk_bits_of(b));
}

size_t sk_samples_merge(const sk_sample *a, size_t a_count, const sk_sample *b, size_t b_count, sk_sample *out)
{
    size_t count = 0;
    for (size_t i = 0, j = 0; i < a_count || j < b_count;) {
        sk_sample next = j == b_count || (i < a_count && a[i].time <= b[j].time) ? a[i++] : b[j++];
        if (!count || out[count - 1].time != next.time) out[count++] = next;
        else if (is_greater(next.value, out[count - 1].value)) out[count - 1] = next;
    }
    return count;
}

// Moves to the next level from `*level` on that has slices. False: there is none.
static bool find_level(sk_slices_cursor *cursor, unsigned *level)
{
    sk_slice_entry entry;
    seek_level(cursor, *level, 0);
    if (*level >= LEVELS || !take_entry(cursor, false, &entry)) return false;
    *level = cursor->level;
    return true;
}

// The level's next slice that is alive and reaches into [from, to].
static bool next_within(sk_slices_cursor *cursor, unsigned level, uint64_t from, uint64_t to, uint64_t wall_ms,
                        sk_slice_entry *out)
{
    while (take_entry(cursor, false, out) && cursor->level == level && out->head.first <= to) {
        if (out->head.last >= from && !sk_expired(out->deadline, wall_ms)) return true;
    }
    return false;
}

static void seek_within(sk_slices_cursor *cursor, unsigned level, uint64_t from)
{
    uint64_t span_max = (UINT64_C(1) << level) - 1;
    seek_level(cursor, level, from > span_max ? from - span_max : 0);
}

bool sk_slices_reach(const sk_series_store *store, sk_slice name, uint64_t time)
{
    sk_slices_cursor cursor;
    bool reaches = false;
    sk_slices_begin(&cursor, &store->slices, name);
    for (unsigned level = 0; !reaches && find_level(&cursor, &level); level++) {
        seek_within(&cursor, level, time);
        reaches = next_within(&cursor, level, time, SK_TIME_MAX, store->clock_ms, &(sk_slice_entry){0});
    }
    sk_slices_end(&cursor);
    return reaches;
}

// Narrows [*from, *to] at its far end to the nearest end of a slice, so that few slices reach into it.
static void narrow(sk_slices_cursor *cursor, uint64_t wall_ms, bool back, uint64_t *from, uint64_t *to)
{
    sk_slice_entry entry;
    for (unsigned level = 0; find_level(cursor, &level); level++) {
        if (back) seek_level(cursor, level, *to + 1);
        else seek_within(cursor, level, *from);
        while (back && take_entry(cursor, true, &entry) && cursor->level == level && entry.head.first > *from) {
            if (!sk_expired(entry.deadline, wall_ms)) *from = entry.head.first;
        }
        while (!back && next_within(cursor, level, *from, *to, wall_ms, &entry))
            *to = entry.head.last < *to ? entry.head.last : *to;
    }
}

static size_t load(const sk_series *series, uint64_t time, bool back, sk_sample *block, uint64_t *work)
{
    const sk_series_store *store = series->store;
    uint64_t from = back ? 0 : time, to = back && time < SK_TIME_MAX ? time : SK_TIME_MAX;
    sk_slices_cursor cursor;
    sk_slice_entry entry;
    sk_buffer key = {0};
    size_t count = 0;
    sk_slices_begin(&cursor, &store->slices, series->key);
    narrow(&cursor, store->clock_ms, back, &from, &to);
    for (unsigned level = 0; find_level(&cursor, &level); level++) {
        for (seek_within(&cursor, level, from); next_within(&cursor, level, from, to, store->clock_ms, &entry);) {
            sk_sample own[SK_CHUNK_SAMPLES_MAX], merged[2 * SK_CHUNK_SAMPLES_MAX];
            size_t all = sk_slice_read(store, sk_slice_key(&key, series->key, entry.id), own);
            size_t first = sk_samples_find(own, all, from), end = sk_samples_find(own, all, to + 1);
            *work += count ? all + count : 0;
            all = sk_samples_merge(block, count, own + first, end - first, merged);
            count = all < SK_CHUNK_SAMPLES_MAX ? all : SK_CHUNK_SAMPLES_MAX;
            memcpy(block, merged + (back ? all - count : 0), count * sizeof *block);
            if (count == SK_CHUNK_SAMPLES_MAX && back) from = block[0].time;
            if (count == SK_CHUNK_SAMPLES_MAX && !back) to = block[count - 1].time;
        }
    }
    sk_slices_end(&cursor);
    sk_buffer_deinit(&key);
    return count;
}

uint64_t sk_slices_horizon(const sk_series *series, uint64_t newest, uint64_t wall_ms)
{
    uint64_t retention = series->settings.retention_ms, latest = newest < wall_ms ? newest : wall_ms;
    return retention && latest > retention && latest - retention > series->horizon ? latest - retention
                                                                                   : series->horizon;
}

void sk_slices_open(const sk_series_store *store, sk_slice name, sk_series *out)
{
    sk_sample block[SK_CHUNK_SAMPLES_MAX];
    out->load = load;
    out->store = store;
    out->key = name;
    size_t count = load(out, SK_TIME_MAX, true, block, &(uint64_t){0});
    if (count) out->newest = block[count - 1];
    out->horizon = sk_slices_horizon(out, out->newest.time, store->clock_ms);
    out->filled = count && out->newest.time >= out->horizon;
}

static bool get(const sk_series_store *store, sk_slice key, sk_series *out)
{
    sk_value entry;
    sk_series_card card;
    if (!find_marked(store, key, &entry) || (entry.tag & SK_TAG_HIDDEN)) return false;
    sk_series_card_read(&entry, &card);
    *out = card.series;
    sk_slices_open(store, key, out);
    return true;
}

sk_series_store sk_slices_store(const sk_mergeable *state, uint64_t wall_ms)
{
    return (sk_series_store){.get = get,
                             .keys = state->keys,
                             .postings = state->derived[SK_DERIVED_POSTINGS],
                             .slices = state->derived[SK_DERIVED_SLICES],
                             .clock_ms = wall_ms};
}

bool sk_machine_series(const sk_machine *machine, const sk_command_context *context, sk_series_store *out)
{
    int64_t wall_ms = (int64_t)context->clock_ms + context->wall_offset_ms;
    if (sk_keyspace_of(machine)) *out = sk_series_store_of(sk_keyspace_of(machine));
    else if (machine->mergeable)
        *out =
            sk_slices_store(&SK_CONTAINER(machine, sk_mergespace, machine)->state, wall_ms > 0 ? (uint64_t)wall_ms : 0);
    return sk_keyspace_of(machine) || machine->mergeable;
}
