#include "site/series/state/senders.h"

#include "site/series/state/table.h"
#include "wire/codec.h"

enum { EPOCH_SIZE = 8, HEARD_SIZE = EPOCH_SIZE + 8 };
enum { SENDERS_MAX = 8, UPLINKS_MAX = 256 }; // of a copy, and of a site; they decide outcomes

// Both rows are lists of items that begin with an epoch.
static const uint8_t *find_item(sk_slice row, size_t item_size, uint64_t epoch)
{
    for (size_t at = 0; at + item_size <= row.size; at += item_size) {
        if (sk_get_u64(row.data + at) == epoch) return row.data + at;
    }
    return NULL;
}

// A site's row is in the order of hearing. An uplink that is missing from a full one has been given up.
static uint64_t heard_ms_of(sk_slice heard, uint64_t epoch)
{
    const uint8_t *item = find_item(heard, HEARD_SIZE, epoch);
    if (item) return sk_get_u64(item + EPOCH_SIZE);
    return heard.size / HEARD_SIZE < UPLINKS_MAX ? UINT64_MAX : 0;
}

static uint64_t last_heard_ms(sk_slice heard, sk_slice senders)
{
    uint64_t last_ms = senders.size ? 0 : UINT64_MAX;
    for (size_t at = 0; at + EPOCH_SIZE <= senders.size; at += EPOCH_SIZE) {
        uint64_t heard_ms = heard_ms_of(heard, sk_get_u64(senders.data + at));
        if (heard_ms > last_ms) last_ms = heard_ms;
    }
    return last_ms;
}

static bool is_overdue(uint64_t heard_ms, uint64_t now_ms)
{
    return heard_ms <= now_ms && now_ms - heard_ms >= SK_SITE_PATIENCE_MS;
}

// `left_out` is an item of the row, or NULL.
static void copy_others(sk_buffer *out, sk_slice row, size_t item_size, const uint8_t *left_out)
{
    for (size_t at = 0; at + item_size <= row.size; at += item_size) {
        if (row.data + at != left_out) sk_buffer_append(out, row.data + at, item_size);
    }
}

bool sk_sender_hear(sk_keyspace *keyspace, sk_slice site, uint64_t epoch, uint64_t now_ms)
{
    if (!epoch) return false;
    sk_slice old = sk_series_row_bytes(sk_series_table(keyspace), SK_SERIES_ROW_HEARD, site);
    bool was_overdue = is_overdue(heard_ms_of(old, epoch), now_ms);
    const uint8_t *left_out = find_item(old, HEARD_SIZE, epoch);
    if (!left_out && old.size / HEARD_SIZE >= UPLINKS_MAX) left_out = old.data;
    sk_buffer row = {0};
    copy_others(&row, old, HEARD_SIZE, left_out);
    sk_write_u64(&row, epoch);
    sk_write_u64(&row, now_ms);
    sk_series_row_put(keyspace, SK_SERIES_ROW_HEARD, site, sk_buffer_slice(&row), 0);
    sk_buffer_deinit(&row);
    return was_overdue;
}

static const uint8_t *silent_longest(sk_slice heard, sk_slice senders)
{
    const uint8_t *found = senders.data;
    for (size_t at = 0; at + EPOCH_SIZE <= senders.size; at += EPOCH_SIZE) {
        if (heard_ms_of(heard, sk_get_u64(senders.data + at)) < heard_ms_of(heard, sk_get_u64(found)))
            found = senders.data + at;
    }
    return found;
}

bool sk_sender_note(sk_keyspace *keyspace, sk_slice key, sk_slice site, uint64_t epoch, uint64_t now_ms)
{
    sk_slice old = sk_series_row_bytes(sk_series_table(keyspace), SK_SERIES_ROW_SENDERS, key);
    if (epoch ? find_item(old, EPOCH_SIZE, epoch) != NULL : !old.size) return false;
    sk_slice heard = sk_series_row_bytes(sk_series_table(keyspace), SK_SERIES_ROW_HEARD, site);
    bool was_overdue = is_overdue(last_heard_ms(heard, old), now_ms);
    if (!epoch || !heard.size) { // no claim that could vouch for it comes to this space
        sk_senders_forget(keyspace, key);
        return was_overdue;
    }
    sk_buffer row = {0};
    copy_others(&row, old, EPOCH_SIZE, old.size / EPOCH_SIZE >= SENDERS_MAX ? silent_longest(heard, old) : NULL);
    sk_write_u64(&row, epoch);
    sk_series_row_put(keyspace, SK_SERIES_ROW_SENDERS, key, sk_buffer_slice(&row), 0);
    sk_buffer_deinit(&row);
    return was_overdue;
}

void sk_senders_step_back(sk_keyspace *keyspace, uint64_t now_ms)
{
    sk_buffer site = {0}, heard = {0};
    sk_slice name;
    sk_value row;
    for (uint64_t i = 0; sk_series_row_at(keyspace, SK_SERIES_ROW_HEARD, i, &name, &row); i++) {
        sk_buffer_set(&site, name);
        sk_buffer_set(&heard, row.bytes);
        for (size_t at = EPOCH_SIZE; at < heard.size; at += HEARD_SIZE) {
            if (sk_get_u64(heard.data + at) > now_ms) sk_put_u64(heard.data + at, now_ms);
        }
        sk_series_row_put(keyspace, SK_SERIES_ROW_HEARD, sk_buffer_slice(&site), sk_buffer_slice(&heard), 0);
    }
    sk_buffer_deinit(&site);
    sk_buffer_deinit(&heard);
}

void sk_senders_forget(sk_keyspace *keyspace, sk_slice key)
{
    if (sk_series_row_bytes(sk_series_table(keyspace), SK_SERIES_ROW_SENDERS, key).size)
        sk_series_row_remove(keyspace, SK_SERIES_ROW_SENDERS, key);
}

uint64_t sk_senders_heard_ms(const sk_tree *rows, sk_slice key, sk_slice site)
{
    return last_heard_ms(sk_series_row_bytes(rows, SK_SERIES_ROW_HEARD, site),
                         sk_series_row_bytes(rows, SK_SERIES_ROW_SENDERS, key));
}
