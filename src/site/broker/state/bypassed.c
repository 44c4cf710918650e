#include "site/broker/state/bypassed.h"

#include "base/json_read.h"
#include "base/numbers.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "redis/keyspace/trash.h"
#include "site/broker/state/entity_link.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/link_loss.h"
#include "site/broker/state/sources.h"
#include "site/broker/state/waiting.h"
#include "site/series/format/description.h"
#include "site/series/format/origin.h"
#include "site/series/format/text.h"
#include "site/series/state/absences.h"
#include "site/series/state/record.h"
#include "site/series/state/index.h"
#include "site/series/state/value.h"

// These decide outcomes.
enum { ROWS_MAX = 4096, FORMER_LINKS_MAX = 512, STEPS_MAX = SK_READINGS_KNOWN_MAX, PACE_WORK = 64 };
enum { RENAMES_WORK_MAX = 16 * STEPS_MAX };
enum { KEPT_MS = 24 * 3600 * 1000, AHEAD_MS = 60 * 1000 };
enum { TOGETHER_MS = 2000 }; // so soon after a value, another message belongs to the same report

// ---- Rows ----

// A series in the trash counts too, since an undo brings its value back.
static bool get_series(const sk_keyspace *keyspace, sk_slice key, sk_series *out)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_value copy;
    if (sk_series_get(&store, key, out) && out->filled) return true;
    if (!sk_trash_copy_before(keyspace, key, UINT64_MAX, &copy) || !sk_is_series(&copy)) return false;
    sk_series_view(sk_value_branch(&copy), out);
    return out->filled;
}

// A row's number is `since_ms`. Its bytes are the earliest time of a sample that ends it, the cause and the topic.
// Returns that time, or 0 if the row has ended. So has one from a date that was ahead, which no sample would reach.
static uint64_t read_row(const sk_keyspace *keyspace, sk_slice key, uint64_t now_ms, sk_bypassed_value *out)
{
    sk_value row;
    if (!sk_mqtt_get(keyspace, SK_MQTT_NAME(BYPASSED, key), &row)) return 0;
    sk_reader in = sk_reader_make(row.bytes);
    uint64_t ending_ms = sk_read_varint(&in);
    out->key = key;
    out->since_ms = row.meta;
    out->cause = (enum sk_bypass_cause)sk_read_u8(&in);
    out->topic = sk_read_sized(&in);
    bool stands = row.meta <= now_ms + AHEAD_MS && get_series(keyspace, key, &out->series) &&
                  out->series.newest.time < ending_ms && !sk_absence_unread_since(keyspace, key);
    return stands ? ending_ms : 0;
}

static bool has_room_for(const sk_keyspace *keyspace, sk_slice key)
{
    return sk_mqtt_count(keyspace, SK_MQTT_KEY(BYPASSED)) < ROWS_MAX ||
           sk_mqtt_get(keyspace, SK_MQTT_NAME(BYPASSED, key), &(sk_value){0});
}

static uint64_t wall_ms_of(const sk_mqtt_change *change)
{
    int64_t wall_ms = (int64_t)change->keyspace->clock_ms + change->totals.wall_offset_ms;
    return wall_ms > 0 ? (uint64_t)wall_ms : 0;
}

void sk_bypassed_run_task(sk_mqtt_change *change, sk_slice key)
{
    if (read_row(change->keyspace, key, wall_ms_of(change), &(sk_bypassed_value){0}))
        sk_mqtt_plan(change, SK_MQTT_TASK_BYPASSED, key, 0, change->keyspace->clock_ms + KEPT_MS);
    else sk_mqtt_remove(change, SK_MQTT_NAME(BYPASSED, key));
}

bool sk_bypassed_next(const sk_keyspace *keyspace, uint64_t now_ms, sk_bypassed_value *value)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_slice last = value->key;
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_NAME(BYPASSED, last), 0); sk_mqtt_scan_next(&scan);) {
        if (!sk_slice_equal(scan.name, last) && read_row(keyspace, scan.name, now_ms, value) &&
            sk_series_get(&store, scan.name, &value->series) && value->series.filled)
            return true;
    }
    return false;
}

// ---- Former ways. A row's name is the sized topic, the sized key and the link ----

