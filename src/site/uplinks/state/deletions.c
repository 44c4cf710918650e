#include "site/uplinks/state/deletions.h"

#include "site/uplinks/state/members.h"
#include "site/uplinks/state/side_rows.h"

enum { BY_KEY = SK_ROW_DELETIONS };

void sk_uplink_keep_deletion(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, sk_deleted_period period)
{
    sk_deleted_periods periods;
    sk_buffer text = {0};
    (void)sk_deleted_periods_read(sk_side_row_get(keyspace, BY_KEY, uplink, key), &periods);
    sk_deleted_periods_add(&periods, period);
    sk_deleted_periods_write(&text, &periods);
    sk_side_row_set(keyspace, BY_KEY, uplink, key, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
}

void sk_uplinks_keep_deletion(sk_keyspace *keyspace, sk_slice key, const sk_series *series, sk_deleted_period period)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        if (uplink.tells_changes && sk_uplink_selects(keyspace, &uplink, key, series))
            sk_uplink_keep_deletion(keyspace, &uplink, key, period);
    }
}

void sk_uplink_append_deletions(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key,
                                const sk_series *series, sk_buffer *out)
{
    if (!uplink->tells_changes) return;
    sk_deleted_periods kept, told = {0};
    (void)sk_deleted_periods_read(sk_side_row_get(keyspace, BY_KEY, uplink, key), &kept);
    for (const sk_deleted_period *one = kept.list; one < kept.list + kept.count; one++) {
        if (one->from < one->to || !sk_series_count(series, one->from, one->to)) sk_deleted_periods_add(&told, *one);
    }
    sk_deleted_periods_write(out, &told);
}
