// Devices in a spreadsheet (docs/manual/fleet.md): a row for each, below a row of titles. A row stands for the JSON object
// that `skein device export` prints for a device.
#ifndef SK_IMPORT_SHEETS_DEVICE_SHEET_H
#define SK_IMPORT_SHEETS_DEVICE_SHEET_H

#include "import/sheets/csv.h"

#define SK_SHEET_LABEL     "label:" // and its name
#define SK_SHEET_NO_SECRET "none"

typedef struct sk_device_sheet {
    sk_csv csv;
    sk_csv_row titles, row;
    uint8_t columns[SK_CSV_CELLS_MAX]; // what each holds
} sk_device_sheet;

// `text` has been decoded (base/text.h), and is borrowed. False: there is no row of titles with "id" near its beginning.
bool sk_device_sheet_open(sk_device_sheet *sheet, sk_slice text);
bool sk_device_sheet_read_titles(sk_device_sheet *sheet, sk_buffer *why); // false: `why` has been filled
// Fills the empty `json` with the next row, or else the empty `why`. Its line is sheet->row.line. False: there is none.
bool sk_device_sheet_next(sk_device_sheet *sheet, sk_buffer *json, sk_buffer *why);

// The option of DEVICE SET that an empty cell of this column stands for; its value is appended. NULL: it stands for none.
const char *sk_device_sheet_clearing(const sk_device_sheet *sheet, size_t column, sk_buffer *value);

// Appends a cell that a spreadsheet takes for neither a formula, a number nor a date.
void sk_device_sheet_append(sk_buffer *out, sk_slice text);

#endif