static sk_mqtt_key key_of_way(const sk_former_way *way, sk_buffer *name)
{
    sk_write_sized(name, way->topic);
    sk_write_sized(name, way->key);
    sk_buffer_append_slice(name, way->link);
    return *SK_MQTT_NAME(FORMER, sk_buffer_slice(name));
}

// Each message goes through all ways without a topic. They sort first.
static bool former_links_are_full(const sk_keyspace *keyspace)
{
    return sk_mqtt_rank(keyspace, SK_MQTT_NAME(FORMER, sk_slice_text("\1"))) >=
           sk_mqtt_rank(keyspace, SK_MQTT_KEY(FORMER)) + FORMER_LINKS_MAX;
}

void sk_former_way_keep(sk_mqtt_change *change, const sk_former_way *way, uint64_t edited_ms)
{
    sk_buffer name = {0};
    sk_mqtt_key key = key_of_way(way, &name);
    change->totals.routes_version++; // so that messages under way are asked about again
    if (way->topic.size || sk_mqtt_has(change, &key) || !former_links_are_full(change->keyspace))
        sk_mqtt_put(change, &key, (sk_slice){0}, edited_ms);
    sk_buffer_deinit(&name);
}

uint64_t sk_former_way_edited_ms(const sk_keyspace *keyspace, const sk_former_way *way)
{
    sk_buffer name = {0};
    sk_mqtt_key key = key_of_way(way, &name);
    sk_value row;
    uint64_t edited_ms = sk_mqtt_get(keyspace, &key, &row) ? row.meta : 0;
    sk_buffer_deinit(&name);
    return edited_ms;
}

void sk_former_way_forget(sk_mqtt_change *change, const sk_former_way *way)
{
    sk_buffer name = {0};
    sk_mqtt_key key = key_of_way(way, &name);
    sk_mqtt_remove(change, &key);
    sk_buffer_deinit(&name);
}

// The former link's last readings may have been gathered, or may have brought a time that is ahead.
bool sk_was_read_since_edit(const sk_keyspace *keyspace, const sk_series *series, uint64_t edited_ms,
                            int64_t wall_offset_ms)
{
    int64_t time = (int64_t)series->newest.time - wall_offset_ms;
    return time > (int64_t)edited_ms + SK_LINK_GATHER_MS_MAX && time <= (int64_t)keyspace->clock_ms;
}

// A link that is only edited may feed the series in one form, and drop a change in another.
bool sk_former_way_is_replaced(const sk_keyspace *keyspace, const sk_former_way *way, uint64_t edited_ms,
                               const sk_series *series)
{
    return way->link.size && !sk_mqtt_link_exists(keyspace, sk_mqtt_route_parse(way->link)) &&
           sk_was_read_since_edit(keyspace, series, edited_ms, sk_mqtt_totals_of(keyspace).wall_offset_ms);
}

bool sk_former_ways_exist(const sk_keyspace *keyspace)
{
    return sk_mqtt_first(&(sk_mqtt_scan){0}, keyspace, SK_MQTT_KEY(FORMER), 0);
}

bool sk_bypassed_is_full(const sk_keyspace *keyspace)
{
    return sk_mqtt_count(keyspace, SK_MQTT_KEY(BYPASSED)) >= ROWS_MAX || former_links_are_full(keyspace);
}

// ---- Whether a message bypasses a series for which it may have been meant ----

typedef struct message_inquiry {
    sk_source_search search; // first, so that a visit finds the rest
    const sk_mqtt_message *message;
    sk_mqtt_routes routes;
    uint64_t time_ms, now_ms; // the first is the message's arrival
    sk_readings_link link;    // by which it may have been meant for a series
    sk_mqtt_route_name row;   // of that link, if it is a present one
    enum sk_bypass_cause cause;
    sk_series series; // at the search's key
    struct {
        sk_slice key;
        double value;
        bool is_alone;              // the message has no other new field
        uint64_t first_ms, last_ms; // between which the series that resemble it have had their newest samples
    } new_field;                    // for SK_BYPASS_RENAMED
    bool has_source, knows_reached;
    bool only_looks, is_usual, may_concern; // for sk_bypassed_may_concern
    sk_buffer reached;                      // the sized keys to which the present links write
    sk_buffer found; // for each new row: the sized key, the id of a link to tell or 0, `since_ms`, the sized bytes
} message_inquiry;

