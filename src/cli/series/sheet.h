// The CSV of series. A sheet of totals gains a last column, `note`, if any row has one, so it is held back until its end.
#ifndef SK_CLI_SERIES_SHEET_H
#define SK_CLI_SERIES_SHEET_H

#include "kit/series_session.h"

// Both append a comma and a cell.
void sk_series_sheet_append_text(sk_buffer *out, sk_slice text);
void sk_series_sheet_append_number(sk_buffer *out, double number);

// Zeroed at first. The first row has the titles.
typedef struct sk_series_sheet {
    sk_buffer cells, note; // these belong to the row being written
    sk_buffer rows;
    bool has_notes;
} sk_series_sheet;

// Whether a note of TS.RANGE or TS.QUERY is about this period.
bool sk_series_note_concerns(const sk_resp_value *note, sk_window period);
void sk_series_sheet_add_note(sk_series_sheet *sheet, const sk_resp_value *note, sk_slice series); // `series` may be ""
void sk_series_sheet_end_row(sk_series_sheet *sheet);
void sk_series_sheet_print(const sk_series_sheet *sheet);
void sk_series_sheet_deinit(sk_series_sheet *sheet);

#endif
