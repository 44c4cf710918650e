#include "connectors/uplink/batch.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#include "base/hash.h"
#include "base/json_write.h"
#include "base/text.h"
#include "crypto/base64.h"
#include "resp/number.h"
#include "site/series/format/text.h"

enum { NUMBER_TEXT_MAX = 40 };

const char *sk_uplink_batch_keep(sk_uplink_batch *batch, sk_slice text)
{
    char *copy = sk_arena_take(&batch->arena, text.size + 1);
    if (text.size) memcpy(copy, text.data, text.size);
    copy[text.size] = 0;
    return copy;
}

void sk_uplink_batch_deinit(sk_uplink_batch *batch)
{
    sk_arena_deinit(&batch->arena);
}

// ---- Reading ----

typedef struct batch_reading {
    sk_uplink_batch *batch;
    const char *name;
    size_t prefix_size;
    sk_slice marks;           // what is left of the cursor
    uint64_t number, version; // of the series' row
    sk_buffer text;
} batch_reading;

static sk_slice whole_key(batch_reading *reading, sk_slice key)
{
    sk_buffer_clear(&reading->text);
    sk_buffer_append(&reading->text, reading->name, reading->prefix_size);
    sk_buffer_append_slice(&reading->text, key);
    return sk_slice_make(sk_uplink_batch_keep(reading->batch, sk_buffer_slice(&reading->text)), reading->text.size);
}

static bool is_plain(sk_slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] <= ' ' || text.data[i] > '~') return false;
    }
    return text.size && text.size <= 2 * NUMBER_TEXT_MAX;
}

// As %x writes it, with at least `width` digits.
static void append_hex(sk_buffer *out, uint64_t number, ptrdiff_t width)
{
    char text[16], *end = text + sizeof text, *at = end;
    for (; number || end - at < width; number >>= 4) *--at = "0123456789abcdef"[number & 15];
    sk_buffer_append(out, at, (size_t)(end - at));
}

// name/epoch/entry, or name/epoch/hash@time=value~number.version. With printf, it would take most of a sender's time.
static void spell_id(batch_reading *reading, const sk_uplink_record *record)
{
    sk_buffer *id = &reading->text;
    sk_buffer_set(id, sk_slice_text(reading->name));
    if (reading->batch->site) { // sites that were restored from one backup have the same epoch
        sk_buffer_append_byte(id, '@');
        sk_buffer_append_text(id, reading->batch->site);
    }
    sk_buffer_append_byte(id, '/');
    append_hex(id, reading->batch->epoch, 1);
    sk_buffer_append_byte(id, '/');
    if (!reading->batch->series) {
        sk_buffer_append_slice(id, record->text);
        return;
    }
    uint8_t time[SK_NUMBER_SIZE_MAX];
    append_hex(id, sk_hash64(0, record->key.data, record->key.size), 16);
    sk_buffer_append_byte(id, '@');
    sk_buffer_append(id, time, sk_number_format(time, record->time_ms));
    sk_buffer_append_byte(id, '=');
    sk_buffer_append_slice(id, record->text);
    sk_buffer_append_byte(id, '~');
    append_hex(id, reading->number, 1);
    sk_buffer_append_byte(id, '.');
    append_hex(id, reading->version, 1);
}

static bool add_record(batch_reading *reading, sk_uplink_record record)
{
    sk_uplink_batch *batch = reading->batch;
    const sk_buffer *id = &reading->text;
    if (!is_plain(record.text) || record.fields->count % 2) return false;
    if (batch->series && !sk_sample_parse(record.text, &record.value))
        record.value = strtod(sk_uplink_batch_keep(batch, record.text), NULL);
    spell_id(reading, &record);
    record.id = sk_uplink_batch_keep(batch, sk_buffer_slice(id));
    record.hash = sk_hash64(0, id->data, id->size);
    for (size_t i = 0; i < record.fields->count; i++)
        record.hash = sk_hash64(record.hash, record.fields->items[i].text.data, record.fields->items[i].text.size);
    batch->records[batch->count++] = record;
    return true;
}

// Takes `count` numbers off the cursor, and returns the last.
static uint64_t take_marks(batch_reading *reading, int count)
{
    sk_slice digits = {0};
    int64_t number;
    while (count-- > 0 && sk_text_next(&reading->marks, '.', &digits)) continue;
    return sk_number_parse(digits, &number) ? (uint64_t)number : 0;
}

