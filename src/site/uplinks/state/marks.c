#include "site/uplinks/state/marks.h"

#include "base/alloc.h"
#include "site/uplinks/state/source.h"

enum { MARK_SIZE_MIN = sizeof "0.0.0.0.0.0" - 1 };

void sk_row_mark_add(sk_buffer *cursor, const sk_row_mark *mark)
{
    sk_uplink_cursor_add(cursor, mark->number);
    sk_uplink_cursor_add(cursor, mark->version);
    for (int i = 0; i < SK_MARK_ENDS; i++) sk_uplink_cursor_add(cursor, mark->ends[i]);
    sk_uplink_cursor_add(cursor, mark->whole);
    sk_uplink_cursor_add(cursor, mark->tail);
}

static bool take_mark(sk_slice *cursor, sk_row_mark *out)
{
    return sk_uplink_cursor_take(cursor, &out->number) && sk_uplink_cursor_take(cursor, &out->version) &&
           sk_uplink_cursor_take(cursor, &out->ends[SK_MARK_AGAIN_END]) &&
           sk_uplink_cursor_take(cursor, &out->ends[SK_MARK_FRESH_END]) && sk_uplink_cursor_take(cursor, &out->whole) &&
           sk_uplink_cursor_take(cursor, &out->tail);
}

bool sk_held_rows_read(sk_held_rows *held, sk_slice marks)
{
    size_t most = marks.size / MARK_SIZE_MIN + 1;
    if (most > SK_UPLINK_COUNT_MAX) most = SK_UPLINK_COUNT_MAX;
    *held = (sk_held_rows){.rows = sk_alloc(most * sizeof *held->rows)};
    while (marks.size) {
        sk_held_row row = {.text = marks};
        if (held->count == most || !take_mark(&marks, &row.mark)) return false;
        row.text.size -= marks.size + (marks.size > 0);
        held->rows[held->count++] = row;
    }
    return true;
}

// The slot that has this number, or else the free one for it.
static uint16_t *slot_of(const sk_held_rows *held, uint64_t number)
{
    size_t at = (size_t)(number * UINT64_C(0x9e3779b97f4a7c15) >> 48) & held->mask;
    while (held->slots[at] && held->rows[held->slots[at] - 1].mark.number != number) at = (at + 1) & held->mask;
    return &held->slots[at];
}

void sk_held_rows_index(sk_held_rows *held)
{
    _Static_assert(4 * SK_UPLINK_COUNT_MAX <= UINT16_MAX, "a slot and the hash have 16 bits");
    while (held->mask < 2 * held->count) held->mask = 2 * held->mask + 1;
    held->slots = sk_alloc_zeroed((held->mask + 1) * sizeof *held->slots);
    for (size_t i = 0; i < held->count; i++) *slot_of(held, held->rows[i].mark.number) = (uint16_t)(i + 1);
}

sk_held_row *sk_held_rows_find(const sk_held_rows *held, uint64_t number)
{
    uint16_t slot = held ? *slot_of(held, number) : 0;
    return slot ? &held->rows[slot - 1] : NULL;
}

void sk_held_rows_carry(sk_held_rows *held, sk_buffer *cursor)
{
    for (sk_held_row *row = held->rows; row < held->rows + held->count; row++) {
        if (!row->is_replaced) sk_buffer_append_byte(cursor, '.');
        if (!row->is_replaced) sk_buffer_append_slice(cursor, row->text);
        row->is_replaced = false;
    }
}

void sk_held_rows_deinit(sk_held_rows *held)
{
    sk_free(held->rows);
    sk_free(held->slots);
    *held = (sk_held_rows){0};
}
