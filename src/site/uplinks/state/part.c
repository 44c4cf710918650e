#include "site/uplinks/state/part.h"

#include "base/alloc.h"
#include "site/uplinks/state/source.h"

static bool is_stream(const sk_value *value)
{
    return (value->tag & SK_TYPE_MASK) == SK_TYPE_STREAM;
}

void sk_uplinks_key_leaves(sk_keyspace *keyspace, sk_slice key, const sk_value *value)
{
    if (!is_stream(value)) return;
    const sk_branch *stream = sk_value_branch(value);
    sk_uplinks_entries_leave(keyspace, key, stream, sk_stream_entries(stream, SK_STREAM_ID_MIN, SK_STREAM_ID_MAX));
    sk_uplinks_stream_rewinds(keyspace, key, SK_STREAM_ID_MIN);
}

void sk_uplinks_key_replaced(sk_keyspace *keyspace, sk_slice key, const sk_value *old, const sk_value *value)
{
    if (old) sk_uplinks_key_leaves(keyspace, key, old);
    if (is_stream(value)) sk_uplinks_stream_changed(keyspace, key);
}

// Clearing the table drops the rows of series in one step.
void sk_uplinks_all_keys_leave(sk_keyspace *keyspace)
{
    if (!sk_has_uplinks(keyspace)) return;
    sk_uplink *all = sk_alloc(SK_UPLINKS_MAX * sizeof *all), *end = all;
    for (; end < all + SK_UPLINKS_MAX && sk_uplink_at(keyspace, (size_t)(end - all), end); end++)
        sk_uplink_lose(end, sk_uplink_source_of(end)->backlog(keyspace, end).depth);
    sk_metadata_clear(&keyspace->metadata, SK_TABLE_UPLINKS);
    for (sk_uplink *uplink = all; uplink < end; uplink++) {
        uplink->last = SK_STREAM_ID_MIN;
        uplink->depth = 0;
        uplink->epoch++;
        uplink->serial++;
        sk_uplink_put(keyspace, uplink);
    }
    sk_free(all);
}