static void add_label(sk_resp_value *labels, sk_slice name, sk_slice value)
{
    labels->items[labels->count++] = (sk_resp_value){.type = SK_RESP_BULK, .text = name};
    labels->items[labels->count++] = (sk_resp_value){.type = SK_RESP_BULK, .text = value};
}

// A copy keeps the name of the site that it is from. Another series' own label `site` is renamed, as Prometheus does.
static const sk_resp_value *with_site(sk_uplink_batch *batch, const sk_resp_value *labels, const sk_resp_value *meaning)
{
    if (!batch->site || sk_uplink_means_copy(meaning) || labels->count % 2) return labels;
    const sk_slice label = sk_slice_text("site"), renamed = sk_slice_text("exported_site");
    sk_resp_value *all = sk_arena_take(&batch->arena, (labels->count + 3) * sizeof *all);
    *all = (sk_resp_value){.type = SK_RESP_ARRAY, .items = all + 1};
    sk_slice own = {0};
    bool may_rename = true;
    for (const sk_resp_value *pair = labels->items; pair && pair < labels->items + labels->count; pair += 2) {
        may_rename &= !sk_slice_equal(pair[0].text, renamed);
        if (sk_slice_equal(pair[0].text, label)) own = pair[1].text;
        else add_label(all, pair[0].text, pair[1].text);
    }
    if (own.size && !sk_slice_equal(own, sk_slice_text(batch->site)))
        add_label(all, may_rename ? renamed : sk_slice_text("exported_exported_site"), own);
    add_label(all, label, sk_slice_text(batch->site));
    return all;
}

// [key, [label, value, ...], [[time, value], ...]], and perhaps its meaning
static bool add_series(batch_reading *reading, const sk_resp_value *series)
{
    sk_uplink_record record = {.key = whole_key(reading, sk_resp_item(series, 0)->text),
                               .fields = with_site(reading->batch, sk_resp_item(series, 1), sk_resp_item(series, 3)),
                               .meaning = sk_resp_item(series, 3),
                               .series = reading->batch->series_count++};
    // A sample that is changed, and changed back, must not look like a repeat. Each change gives its series' row another
    // number or version, with which the row's six marks in the cursor begin (site/uplinks/state/series.c).
    reading->number = take_marks(reading, 1);
    reading->version = take_marks(reading, 1);
    take_marks(reading, 4);
    const sk_resp_value *samples = sk_resp_item(series, 2);
    for (size_t i = 0; i < samples->count; i++) {
        record.time_ms = sk_resp_item(&samples->items[i], 0)->integer;
        record.text = sk_resp_item(&samples->items[i], 1)->text;
        if (!add_record(reading, record)) return false;
    }
    return true;
}

// UPLINK NEXT with a smaller COUNT gives the first records of this order.
static int compare_times(const void *first, const void *second)
{
    const sk_uplink_record *a = first, *b = second;
    if (a->time_ms != b->time_ms) return a->time_ms < b->time_ms ? -1 : 1;
    return (a->series > b->series) - (a->series < b->series);
}

bool sk_uplink_batch_read(sk_uplink_batch *batch, const char *name, const sk_resp_value *reply)
{
    const sk_resp_value *list = sk_resp_field(reply, "records");
    size_t short_size = sk_resp_field(reply, "name")->text.size, count = 0;
    sk_arena_reset(&batch->arena);
    batch->series = sk_slice_equal(sk_resp_field(reply, "type")->text, sk_slice_text("series"));
    batch->cursor = sk_resp_field(reply, "cursor")->text;
    batch->epoch = (uint64_t)sk_resp_field(reply, "epoch")->integer;
    batch->count = batch->series_count = 0;
    if (!batch->cursor.size || list->type != SK_RESP_ARRAY || short_size > strlen(name)) return false;
    batch->cursor = sk_arena_copy(&batch->arena, batch->cursor);
    for (size_t i = 0; i < list->count; i++) count += batch->series ? sk_resp_item(&list->items[i], 2)->count : 1;
    batch->records = sk_arena_take(&batch->arena, (count + 1) * sizeof *batch->records);
    batch_reading reading = {batch, name, strlen(name) - short_size, .marks = batch->cursor};
    batch->prefix = sk_slice_make(name, reading.prefix_size);
    take_marks(&reading, 4); // those of the whole batch
    sk_slice stream = whole_key(&reading, sk_resp_field(reply, "source")->text);
    bool good = true;
    for (size_t i = 0; good && i < list->count; i++) {
        const sk_resp_value *item = &list->items[i];
        good = batch->series ? add_series(&reading, item)
                             : add_record(&reading, (sk_uplink_record){.key = stream,
                                                                       .fields = sk_resp_item(item, 1),
                                                                       .text = sk_resp_item(item, 0)->text});
    }
    sk_buffer_deinit(&reading.text);
    if (batch->series) qsort(batch->records, batch->count, sizeof *batch->records, compare_times);
    return good;
}

