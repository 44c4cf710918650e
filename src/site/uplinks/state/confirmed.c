#include "site/uplinks/state/confirmed.h"

#include "base/numbers.h"
#include "redis/arguments.h"
#include "redis/keyspace/site_time.h"
#include "site/uplinks/state/deletions.h"
#include "site/uplinks/state/former_keys.h"
#include "site/uplinks/state/members.h"
#include "site/uplinks/state/side_rows.h"

enum { LATE_BATCHES = 'l', CARRIER = 'n' };
enum { FORMER_KEYS_MAX = 8 }; // decides outcomes

// ---- Late batches ----

void sk_uplink_late_batches(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_late_batches *out)
{
    sk_reader row = sk_reader_make(sk_side_row_get(keyspace, LATE_BATCHES, uplink, (sk_slice){0}));
    sk_late_batches_read(&row, out);
}

// Merges the two batches that are nearest for their age, so that recent ones stay the most exact.
static void join_nearest(sk_late_batches *late, uint64_t now_ms)
{
    const struct sk_late_batch *list = late->list;
    size_t best = 0;
    uint64_t most = 0;
    for (size_t i = 0; i + 1 < late->count; i++) {
        uint64_t nearness = sk_minus(now_ms, list[i].from) / (list[i + 1].from - list[i].from + 1);
        if (nearness <= most) continue;
        most = nearness;
        best = i;
    }
    sk_late_batches_join(late, best);
}

void sk_uplink_pass_batch(sk_keyspace *keyspace, const sk_uplink *uplink, uint64_t from, uint64_t now_ms)
{
    if (!uplink->tells_changes || from >= sk_minus(now_ms, SK_LATE_MS)) return;
    sk_late_batches late;
    sk_uplink_late_batches(keyspace, uplink, &late);
    uint64_t last_ms = late.count ? late.list[late.count - 1].confirmed_ms : 0;
    while (late.count && late.list[late.count - 1].from >= from) late.count--;
    late.list[late.count++] = (struct sk_late_batch){now_ms > last_ms ? now_ms : last_ms + 1, from};
    if (late.count > SK_LATE_BATCHES_MAX) join_nearest(&late, now_ms);
    sk_buffer row = {0};
    sk_late_batches_write(&row, &late);
    sk_side_row_set(keyspace, LATE_BATCHES, uplink, (sk_slice){0}, sk_buffer_slice(&row));
    sk_buffer_deinit(&row);
}

// ---- Carriers ----

void sk_uplink_keep_carrier(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, uint64_t time)
{
    uint8_t row[8];
    sk_put_u64(row, time);
    sk_side_row_set(keyspace, CARRIER, uplink, key, sk_slice_make(row, sizeof row));
}

bool sk_uplink_carrier(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, uint64_t *time)
{
    if (!uplink->tells_changes) return false;
    sk_reader row = sk_reader_make(sk_side_row_get(keyspace, CARRIER, uplink, key));
    *time = sk_read_u64(&row);
    return !row.bad;
}

void sk_uplink_forget_carrier(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, sk_time_span span)
{
    uint64_t time;
    if (sk_uplink_carrier(keyspace, uplink, key, &time) && span.from <= time && time <= span.to)
        sk_side_row_set(keyspace, CARRIER, uplink, key, (sk_slice){0});
}

void sk_uplink_check_carrier(sk_keyspace *keyspace, const sk_uplink *uplink, const sk_series_event *event)
{
    bool is_whole = event->kind == SK_SERIES_APPEARED || event->kind == SK_SERIES_DROPPING;
    sk_uplink_forget_carrier(keyspace, uplink, event->key,
                             is_whole ? (sk_time_span){0, SK_TIME_MAX} : (sk_time_span){event->from, event->to});
}

// ---- Renames and deletions ----

// Returns when the last rename or deletion was confirmed, or 0. `former` is borrowed from the table.
static uint64_t read_news(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key,
                          sk_deleted_periods *deleted, sk_slice *former)
{
    sk_reader row = sk_reader_make(sk_side_row_get(keyspace, SK_ROW_CONFIRMED, uplink, key));
    uint64_t confirmed_ms = sk_read_varint(&row);
    (void)sk_deleted_periods_read(sk_read_sized(&row), deleted);
    *former = row.bad ? (sk_slice){0} : sk_read_bytes(&row, sk_reader_left(&row));
    return confirmed_ms;
}

// The list has each key once, and the oldest makes room.
static void add_key(sk_buffer *keys, sk_slice key)
{
    size_t count = 0, first_size = 0;
    for (sk_reader rest = sk_reader_make(sk_buffer_slice(keys)); !rest.bad && sk_reader_left(&rest);) {
        if (sk_slice_equal(sk_read_sized(&rest), key)) return;
        if (!count++) first_size = keys->size - sk_reader_left(&rest);
    }
    if (count >= FORMER_KEYS_MAX) memmove(keys->data, keys->data + first_size, keys->size -= first_size);
    sk_write_sized(keys, key);
}

