#include "site/series/state/copies.h"

#include "base/numbers.h"
#include "site/series/state/absences.h"
#include "site/series/state/resolutions.h"
#include "wire/codec.h"

enum { COPIES_MAX = 8 }; // of one key, since each of its writes looks at them all; decides outcomes
enum { FLAG_OVERTAKEN = 1, FLAG_LEFT = 2, FLAG_NEW = 4 };

sk_series_note sk_series_note_of(const sk_trash_item *item)
{
    sk_reader in = sk_reader_make(item->bytes);
    uint8_t flags = sk_read_u8(&in);
    sk_series_note note = {
        .is_overtaken = flags & FLAG_OVERTAKEN, .has_left = flags & FLAG_LEFT, .is_new = flags & FLAG_NEW};
    note.changed_from = sk_read_varint(&in);
    note.former_retention_ms = sk_read_varint(&in);
    note.given_retention_ms = sk_read_varint(&in);
    note.former_resolutions = sk_read_sized(&in);
    if (sk_reader_left(&in)) note.unread = sk_read_sized(&in);
    return note;
}

// Walks the copies of a key, the newest first.
typedef struct copy_walk {
    sk_trash_item item;
    sk_series_note note;
    sk_value copy;
} copy_walk;

static copy_walk copies_of(sk_slice key)
{
    return (copy_walk){.item = {.id = UINT64_MAX, .name = key}};
}

static bool next_copy(const sk_keyspace *keyspace, copy_walk *walk)
{
    uint64_t id = sk_trash_copy_before(keyspace, walk->item.name, walk->item.id, &walk->copy);
    if (!id || !sk_trash_get(keyspace, id, SK_ITEM_SERIES, walk->item.name, &walk->item)) return false;
    walk->note = sk_series_note_of(&walk->item);
    return true;
}

static void store(sk_keyspace *keyspace, sk_trash_item item, const sk_series_note *note)
{
    sk_buffer bytes = {0};
    sk_write_u8(&bytes, (uint8_t)((note->is_overtaken ? FLAG_OVERTAKEN : 0) | (note->has_left ? FLAG_LEFT : 0) |
                                  (note->is_new ? FLAG_NEW : 0)));
    sk_write_varint(&bytes, note->changed_from);
    sk_write_varint(&bytes, note->former_retention_ms);
    sk_write_varint(&bytes, note->given_retention_ms);
    sk_write_sized(&bytes, note->former_resolutions);
    if (note->unread.size) sk_write_sized(&bytes, note->unread);
    item.bytes = sk_buffer_slice(&bytes);
    sk_trash_put(keyspace, &item);
    sk_buffer_deinit(&bytes);
}

// ---- Keeping ----

// In full, since a copy that is read from a snapshot shares no memory with its series. It still shares its runs.
static uint64_t memory_of(const sk_keyspace *keyspace, sk_slice key, const sk_value *series)
{
    sk_history_sums sums = {0};
    sk_history_count(&sums, series, 1);
    return sk_keyspace_entry_bytes(key, series) - (keyspace->limits.history_max ? sk_history_sums_discount(&sums) : 0);
}

void sk_series_keep(sk_keyspace *keyspace, uint64_t id, sk_slice key, enum sk_keeping what, uint64_t given_retention_ms)
{
    sk_value value;
    sk_series series;
    sk_trash_item item;
    if (!id || !sk_keyspace_look(keyspace, key, &value) || !sk_is_series(&value)) return;
    if (sk_trash_copy_before(keyspace, key, id + 1, &(sk_value){0}) == id) return;
    if (sk_trash_get(keyspace, id, SK_ITEM_SERIES, key, &item) && what != SK_KEEP_COPY) return;
    sk_series_view(sk_value_branch(&value), &series);
    if (what == SK_KEEP_COPY) item.cost.memory = memory_of(keyspace, key, &value);
    store(keyspace, item,
          &(sk_series_note){.changed_from = SK_TIME_END,
                            .former_retention_ms = series.settings.retention_ms,
                            .given_retention_ms = given_retention_ms,
                            .former_resolutions = what == SK_KEEP_COPY ? (sk_slice){0} : series.resolutions,
                            .unread = what == SK_KEEP_COPY ? sk_absence_unread_row(keyspace, key) : (sk_slice){0},
                            .is_new = what == SK_KEEP_SETTINGS_OF_NEW});
    if (what != SK_KEEP_COPY) return;
    sk_trash_put_copy(keyspace, id, key, value);
    copy_walk walk = copies_of(key);
    for (size_t count = 1; next_copy(keyspace, &walk); count++) {
        if (count > COPIES_MAX) sk_trash_remove(keyspace, walk.item.id, SK_ITEM_SERIES, key, true);
    }
}

