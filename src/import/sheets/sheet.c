#include "import/sheets/sheet.h"

#include "base/text.h"
#include "import/sheets/layout.h"
#include "import/sheets/sources.h"
#include "import/sheets/times.h"
#include "import/sheets/values.h"

static bool begins_influx_table(sk_slice text)
{
    return sk_text_begins(text, sk_slice_text("#group,")) || sk_text_begins(text, sk_slice_text("#datatype,")) ||
           sk_text_begins(text, sk_slice_text(",result,"));
}

bool sk_sheet_next_table(sk_csv *text, sk_csv *table)
{
    bool is_influx = begins_influx_table(text->rest), after_gap = false;
    *table = *text;
    if (!is_influx) text->rest = sk_text_after(text->rest, text->rest.size);
    for (sk_slice line; text->rest.size && !(after_gap && begins_influx_table(text->rest)); after_gap = !line.size)
        sk_text_next_line(&text->rest, &line, &text->lines);
    table->rest.size -= text->rest.size;
    return table->rest.size > 0;
}

bool sk_sheet_survey(sk_sheet *sheet, sk_csv table, sk_buffer *why)
{
    if (!sk_layout_find(sheet, table, why) || !sk_sources_find(sheet, why)) return false;
    sk_time_survey times = {0};
    sk_sheet_rows rows;
    sk_sheet_rows_init(&rows, sheet);
    while (sk_sheet_rows_next(&rows)) {
        if (rows.begins_source) {
            sk_times_begin_source(&times);
            sk_sources_begin(sheet);
        }
        if (sheet->row.count > sheet->width || !sk_times_note(&times, sheet, &sheet->row)) continue;
        sk_values_note(sheet, &sheet->row);
        sk_sources_note(sheet, &sheet->row, times.repeats_last);
    }
    sk_sheet_rows_deinit(&rows);
    return sk_times_decide(&times, sheet, why) && sk_values_decide(sheet, times.usual == SK_DMY, why) &&
           sk_sources_are_apart(sheet, times.rows, times.repeats, why);
}
