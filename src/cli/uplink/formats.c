#include "cli/uplink/formats.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#include "wire/codec.h"

static bool is_name_label(sk_slice name)
{
    return sk_slice_equal(name, sk_slice_text("__name__"));
}

static sk_slice name_of(const sk_uplink_record *record)
{
    for (size_t i = 0; i < record->fields->count; i += 2) {
        if (is_name_label(record->fields->items[i].text)) return record->fields->items[i + 1].text;
    }
    return record->key;
}

// ---- InfluxDB ----

// False: line protocol has no spelling for it.
static bool put_escaped(sk_buffer *out, sk_slice text, const char *special)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i];
        bool escaped = byte && strchr(special, byte);
        if (byte < ' ' || (escaped && i && text.data[i - 1] == '\\')) return false;
        if (escaped) sk_buffer_append_byte(out, '\\');
        sk_buffer_append_byte(out, byte);
    }
    return text.size && text.data[text.size - 1] != '\\';
}

static bool put_line(const sk_uplink_record *record, sk_buffer *out)
{
    sk_slice name = name_of(record);
    if (!put_escaped(out, name, ", ") || name.data[0] == '#') return false; // it would be a comment
    for (size_t i = 0; i < record->fields->count; i += 2) {
        if (is_name_label(record->fields->items[i].text)) continue;
        sk_buffer_append_byte(out, ',');
        if (!put_escaped(out, record->fields->items[i].text, ",= ")) return false;
        sk_buffer_append_byte(out, '=');
        if (!put_escaped(out, record->fields->items[i + 1].text, ",= ")) return false;
    }
    sk_buffer_printf(out, " value=%.*s %" PRId64 "\n", (int)record->text.size, (const char *)record->text.data,
                     record->time_ms);
    return true;
}

void sk_format_influx(sk_uplink_record *records, size_t count, sk_buffer *out)
{
    for (sk_uplink_record *record = records; record < records + count; record++) {
        size_t begin = out->size;
        if (record->refusal) continue;
        if (!isfinite(record->value)) record->refusal = "line protocol has no NaN or infinity";
        else if (!put_line(record, out)) record->refusal = "line protocol cannot spell this name or label";
        if (record->refusal) out->size = begin;
    }
}

// ---- Prometheus ----
//
//     WriteRequest   1: TimeSeries...          TimeSeries   1: Label..., sorted by name; 2: Sample...
//     Label          1: name; 2: value         Sample       1: double; 2: milliseconds

enum { FIRST_SIZED = 1 << 3 | 2, SECOND_SIZED = 2 << 3 | 2, FIRST_DOUBLE = 1 << 3 | 1, SECOND_VARINT = 2 << 3 };

typedef struct metric_label {
    sk_slice name, value;
} metric_label;

static int compare_labels(const void *a, const void *b)
{
    return sk_slice_compare(((const metric_label *)a)->name, ((const metric_label *)b)->name);
}

static sk_slice legal_name(sk_arena *arena, sk_slice name, bool colons)
{
    size_t lead = !name.size || (name.data[0] >= '0' && name.data[0] <= '9');
    uint8_t *legal = sk_arena_take(arena, lead + name.size);
    legal[0] = '_';
    for (size_t i = 0; i < name.size; i++) {
        uint8_t byte = name.data[i], lower = byte | 0x20;
        bool good = (lower >= 'a' && lower <= 'z') || (byte >= '0' && byte <= '9') || (colons && byte == ':');
        legal[lead + i] = good ? byte : '_';
    }
    return sk_slice_make(legal, lead + name.size);
}

static void put_sized(sk_buffer *out, uint8_t tag, sk_slice bytes)
{
    sk_write_u8(out, tag);
    sk_write_sized(out, bytes);
}

// False: two labels would get the same name.
static bool put_labels(const sk_uplink_record *record, sk_buffer *out)
{
    sk_arena arena = {0};
    metric_label *labels = sk_arena_take(&arena, (record->fields->count / 2 + 2) * sizeof *labels);
    sk_slice name = name_of(record);
    size_t count = 0;
    labels[count++] = (metric_label){sk_slice_text("__name__"), legal_name(&arena, name, true)};
    // Series whose names differ only in what was replaced must stay apart.
    if (!sk_slice_equal(labels->value, name)) labels[count++] = (metric_label){sk_slice_text("skein_name"), name};
    for (const sk_resp_value *item = record->fields->items;
         item && item < record->fields->items + record->fields->count; item += 2) {
        if (!is_name_label(item->text))
            labels[count++] = (metric_label){legal_name(&arena, item->text, false), item[1].text};
    }
    qsort(labels, count, sizeof *labels, compare_labels);
    bool distinct = true;
    for (size_t i = 0; i < count; i++) {
        sk_slice label = labels[i].name, value = labels[i].value;
        distinct &= !i || compare_labels(&labels[i - 1], &labels[i]);
        sk_write_u8(out, FIRST_SIZED);
        sk_write_varint(out, 2 + sk_varint_size(label.size) + label.size + sk_varint_size(value.size) + value.size);
        put_sized(out, FIRST_SIZED, label);
        put_sized(out, SECOND_SIZED, value);
    }
    sk_arena_deinit(&arena);
    return distinct;
}

static void put_sample(const sk_uplink_record *record, sk_buffer *out)
{
    uint64_t bits;
    memcpy(&bits, &record->value, sizeof bits);
    sk_write_u8(out, SECOND_SIZED);
    sk_write_varint(out, 2 + sizeof bits + sk_varint_size((uint64_t)record->time_ms));
    sk_write_u8(out, FIRST_DOUBLE);
    sk_write_u64(out, bits);
    sk_write_u8(out, SECOND_VARINT);
    sk_write_varint(out, (uint64_t)record->time_ms);
}

void sk_format_prometheus(sk_uplink_record *records, size_t count, sk_buffer *out)
{
    sk_buffer series = {0};
    for (size_t at = 0; at < count;) {
        const sk_resp_value *fields = records[at].fields;
        sk_buffer_clear(&series);
        bool good = put_labels(&records[at], &series);
        size_t labels_size = series.size;
        for (; at < count && records[at].fields == fields; at++) {
            if (!good) records[at].refusal = "two of its labels have the same name in Prometheus";
            if (!records[at].refusal) put_sample(&records[at], &series);
        }
        if (series.size > labels_size) put_sized(out, FIRST_SIZED, sk_buffer_slice(&series));
    }
    sk_buffer_deinit(&series);
}