// False: that route stores nothing in this space's series. The link borrows from the table.
static bool get_link(const message_inquiry *in, const sk_mqtt_route *route, sk_mqtt_route_name *row,
                     sk_readings_link *out)
{
    const sk_keyspace *keyspace = in->search.keyspace;
    sk_value value;
    if (route->kind != SK_MQTT_ROUTE_SERIES || !sk_mqtt_get(keyspace, SK_MQTT_KEY1(LINK, route->number), &value))
        return false;
    *row = sk_mqtt_route_parse(value.bytes);
    *out = sk_readings_link_of(*row, 0);
    return !out->is_own || sk_mqtt_extension_in(NULL)->is_report(keyspace, in->message->topic, in->message->publisher);
}

static void read_message(message_inquiry *in, sk_mqtt_route_name row, sk_readings *out)
{
    sk_readings_link link = sk_readings_link_of(row, 0);
    link.level = SK_LEVEL_6;
    link.keyspace = in->search.keyspace;
    if (sk_link_is_of_entities(row))
        (void)sk_mqtt_extension_in(NULL)->read_entities(link.keyspace, out, &link, in->message, in->time_ms);
    else (void)sk_readings_init(out, &link, in->message, in->time_ms);
    in->search.work += 1 + out->work + out->argc;
}

static void list_reached(message_inquiry *in)
{
    if (in->knows_reached) return;
    sk_mqtt_route_name row;
    sk_readings readings;
    for (size_t i = 0; i < in->routes.count; i++) {
        if (!get_link(in, &in->routes.list[i], &row, &(sk_readings_link){0})) continue;
        read_message(in, row, &readings);
        for (size_t at = 1; at < readings.argc; at += 2) sk_write_sized(&in->reached, readings.argv[at]);
        sk_readings_deinit(&readings);
    }
    in->knows_reached = true;
}

static bool is_reached(message_inquiry *in, sk_slice key)
{
    list_reached(in);
    in->search.work += in->reached.size / 256;
    for (sk_reader keys = sk_reader_make(sk_buffer_slice(&in->reached)); sk_reader_left(&keys);) {
        if (sk_slice_equal(sk_read_sized(&keys), key)) return true;
    }
    return false;
}

static bool is_declared(message_inquiry *in)
{
    return sk_mqtt_extension_in(NULL)->feeds(in->search.keyspace, sk_labels_own_device(in->series.labels),
                                             in->search.key, false, &in->search.work);
}

// Gathered samples reach the log after later messages, so the times of arrival tell the order. Where a sample's time
// is not that of its arrival, any newer sample counts. 0: the series has a sample from after the message.
static uint64_t ending_of(const message_inquiry *in)
{
    uint64_t newest_ms = in->series.newest.time;
    if (newest_ms > in->now_ms + AHEAD_MS) return newest_ms + 1;
    uint64_t ending_ms = in->cause == SK_BYPASS_GARBLED ? in->time_ms : sk_minus(in->time_ms, TOGETHER_MS);
    if (newest_ms >= (in->cause == SK_BYPASS_EDIT ? in->time_ms : ending_ms)) return 0;
    return in->link.time.size || newest_ms >= ending_ms ? newest_ms + 1 : ending_ms;
}

// For the search's series. A value that runs out or has ended needs no row, since its rules tell of that.
static void consider(message_inquiry *in)
{
    const sk_keyspace *keyspace = in->search.keyspace;
    sk_slice key = in->search.key;
    sk_bypassed_value old;
    in->may_concern = true;
    if (in->only_looks) return;
    uint64_t ending_ms = ending_of(in), old_ending_ms = read_row(keyspace, key, in->now_ms, &old);
    // A sample that is still gathered may be about to end the old row.
    bool renews = in->cause == SK_BYPASS_GARBLED && ending_ms > old_ending_ms + TOGETHER_MS;
    if (!ending_ms || (old_ending_ms && !renews) || sk_absence_unread_since(keyspace, key) || is_reached(in, key))
        return;
    in->search.work += PACE_WORK;
    if (in->series.source.size || in->series.view.bucket_ms || !sk_series_holds_on(&in->series) ||
        !has_room_for(keyspace, key))
        return;
    sk_buffer bytes = {0};
    sk_write_varint(&bytes, ending_ms);
    sk_write_u8(&bytes, (uint8_t)in->cause);
    sk_write_sized(&bytes, sk_link_news_cut((sk_link_news){.topic = in->message->topic}).topic);
    sk_write_sized(&in->found, key);
    sk_write_u64(&in->found, in->cause == SK_BYPASS_FORM ? sk_link_id(in->row) : 0);
    sk_write_u64(&in->found, old_ending_ms ? old.since_ms : in->time_ms);
    sk_write_sized(&in->found, sk_buffer_slice(&bytes));
    sk_buffer_deinit(&bytes);
}

