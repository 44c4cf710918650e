// What a cursor of an uplink of series says of each row (series.c), and the rows of a cursor that NEXT continues or ACK passes.
#ifndef SK_SITE_UPLINKS_STATE_MARKS_H
#define SK_SITE_UPLINKS_STATE_MARKS_H

#include "base/bytes.h"

enum { SK_MARK_AGAIN_END, SK_MARK_FRESH_END, SK_MARK_ENDS };

typedef struct sk_row_mark {
    uint64_t number, version, ends[SK_MARK_ENDS], whole, tail;
} sk_row_mark;

void sk_row_mark_add(sk_buffer *cursor, const sk_row_mark *mark);

typedef struct sk_held_row {
    sk_row_mark mark;
    sk_slice text;     // This is the mark's text in the cursor.
    bool has_grown;    // It has newer samples,
    uint64_t grown_at; // the first of which has this time.
    bool is_replaced;  // A new mark has replaced this one.
} sk_held_row;

// A zeroed struct has no rows.
typedef struct sk_held_rows {
    sk_held_row *rows; // in the cursor's order
    size_t count;
    uint16_t *slots; // a hash table by number: 1 + a row's index, or 0
    size_t mask;
    uint64_t records; // The caller sets this to the number of records in the batch.
} sk_held_rows;

// It borrows from `marks`. False: they are malformed. Call deinit either way.
bool sk_held_rows_read(sk_held_rows *held, sk_slice marks);
void sk_held_rows_index(sk_held_rows *held);                               // Call once, before the first find.
sk_held_row *sk_held_rows_find(const sk_held_rows *held, uint64_t number); // NULL: none; `held` may be NULL
// Appends the marks that were not replaced, and forgets which were.
void sk_held_rows_carry(sk_held_rows *held, sk_buffer *cursor);
void sk_held_rows_deinit(sk_held_rows *held);

#endif
