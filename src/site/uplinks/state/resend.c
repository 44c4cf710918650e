#include "site/uplinks/state/resend.h"

#include "site/uplinks/state/former_keys.h"
#include "site/uplinks/state/members.h"
#include "site/uplinks/state/series.h"
#include "wire/codec.h"

static void send_again(sk_keyspace *keyspace, sk_uplink *uplink, sk_slice key, const sk_series *series, uint64_t from)
{
    if (!series->filled || sk_series_is_hidden(series) || !sk_uplink_selects(keyspace, uplink, key, series)) return;
    sk_time_span spans[SK_SPANS_MAX];
    sk_spans_clear(spans);
    spans[0] = (sk_time_span){from, series->newest.time};
    sk_uplink_series_again(keyspace, uplink, key, series, spans);
    sk_uplink_announce(keyspace, uplink);
}

void sk_uplinks_redescribed(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        bool would_be_lost = uplink.age_max_ms && series->newest.time + uplink.age_max_ms < wall_ms;
        if (!uplink.tells_changes || would_be_lost) continue;
        send_again(keyspace, &uplink, key, series, series->newest.time);
        sk_uplink_put(keyspace, &uplink);
    }
}

void sk_uplink_resend_successors(sk_keyspace *keyspace, sk_uplink *uplink)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_buffer reused = {0};
    sk_uplink_take_reused_keys(keyspace, uplink, &reused);
    for (sk_reader keys = sk_reader_make(sk_buffer_slice(&reused)); !keys.bad && sk_reader_left(&keys);) {
        sk_slice key = sk_read_sized(&keys);
        sk_series series;
        if (sk_series_get(&store, key, &series)) send_again(keyspace, uplink, key, &series, 0);
    }
    sk_buffer_deinit(&reused);
}
