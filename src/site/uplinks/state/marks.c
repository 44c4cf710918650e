#include "site/uplinks/state/marks.h"

#include <stdlib.h>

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

bool sk_row_mark_take(sk_slice *cursor, sk_row_mark *out)
{
    return sk_uplink_cursor_take(cursor, &out->number) && sk_uplink_cursor_take(cursor, &out->version) &&
           sk_uplink_cursor_take(cursor, &out->ends[SK_MARK_AGAIN_END]) &&
           sk_uplink_cursor_take(cursor, &out->ends[SK_MARK_FRESH_END]) && sk_uplink_cursor_take(cursor, &out->whole) &&
           sk_uplink_cursor_take(cursor, &out->tail);
}

static int compare_numbers(const void *first, const void *second)
{
    uint64_t a = ((const sk_held_row *)first)->mark.number, b = ((const sk_held_row *)second)->mark.number;
    return (a > b) - (a < b);
}

bool sk_held_rows_read(sk_held_rows *held, sk_slice marks)
{
    size_t most = marks.size / MARK_SIZE_MIN + 1;
    if (most > SK_UPLINK_COUNT_MAX) most = SK_UPLINK_COUNT_MAX;
    *held = (sk_held_rows){.rows = sk_alloc(most * sizeof *held->rows)};
    while (marks.size) {
        sk_held_row row = {.text = marks};
        if (held->count == most || !sk_row_mark_take(&marks, &row.mark)) return false;
        row.text.size -= marks.size + (marks.size > 0);
        held->rows[held->count++] = row;
    }
    qsort(held->rows, held->count, sizeof *held->rows, compare_numbers);
    return true;
}

sk_held_row *sk_held_rows_find(const sk_held_rows *held, uint64_t number)
{
    if (!held) return NULL;
    size_t low = 0, high = held->count;
    while (low < high) { // each NEXT asks for each row, and bsearch would call a function at each step
        size_t middle = (low + high) / 2;
        if (held->rows[middle].mark.number < number) low = middle + 1;
        else high = middle;
    }
    return low < held->count && held->rows[low].mark.number == number ? &held->rows[low] : NULL;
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
    *held = (sk_held_rows){0};
}
