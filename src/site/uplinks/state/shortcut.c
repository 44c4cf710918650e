#include "site/uplinks/state/shortcut.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/text.h"
#include "data/tree_memo.h"
#include "site/series/state/handle.h"
#include "site/uplinks/state/row.h"
#include "site/uplinks/state/series.h"
#include "site/uplinks/state/splice.h"

enum { KEY_SIZE_MAX = 256, ROW_SIZE_MAX = SK_UPLINK_ROW_NUMBERS_SIZE_MAX + KEY_SIZE_MAX };

// ---- The uplinks of series, as their rows were read last ----

#define OF_UPLINKS SK_LETTER('a')

typedef struct known_uplink {
    size_t index;
    bool has_members;
    uint64_t epoch, serial;
    uint64_t depth;     // This includes `added`.
    uint64_t added;     // samples that its row does not count yet; 0 unless the key space `is_appending`
    uint64_t depth_end; // from there on its row is longer, which the space's size must show at once
} known_uplink;

typedef struct known_uplinks {
    size_t count;
    known_uplink list[SK_UPLINKS_MAX];
} known_uplinks;

static uint64_t varint_end(uint64_t value)
{
    size_t bits = 7 * sk_varint_size(value);
    return bits < 64 ? (uint64_t)1 << bits : 0;
}

void sk_uplinks_settle(sk_keyspace *keyspace)
{
    known_uplinks *all = keyspace->caches[SK_CACHE_UPLINKS];
    for (size_t i = 0; all && i < all->count; i++) {
        known_uplink *uplink = &all->list[i];
        if (!uplink->added) continue;
        bool was_current = sk_letters_are_marked(&keyspace->metadata, SK_TABLE_UPLINKS, OF_UPLINKS);
        sk_uplink_glance stored;
        bool exists = sk_uplink_glance_at(keyspace, uplink->index, &stored);
        SK_ASSERT(exists && stored.depth + uplink->added == uplink->depth);
        sk_uplink_deepen(keyspace, &stored, uplink->added);
        uplink->added = 0;
        uplink->depth_end = varint_end(uplink->depth);
        if (was_current) (void)sk_letters_changed(&keyspace->metadata, SK_TABLE_UPLINKS, OF_UPLINKS);
    }
}

static void read_uplinks(sk_keyspace *keyspace)
{
    if (!keyspace->caches[SK_CACHE_UPLINKS])
        keyspace->caches[SK_CACHE_UPLINKS] = sk_alloc_zeroed(sizeof(known_uplinks));
    sk_uplinks_settle(keyspace);
    (void)sk_letters_changed(&keyspace->metadata, SK_TABLE_UPLINKS, OF_UPLINKS);
    known_uplinks *all = keyspace->caches[SK_CACHE_UPLINKS];
    sk_uplink_glance one;
    all->count = 0;
    for (size_t i = 0; i < SK_UPLINKS_MAX && sk_uplink_glance_at(keyspace, i, &one); i++) {
        if (one.kind != SK_UPLINK_SERIES) continue;
        all->list[all->count++] =
            (known_uplink){i, one.has_members, one.epoch, one.serial, one.depth, 0, varint_end(one.depth)};
    }
}

static void verify_uplinks(const sk_keyspace *keyspace, const known_uplinks *all)
{
#ifdef SK_VERIFY
    const known_uplink *known = all->list;
    sk_uplink_glance fresh;
    for (size_t i = 0; i < SK_UPLINKS_MAX && sk_uplink_glance_at(keyspace, i, &fresh); i++) {
        if (fresh.kind != SK_UPLINK_SERIES) continue;
        SK_ASSERT(known < all->list + all->count && known->index == i && known->has_members == fresh.has_members);
        SK_ASSERT(known->epoch == fresh.epoch && known->serial == fresh.serial);
        SK_ASSERT(known->depth == fresh.depth + known->added);
        known++;
    }
    SK_ASSERT(known == all->list + all->count);
#endif
}

// ---- A series' row ----

