// The keys to which the columns of a sheet go.
#ifndef SK_IMPORT_SHEETS_KEYS_H
#define SK_IMPORT_SHEETS_KEYS_H

#include "import/sheets/sheet.h"

// Appends the user's key, such as air{room=hall}, with the column's title behind its name if there are several columns,
// and with what `row` says of its source. `row` may be NULL.
void sk_sheet_key(const sk_sheet *sheet, sk_slice key, size_t column, const sk_csv_row *row, sk_buffer *out);
// After the survey, leaves out all columns but the one that the user has chosen, if any. False: that has no numbers, or
// a column would get the user's very name although another may be meant, or only the rows' numbers would be stored.
bool sk_sheet_choose_column(sk_sheet *sheet, sk_buffer *why);
sk_slice sk_key_name(sk_slice key);   // without its labels
bool sk_key_has_labels(sk_slice key); // it has the form of sk_labels_of_key

#endif