enum sk_keeping sk_keeping_for(const sk_series *series, uint64_t retention_ms, uint64_t latest)
{
    sk_slice key;
    uint64_t first = series->tail.size ? sk_sample_get(series->tail.data).time : SK_TIME_END;
    if (series->sealed_end && sk_tree_at(&series->branch->tree[SK_SERIES_CHUNKS], 0, &key, &(sk_value){0}))
        first = sk_time_of_key(key.data);
    uint64_t horizon = sk_minus(latest, retention_ms);
    bool hides = sk_retention_is_shorter(retention_ms, series->settings.retention_ms) && first < horizon &&
                 series->horizon < horizon;
    return hides ? SK_KEEP_COPY : SK_KEEP_SETTINGS;
}

static bool is_shortened(const sk_keyspace *keyspace, sk_slice key, uint64_t retention_ms, sk_series *out)
{
    sk_series_store store = sk_series_store_of(keyspace);
    return sk_series_get(&store, key, out) && out->stored &&
           sk_retention_is_shorter(retention_ms, out->settings.retention_ms);
}

// A series that is silent loses at its next write what it does not lose now, so both count back from the present.
void sk_series_note_retention(sk_keyspace *keyspace, sk_slice key, uint64_t retention_ms, uint64_t wall_ms)
{
    sk_series series;
    if (!is_shortened(keyspace, key, retention_ms, &series)) return;
    uint64_t id = sk_deletion_join(keyspace, SK_BY_RETENTION, SK_ITEM_SERIES, key);
    sk_series_keep(keyspace, id, key, sk_keeping_for(&series, retention_ms, wall_ms), retention_ms);
}

void sk_series_note_link(sk_keyspace *keyspace, sk_slice key, const sk_batch_head *head, uint64_t wall_ms)
{
    sk_series series;
    sk_deletion open;
    uint8_t room[SK_TIME_KEY_SIZE];
    sk_slice subject = sk_time_key(room, head->changed_ms);
    if (!is_shortened(keyspace, key, head->retention_ms, &series)) return;
    if (!sk_deletion_find_open(keyspace, SK_BY_LINK, subject, &open))
        open.id = sk_deletion_begin(keyspace, SK_BY_LINK, subject, (sk_slice){0});
    sk_series_keep(keyspace, open.id, key, sk_keeping_for(&series, head->retention_ms, wall_ms), head->retention_ms);
}

uint64_t sk_series_note_period(sk_keyspace *keyspace, sk_slice key, sk_window period)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series, fed;
    sk_downsampling rule;
    sk_buffer detail = {0};
    if (!sk_series_get(&store, key, &series)) return 0;
    sk_write_varint(&detail, period.from);
    sk_write_varint(&detail, period.end);
    uint64_t id = sk_deletion_begin(keyspace, SK_BY_PERIOD, (sk_slice){0}, sk_buffer_slice(&detail));
    sk_buffer_deinit(&detail);
    for (sk_slice rules = series.rules; sk_downsampling_next(&rules, &rule);) {
        if (sk_series_get(&store, rule.destination, &fed) && sk_slice_equal(fed.source, key))
            sk_series_keep(keyspace, id, rule.destination, SK_KEEP_COPY, fed.settings.retention_ms);
    }
    sk_series_keep(keyspace, id, key, SK_KEEP_COPY, series.settings.retention_ms);
    return id;
}

sk_window sk_deletion_period(const sk_deletion *deletion)
{
    if (deletion->cause != SK_BY_PERIOD) return (sk_window){0};
    sk_reader in = sk_reader_make(deletion->detail);
    uint64_t from = sk_read_varint(&in);
    return (sk_window){from, sk_read_varint(&in)};
}

// ---- Following ----

