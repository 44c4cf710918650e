// Rows of CSV (RFC 4180) in text that base/text.h has decoded. A quote that is not closed at the end of a cell is an
// ordinary character, so that it spoils only its own line.
#ifndef SK_IMPORT_SHEETS_CSV_H
#define SK_IMPORT_SHEETS_CSV_H

#include "base/bytes.h"

enum { SK_CSV_CELLS_MAX = 1024 };

typedef struct sk_csv {
    sk_slice rest;
    char separator;
    size_t lines; // taken so far
} sk_csv;

typedef struct sk_csv_row {
    size_t line;
    size_t count;                     // without empty cells at the end; SK_CSV_CELLS_MAX + 1 if there are too many
    sk_slice cells[SK_CSV_CELLS_MAX]; // trimmed and without their quotes; a quote inside is still doubled
} sk_csv_row;

bool sk_csv_next(sk_csv *csv, sk_csv_row *row); // skips empty rows. False: the text is used up

static inline sk_slice sk_csv_cell(const sk_csv_row *row, size_t column)
{
    size_t count = row->count < SK_CSV_CELLS_MAX ? row->count : SK_CSV_CELLS_MAX;
    return column < count ? row->cells[column] : (sk_slice){0};
}

// Appends text as a cell that no spreadsheet takes for a formula, whether it splits at commas or at semicolons.
void sk_csv_append_text(sk_buffer *out, sk_slice text);
// The reverse, for a cell of a row. One that is not UTF-8 is read as Windows-1252.
void sk_csv_append_plain(sk_buffer *out, sk_slice cell);

#endif
