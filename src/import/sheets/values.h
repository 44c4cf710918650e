// Which columns of a sheet hold values, and how they write them.
#ifndef SK_IMPORT_SHEETS_VALUES_H
#define SK_IMPORT_SHEETS_VALUES_H

#include "import/sheets/sheet.h"

void sk_values_note(sk_sheet *sheet, const sk_csv_row *row);
// Sets the columns' marks. Dotted dates are such as 01.02.2026.
bool sk_values_decide(sk_sheet *sheet, bool has_dotted_dates, sk_buffer *why);
bool sk_values_is_missing(const sk_sheet *sheet, sk_slice cell);

#endif