static bool look_at(message_inquiry *in, sk_slice key)
{
    in->search.key = key;
    in->search.work++;
    return get_series(in->search.keyspace, key, &in->series);
}

// ---- The series for which it may have been meant, by the present links ----

// A series without a nesting may be from before level 6 or from RESTORE, unless a program or something else feeds it.
static bool may_come_as(message_inquiry *in, const sk_reading_source *source)
{
    const sk_series *series = &in->series;
    if (series->nesting)
        return series->had_other_nesting || series->nesting == sk_reading_nesting(source->path, source->depth);
    return (series->written_ms || series->had_other_nesting) && !is_declared(in);
}

static bool is_sign_of_life(sk_slice text)
{
    return sk_slice_equal_nocase(text, "online") || sk_slice_equal_nocase(text, "offline") ||
           sk_slice_equal_nocase(text, "alive");
}

// Whether the field is about the device itself, or says when it has reported.
static bool is_condition(sk_slice name)
{
    return sk_text_begins(name, sk_slice_text("battery")) ||
           sk_text_is_among(name, "voltage rssi linkquality uptime last_seen time timestamp");
}

static bool is_skipped(const sk_readings_link *link, sk_slice name)
{
    sk_link_option one;
    for (sk_slice options = link->options; sk_link_option_next(&options, &one);) {
        if (one.kind == SK_LINK_SKIP &&
            sk_field_match(one.first, false, &name, 1, &(sk_field_roles){0}) == SK_FIELD_MATCHES)
            return true;
    }
    return false;
}

// Nothing tells which field has taken the place of a bare value. So any may have, unless it is known to be about the
// device itself, or the owner has said so by SKIP.
static bool may_replace_bare(const message_inquiry *in, sk_slice json)
{
    sk_slice key = in->search.key;
    for (sk_slice name, value; sk_json_next(&json, &name, &value);) {
        if (name.size) name = sk_slice_make(name.data + 1, name.size - 2);
        if (sk_json_type_of(value) == SK_JSON_STRING) value = sk_slice_make(value.data + 1, value.size - 2);
        if (is_condition(name) && !memmem(key.data, key.size, name.data, name.size)) continue;
        if (!is_sign_of_life(value) && !is_skipped(&in->link, name)) return true;
    }
    return false;
}

// False: the topic has brought no bare value.
static bool look_at_bare(message_inquiry *in, sk_buffer *key)
{
    sk_reading_source source = {.topic = in->message->topic};
    return sk_readings_key_of(&in->link, &source, key) && look_at(in, sk_buffer_slice(key)) && may_come_as(in, &source);
}

static void find_bare(message_inquiry *in, sk_slice payload)
{
    sk_buffer key = {0};
    sk_slice json;
    if (look_at_bare(in, &key) && (!sk_json_read(payload, &json) || may_replace_bare(in, json))) consider(in);
    sk_buffer_deinit(&key);
}

// A topic may carry a bare value and reports of its device's condition side by side.
static bool stands_beside_bare(const message_inquiry *in, const sk_reading_source *source)
{
    if (in->cause != SK_BYPASS_FORM || !is_condition(source->path[0])) return false;
    message_inquiry other = *in;
    sk_buffer key = {0};
    bool has_bare = look_at_bare(&other, &key);
    sk_buffer_deinit(&key);
    return has_bare;
}

