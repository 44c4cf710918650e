#include "site/broker/state/bypassed.h"

#include "base/numbers.h"
#include "site/broker/state/entity_link.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/link_loss.h"
#include "site/broker/state/sources.h"
#include "site/series/format/origin.h"
#include "site/series/state/index.h"
#include "site/series/state/value.h"

// These decide outcomes.
enum { ROWS_MAX = 4096, STEPS_MAX = SK_READINGS_KNOWN_MAX, PACE_WORK = 64 };
enum { KEPT_MS = 24 * 3600 * 1000, AHEAD_MS = 60 * 1000 };
enum { TOGETHER_MS = 2000 }; // so soon after a value, the other form is from the same report and not from new firmware

// ---- The series that a message passes by ----

typedef struct form_inquiry {
    sk_source_search search; // first, so that a visit finds the rest
    sk_slice topic;
    const sk_series *series;
    bool has_source;
} form_inquiry;

// A series without a nesting may be from before level 6, unless a program has made it or something else feeds it.
static bool may_come_as(form_inquiry *in, const sk_reading_source *source)
{
    const sk_series *series = in->series;
    if (series->nesting)
        return series->had_other_nesting || series->nesting == sk_reading_nesting(source->path, source->depth);
    return series->written_ms &&
           !sk_mqtt_extension_in(NULL)->feeds(in->search.keyspace, sk_labels_own_device(series->labels), in->search.key,
                                              false, &in->search.work);
}

static void visit_member(sk_source_search *search, const sk_reading_source *source)
{
    form_inquiry *in = (form_inquiry *)search;
    if (!in->has_source && source->depth && sk_slice_equal(source->topic, in->topic))
        in->has_source = may_come_as(in, source);
}

// Any other value runs out, and its rules tell of that.
static bool holds_on(const sk_series *series, uint64_t *work)
{
    *work += PACE_WORK;
    return series->filled && !series->source.size && !series->view.bucket_ms && sk_series_holds_on(series);
}

static void find_bare(const sk_readings_link *link, sk_slice topic, sk_buffer *keys, uint64_t *work)
{
    sk_series_store store = sk_series_store_of(link->keyspace);
    sk_reading_source source = {.topic = topic};
    sk_buffer key = {0};
    sk_series series;
    if (sk_readings_key_of(link, &source, &key) && sk_series_get(&store, sk_buffer_slice(&key), &series)) {
        form_inquiry in = {{link->keyspace, .key = sk_buffer_slice(&key)}, .series = &series};
        if (may_come_as(&in, &source) && holds_on(&series, work)) sk_write_sized(keys, in.search.key);
        *work += in.search.work;
    }
    sk_buffer_deinit(&key);
}

static void find_members(const sk_readings_link *link, sk_slice topic, sk_buffer *keys, uint64_t *work)
{
    sk_series_store store = sk_series_store_of(link->keyspace);
    sk_filter filter;
    sk_series_search search;
    sk_readings_filter_of(link, topic, &filter);
    sk_series_search_begin(&search, &store, &filter, NULL);
    for (size_t steps = 0; steps < STEPS_MAX && sk_series_search_next(&search); steps++) {
        if (!search.matches || !holds_on(&search.series, work)) continue;
        form_inquiry in = {{link->keyspace, search.key, .visit = visit_member}, topic, .series = &search.series};
        sk_sources_visit(&in.search, link);
        if (in.has_source) sk_write_sized(keys, search.key);
        *work += in.search.work;
    }
    *work += search.work;
}

static void find_declared(const sk_keyspace *keyspace, sk_slice topic, sk_buffer *keys, uint64_t *work)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_buffer all = {0};
    sk_series series;
    sk_mqtt_extension_in(NULL)->list_declared(keyspace, topic, STEPS_MAX, &all, work);
    for (sk_reader in = sk_reader_make(sk_buffer_slice(&all)); sk_reader_left(&in);) {
        sk_slice key = sk_read_sized(&in);
        if (sk_series_get(&store, key, &series) && holds_on(&series, work)) sk_write_sized(keys, key);
    }
    sk_buffer_deinit(&all);
}

static bool reaches(const sk_readings *readings, sk_slice key)
{
    for (size_t i = 1; i < readings->argc; i += 2) {
        if (sk_slice_equal(readings->argv[i], key)) return true;
    }
    return false;
}

bool sk_bypassed_by_form(const sk_readings_link *link, const sk_readings *readings, sk_slice topic, uint64_t *work)
{
    sk_buffer keys = {0};
    (readings->has_members ? find_bare : find_members)(link, topic, &keys, work);
    sk_reader first = sk_reader_make(sk_buffer_slice(&keys));
    bool is_so = keys.size && !reaches(readings, sk_read_sized(&first));
    sk_buffer_deinit(&keys);
    return is_so;
}

// ---- Rows ----

