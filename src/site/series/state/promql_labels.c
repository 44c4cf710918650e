#include "site/series/state/promql_labels.h"

#include <math.h>

#include "base/assert.h"
#include "promql/labels.h"
#include "site/series/format/description.h"
#include "site/series/format/origin.h"
#include "site/series/format/site_scope.h"

// sk_promql_stored.word is a word's number plus 1, or this.
enum { UNSEEN_WORD = SK_STATE_WORDS_MAX + 1 };
_Static_assert(UNSEEN_WORD <= UINT8_MAX, "it fits sk_promql_stored.word");

static sk_slice label_of(enum sk_description_field field)
{
    return field == SK_FIELD_TYPE ? SK_TYPE_LABEL : field == SK_FIELD_UNIT ? SK_UNIT_LABEL : SK_TITLE_LABEL;
}

static unsigned field_bit(sk_slice name)
{
    for (enum sk_description_field field = 0; field <= SK_FIELD_TITLE; field++) {
        if (sk_slice_equal(name, label_of(field))) return 1U << field;
    }
    return 0;
}

void sk_promql_labels_name(sk_promql_labels *self, sk_slice name)
{
    self->of_device |= sk_device_label_bit(name);
    self->of_fields |= field_bit(name);
    self->of_origin |= sk_slice_equal(name, SK_ORIGIN_LABEL);
}

void sk_promql_labels_search(sk_promql_labels *self, const sk_promql_guide *guides, size_t count)
{
    self->states = NULL;
    self->words_left = 0;
    for (const sk_promql_guide *guide = guides; guide < guides + count; guide++) {
        if (sk_slice_equal(guide->name, SK_STATE_LABEL) && (!self->states || guide->count)) self->states = guide;
    }
}

bool sk_promql_label_is_described(sk_slice name)
{
    return field_bit(name) || sk_slice_equal(name, SK_STATE_LABEL) || sk_slice_equal(name, SK_ORIGIN_LABEL);
}

static sk_slice add_origin(sk_promql_labels *self, sk_slice labels, sk_slice stored)
{
    sk_slice site;
    if (!sk_labels_get(stored, sk_slice_text("site"), &site) || !site.size) site = sk_slice_text("other");
    if (labels.data != self->stored.data) sk_buffer_set(&self->stored, labels);
    sk_labels_add(&self->stored, SK_ORIGIN_LABEL, site);
    return sk_buffer_slice(&self->stored);
}

sk_slice sk_promql_labels_of(sk_promql_labels *self, const sk_series *series)
{
    sk_slice labels = sk_device_labels_add(&self->devices, self->of_device, series->labels, &self->stored);
    if (self->of_origin && sk_labels_are_of_copy(series->labels)) labels = add_origin(self, labels, series->labels);
    if (!self->of_fields || !series->description.size) return labels;
    if (labels.data != self->stored.data) sk_buffer_set(&self->stored, labels);
    sk_description description = sk_description_of(series->description);
    for (enum sk_description_field field = 0; field <= SK_FIELD_TITLE; field++) {
        sk_slice value = field == SK_FIELD_TYPE ? sk_slice_text(sk_quantity_name(sk_description_type(&description)))
                                                : sk_description_get(&description, field);
        if ((self->of_fields & 1U << field) && value.size &&
            !sk_labels_get(series->labels, label_of(field), &(sk_slice){0}))
            sk_labels_add(&self->stored, label_of(field), value);
    }
    return sk_buffer_slice(&self->stored);
}

// ---- States ----

void sk_promql_labels_expand(sk_promql_labels *self, const sk_series *series, sk_promql_found *found)
{
    if (!self->states || sk_label_set_get(found->labels, SK_STATE_LABEL).size) return;
    sk_description description = sk_description_of(series->description);
    if (sk_description_type(&description) != SK_QUANTITY_STATE) return;
    sk_buffer_set(&self->shown, found->labels);
    sk_buffer_set(&self->original, found->original);
    self->state = *found;
    self->words = description.words;
    self->words_left = self->states->count;
    while (!self->states->count && sk_state_word(self->words, (double)self->words_left, &(sk_slice){0}))
        self->words_left++;
    bool has_one = sk_promql_labels_next_word(self, found);
    SK_ASSERT(has_one);
}