static void visit_member(sk_source_search *search, const sk_reading_source *source)
{
    message_inquiry *in = (message_inquiry *)search;
    if (in->has_source || !source->depth || !sk_slice_equal(source->topic, in->message->topic)) return;
    sk_slice name = source->path[0];
    if (in->cause == SK_BYPASS_RENAMED &&
        (is_condition(name) || is_sign_of_life(name) || sk_slice_equal_nocase(name, "heartbeat")))
        return;
    in->has_source = !in->series.filled || (may_come_as(in, source) && !stands_beside_bare(in, source));
}

// Whether the search's key may be that of a member of the message.
static bool may_be_member(message_inquiry *in)
{
    in->has_source = false;
    in->search.visit = visit_member;
    sk_sources_visit(&in->search, &in->link);
    return in->has_source;
}

static sk_slice labels_in(sk_slice key)
{
    const uint8_t *brace = memchr(key.data, '{', key.size);
    return sk_text_after(key, brace ? (size_t)(brace - key.data) : key.size);
}

static bool is_on_or_off(double value)
{
    return value == 0 || value == 1;
}

// Takes from both names what they begin and end with alike, in either case.
static void keep_difference(sk_slice *a, sk_slice *b)
{
    while (a->size && b->size && (a->data[a->size - 1] | 0x20) == (b->data[b->size - 1] | 0x20)) {
        a->size--;
        b->size--;
    }
    while (a->size && b->size && (a->data[0] | 0x20) == (b->data[0] | 0x20)) {
        *a = sk_text_after(*a, 1);
        *b = sk_text_after(*b, 1);
    }
}

// Most new fields are of a kind of report that the device had not sent yet. So a name must be the old one, lengthened or
// shortened, unless nothing else is new and the old value is known to have come in such a message.
static bool may_be_new_name(const message_inquiry *in)
{
    sk_slice old = in->search.key, new = in->new_field.key;
    keep_difference(&old, &new);
    if (!old.size || !new.size) return true;
    bool is_further_channel = sk_text_take_one_of(&old, "0123456789") && sk_text_take_one_of(&new, "0123456789");
    return in->new_field.is_alone && in->series.nesting && !is_further_channel;
}

// Whether the new field may be the search's series under another name. One with a like value is noted in any case.
static bool resembles_new_field(message_inquiry *in)
{
    sk_sample newest = in->series.newest;
    double value = in->new_field.value;
    bool is_alike = value == newest.value || (is_on_or_off(value) && is_on_or_off(newest.value));
    if (!is_alike || !sk_slice_equal(labels_in(in->search.key), labels_in(in->new_field.key)) || !may_be_member(in))
        return false;
    in->new_field.first_ms = sk_min(in->new_field.first_ms, newest.time);
    if (newest.time > in->new_field.last_ms) in->new_field.last_ms = newest.time;
    return may_be_new_name(in);
}

static void find_members(message_inquiry *in)
{
    sk_series_store store = sk_series_store_of(in->search.keyspace);
    sk_filter filter;
    sk_series_search search;
    sk_readings_filter_of(&in->link, in->message->topic, &filter);
    sk_series_search_begin(&search, &store, &filter, NULL);
    for (size_t steps = 0; steps < STEPS_MAX && sk_series_search_next(&search); steps++) {
        const sk_series *series = &search.series;
        if (!search.matches || !series->filled ||
            (series->nesting == sk_reading_nesting(NULL, 0) && !series->had_other_nesting))
            continue;
        in->search.key = search.key;
        in->series = *series;
        if (in->cause == SK_BYPASS_RENAMED ? resembles_new_field(in)
                                           : (in->only_looks || ending_of(in)) && may_be_member(in))
            consider(in);
    }
    in->search.work += search.work;
}

// The key has no sample yet.
static void find_by_new_field(message_inquiry *in, sk_slice key, double value)
{
    in->search.key = key;
    in->series.filled = false;
    if (!may_be_member(in)) return;
    size_t size = in->found.size;
    in->new_field.key = key;
    in->new_field.value = value;
    in->new_field.first_ms = UINT64_MAX;
    in->new_field.last_ms = 0;
    find_members(in);
    // This device sends such values one by one, so the new one is probably a further channel.
    if (sk_minus(in->new_field.last_ms, in->new_field.first_ms) > TOGETHER_MS) in->found.size = size;
}

