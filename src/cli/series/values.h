// Which columns of a sheet hold values, and how they write them.
#ifndef SK_CLI_SERIES_VALUES_H
#define SK_CLI_SERIES_VALUES_H

#include "cli/series/sheet.h"

void sk_values_note(sk_sheet *sheet, const sk_csv_row *row);
bool sk_values_decide(sk_sheet *sheet, sk_buffer *why); // sets the columns' marks
bool sk_values_is_missing(const sk_sheet *sheet, sk_slice cell);

#endif
