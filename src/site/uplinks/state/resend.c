#include "site/uplinks/state/resend.h"

#include "base/numbers.h"
#include "site/series/state/index.h"
#include "site/uplinks/state/former_keys.h"
#include "site/uplinks/state/members.h"
#include "site/uplinks/state/series.h"
#include "site/uplinks/state/side_rows.h"
#include "wire/codec.h"

enum { LAST_RESEND = 's' };
enum { AHEAD_MS = 3600 * 1000 }; // The receiver's clock may be so far ahead. It decides outcomes.

static void send_again(sk_keyspace *keyspace, sk_uplink *uplink, sk_slice key, const sk_series *series,
                       sk_time_span period)
{
    if (!series->filled || sk_series_is_hidden(series) || !sk_uplink_selects(keyspace, uplink, key, series)) return;
    sk_time_span spans[SK_SPANS_MAX];
    sk_spans_clear(spans);
    spans[0] = (sk_time_span){period.from, sk_min(period.to, series->newest.time)};
    sk_uplink_series_again(keyspace, uplink, key, series, spans);
    sk_uplink_announce(keyspace, uplink);
}

void sk_uplinks_redescribed(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        bool would_be_lost = uplink.age_max_ms && series->newest.time + uplink.age_max_ms < wall_ms;
        if (!uplink.tells_changes || would_be_lost) continue;
        send_again(keyspace, &uplink, key, series, (sk_time_span){series->newest.time, SK_TIME_MAX});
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
        if (sk_series_get(&store, key, &series))
            send_again(keyspace, uplink, key, &series, (sk_time_span){0, SK_TIME_MAX});
    }
    sk_buffer_deinit(&reused);
}

void sk_uplink_resend(sk_keyspace *keyspace, sk_uplink *uplink, sk_resend resend)
{
    sk_time_span period = resend.period;
    uint64_t oldest_ms = uplink->age_max_ms ? sk_minus(resend.said_ms, uplink->age_max_ms) : 0;
    if (period.from < oldest_ms) period.from = oldest_ms; // Older ones would only count as lost.
    sk_series_store store = sk_series_store_of(keyspace);
    sk_filter all = {0};
    sk_series_search search;
    for (sk_series_search_begin(&search, &store, &all, NULL); sk_series_search_next(&search);) {
        uint64_t depth = uplink->depth;
        if (search.matches && period.from <= sk_min(period.to, search.series.newest.time))
            send_again(keyspace, uplink, search.key, &search.series, period);
        sk_keyspace_pace(keyspace, 8 + sk_minus(uplink->depth, depth) / SK_CHUNK_SAMPLES_MAX);
    }
    sk_buffer row = {0};
    sk_write_varint(&row, resend.period.from);
    sk_write_varint(&row, sk_min(resend.period.to, resend.said_ms + AHEAD_MS)); // or it would cover a later restore
    sk_write_varint(&row, resend.said_ms);
    sk_side_row_set(keyspace, LAST_RESEND, uplink, (sk_slice){0}, sk_buffer_slice(&row));
    sk_buffer_deinit(&row);
}

bool sk_uplink_last_resend(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_resend *out)
{
    sk_reader row = sk_reader_make(sk_side_row_get(keyspace, LAST_RESEND, uplink, (sk_slice){0}));
    out->period.from = sk_read_varint(&row);
    out->period.to = sk_read_varint(&row);
    out->said_ms = sk_read_varint(&row);
    return !row.bad;
}

void sk_uplink_forget_resend(sk_keyspace *keyspace, const sk_uplink *uplink)
{
    sk_side_rows_clear(keyspace, LAST_RESEND, uplink);
}
