#include "promql/addends.h"

#define DEVICE_LABEL sk_slice_text("device")
#define ENTITY_LABEL sk_slice_text("entity")

static bool share(sk_slice a, sk_slice b, sk_slice label)
{
    return sk_label_set_get(a, label).size && sk_slice_equal(sk_label_set_get(a, label), sk_label_set_get(b, label));
}

// The entity's key without its numbers.
static void append_stem(sk_buffer *out, sk_slice labels)
{
    sk_slice key = sk_label_set_get(labels, ENTITY_LABEL);
    if (!key.size) key = sk_label_set_get(labels, SK_METRIC_NAME);
    for (size_t i = 0; i < key.size; i++) {
        if (key.data[i] != '_' && (key.data[i] < '0' || key.data[i] > '9')) sk_buffer_append_byte(out, key.data[i]);
    }
}

// Such as energy and energy_2, or energy_a and energy_b.
static bool are_channels(sk_buffer *room, sk_slice a, sk_slice b)
{
    sk_buffer_clear(room);
    append_stem(room, a);
    size_t size = room->size, differences = 0;
    append_stem(room, b);
    if (room->size != 2 * size) return false;
    for (size_t i = 0; i < size; i++) differences += room->data[i] != room->data[size + i];
    return differences <= 1;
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
    if (!origin.stored->is_counter || chooses_entities(origin.selector)) return;
    // Rows are sorted by their labels, so a device's meters follow each other.
    sk_slice last = self->last_meter;
    self->last_meter = origin.labels;
    if (share(last, origin.labels, DEVICE_LABEL) && share(last, origin.labels, SK_METRIC_NAME) &&
        !are_channels(&evaluation->text, last, origin.labels))
        note(evaluation, &origin, SK_NOTE_DOUBLE, SK_DOUBLE_METERS);
}
