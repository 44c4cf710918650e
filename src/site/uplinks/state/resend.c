#include "site/uplinks/state/resend.h"

#include "base/numbers.h"
#include "site/series/state/index.h"
#include "site/series/state/resolutions.h"
#include "site/uplinks/state/confirmed.h"
#include "site/uplinks/state/former_keys.h"
#include "site/uplinks/state/members.h"
#include "site/uplinks/state/series.h"
#include "site/uplinks/state/side_rows.h"
#include "wire/codec.h"

enum { LAST_RESEND = 's' };

static void send_again(sk_keyspace *keyspace, sk_uplink *uplink, sk_slice key, const sk_series *series,
                       sk_time_span period)
{
    if (!series->filled || sk_series_is_hidden(series) || !sk_uplink_selects(keyspace, uplink, key, series)) return;
    sk_time_span spans[SK_SPANS_MAX];
    sk_spans_clear(spans);
    spans[0] = (sk_time_span){period.from, sk_min(period.to, series->newest.time)};
    sk_uplink_series_again(keyspace, uplink, key, series, spans);
    sk_uplink_forget_carrier(keyspace, uplink, key, period);
    sk_uplink_announce(keyspace, uplink);
}

static void send_newest(sk_keyspace *keyspace, sk_uplink *uplink, sk_slice key, const sk_series *series)
{
    uint64_t depth = uplink->depth, time;
    bool was_carrier = sk_uplink_carrier(keyspace, uplink, key, &time) && time == series->newest.time;
    send_again(keyspace, uplink, key, series, (sk_time_span){series->newest.time, SK_TIME_MAX});
    if (was_carrier || uplink->depth > depth) sk_uplink_keep_carrier(keyspace, uplink, key, series->newest.time);
}

void sk_uplinks_redescribed(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        bool would_be_lost = uplink.age_max_ms && series->newest.time + uplink.age_max_ms < wall_ms;
        if (!uplink.tells_changes || would_be_lost) continue;
        send_newest(keyspace, &uplink, key, series);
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

// From when on the series can send all that it has had of the period. Nothing before `oldest_ms` is sent.
static uint64_t whole_from(const sk_series *series, sk_time_span period, uint64_t oldest_ms)
{
    uint64_t from = series->horizon > period.from ? series->horizon : period.from;
    sk_resolutions all;
    if (series->resolutions.size && sk_resolutions_read(series->resolutions, &all)) {
        if (all.raw_from > from) from = all.raw_from;
        for (const sk_hole *hole = all.holes; hole < all.holes + all.hole_count; hole++) {
            if (hole->window.from <= period.to && hole->window.end > from) from = hole->window.end;
        }
    }
    uint64_t first = from, last = sk_min(period.to, sk_minus(oldest_ms, 1));
    return from < oldest_ms && sk_series_bounds(series, &first, &last) ? last + 1 : from;
}

uint64_t sk_uplink_resend(sk_keyspace *keyspace, sk_uplink *uplink, sk_time_span period, uint64_t now_ms)
{
    uint64_t oldest_ms =
        uplink->age_max_ms ? sk_minus(now_ms, uplink->age_max_ms) : 0; // Older ones would count as lost.
    sk_time_span sent = {period.from > oldest_ms ? period.from : oldest_ms, period.to};
    uint64_t whole = period.from;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_filter all = {0};
    sk_series_search search;
    sk_buffer have_news = {0}, row = {0};
    for (sk_series_search_begin(&search, &store, &all, NULL); sk_series_search_next(&search);) {
        const sk_series *series = &search.series;
        uint64_t depth = uplink->depth;
        if (search.matches && !sk_series_is_hidden(series) && sk_uplink_selects(keyspace, uplink, search.key, series)) {
            uint64_t from = series->newest.time < period.from ? 0 : whole_from(series, period, oldest_ms);
            if (from > whole) whole = from;
            sk_uplink_recall_news(keyspace, uplink, search.key, period.from, &have_news);
            if (sent.from <= sk_min(sent.to, series->newest.time))
                send_again(keyspace, uplink, search.key, series, sent);
        }
        sk_keyspace_pace(keyspace, 8 + sk_minus(uplink->depth, depth) / SK_CHUNK_SAMPLES_MAX);
    }
    for (sk_reader keys = sk_reader_make(sk_buffer_slice(&have_news)); !keys.bad && sk_reader_left(&keys);) {
        sk_slice key = sk_read_sized(&keys);
        sk_series series;
        if (sk_series_get(&store, key, &series)) send_newest(keyspace, uplink, key, &series);
        sk_keyspace_pace(keyspace, 8);
    }
    const uint64_t numbers[] = {period.from, period.to, now_ms, whole, uplink->lost + uplink->rejected};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) sk_write_varint(&row, numbers[i]);
    sk_side_row_set(keyspace, LAST_RESEND, uplink, (sk_slice){0}, sk_buffer_slice(&row));
    sk_buffer_deinit(&have_news);
    sk_buffer_deinit(&row);
    return whole;
}

bool sk_uplink_last_resend(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_resend *out)
{
    sk_reader row = sk_reader_make(sk_side_row_get(keyspace, LAST_RESEND, uplink, (sk_slice){0}));
    out->period.from = sk_read_varint(&row);
    out->period.to = sk_read_varint(&row);
    out->said_ms = sk_read_varint(&row);
    out->whole_from = sk_read_varint(&row);
    out->failures = sk_read_varint(&row);
    return !row.bad;
}

void sk_uplink_forget_resend(sk_keyspace *keyspace, const sk_uplink *uplink)
{
    sk_side_rows_clear(keyspace, LAST_RESEND, uplink);
}
