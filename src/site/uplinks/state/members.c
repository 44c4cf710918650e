#include "site/uplinks/state/members.h"

#include "base/glob.h"
#include "base/words.h"
#include "site/series/state/stored_selector.h"

enum { HEAD = 'm' };

static const sk_tree *table_of(const sk_keyspace *keyspace)
{
    return &keyspace->metadata.tables[SK_TABLE_UPLINKS];
}

static sk_slice row_name(sk_buffer *out, const sk_uplink *uplink, sk_slice key)
{
    sk_buffer_append_byte(out, HEAD);
    sk_buffer_append_slice(out, sk_time_key((uint8_t[SK_TIME_KEY_SIZE]){0}, uplink->epoch));
    sk_buffer_append_slice(out, key);
    return sk_buffer_slice(out);
}

sk_slice sk_uplink_selector(const sk_uplink *uplink)
{
    sk_slice words[2];
    bool has_two = uplink->kind == SK_UPLINK_SERIES && sk_command_decode(sk_uplink_source(uplink), words, 2) == 2;
    return has_two ? sk_stored_selector_in(2, words) : (sk_slice){0};
}

const char *sk_uplink_filter(const sk_uplink *uplink, sk_filter *out)
{
    sk_slice conditions[SK_MATCHERS_MAX];
    int count = sk_command_decode(sk_uplink_source(uplink), conditions, SK_MATCHERS_MAX);
    out->count = 0;
    if (count < 0) return "ERR too many conditions";
    if (!count || sk_stored_selector_in((size_t)count, conditions).size) return NULL;
    return sk_filter_parse(out, (size_t)count, conditions);
}

static bool passes_filter(const sk_uplink *uplink, sk_slice key, sk_slice labels)
{
    sk_filter filter;
    return !sk_uplink_filter(uplink, &filter) && sk_filter_matches(&filter, labels) &&
           (!uplink->keys_size || sk_glob_match(sk_uplink_keys(uplink), key, false));
}

bool sk_uplink_selects(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, const sk_series *series)
{
    if (!uplink->has_members) return passes_filter(uplink, key, series->labels);
    sk_buffer name = {0};
    bool is_member = sk_tree_get(table_of(keyspace), row_name(&name, uplink, key), &(sk_value){0});
    sk_buffer_deinit(&name);
    return is_member;
}

static bool belongs(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, const sk_series *series)
{
    sk_device_labels devices = sk_device_labels_of(keyspace);
    sk_slice selector = sk_uplink_selector(uplink);
    sk_buffer room = {0};
    bool passes =
        passes_filter(uplink, key, sk_device_labels_add(&devices, SK_DEVICE_LABELS_ALL, series->labels, &room));
    sk_buffer_deinit(&room);
    if (!passes || sk_series_is_hidden(series)) return false;
    return !selector.size ||
           sk_stored_selector_matches(selector, devices, key, series->labels, &keyspace->machine.work);
}

void sk_uplink_judge_member(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, const sk_series *series)
{
    if (!uplink->has_members) return;
    sk_buffer name = {0};
    if (series && belongs(keyspace, uplink, key, series))
        sk_metadata_put(&keyspace->metadata, SK_TABLE_UPLINKS, row_name(&name, uplink, key), (sk_slice){0}, 0);
    else sk_metadata_remove(&keyspace->metadata, SK_TABLE_UPLINKS, row_name(&name, uplink, key));
    sk_buffer_deinit(&name);
}

bool sk_uplink_rejudge_member(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, const sk_series *series)
{
    if (!uplink->has_members) return false;
    bool was_member = sk_uplink_selects(keyspace, uplink, key, series);
    sk_uplink_judge_member(keyspace, uplink, key, series);
    return was_member != sk_uplink_selects(keyspace, uplink, key, series);
}

void sk_uplink_forget_members(sk_keyspace *keyspace, const sk_uplink *uplink)
{
    sk_buffer head = {0}, name = {0};
    uint64_t first = sk_tree_rank(table_of(keyspace), row_name(&head, uplink, (sk_slice){0}));
    for (sk_slice row;
         sk_tree_at(table_of(keyspace), first, &row, &(sk_value){0}) && sk_text_begins(row, sk_buffer_slice(&head));) {
        sk_buffer_set(&name, row);
        sk_metadata_remove(&keyspace->metadata, SK_TABLE_UPLINKS, sk_buffer_slice(&name));
        sk_keyspace_pace(keyspace, 1);
    }
    sk_buffer_deinit(&head);
    sk_buffer_deinit(&name);
}