static void keep_news(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, sk_slice former, sk_slice deleted,
                      uint64_t now_ms)
{
    sk_deleted_periods periods, told;
    sk_slice earlier;
    sk_buffer keys = {0}, text = {0}, row = {0};
    (void)read_news(keyspace, uplink, key, &periods, &earlier);
    sk_buffer_set(&keys, earlier);
    for (sk_reader rest = sk_reader_make(former); !rest.bad && sk_reader_left(&rest);)
        add_key(&keys, sk_read_sized(&rest));
    (void)sk_deleted_periods_read(deleted, &told);
    for (size_t i = 0; i < told.count; i++) sk_deleted_periods_add(&periods, told.list[i]);
    sk_deleted_periods_write(&text, &periods);
    sk_write_varint(&row, now_ms);
    sk_write_sized(&row, sk_buffer_slice(&text));
    sk_buffer_append_slice(&row, sk_buffer_slice(&keys));
    sk_side_row_set(keyspace, SK_ROW_CONFIRMED, uplink, key, sk_buffer_slice(&row));
    sk_buffer_deinit(&keys);
    sk_buffer_deinit(&text);
    sk_buffer_deinit(&row);
}

void sk_uplink_pass_news(const sk_command_call *call, const sk_uplink *uplink, sk_slice key, bool is_unchanged,
                         sk_time_span again)
{
    if (!uplink->tells_changes) return;
    sk_keyspace *keyspace = call->keyspace;
    if (sk_span_is_empty(again)) sk_uplink_forget_carrier(keyspace, uplink, key, (sk_time_span){0, SK_TIME_MAX});
    sk_slice former = sk_uplink_former_keys(keyspace, uplink, key);
    sk_slice deleted = is_unchanged ? sk_side_row_get(keyspace, SK_ROW_DELETIONS, uplink, key) : (sk_slice){0};
    if (!former.size && !deleted.size) return;
    keep_news(keyspace, uplink, key, former, deleted, (uint64_t)sk_call_wall_ms(call));
    sk_uplink_pass_former_keys(keyspace, uplink, key);
    if (is_unchanged) sk_side_row_set(keyspace, SK_ROW_DELETIONS, uplink, key, (sk_slice){0});
}

// The copy at a former key may be a successor's by now, so it must not move. The past that it may have wrongly is what
// lies before the successor's first sample. False: the key has no successor.
static bool disown_past(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, sk_buffer *keys)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series successor;
    if (!sk_series_get(&store, key, &successor) || !sk_uplink_selects(keyspace, uplink, key, &successor)) return false;
    uint64_t first = 0, last = SK_TIME_MAX;
    if (!sk_series_bounds(&successor, &first, &last)) return false;
    if (first) sk_uplink_keep_deletion(keyspace, uplink, key, (sk_deleted_period){0, first - 1});
    sk_write_sized(keys, key);
    return true;
}

void sk_uplink_recall_news(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, uint64_t since_ms,
                           sk_buffer *keys)
{
    sk_deleted_periods deleted;
    sk_slice borrowed;
    uint64_t confirmed_ms = read_news(keyspace, uplink, key, &deleted, &borrowed);
    if (!confirmed_ms || confirmed_ms < since_ms) return;
    sk_buffer former = {0}, to_tell = {0};
    sk_buffer_set(&former, borrowed);
    sk_side_row_take(keyspace, SK_ROW_FORMER_KEYS, uplink, key, &to_tell);
    for (sk_reader rest = sk_reader_make(sk_buffer_slice(&former)); !rest.bad && sk_reader_left(&rest);) {
        sk_slice one = sk_read_sized(&rest);
        if (!sk_slice_equal(one, key) && !disown_past(keyspace, uplink, one, keys)) add_key(&to_tell, one);
    }
    sk_side_row_set(keyspace, SK_ROW_FORMER_KEYS, uplink, key, sk_buffer_slice(&to_tell));
    for (size_t i = 0; i < deleted.count; i++) sk_uplink_keep_deletion(keyspace, uplink, key, deleted.list[i]);
    sk_write_sized(keys, key);
    sk_buffer_deinit(&former);
    sk_buffer_deinit(&to_tell);
}

void sk_uplink_forget_confirmed(sk_keyspace *keyspace, const sk_uplink *uplink)
{
    sk_side_rows_clear(keyspace, LATE_BATCHES, uplink);
    sk_side_rows_clear(keyspace, CARRIER, uplink);
    sk_side_rows_forget(keyspace, uplink);
}
