// A CSV file of samples: which separator it has, where its header and its times are, and how it writes dates and numbers.
// The whole file decides that. Where it leaves two readings, nothing is guessed.
#ifndef SK_CLI_SERIES_SHEET_H
#define SK_CLI_SERIES_SHEET_H

#include "cli/series/csv.h"
#include "cli/series/dates.h"
#include "cli/series/numbers.h"

// What the user has said. Zeroes: nothing.
typedef struct sk_sheet_hints {
    const char *time_column;  // a name, or a number from 1
    const char *label_column; // likewise, or "none"
    enum sk_date_order order;
    enum sk_decimal_mark mark;
    double unit_ms;   // of times that are numbers
    bool counts_days; // from a spreadsheet's day 0
} sk_sheet_hints;

typedef struct sk_column {
    size_t numbers, others;     // cells
    size_t votes[SK_COMMA + 1]; // cells that are a number with only this mark
    size_t unclear_line;        // of the first that is two numbers
    sk_slice unclear;
    enum sk_decimal_mark mark; // 0: the column holds no values
    sk_slice first, last;      // of the cells that are not empty
    bool differs, recurs;      // one is not the first; one is the first or the last again
    size_t splits;             // rows with the time of the row before, and another cell here
} sk_column;

typedef struct sk_sheet {
    sk_sheet_hints hints;
    sk_csv data;       // behind the header
    sk_csv_row header; // without cells if there is none
    size_t width, time_column;
    size_t label_column; // in a file of the long form it says which series a row belongs to; else SIZE_MAX
    bool clock_follows;  // in a column of its own
    sk_column columns[SK_CSV_CELLS_MAX];
    sk_csv_row row; // scratch
} sk_sheet;

// `sheet` is zeroed but for its hints, and borrows `text`. False: `why` names the cause.
bool sk_sheet_survey(sk_sheet *sheet, sk_slice text, sk_buffer *why);
bool sk_sheet_skips(const sk_sheet *sheet, const sk_csv_row *row); // units, a comment, or the header again
// NULL, or what is wrong with it. `before_ms`: the time of the row before.
const char *sk_sheet_time(const sk_sheet *sheet, const sk_csv_row *row, int64_t before_ms, int64_t *ms);

#endif
