#include "cli/series/sheet.h"

#include <math.h>
#include <stdio.h>
#include <unistd.h>

#include "import/sheets/csv.h"
#include "kit/terminal.h"
#include "site/series/format/text.h"
#include "wire/codec.h"

// Devices choose keys, and a terminal would obey their control characters.
void sk_series_sheet_append_text(sk_buffer *out, sk_slice text)
{
    sk_buffer shown = {0};
    if (isatty(STDOUT_FILENO)) sk_terminal_append(&shown, text);
    sk_buffer_append_byte(out, ',');
    sk_csv_append_text(out, shown.size ? sk_buffer_slice(&shown) : text);
    sk_buffer_deinit(&shown);
}

void sk_series_sheet_append_number(sk_buffer *out, double number)
{
    char text[SK_SAMPLE_TEXT_MAX];
    sk_buffer_append_text(out, isinf(number) && number < 0 ? ",'" : ","); // -inf would be a formula
    sk_buffer_append(out, text, sk_sample_format(text, number));
}

bool sk_series_note_concerns(const sk_resp_value *note, sk_window period)
{
    return sk_resp_item(note, 1)->integer <= (int64_t)(period.end - 1) &&
           sk_resp_item(note, 2)->integer > (int64_t)period.from;
}

void sk_series_sheet_add_note(sk_series_sheet *sheet, const sk_resp_value *note, sk_slice series)
{
    sk_buffer text = {0};
    sk_buffer_append_slice(&text, sk_resp_item(note, 0)->text);
    sk_buffer_append_text(&text, series.size ? " in " : "");
    sk_buffer_append_slice(&text, series);
    sk_buffer_append_text(&text, ": ");
    sk_buffer_append_slice(&text, sk_resp_item(note, 3)->text);
    if (!sheet->note.size || !memmem(sheet->note.data, sheet->note.size, text.data, text.size)) {
        sk_buffer_append_text(&sheet->note, sheet->note.size ? "; " : "");
        sk_buffer_append_slice(&sheet->note, sk_buffer_slice(&text));
    }
    sheet->has_notes = true;
    sk_buffer_deinit(&text);
}

void sk_series_sheet_end_row(sk_series_sheet *sheet)
{
    sk_write_sized(&sheet->rows, sk_buffer_slice(&sheet->cells));
    sk_write_sized(&sheet->rows, sk_buffer_slice(&sheet->note));
    sk_buffer_clear(&sheet->cells);
    sk_buffer_clear(&sheet->note);
}

void sk_series_sheet_print(const sk_series_sheet *sheet)
{
    sk_buffer line = {0};
    const char *blank = ",note";
    for (sk_reader in = sk_reader_make(sk_buffer_slice(&sheet->rows)); sk_reader_left(&in); blank = ",") {
        sk_buffer_set(&line, sk_read_sized(&in));
        sk_slice note = sk_read_sized(&in);
        if (note.size) sk_series_sheet_append_text(&line, note);
        else if (sheet->has_notes) sk_buffer_append_text(&line, blank);
        sk_buffer_append_byte(&line, '\n');
        fwrite(line.data, 1, line.size, stdout);
    }
    sk_buffer_deinit(&line);
}

void sk_series_sheet_deinit(sk_series_sheet *sheet)
{
    sk_buffer_deinit(&sheet->cells);
    sk_buffer_deinit(&sheet->note);
    sk_buffer_deinit(&sheet->rows);
}