// A row's number is `since_ms`. Its bytes are the earliest time of a sample that ends it, `is_garbled` and the topic.
// False: it has ended. So has one from a date that was ahead, which no sample would reach.
static bool read_row(const sk_keyspace *keyspace, sk_slice key, const sk_value *row, uint64_t now_ms,
                     sk_bypassed_value *out)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_reader in = sk_reader_make(row->bytes);
    uint64_t ending_ms = sk_read_varint(&in);
    out->key = key;
    out->since_ms = row->meta;
    out->is_garbled = sk_read_u8(&in);
    out->topic = sk_read_sized(&in);
    return row->meta <= now_ms + AHEAD_MS && sk_series_get(&store, key, &out->series) && out->series.filled &&
           out->series.newest.time < ending_ms;
}

bool sk_bypassed_is_full(const sk_keyspace *keyspace)
{
    return sk_mqtt_count(keyspace, SK_MQTT_KEY(BYPASSED)) >= ROWS_MAX;
}

static uint64_t wall_ms_of(const sk_mqtt_change *change)
{
    int64_t wall_ms = (int64_t)change->keyspace->clock_ms + change->totals.wall_offset_ms;
    return wall_ms > 0 ? (uint64_t)wall_ms : 0;
}

// News may come before or after the samples of the messages around theirs, so the time of arrival tells the order. A
// sensor's own clock may be behind, and then any newer sample counts.
static void mark(sk_mqtt_change *change, sk_slice key, sk_link_news news, bool has_own_times)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_value row;
    bool has_row = sk_mqtt_get(keyspace, SK_MQTT_NAME(BYPASSED, key), &row);
    bool is_garbled = sk_slice_equal(news.reason, sk_slice_text(SK_LINK_BROKEN_JSON));
    uint64_t ending_ms = sk_minus(news.time_ms, is_garbled ? 0 : TOGETHER_MS);
    if (!sk_series_get(&store, key, &series) || series.newest.time >= ending_ms) return;
    if (has_row ? read_row(keyspace, key, &row, wall_ms_of(change), &(sk_bypassed_value){0})
                : sk_bypassed_is_full(keyspace))
        return;
    sk_buffer bytes = {0};
    sk_write_varint(&bytes, has_own_times ? series.newest.time + 1 : ending_ms);
    sk_write_u8(&bytes, is_garbled);
    sk_write_sized(&bytes, news.topic);
    sk_mqtt_put(change, SK_MQTT_NAME(BYPASSED, key), sk_buffer_slice(&bytes), news.time_ms);
    if (!has_row) sk_mqtt_plan(change, SK_MQTT_TASK_BYPASSED, key, 0, keyspace->clock_ms + KEPT_MS);
    sk_buffer_deinit(&bytes);
}

// False: it has gone, or its series are in another space.
static bool find_link(const sk_keyspace *keyspace, uint64_t id, sk_slice topic, sk_mqtt_route_name *out)
{
    sk_buffer found = {0}, scratch = {0};
    sk_mqtt_routes routes = sk_mqtt_routes_of(keyspace, topic, &found, &scratch);
    bool is_found = false;
    sk_value row;
    for (size_t i = 0; !is_found && i < routes.count; i++) {
        if (routes.list[i].kind != SK_MQTT_ROUTE_SERIES ||
            !sk_mqtt_get(keyspace, SK_MQTT_KEY1(LINK, routes.list[i].number), &row))
            continue;
        *out = sk_mqtt_route_parse(row.bytes);
        is_found = sk_link_id(*out) == id;
    }
    sk_buffer_deinit(&found);
    sk_buffer_deinit(&scratch);
    return is_found;
}

void sk_bypassed_note(sk_mqtt_change *change, uint64_t link_id, sk_link_news news)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_mqtt_route_name row;
    if (change->totals.level < SK_LEVEL_6 || !news.time_ms || !find_link(keyspace, link_id, news.topic, &row)) return;
    sk_readings_link link = sk_readings_link_of(row, 0);
    bool was_bare = sk_slice_equal(news.reason, sk_slice_text(SK_LINK_NOW_JSON));
    sk_buffer keys = {0};
    link.keyspace = keyspace;
    if (sk_link_is_of_entities(row)) find_declared(keyspace, news.topic, &keys, &keyspace->machine.work);
    else (was_bare ? find_bare : find_members)(&link, news.topic, &keys, &keyspace->machine.work);
    for (sk_reader in = sk_reader_make(sk_buffer_slice(&keys)); sk_reader_left(&in);)
        mark(change, sk_read_sized(&in), news, link.time.size);
    sk_buffer_deinit(&keys);
}

void sk_bypassed_run_task(sk_mqtt_change *change, sk_slice key)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_value row;
    if (sk_mqtt_get(keyspace, SK_MQTT_NAME(BYPASSED, key), &row) &&
        read_row(keyspace, key, &row, wall_ms_of(change), &(sk_bypassed_value){0}))
        sk_mqtt_plan(change, SK_MQTT_TASK_BYPASSED, key, 0, keyspace->clock_ms + KEPT_MS);
    else sk_mqtt_remove(change, SK_MQTT_NAME(BYPASSED, key));
}

bool sk_bypassed_next(const sk_keyspace *keyspace, uint64_t now_ms, sk_bypassed_value *value)
{
    sk_slice last = value->key;
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_NAME(BYPASSED, last), 0); sk_mqtt_scan_next(&scan);) {
        if (!sk_slice_equal(scan.name, last) && read_row(keyspace, scan.name, &scan.value, now_ms, value)) return true;
    }
    return false;
}
