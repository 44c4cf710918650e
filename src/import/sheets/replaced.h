// Saves the stored readings that an import is about to replace. A correction looks just like a file under the wrong key,
// so the import goes on, and the owner gets a file that undoes it.
#ifndef SK_IMPORT_SHEETS_REPLACED_H
#define SK_IMPORT_SHEETS_REPLACED_H

#include "import/sheets/report.h"
#include "kit/ask.h"

// The replaced readings of one series. Start with the struct zeroed.
typedef struct sk_replaced_readings {
    size_t count;
    sk_buffer path; // with its zero byte; empty in a dry run
    int error;      // why the file lacks some readings, which were printed instead; 0: it has all
} sk_replaced_readings;

// Before the batch (site/series/format/batch.h) is sent. A dry run only counts. Returns the server's code, which is set
// if the stored readings cannot be read.
int sk_replaced_readings_save(sk_replaced_readings *replaced, sk_server *server, sk_slice key, sk_slice batch,
                              bool is_dry);
// Tells the owner, and zeroes `replaced`.
void sk_replaced_readings_finish(sk_replaced_readings *replaced, sk_import_report *report, sk_slice key);

#endif
