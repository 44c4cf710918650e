// A CSV file of samples: which separator it has, where its header and its times are, and how it writes dates and numbers.
// The whole file decides that. What the user has said wins, and where the file leaves two readings, nothing is guessed.
//
// A survey takes these steps, each in its file: layout, sources, and then times and values, which look at every row.
#ifndef SK_IMPORT_SHEETS_SHEET_H
#define SK_IMPORT_SHEETS_SHEET_H

#include "import/sheets/csv.h"
#include "import/sheets/dates.h"
#include "import/sheets/numbers.h"
#include "import/sheets/zones.h"

enum { SK_TIME_COLUMNS_MAX = 6, SK_SHEET_SAMPLE_ROWS = 300 };

// What the user has said. Zeroes: nothing.
typedef struct sk_sheet_hints {
    sk_slice name;            // of the series, without its labels
    const char *time_column;  // a name, or a number from 1
    const char *value_column; // likewise
    const char *label_column; // a list of those, with commas; "none" as its last says that there are no others
    const char *missing;      // a list of what stands for "no value", or "none"
    enum sk_date_order order;
    enum sk_decimal_mark mark;
    double unit_ms;   // of times that are numbers
    bool counts_days; // from a spreadsheet's day 0
    bool has_zone;
    int64_t future_ms; // times that had to be interpreted are implausible beyond this
} sk_sheet_hints;

enum sk_column_role {
    SK_COLUMN_VALUES,
    SK_COLUMN_TIME,
    SK_COLUMN_LABEL, // says which series a row belongs to
    SK_COLUMN_NAME,  // the same, but as a part of the series' name
    SK_COLUMN_IGNORED,
};

typedef struct sk_column {
    enum sk_column_role role;
    size_t numbers, others;     // cells
    size_t switches, lists;     // cells that are on or off; and that look like 118,118,118
    size_t units;               // those of the others that are a number with a unit, such as -18.1°C or $4
    size_t gaps;                // those of the others that begin a gap
    size_t votes[SK_COMMA + 1]; // cells that are a number with only this mark
    size_t unclear_line;        // of the first cell that is two numbers
    sk_slice unclear;
    double placeholder, lowest; // a value such as -9999 that it has, or 0; the lowest of the others, or 0
    enum sk_decimal_mark mark;  // 0: the column holds no values
    size_t suffixes;            // how often its number follows its name, which an earlier column has too
    // Within the rows of one source:
    sk_slice first, last; // of the cells that are not empty
    bool differs, recurs; // one is not the first; one is the first or the last again
    size_t splits;        // rows with the time of the row before, and another cell here
    bool is_mark_doubted; // its points count as decimal, though they may group digits
} sk_column;

static inline bool sk_column_has_units(const sk_column *column)
{
    return column->units * 2 > column->others;
}

typedef struct sk_sheet {
    sk_sheet_hints hints;
    sk_csv whole, data;                                   // from the first line, and from behind the header
    sk_csv_row header;                                    // without cells if there is none
    size_t width, first_line;                             // the line of the first sample
    size_t time_columns[SK_TIME_COLUMNS_MAX], time_count; // the date's first
    bool time_in_parts; // year, month, day, hour, minute and second have a column each
    bool compact_hours; // 2031031409
    bool newest_first;
    enum sk_date_order order;    // of dates that allow several
    bool needs_zone;             // some times name none
    char zone[SK_ZONE_NAME_MAX]; // which the file names for those; or empty
    bool zone_is_unclear;        // it says "local", for example
    bool has_sources;            // some columns are labels or names
    bool is_influx, has_values;
    sk_column columns[SK_CSV_CELLS_MAX];
    sk_csv_row row; // scratch
} sk_sheet;

// An export of InfluxDB 2 has a header for each kind of table. Takes the next table off `text`; of any other file, all.
bool sk_sheet_next_table(sk_csv *text, sk_csv *table);
// `sheet` is zeroed but for its hints, and borrows the text. False: `why` names the cause, or asks a question.
bool sk_sheet_survey(sk_sheet *sheet, sk_csv table, sk_buffer *why);

#endif
