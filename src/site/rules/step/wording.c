#include "site/rules/step/wording.h"

#include <stdio.h>
#include <stdlib.h>
#include "base/level.h"
#include "base/numbers.h"
#include "base/words.h"
#include "site/registry/state/table.h"
#include "site/series/format/origin.h"

enum { DIGITS_USUAL = 3, DIGITS_MAX = 10, SUBJECT_SIZE_MAX = SK_ALARM_TEXT_MAX / 2 };

static sk_slice label_of(sk_slice labels, const char *name)
{
    sk_slice value;
    return sk_labels_get(labels, sk_slice_text(name), &value) ? value : (sk_slice){0};
}

sk_slice sk_alarm_device_name(const sk_rule_step *step, sk_slice labels)
{
    const sk_slice get[] = {sk_slice_text("device"), sk_slice_text("get"), sk_labels_own_device(labels)};
    sk_device device;
    bool knows = step->run->setup->context.level >= SK_LEVEL_5 && sk_device_is_word(get[2]) &&
                 sk_device_get(step->run->keyspace, get[2], &device) && sk_rule_step_may(step, 3, get);
    return knows ? device.fields[SK_DEVICE_NAME] : (sk_slice){0};
}

sk_alarm_wording sk_alarm_wording_of(const sk_rule_step *step, sk_slice subject)
{
    sk_alarm_wording wording = {.rule = step->rule, .key = subject};
    sk_series_store store = sk_series_store_of(step->run->keyspace);
    sk_series series;
    if (step->rule->watches != SK_RULE_SERIES || !sk_rule_step_may_read(step, subject) ||
        !sk_series_get(&store, subject, &series))
        return wording;
    wording.labels = series.labels;
    wording.description = sk_description_of(series.description);
    wording.device = sk_alarm_device_name(step, series.labels);
    wording.is_described = wording.device.size || sk_description_get(&wording.description, SK_FIELD_TITLE).size ||
                           sk_description_get(&wording.description, SK_FIELD_UNIT).size ||
                           sk_description_type(&wording.description) == SK_QUANTITY_STATE;
    if (!wording.device.size) wording.device = label_of(series.labels, "device");
    return wording;
}

// ---- Subjects ----

// "Power" becomes "power", but "CO2" stays.
static void append_within_sentence(sk_buffer *out, sk_slice title)
{
    const uint8_t *at = title.data;
    bool is_capitalized = title.size > 1 && at[0] >= 'A' && at[0] <= 'Z' && at[1] >= 'a' && at[1] <= 'z';
    if (is_capitalized) sk_buffer_append_byte(out, (uint8_t)(at[0] - 'A' + 'a'));
    sk_buffer_append_slice(out, sk_text_after(title, is_capitalized));
}

// They may be all that tells two series of one device apart.
static void append_other_labels(sk_buffer *out, sk_slice labels, const char *told)
{
    size_t begin = out->size;
    for (sk_slice name, value; sk_labels_next(&labels, &name, &value);) {
        if (sk_text_is_among(name, told) || sk_label_marks_copy(name)) continue;
        sk_buffer_append_text(out, out->size > begin ? ", " : " (");
        sk_buffer_append_slice(out, name);
        sk_buffer_append_byte(out, '=');
        sk_buffer_append_slice(out, value);
    }
    if (out->size > begin) sk_buffer_append_byte(out, ')');
}

void sk_alarm_append_subject(sk_buffer *out, const sk_alarm_wording *wording)
{
    sk_slice title = sk_description_get(&wording->description, SK_FIELD_TITLE);
    sk_slice name = label_of(wording->labels, "__name__");
    size_t end = out->size + SUBJECT_SIZE_MAX;
    if (wording->is_described && wording->device.size) {
        sk_buffer_append_slice(out, wording->device);
        sk_buffer_append_text(out, ": ");
    }
    if (wording->is_described && name.size) {
        if (title.size && wording->device.size) append_within_sentence(out, title);
        else sk_buffer_append_slice(out, title.size ? title : name);
        append_other_labels(out, wording->labels, title.size ? "__name__ device class entity" : "__name__ device");
    } else {
        sk_buffer_append(out, wording->key.data, (size_t)sk_min(wording->key.size, SUBJECT_SIZE_MAX + 1));
    }
    if (out->size <= end) return;
    // Not within a character. But a plain key is cut as at level 4, since all replicas must store the same text.
    for (int i = 0; wording->is_described && i < 3 && (out->data[end] & 0xc0) == 0x80; i++) end--;
    out->size = end;
}

// ---- Values ----

bool sk_alarm_word_of(const sk_alarm_wording *wording, double value, sk_slice *word)
{
    return !wording->rule->window_ms && sk_description_type(&wording->description) == SK_QUANTITY_STATE &&
           sk_state_word(wording->description.words, value, word);
}

static bool compare_alike(const sk_rule *rule, double one, double other)
{
    const double limits[] = {rule->limit, rule->clear, rule->low, rule->low_clear};
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) {
        if ((one < limits[i]) != (other < limits[i]) || (one > limits[i]) != (other > limits[i])) return false;
    }
    return true;
}

static bool keeps_unit(enum sk_aggregator how)
{
    return how == SK_AGGREGATE_LAST || how == SK_AGGREGATE_FIRST || how == SK_AGGREGATE_AVG ||
           how == SK_AGGREGATE_MIN || how == SK_AGGREGATE_MAX || how == SK_AGGREGATE_RANGE;
}

void sk_alarm_append_value(sk_buffer *out, const sk_alarm_wording *wording, double value)
{
    sk_slice word, unit = sk_description_get(&wording->description, SK_FIELD_UNIT);
    char text[64];
    if (isnan(value)) return;
    if (sk_alarm_word_of(wording, value, &word)) {
        sk_buffer_append_slice(out, word);
        return;
    }
    for (int digits = wording->is_described ? DIGITS_USUAL : DIGITS_MAX; digits <= DIGITS_MAX; digits++) {
        (void)snprintf(text, sizeof text, "%.*g", digits, value);
        if (!strchr(text, '+') && compare_alike(wording->rule, value, strtod(text, NULL))) break;
    }
    sk_buffer_append_text(out, text);
    if (!unit.size || !keeps_unit(wording->rule->aggregator)) return;
    sk_buffer_append_byte(out, ' ');
    sk_buffer_append_slice(out, unit);
}
