#include "redis/mqtt/readings.h"

#include <math.h>

#include "base/calendar.h"
#include "base/json_read.h"
#include "base/text.h"
#include "mqtt/topic.h"
#include "redis/series/batcher.h"
#include "redis/series/text.h"

enum { WORD_SIZE_MAX = 256, WILDCARDS_MAX = 32, KEY_SIZE_MAX = 1024, DEPTH_MAX = 8 };

// ---- Links ----

static bool is_wildcard(sk_slice level)
{
    return sk_mqtt_level_is(level, '+') || sk_mqtt_level_is(level, '#');
}

static bool is_plain(sk_slice word)
{
    for (size_t i = 0; i < word.size; i++) {
        if (strchr("\\{},=", word.data[i])) return false;
    }
    return word.size <= WORD_SIZE_MAX;
}

const char *sk_readings_link_spell(sk_buffer *out, sk_slice filter, sk_slice name, sk_slice time, size_t label_count,
                                   const sk_slice *labels)
{
    size_t wildcards = 0;
    for (sk_slice level; filter.size; wildcards += is_wildcard(level)) sk_mqtt_level_take(&filter, &level);
    if (label_count && (label_count != wildcards || label_count > WILDCARDS_MAX))
        return "ERR LABELS needs one name for each + and # of the filter, at most 32, and comes last";
    bool plain = is_plain(name) && is_plain(time);
    for (size_t i = 0; i < label_count; i++) {
        plain &= labels[i].size && is_plain(labels[i]);
        bool twice = sk_slice_equal(labels[i], sk_slice_text("__name__"));
        for (size_t other = 0; other < i; other++) twice |= sk_slice_equal(labels[other], labels[i]);
        if (twice) return "ERR a label is given twice";
    }
    if (!plain) return "ERR a name, field or label has at most 256 bytes, and none of \\ { } , =";
    for (size_t i = 0; i < 2 + label_count; i++) {
        sk_buffer_append_slice(out, i == 0 ? name : i == 1 ? time : labels[i - 2]);
        sk_buffer_append_byte(out, 0);
    }
    return NULL;
}

sk_readings_link sk_readings_link_of(sk_mqtt_route_name row, uint64_t retention_ms)
{
    sk_readings_link link = {.filter = row.filter, .labels = row.name, .retention_ms = retention_ms};
    sk_text_next(&link.labels, 0, &link.name);
    sk_text_next(&link.labels, 0, &link.time);
    return link;
}

// ---- Messages ----

typedef struct payload_walk {
    sk_readings *out;
    const sk_readings_link *link;
    sk_buffer name, labels, scratch;
    sk_slice time_value; // in the payload
    uint64_t time_ms;
    size_t count;
} payload_walk;

// An empty level gives no label.
static void spell_labels(const sk_readings_link *link, sk_slice topic, sk_buffer *out)
{
    sk_slice names = link->labels.size ? link->labels : sk_slice_text("topic");
    sk_slice filter = link->labels.size ? link->filter : sk_slice_text("#");
    for (sk_slice level, value, name; filter.size;) {
        sk_mqtt_level_take(&filter, &level);
        if (sk_mqtt_level_is(level, '#')) value = topic;
        else sk_mqtt_level_take(&topic, &value);
        if (!is_wildcard(level) || !sk_text_next(&names, 0, &name) || !value.size) continue;
        sk_buffer_append_byte(out, out->size ? ',' : '{');
        sk_buffer_append_slice(out, name);
        sk_buffer_append_byte(out, '=');
        sk_key_append_word(out, value);
    }
    if (out->size) sk_buffer_append_byte(out, '}');
}

static void add(payload_walk *all, double value)
{
    sk_slice name = all->name.size ? sk_buffer_slice(&all->name) : sk_slice_text("value");
    if (all->count == SK_READINGS_MAX || name.size + all->labels.size > KEY_SIZE_MAX) {
        all->out->is_whole = false;
        return;
    }
    all->count++;
    sk_write_varint(&all->out->words, name.size + all->labels.size);
    sk_buffer_append_slice(&all->out->words, name);
    sk_buffer_append_slice(&all->out->words, sk_buffer_slice(&all->labels));
    sk_buffer_clear(&all->scratch);
    sk_batch_begin(&all->scratch, &(sk_batch_head){.retention_ms = all->link->retention_ms, .labels_in_key = true});
    sk_batch_add(&all->scratch, 0, (sk_sample){all->time_ms, value});
    sk_write_sized(&all->out->words, sk_buffer_slice(&all->scratch));
}