static int compare_hashes(const void *first, const void *second)
{
    uint64_t a = ((const sk_uplink_record *)first)->hash, b = ((const sk_uplink_record *)second)->hash;
    return (a > b) - (a < b);
}

void sk_uplink_batch_resume(sk_uplink_batch *batch, sk_uplink_batch *earlier)
{
    if (!earlier->count) return;
    qsort(earlier->records, earlier->count, sizeof *earlier->records, compare_hashes);
    for (sk_uplink_record *record = batch->records; record < batch->records + batch->count; record++) {
        const sk_uplink_record *same = bsearch(record, earlier->records, earlier->count, sizeof *same, compare_hashes);
        if (!same) continue;
        record->confirmed = same->confirmed;
        if (same->refusal) record->refusal = sk_uplink_batch_keep(batch, sk_slice_text(same->refusal));
    }
}

size_t sk_uplink_batch_settled(const sk_uplink_batch *batch)
{
    size_t count = 0;
    while (count < batch->count && sk_uplink_record_settled(&batch->records[count])) count++;
    return count;
}

// ---- Acknowledging ----

const sk_slice *sk_uplink_batch_ack(sk_uplink_batch *batch, const char *name, size_t *argc)
{
    sk_slice *argv = sk_arena_take(&batch->arena, (4 + 3 * batch->count) * sizeof *argv), *at = argv;
    *at++ = sk_slice_text("UPLINK");
    *at++ = sk_slice_text("ACK");
    *at++ = sk_slice_text(name);
    *at++ = batch->cursor;
    sk_buffer id = {0};
    for (const sk_uplink_record *record = batch->records; record < batch->records + batch->count; record++) {
        if (!record->refusal) continue;
        sk_buffer_clear(&id);
        if (batch->series) {
            sk_buffer_append_slice(&id, record->key);
            sk_buffer_printf(&id, "@%" PRId64 "=", record->time_ms);
        }
        sk_buffer_append_slice(&id, record->text);
        *at++ = sk_slice_text("REJECTED");
        *at++ = sk_arena_copy(&batch->arena, sk_buffer_slice(&id));
        *at++ = sk_slice_text(record->refusal);
    }
    sk_buffer_deinit(&id);
    *argc = (size_t)(at - argv);
    return argv;
}

// ---- JSON ----

static void put_fields(sk_buffer *out, const sk_resp_value *fields)
{
    sk_buffer_append_byte(out, '{');
    for (size_t i = 0; i + 1 < fields->count; i += 2) {
        sk_slice value = fields->items[i + 1].text;
        if (i) sk_buffer_append_byte(out, ',');
        sk_json_append_string(out, fields->items[i].text, SK_JSON_SHORTEST);
        sk_buffer_append_byte(out, ':');
        if (sk_text_is_utf8(value)) {
            sk_json_append_string(out, value, SK_JSON_SHORTEST);
            continue;
        }
        sk_buffer_append_text(out, "{\"base64\":\"");
        sk_base64_encode(out, value);
        sk_buffer_append_text(out, "\"}");
    }
    sk_buffer_append_byte(out, '}');
}

void sk_uplink_record_json(const sk_uplink_record *record, bool series, sk_buffer *out)
{
    sk_buffer_append_text(out, "{\"id\":");
    sk_json_append_string(out, sk_slice_text(record->id), SK_JSON_SHORTEST);
    sk_buffer_append_text(out, series ? ",\"series\":" : ",\"stream\":");
    sk_json_append_string(out, record->key, SK_JSON_SHORTEST);
    if (series) sk_buffer_printf(out, ",\"time\":%" PRId64 ",\"value\":", record->time_ms);
    else sk_buffer_append_text(out, ",\"entry\":");
    if (series && isfinite(record->value)) sk_buffer_append_slice(out, record->text);
    else sk_json_append_string(out, record->text, SK_JSON_SHORTEST);
    sk_buffer_append_text(out, series ? ",\"labels\":" : ",\"fields\":");
    put_fields(out, record->fields);
    sk_buffer_append_byte(out, '}');
}