bool sk_promql_labels_next_word(sk_promql_labels *self, sk_promql_found *out)
{
    if (!self->words_left) return false;
    size_t at = --self->words_left;
    sk_slice word;
    unsigned number;
    if (self->states->count) word = self->states->values[at];
    else (void)sk_state_word(self->words, (double)at, &word);
    sk_label_set_put(&self->shown, SK_STATE_LABEL, word);
    if (self->original.size) sk_label_set_put(&self->original, SK_STATE_LABEL, word);
    *out = self->state;
    out->original = sk_buffer_slice(&self->original);
    out->labels = sk_buffer_slice(&self->shown);
    out->stored.word = (uint8_t)(sk_state_number(self->words, word, &number) ? number + 1 : UNSEEN_WORD);
    return true;
}

static double compared(double value, unsigned word)
{
    return isnan(value) ? value : word != UNSEEN_WORD && value == word - 1;
}

double sk_promql_word_value(double value, unsigned word)
{
    return compared(value, word);
}

// Of a whole bucket whose samples are two neighbouring numbers, such as off and on. Its sum and area then tell the
// share of each.
static sk_rollup compared_pair(sk_rollup bucket, unsigned word)
{
    double base = compared(bucket.min, word), slope = compared(bucket.max, word) - base;
    double span_ms = (double)(bucket.last.time - bucket.first.time);
    bucket.sum = base * (double)bucket.count + slope * (bucket.sum - bucket.min * (double)bucket.count);
    bucket.area = base * span_ms + slope * (bucket.area - bucket.min * span_ms);
    bucket.first.value = compared(bucket.first.value, word);
    bucket.last.value = compared(bucket.last.value, word);
    bucket.min = 0;
    bucket.max = slope != 0;
    bucket.head = bucket.tail = (sk_promql_sample){0};
    bucket.rise = 0;
    if (slope != 0) bucket.missing = SK_ROLLUP_RISE;
    return bucket;
}

// A bucket does not tell how long each of several words lasted.
static sk_rollup compared_bucket(sk_rollup bucket, unsigned word)
{
    enum {
        OF_VALUES = SK_ROLLUP_SUM | SK_ROLLUP_MEAN | SK_ROLLUP_MIN | SK_ROLLUP_MAX | SK_ROLLUP_AREA | SK_ROLLUP_RISE
    };
    if (!bucket.missing && !bucket.nans && bucket.max - bucket.min == 1 && bucket.min == floor(bucket.min) &&
        bucket.sum == floor(bucket.sum))
        return compared_pair(bucket, word);
    bool has_one_word = !(bucket.missing & (SK_ROLLUP_MIN | SK_ROLLUP_MAX)) && bucket.min == bucket.max && !bucket.nans;
    double value = has_one_word ? compared(bucket.min, word) : 0;
    bucket.first.value = compared(bucket.first.value, word);
    bucket.last.value = compared(bucket.last.value, word);
    bucket.min = bucket.max = value;
    bucket.sum = value * (double)bucket.count;
    bucket.area = value * (double)(bucket.last.time - bucket.first.time);
    bucket.head = (sk_promql_sample){bucket.first.time, value};
    bucket.tail = (sk_promql_sample){bucket.last.time, value};
    bucket.rise = 0;
    if (has_one_word) return bucket;
    bucket.missing |= OF_VALUES;
    // An estimate of first or last may be a mean of several words' numbers.
    bucket.estimated &= (uint16_t)~(OF_VALUES | SK_ROLLUP_FIRST | SK_ROLLUP_LAST);
    return bucket;
}

void sk_promql_labels_compare(sk_promql_labels *self, unsigned word, sk_promql_block *block)
{
    if (!word || !block->count) return;
    sk_buffer_clear(&self->pieces);
    void *room = sk_buffer_reserve(&self->pieces,
                                   block->count * (block->buckets ? sizeof(sk_rollup) : sizeof(sk_promql_sample)));
    if (block->buckets) {
        sk_rollup *buckets = room;
        for (size_t i = 0; i < block->count; i++) buckets[i] = compared_bucket(block->buckets[i], word);
        block->buckets = buckets;
        return;
    }
    sk_promql_sample *samples = room;
    for (size_t i = 0; i < block->count; i++)
        samples[i] = (sk_promql_sample){block->samples[i].time, compared(block->samples[i].value, word)};
    block->samples = samples;
}

void sk_promql_labels_deinit(sk_promql_labels *self)
{
    sk_device_labels_release(&self->devices);
    sk_buffer_deinit(&self->stored);
    sk_buffer_deinit(&self->shown);
    sk_buffer_deinit(&self->original);
    sk_buffer_deinit(&self->pieces);
}