void sk_copies_note_writes(sk_keyspace *keyspace, sk_slice key, uint64_t from)
{
    for (copy_walk walk = copies_of(key); next_copy(keyspace, &walk);) {
        if (from >= walk.note.changed_from) continue;
        walk.note.changed_from = from;
        store(keyspace, walk.item, &walk.note);
    }
}

void sk_copies_overtake(sk_keyspace *keyspace, sk_slice key, uint64_t time)
{
    for (copy_walk walk = copies_of(key); next_copy(keyspace, &walk);) {
        if (walk.note.is_overtaken || time <= walk.note.changed_from) continue;
        walk.note.is_overtaken = true;
        store(keyspace, walk.item, &walk.note);
    }
}

// These samples count against the space's bounds, so they are given up well before it would refuse a write.
static bool is_room_short(const sk_keyspace *keyspace)
{
    const sk_keyspace_limits *limits = &keyspace->limits;
    sk_history_sums sums = keyspace->history;
    sk_history_sums_add(&sums, keyspace->changing, 1); // an open series is not counted
    uint64_t memory = sk_keyspace_bytes(keyspace) + (limits->history_max ? 0 : sk_collection_bytes(keyspace->changing));
    return (limits->memory_max && memory > limits->memory_max / 4 * 3) ||
           (limits->history_refuses && sums.bytes > sk_history_limit(keyspace) / 4 * 3);
}

uint64_t sk_copies_limit_freeing(sk_keyspace *keyspace, sk_slice key, uint64_t time)
{
    uint64_t limit = time;
    for (copy_walk walk = copies_of(key); next_copy(keyspace, &walk);) {
        if (!walk.note.is_overtaken) limit = sk_min(limit, walk.note.changed_from);
    }
    if (limit == time || !is_room_short(keyspace)) return limit;
    sk_copies_overtake(keyspace, key, time);
    return time;
}

// From now on the newest copy is what keeps these runs.
void sk_copies_note_freed(sk_keyspace *keyspace, sk_slice key, uint64_t bytes)
{
    copy_walk walk = copies_of(key);
    if (!bytes || !next_copy(keyspace, &walk)) return;
    walk.item.cost.history = sk_min(walk.item.cost.history + bytes, sk_history_bytes_of(sk_value_branch(&walk.copy)));
    store(keyspace, walk.item, &walk.note);
}

// One that is renamed or restored to the key may bring sealed buckets. The newest copy itself brings nothing new.
void sk_copies_note_entering(sk_keyspace *keyspace, sk_slice key, const sk_branch *series)
{
    sk_value newest;
    if (sk_trash_copy_before(keyspace, key, UINT64_MAX, &newest) &&
        sk_value_branch(&newest)->content != series->content && sk_series_part(series, SK_PART_RESOLUTIONS).size)
        sk_copies_overtake(keyspace, key, UINT64_MAX);
}

void sk_copies_note_leaving(sk_keyspace *keyspace, sk_slice key, const sk_branch *series)
{
    sk_copies_note_freed(keyspace, key, sk_history_bytes_of(series));
    for (copy_walk walk = copies_of(key); next_copy(keyspace, &walk);) {
        walk.note.has_left = true;
        walk.note.changed_from = 0;
        store(keyspace, walk.item, &walk.note);
    }
}

void sk_copies_give_up(sk_keyspace *keyspace, sk_slice key)
{
    for (copy_walk walk = copies_of(key); next_copy(keyspace, &walk);)
        sk_trash_remove(keyspace, walk.item.id, SK_ITEM_SERIES, key, true);
}

// What the former bounds would have dropped too is no slip.
void sk_copies_note_dropping(sk_keyspace *keyspace, sk_slice key, uint64_t time)
{
    sk_deletion open;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_copies_overtake(keyspace, key, time);
    if (!sk_deletion_find_open(keyspace, SK_BY_BOUND, (sk_slice){0}, &open) || open.lost) return;
    sk_trash_cost former = sk_deletion_former_bounds(&open);
    if (sk_history_limit(keyspace) < sk_history_sums_limit(&keyspace->history, former.history, former.memory) &&
        sk_series_get(&store, key, &series))
        sk_series_keep(keyspace, open.id, key, SK_KEEP_COPY, series.settings.retention_ms);
}
