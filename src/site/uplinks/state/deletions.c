#include "site/uplinks/state/deletions.h"

#include "site/uplinks/state/former_keys.h"
#include "site/uplinks/state/members.h"
#include "site/uplinks/state/side_rows.h"

enum { BY_KEY = 't', LAST_TO_LEAVE = 'u' };

void sk_uplinks_keep_deletion(sk_keyspace *keyspace, sk_slice key, const sk_series *series, sk_deleted_period period)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        if (!uplink.tells_changes || !sk_uplink_selects(keyspace, &uplink, key, series)) continue;
        sk_deleted_periods periods;
        sk_buffer text = {0};
        (void)sk_deleted_periods_read(sk_side_row_get(keyspace, BY_KEY, &uplink, key), &periods);
        sk_deleted_periods_add(&periods, period);
        sk_deleted_periods_write(&text, &periods);
        sk_side_row_set(keyspace, BY_KEY, &uplink, key, sk_buffer_slice(&text));
        sk_buffer_deinit(&text);
    }
}

void sk_uplinks_deletions_leave(sk_keyspace *keyspace, sk_slice key)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        if (!uplink.tells_changes) continue;
        sk_buffer text = {0};
        sk_side_row_take(keyspace, BY_KEY, &uplink, key, &text);
        sk_side_row_set(keyspace, LAST_TO_LEAVE, &uplink, (sk_slice){0}, sk_buffer_slice(&text));
        sk_buffer_deinit(&text);
    }
}

void sk_uplinks_deletions_arrive(sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        if (!uplink.tells_changes) continue;
        sk_buffer text = {0};
        sk_side_row_take(keyspace, LAST_TO_LEAVE, &uplink, (sk_slice){0}, &text);
        if (sk_uplink_selects(keyspace, &uplink, key, series))
            sk_side_row_set(keyspace, BY_KEY, &uplink, key, sk_buffer_slice(&text));
        sk_buffer_deinit(&text);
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

void sk_uplink_pass_news(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, bool is_unchanged)
{
    sk_uplink_pass_former_keys(keyspace, uplink, key);
    if (uplink->tells_changes && is_unchanged) sk_side_row_set(keyspace, BY_KEY, uplink, key, (sk_slice){0});
}

void sk_uplink_forget_deletions(sk_keyspace *keyspace, const sk_uplink *uplink)
{
    if (!uplink->tells_changes) return;
    sk_side_rows_clear(keyspace, LAST_TO_LEAVE, uplink);
    sk_side_rows_clear(keyspace, BY_KEY, uplink);
}