typedef struct found_row {
    sk_slice name;
    sk_value value;
    sk_tree_place place;
    uint8_t room[SK_UPLINK_NAME_START + SK_TIME_KEY_SIZE];

    // These come from the row's numbers (row.h).
    uint64_t queued, count, touched_serial;
    sk_time_span fresh;
    const uint8_t *at_count, *at_version, *at_touched, *at_key;
} found_row;

static bool read_row(const sk_tree *table, uint64_t epoch, uint64_t number, sk_tree_guess *guess, found_row *out)
{
    sk_time_key(sk_uplink_name_begin(out->room, SK_UPLINK_BY_NUMBER, epoch), number);
    out->name = sk_slice_make(out->room, sizeof out->room);
    if (!sk_tree_look_again(table, out->name, guess, &out->place, &out->value)) return false;
    sk_reader reader = sk_reader_make(out->value.bytes);
    out->queued = sk_read_varint(&reader);
    out->at_count = reader.at;
    out->count = sk_read_varint(&reader);
    out->at_version = reader.at;
    sk_skip_varints(&reader, 3); // Skips `version` and `again`.
    out->fresh.from = sk_read_varint(&reader);
    out->fresh.to = sk_read_varint(&reader);
    out->at_touched = reader.at;
    sk_skip_varints(&reader, 2);
    out->touched_serial = sk_read_varint(&reader);
    out->at_key = reader.at;
    return !reader.bad;
}

static sk_slice key_in(const found_row *row)
{
    return sk_text_after(row->value.bytes, (size_t)(row->at_key - row->value.bytes.data));
}

// A row ends with its series' key, which shows whether the handle's number is still right. `handle` may be NULL.
static bool find_row(const sk_keyspace *keyspace, uint64_t epoch, sk_slice key, sk_series_handle *handle,
                     found_row *out)
{
    const sk_tree *table = &keyspace->metadata.tables[SK_TABLE_UPLINKS];
    sk_tree_guess guess = handle ? sk_guess_of(handle->uplink_row) : (sk_tree_guess){0};
    uint64_t number = handle ? handle->uplink_number : 0;
    if (!number || !read_row(table, epoch, number, &guess, out) || !sk_slice_equal(key_in(out), key)) {
        uint8_t name[SK_UPLINK_NAME_START + KEY_SIZE_MAX];
        sk_value by_key;
        sk_slice_put(sk_uplink_name_begin(name, SK_UPLINK_BY_KEY, epoch), key);
        if (handle) handle->uplink_number = 0;
        if (!sk_tree_recall(table, sk_slice_make(name, SK_UPLINK_NAME_START + key.size), &(sk_tree_guess){0}, &by_key))
            return false;
        number = by_key.meta;
        if (!read_row(table, epoch, number, &guess, out)) return false;
    }
    if (handle) handle->uplink_number = (uint32_t)number;
    if (handle) handle->uplink_row = sk_guess_keep(guess);
    return true;
}

bool sk_uplink_series_waits(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key)
{
    found_row row;
    if (key.size > KEY_SIZE_MAX) return uplink->depth > 0;
    return find_row(keyspace, uplink->epoch, key, NULL, &row) && row.count;
}

// False, here and below: it has done nothing, and the event must go the long way.
static bool count_fresh(sk_keyspace *keyspace, known_uplink *uplink, const found_row *row, const sk_series_event *event)
{
    sk_slice old = row->value.bytes;
    if (!row->count || row->count > uplink->depth || old.size > ROW_SIZE_MAX) return false;
    if (sk_span_is_empty(row->fresh) || event->from < row->fresh.from) return false;

    uint8_t bytes[ROW_SIZE_MAX + SK_UPLINK_ROW_NUMBERS_SIZE_MAX];
    bool touched_holds = row->touched_serial == uplink->serial;
    uint8_t *at = sk_put_varint(sk_splice(bytes, old.data, row->at_count), row->count + event->count);
    at = sk_splice(at, row->at_version, touched_holds ? old.data + old.size : row->at_touched);
    if (!touched_holds) {
        at = sk_put_varint(sk_put_varint(sk_put_varint(at, SK_NO_TIME.from), SK_NO_TIME.to), uplink->serial);
        at = sk_slice_put(at, key_in(row));
    }
    sk_metadata_put_at(&keyspace->metadata, SK_TABLE_UPLINKS, &row->place, &row->value, row->name,
                       (sk_value){.bytes = sk_slice_make(bytes, (size_t)(at - bytes))});
    uplink->depth += event->count;
    uplink->added += event->count;
    if (!keyspace->is_appending || uplink->depth >= uplink->depth_end) sk_uplinks_settle(keyspace);
    return true;
}

