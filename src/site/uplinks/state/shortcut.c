#include "site/uplinks/state/shortcut.h"

#include "base/assert.h"
#include "data/tree_memo.h"
#include "site/uplinks/state/row.h"
#include "site/uplinks/state/series.h"
#include "site/uplinks/state/splice.h"

enum { KEY_SIZE_MAX = 256, ROW_SIZE_MAX = SK_UPLINK_ROW_NUMBERS_SIZE_MAX + KEY_SIZE_MAX };

typedef struct found_row {
    sk_slice name, bytes;
    sk_tree_guess guess;
    uint8_t room[SK_UPLINK_NAME_START + KEY_SIZE_MAX];
} found_row;

static bool find_row(const sk_keyspace *keyspace, uint64_t epoch, sk_slice key, found_row *out)
{
    const sk_tree *table = &keyspace->metadata.tables[SK_TABLE_UPLINKS];
    uint8_t *rest = sk_uplink_name_begin(out->room, SK_UPLINK_BY_KEY, epoch);
    sk_value value;
    out->guess = (sk_tree_guess){0};
    sk_slice_put(rest, key);
    if (!sk_tree_recall(table, sk_slice_make(out->room, SK_UPLINK_NAME_START + key.size), &out->guess, &value))
        return false;
    out->room[0] = SK_UPLINK_BY_NUMBER;
    out->name = sk_slice_make(out->room, SK_UPLINK_NAME_START + sk_time_key(rest, value.meta).size);
    if (!sk_tree_recall(table, out->name, &out->guess, &value)) return false;
    out->bytes = value.bytes;
    return true;
}

// False, here and below: it has done nothing, and the event must go the long way.
static bool count_fresh(sk_keyspace *keyspace, const sk_uplink_glance *uplink, found_row *row,
                        const sk_series_event *event)
{
    sk_reader reader = sk_reader_make(row->bytes);
    sk_skip_varints(&reader, 1);
    const uint8_t *at_count = reader.at;
    uint64_t count = sk_read_varint(&reader);
    if (!count || count > uplink->depth || row->bytes.size > ROW_SIZE_MAX) return false;
    const uint8_t *at_version = reader.at;
    sk_skip_varints(&reader, 3); // and `again`
    sk_time_span fresh;
    fresh.from = sk_read_varint(&reader);
    fresh.to = sk_read_varint(&reader);
    const uint8_t *at_touched = reader.at;
    sk_skip_varints(&reader, 2);
    bool touched_holds = sk_read_varint(&reader) == uplink->serial;
    if (reader.bad || sk_span_is_empty(fresh) || event->from < fresh.from) return false;

    uint8_t bytes[ROW_SIZE_MAX + SK_UPLINK_ROW_NUMBERS_SIZE_MAX];
    uint8_t *at = sk_put_varint(sk_splice(bytes, row->bytes.data, at_count), count + event->count);
    at = sk_splice(at, at_version, touched_holds ? reader.end : at_touched);
    if (!touched_holds) {
        at = sk_put_varint(sk_put_varint(sk_put_varint(at, SK_NO_TIME.from), SK_NO_TIME.to), uplink->serial);
        at = sk_splice(at, reader.at, reader.end);
    }
    sk_uplink_deepen(keyspace, uplink, event->count);
    sk_metadata_put_again(&keyspace->metadata, SK_TABLE_UPLINKS, &row->guess, row->name,
                          sk_slice_make(bytes, (size_t)(at - bytes)), 0);
    return true;
}

static bool take_shortcut(sk_keyspace *keyspace, const sk_uplink_glance *uplink, const sk_series_event *event)
{
    found_row row;
    bool removes = event->kind == SK_SERIES_REMOVING, adds = event->kind == SK_SERIES_ADDED && !uplink->has_members;
    if ((!removes && !adds) || event->key.size > KEY_SIZE_MAX) return false;
    if (!find_row(keyspace, uplink->epoch, event->key, &row)) return removes;
    if (adds) return count_fresh(keyspace, uplink, &row, event);
    sk_reader queued = sk_reader_make(row.bytes);
    return event->to < sk_read_varint(&queued);
}

static bool take_checked_shortcut(sk_keyspace *keyspace, const sk_uplink_glance *uplink, const sk_series_event *event)
{
#ifdef SK_VERIFY
    sk_keyspace copy = *keyspace;
    sk_tree_garbage garbage = {0};
    sk_tree *table = &copy.metadata.tables[SK_TABLE_UPLINKS];
    *table = sk_tree_snapshot(&keyspace->metadata.tables[SK_TABLE_UPLINKS]);
    table->garbage = &garbage;
    copy.machine.notices = NULL;
    bool is_done = take_shortcut(keyspace, uplink, event);
    if (is_done) sk_uplink_series_hear(&copy, uplink->index, event);
    SK_ASSERT(copy.metadata.content[SK_TABLE_UPLINKS] == keyspace->metadata.content[SK_TABLE_UPLINKS]);
    sk_tree_drop(table);
    sk_tree_garbage_deinit(&garbage);
    return is_done;
#else
    return take_shortcut(keyspace, uplink, event);
#endif
}

void sk_uplinks_series_event(sk_keyspace *keyspace, const sk_series_event *event)
{
    sk_uplink_glance uplink;
    for (size_t i = 0; sk_uplink_glance_at(keyspace, i, &uplink); i++) {
        if (uplink.kind == SK_UPLINK_SERIES && !take_checked_shortcut(keyspace, &uplink, event))
            sk_uplink_series_hear(keyspace, i, event);
    }
}