static void find_renamed(message_inquiry *in, const sk_readings *readings)
{
    uint64_t work_max = in->search.work + RENAMES_WORK_MAX;
    sk_batch batch;
    sk_sample sample;
    size_t count = 0;
    for (size_t at = 1; at < readings->argc; at += 2) count += !look_at(in, readings->argv[at]);
    in->new_field.is_alone = count == 1;
    in->cause = SK_BYPASS_RENAMED;
    for (size_t at = 1; count && at < readings->argc && in->search.work < work_max; at += 2) {
        if (look_at(in, readings->argv[at]) || !sk_batch_open(&batch, readings->argv[at + 1]) ||
            !sk_batch_next(&batch, &sample))
            continue;
        in->may_concern = true;
        if (!in->only_looks) find_by_new_field(in, readings->argv[at], sample.value);
    }
}

static void find_declared(message_inquiry *in)
{
    sk_buffer all = {0};
    sk_mqtt_extension_in(NULL)->list_declared(in->search.keyspace, in->message->topic, STEPS_MAX, &all,
                                              &in->search.work);
    for (sk_reader keys = sk_reader_make(sk_buffer_slice(&all)); sk_reader_left(&keys);) {
        list_reached(in);
        if (in->cause == SK_BYPASS_FORM && in->reached.size) break; // another reading wants this form
        if (look_at(in, sk_read_sized(&keys))) consider(in);
    }
    sk_buffer_deinit(&all);
}

static bool is_bare(sk_slice payload)
{
    return payload.data[0] != '{' && payload.data[0] != '[';
}

static void find_by_link(message_inquiry *in, sk_mqtt_route_name row, sk_slice payload)
{
    bool is_of_entities = sk_link_is_of_entities(row);
    in->cause = SK_BYPASS_FORM;
    in->row = row;
    if (is_bare(payload)) {
        if (!is_sign_of_life(payload)) (is_of_entities ? find_declared : find_members)(in);
        return;
    }
    if (!is_of_entities) find_bare(in, payload);
    if (is_of_entities ? sk_json_read(payload, &(sk_slice){0}) : in->is_usual) return;
    // Only the link can say what is broken. It mends some faults, such as nan, and a template need not want JSON.
    sk_readings readings;
    read_message(in, row, &readings);
    if (sk_slice_equal(readings.news.reason, sk_slice_text(SK_LINK_BROKEN_JSON))) {
        in->cause = SK_BYPASS_GARBLED;
        in->may_concern = true;
        (is_of_entities ? find_declared : find_members)(in);
    } else if (!is_of_entities) {
        find_renamed(in, &readings);
    }
    sk_readings_deinit(&readings);
}

// ---- And by the former ways ----

// A batch has numbers of its own for its words.
static bool repeats_value(const message_inquiry *in, sk_slice bytes)
{
    sk_batch batch;
    sk_sample sample;
    if (!sk_batch_open(&batch, bytes) || !sk_batch_next(&batch, &sample)) return false;
    sk_description description = sk_description_of(batch.head.description);
    return sample.value == in->series.newest.value && sk_description_type(&description) != SK_QUANTITY_STATE;
}

static void find_by_former_link(message_inquiry *in, const sk_former_way *way, uint64_t edited_ms)
{
    const sk_mqtt_message *message = in->message;
    sk_mqtt_route_name row = sk_mqtt_route_parse(way->link);
    sk_readings readings;
    if (!sk_mqtt_matches(row.filter, message->topic)) return;
    in->link = sk_readings_link_of(row, 0);
    if (in->link.is_own && !way->topic.size &&
        !sk_mqtt_extension_in(NULL)->is_report(in->search.keyspace, message->topic, message->publisher))
        return;
    read_message(in, row, &readings);
    for (size_t at = 1; at < readings.argc; at += 2) {
        if (is_reached(in, readings.argv[at]) || !look_at(in, readings.argv[at])) continue;
        in->may_concern = true;
        if (sk_former_way_is_replaced(in->search.keyspace, way, edited_ms, &in->series)) continue;
        if (!repeats_value(in, readings.argv[at + 1]) && !is_declared(in)) consider(in);
    }
    sk_readings_deinit(&readings);
}