static bool take_shortcut(sk_keyspace *keyspace, known_uplink *uplink, const sk_series_event *event,
                          sk_series_handle *handle)
{
    found_row row;
    bool removes = event->kind == SK_SERIES_REMOVING, adds = event->kind == SK_SERIES_ADDED && !uplink->has_members;
    if ((!removes && !adds) || event->key.size > KEY_SIZE_MAX) return false;
    if (!find_row(keyspace, uplink->epoch, event->key, handle, &row)) return removes;
    return adds ? count_fresh(keyspace, uplink, &row, event) : event->to < row.queued;
}

#ifdef SK_VERIFY
// The table's hash if it were settled now, and then heard `event` the long way, unless that is NULL.
static uint64_t content_after(const sk_keyspace *keyspace, size_t index, const sk_series_event *event)
{
    sk_keyspace copy = *keyspace;
    known_uplinks known = *(known_uplinks *)keyspace->caches[SK_CACHE_UPLINKS];
    sk_tree_garbage garbage = {0};
    sk_tree *table = &copy.metadata.tables[SK_TABLE_UPLINKS];
    *table = sk_tree_snapshot(table);
    table->garbage = &garbage;
    copy.machine.notices = NULL;
    copy.caches[SK_CACHE_UPLINKS] = &known;
    sk_uplinks_settle(&copy);
    if (event) sk_uplink_series_hear(&copy, index, event);
    sk_tree_drop(table);
    sk_tree_garbage_deinit(&garbage);
    return copy.metadata.content[SK_TABLE_UPLINKS];
}
#endif

static bool take_checked_shortcut(sk_keyspace *keyspace, known_uplink *uplink, const sk_series_event *event,
                                  sk_series_handle *handle)
{
#ifdef SK_VERIFY
    sk_keyspace before = *keyspace;
    known_uplinks known = *(known_uplinks *)keyspace->caches[SK_CACHE_UPLINKS];
    sk_tree *table = &before.metadata.tables[SK_TABLE_UPLINKS];
    *table = sk_tree_snapshot(table);
    before.caches[SK_CACHE_UPLINKS] = &known;
    bool is_done = take_shortcut(keyspace, uplink, event, handle);
    SK_ASSERT(content_after(&before, uplink->index, is_done ? event : NULL) == content_after(keyspace, 0, NULL));
    sk_tree_garbage garbage = {0};
    table->garbage = &garbage;
    sk_tree_drop(table);
    sk_tree_garbage_deinit(&garbage);
    return is_done;
#else
    return take_shortcut(keyspace, uplink, event, handle);
#endif
}

void sk_uplinks_series_event(sk_keyspace *keyspace, const sk_series_event *event)
{
    if (!keyspace->caches[SK_CACHE_UPLINKS] ||
        !sk_letters_are_marked(&keyspace->metadata, SK_TABLE_UPLINKS, OF_UPLINKS))
        read_uplinks(keyspace);
    known_uplinks *all = keyspace->caches[SK_CACHE_UPLINKS];
    verify_uplinks(keyspace, all);
    // The long way changes no other uplink than its own, so the rest of the list stays right.
    for (size_t i = 0; i < all->count; i++) {
        if (take_checked_shortcut(keyspace, &all->list[i], event, i ? NULL : event->handle)) continue;
        sk_uplinks_settle(keyspace);
        sk_uplink_series_hear(keyspace, all->list[i].index, event);
    }
}
