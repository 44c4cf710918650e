#include "promql/addends.h"

#include "base/words.h"

#define DEVICE_LABEL sk_slice_text("device")
#define ENTITY_LABEL sk_slice_text("entity")

static bool share(sk_slice a, sk_slice b, sk_slice label)
{
    return sk_label_set_get(a, label).size && sk_slice_equal(sk_label_set_get(a, label), sk_label_set_get(b, label));
}

enum channel { NO_CHANNEL, FIRST_CHANNEL, LATER_CHANNEL };

// Appends the entity's key without what tells channels apart: numbers, single letters, and hot or cold.
static enum channel append_stem(sk_buffer *out, sk_slice labels)
{
    enum channel channel = NO_CHANNEL;
    sk_slice key = sk_label_set_get(labels, ENTITY_LABEL);
    if (!key.size) key = sk_label_set_get(labels, SK_METRIC_NAME);
    for (sk_slice word; sk_text_next(&key, '_', &word);) {
        if (sk_text_is_among(word, "phase m3")) continue;
        sk_slice mark = word;
        if (word.size > 1 && !sk_text_is_among(word, "hot warm cold")) {
            while (mark.size && (mark.data[0] < '1' || mark.data[0] > '9') && !sk_text_is_among(mark, "0")) {
                if (mark.data[0] != '0') sk_buffer_append_byte(out, mark.data[0]);
                mark = sk_text_after(mark, 1);
            }
        }
        if (mark.size) channel = sk_text_is_among(mark, "0 1 a hot warm cold") ? FIRST_CHANNEL : LATER_CHANNEL;
    }
    return channel;
}

// Whether it is one more channel of the device's earlier meters. Beside energy_2, `energy` is the first channel, but
// beside energy_1 it may be the total.
static bool is_clear(sk_addends *self, sk_buffer *room, sk_slice labels)
{
    sk_slice last = self->last_meter;
    self->last_meter = labels;
    bool follows = share(last, labels, DEVICE_LABEL) && share(last, labels, SK_METRIC_NAME);
    sk_buffer_clear(room);
    enum channel channel = append_stem(room, labels);
    self->has_whole = (follows && self->has_whole) || channel == NO_CHANNEL;
    self->has_first = (follows && self->has_first) || channel == FIRST_CHANNEL;
    if (!follows) return true;
    size_t size = room->size;
    (void)append_stem(room, last);
    return !(self->has_whole && self->has_first) && room->size == 2 * size &&
           (!size || !memcmp(room->data, room->data + size, size));
}

static bool chooses_entities(const sk_expr *selector)
{
    for (size_t i = 0; i < selector->matcher_count; i++) {
        if (sk_slice_equal(selector->matchers[i].name, ENTITY_LABEL)) return true;
    }
    return false;
}

static void note(sk_evaluation *evaluation, const sk_row_origin *origin, enum sk_note_kind kind, unsigned fields)
{
    sk_notes_add(&evaluation->open_notes, (sk_note){.kind = kind, fields, origin->from, origin->end});
    sk_evaluation_file_notes(evaluation, origin->labels, origin->stored);
}

void sk_addends_check(sk_addends *self, sk_evaluation *evaluation, sk_row_origin origin)
{
    if (!origin.stored) return;
    if (!self->unit) self->unit = origin.stored->unit;
    if (origin.stored->unit && origin.stored->unit != self->unit)
        note(evaluation, &origin, SK_NOTE_GUESS, SK_GUESS_UNITS);
    bool is_meter =
        origin.stored->is_counter || sk_text_is_among(sk_label_set_get(origin.labels, SK_METRIC_NAME), "power");
    // Rows are sorted by their labels, so a device's meters follow each other.
    if (is_meter && !chooses_entities(origin.selector) && !is_clear(self, &evaluation->text, origin.labels))
        note(evaluation, &origin, SK_NOTE_DOUBLE, SK_DOUBLE_METERS);
}