static bool read_number(sk_slice text, double *out)
{
    bool yes = sk_slice_equal_nocase(text, "true") || sk_slice_equal_nocase(text, "on");
    *out = yes;
    if (yes || sk_slice_equal_nocase(text, "false") || sk_slice_equal_nocase(text, "off")) return true;
    bool hexadecimal = text.size && (memchr(text.data, 'x', text.size) || memchr(text.data, 'X', text.size));
    return !hexadecimal && sk_sample_parse(text, out) && isfinite(*out);
}

// NOLINTNEXTLINE(misc-no-recursion): at most DEPTH_MAX deep
static void visit(payload_walk *all, sk_slice value, unsigned depth)
{
    enum sk_json_type type = sk_json_type_of(value);
    double number;
    if (value.data == all->time_value.data) return;
    if (type != SK_JSON_OBJECT && type != SK_JSON_ARRAY) {
        if (read_number(type == SK_JSON_STRING ? sk_slice_make(value.data + 1, value.size - 2) : value, &number))
            add(all, number);
        return;
    }
    all->out->is_whole &= depth < DEPTH_MAX;
    size_t stem = all->name.size, index = 0;
    for (sk_slice name, part; depth < DEPTH_MAX && sk_json_next(&value, &name, &part); all->name.size = stem) {
        sk_buffer_clear(&all->scratch);
        if (name.size) sk_json_append_unquoted(&all->scratch, name);
        else sk_buffer_printf(&all->scratch, "%zu", index++);
        if (stem) sk_buffer_append_byte(&all->name, '_');
        sk_key_append_word(&all->name, sk_buffer_slice(&all->scratch));
        visit(all, part, depth + 1);
    }
}

static bool read_time(payload_walk *all, sk_slice json)
{
    sk_slice text = all->time_value = sk_json_member(json, all->link->time);
    sk_date date;
    int64_t ms = -1;
    if (sk_json_type_of(text) == SK_JSON_STRING) text = sk_slice_make(text.data + 1, text.size - 2);
    if (!sk_epoch_to_ms(text, &ms) && sk_date_read(text, &date)) sk_date_to_ms(&date, &ms);
    all->time_ms = (uint64_t)ms;
    return ms >= 0;
}

bool sk_readings_init(sk_readings *readings, const sk_readings_link *link, const sk_mqtt_message *message,
                      uint64_t now_ms)
{
    payload_walk all = {readings, link, .time_ms = now_ms};
    sk_slice payload = message->payload.size <= SK_READINGS_PAYLOAD_MAX ? message->payload : (sk_slice){0}, json;
    double number;
    readings->words = (sk_buffer){0};
    readings->is_whole = true;
    readings->work = payload.size / 64;
    sk_buffer_append_slice(&all.name, link->name);
    spell_labels(link, message->topic, &all.labels);
    if (!link->time.size && read_number(sk_text_trim(payload), &number)) add(&all, number);
    else if (sk_json_read(payload, &json) && (!link->time.size || read_time(&all, json))) visit(&all, json, 0);
    readings->is_whole &= all.count || !message->payload.size;
    sk_reader words = sk_reader_make(sk_buffer_slice(&readings->words));
    readings->argv[0] = sk_slice_text("ts.ingest");
    for (readings->argc = 1; readings->argc < 1 + 2 * all.count;)
        readings->argv[readings->argc++] = sk_read_sized(&words);
    sk_buffer_deinit(&all.name);
    sk_buffer_deinit(&all.labels);
    sk_buffer_deinit(&all.scratch);
    return all.count > 0;
}

void sk_readings_deinit(sk_readings *readings)
{
    sk_buffer_deinit(&readings->words);
}

bool sk_readings_were_stored(sk_slice reply)
{
    return sk_text_begins(reply, sk_slice_text("*1\r\n"));
}