static void find_by_former_ways(message_inquiry *in, sk_slice topic)
{
    sk_buffer first = {0};
    sk_mqtt_key from = key_of_way(&(sk_former_way){.topic = topic}, &first);
    in->cause = SK_BYPASS_EDIT;
    for (sk_mqtt_scan scan = sk_mqtt_rows(in->search.keyspace, &from, 0); sk_mqtt_scan_next(&scan); in->search.work++) {
        sk_reader name = sk_reader_make(scan.name);
        sk_former_way way = {.topic = sk_read_sized(&name)};
        if (!sk_slice_equal(way.topic, topic)) break;
        way.key = sk_read_sized(&name);
        way.link = sk_text_after(scan.name, scan.name.size - sk_reader_left(&name));
        in->link = (sk_readings_link){0};
        // A series with a nesting has its newest sample from a link, which has taken the place of the reading.
        if (way.link.size) find_by_former_link(in, &way, scan.value.meta);
        else if (look_at(in, way.key) && !in->series.nesting && !is_declared(in)) consider(in);
    }
    sk_buffer_deinit(&first);
}

// ---- Messages ----

// Free `found`.
static void inquire(message_inquiry *in)
{
    sk_slice payload = sk_text_trim(in->message->payload);
    sk_mqtt_route_name row;
    if (!payload.size || sk_text_begins(payload, sk_slice_text(SK_READINGS_STORED))) return;
    in->time_ms = in->message->arrived_ms ? in->message->arrived_ms : in->now_ms;
    for (size_t i = 0; i < in->routes.count; i++) {
        if (get_link(in, &in->routes.list[i], &row, &in->link)) find_by_link(in, row, payload);
    }
    if (sk_former_ways_exist(in->search.keyspace)) {
        find_by_former_ways(in, (sk_slice){0});
        find_by_former_ways(in, in->message->topic);
    }
    sk_buffer_deinit(&in->reached);
}

bool sk_bypassed_may_concern(const sk_keyspace *keyspace, const sk_mqtt_message *message, sk_mqtt_routes routes,
                             bool is_usual, uint64_t *work)
{
    message_inquiry in = {{.keyspace = keyspace}, message, routes, .only_looks = true, .is_usual = is_usual};
    inquire(&in);
    *work += in.search.work;
    return in.may_concern;
}

bool sk_bypassed_would_mark(const sk_keyspace *keyspace, const sk_mqtt_message *message, sk_mqtt_routes routes,
                            uint64_t now_ms)
{
    message_inquiry in = {{.keyspace = keyspace}, message, routes, .now_ms = now_ms};
    inquire(&in);
    bool would = in.found.size > 0;
    sk_buffer_deinit(&in.found);
    return would;
}

void sk_bypassed_mark(sk_mqtt_change *change, const sk_mqtt_message *message, sk_mqtt_routes routes)
{
    sk_keyspace *keyspace = change->keyspace;
    if (change->totals.level < SK_LEVEL_6) return;
    message_inquiry in = {{.keyspace = keyspace}, message, routes, .now_ms = wall_ms_of(change)};
    inquire(&in);
    uint64_t told_id = 0;
    keyspace->machine.work += in.search.work;
    for (sk_reader rows = sk_reader_make(sk_buffer_slice(&in.found)); sk_reader_left(&rows);) {
        sk_slice key = sk_read_sized(&rows);
        uint64_t link_id = sk_read_u64(&rows), since_ms = sk_read_u64(&rows);
        sk_slice bytes = sk_read_sized(&rows);
        if (!has_room_for(keyspace, key)) continue;
        if (!sk_mqtt_has(change, SK_MQTT_NAME(BYPASSED, key)))
            sk_mqtt_plan(change, SK_MQTT_TASK_BYPASSED, key, 0, keyspace->clock_ms + KEPT_MS);
        sk_mqtt_put(change, SK_MQTT_NAME(BYPASSED, key), bytes, since_ms);
        if (!link_id || link_id == told_id) continue;
        const char *reason = is_bare(sk_text_trim(message->payload)) ? SK_LINK_NOW_BARE : SK_LINK_NOW_JSON;
        sk_link_note(change, SK_LEVEL_6, link_id,
                     (sk_link_news){SK_LINK_UNREAD, message->topic, sk_slice_text(reason)});
        told_id = link_id;
    }
    sk_buffer_deinit(&in.found);
}
