#include "cli/series/json.h"

#include <math.h>
#include <stdio.h>

#include "cli/series/periods.h"
#include "kit/output.h"
#include "promql/labels.h"

json_t *sk_series_json_value(double value)
{
    if (isfinite(value)) return json_real(value);
    return json_string(isnan(value) ? "NaN" : value > 0 ? "+Inf" : "-Inf");
}

static json_t *series_json(const sk_resp_value *entry, const uint64_t *edges, size_t count)
{
    const sk_resp_value *pairs = sk_resp_item(entry, 0), *rows = sk_resp_item(entry, 1);
    json_t *labels = json_object(), *samples = json_array();
    for (size_t i = 0; i < pairs->count; i++) {
        sk_slice name = sk_resp_item(&pairs->items[i], 0)->text, value = sk_resp_item(&pairs->items[i], 1)->text;
        if (name.size) json_object_setn_new(labels, (const char *)name.data, name.size, sk_output_bytes(value));
    }
    for (size_t i = 0, period = 0; i < rows->count; i++) {
        sk_sample sample = sk_series_row(&rows->items[i], 1);
        while (period < count && edges[period + 1] < sample.time) period++;
        if (period < count) sample = (sk_sample){edges[period], sk_period_round(sample.value)};
        json_array_append_new(samples, json_pack("[Io]", (json_int_t)sample.time, sk_series_json_value(sample.value)));
    }
    return json_pack("{s:o, s:o}", "labels", labels, "samples", samples);
}

void sk_series_json_add_note(json_t *object, const sk_resp_value *note)
{
    if (!json_object_get(object, "notes")) json_object_set_new(object, "notes", json_array());
    json_array_append_new(json_object_get(object, "notes"),
                          json_pack("{s:o, s:I, s:I, s:o}", "kind", sk_output_bytes(sk_resp_item(note, 0)->text),
                                    "from", (json_int_t)sk_resp_item(note, 1)->integer, "to",
                                    (json_int_t)sk_resp_item(note, 2)->integer, "text",
                                    sk_output_bytes(sk_resp_item(note, 3)->text)));
}

static bool labels_agree(const sk_resp_value *some, const sk_resp_value *others)
{
    for (size_t i = 0; i < some->count * others->count; i++) {
        const sk_resp_value *one = &some->items[i / others->count], *other = &others->items[i % others->count];
        if (sk_slice_equal(sk_resp_item(one, 0)->text, sk_resp_item(other, 0)->text) &&
            !sk_slice_equal(sk_resp_item(one, 1)->text, sk_resp_item(other, 1)->text))
            return false;
    }
    return true;
}

void sk_series_read_labels(sk_buffer *set, const sk_resp_value *pairs)
{
    for (size_t i = 0; i < pairs->count; i++) {
        sk_slice texts[] = {sk_resp_item(&pairs->items[i], 0)->text, sk_resp_item(&pairs->items[i], 1)->text};
        if (!texts[0].size || !texts[1].size || memchr(texts[0].data, 0, texts[0].size) ||
            memchr(texts[1].data, 0, texts[1].size))
            continue;
        sk_label_set_put(set, texts[0], texts[1]);
    }
}

bool sk_series_note_is_about(const sk_shared_series *shared, const sk_resp_value *note, const sk_resp_value *entry)
{
    if (labels_agree(sk_resp_item(note, 4), sk_resp_item(entry, 0))) return true;
    sk_buffer set = {0};
    sk_series_read_labels(&set, sk_resp_item(note, 4));
    bool is_shared = sk_shared_series_has(shared, sk_buffer_slice(&set));
    sk_buffer_deinit(&set);
    return is_shared;
}

void sk_series_json_print_result(sk_slice expression, const sk_resp_value *result, const sk_resp_value *notes,
                                 const uint64_t *edges, size_t count)
{
    if (result->type == SK_RESP_BULK) {
        sk_output_json_line("o", sk_output_bytes(result->text));
        return;
    }
    sk_shared_series shared;
    sk_shared_series_init(&shared, expression);
    putchar('[');
    for (size_t i = 0; i < result->count; i++) {
        json_t *series = series_json(&result->items[i], edges, count);
        for (size_t k = 0; k < notes->count; k++) {
            if (sk_series_note_is_about(&shared, &notes->items[k], &result->items[i]))
                sk_series_json_add_note(series, &notes->items[k]);
        }
        fputs(i ? ",\n  " : "\n  ", stdout);
        sk_output_json_value(series);
        json_decref(series);
    }
    puts(result->count ? "\n]" : "]");
    sk_shared_series_deinit(&shared);
}
