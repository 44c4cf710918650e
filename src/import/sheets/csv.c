#include "import/sheets/csv.h"

#include "base/text.h"

enum { QUOTED_SIZE_MAX = 16 * 1024 };

static bool ends_cell(const sk_csv *csv, size_t at)
{
    return at == csv->rest.size || csv->rest.data[at] == (uint8_t)csv->separator || csv->rest.data[at] == '\n';
}

static size_t after_spaces(sk_slice text, size_t at)
{
    while (at < text.size && text.data[at] == ' ') at++;
    return at;
}

// Returns where the cell ends, or 0 if it is not quoted.
static size_t find_quoted(sk_csv *csv, sk_slice *cell)
{
    sk_slice text = csv->rest;
    size_t first = after_spaces(text, 0), lines = 0;
    first += first < text.size && text.data[first] == '='; // ="007" keeps a spreadsheet from changing it
    if (first == text.size || text.data[first] != '"') return 0;
    first++;
    for (size_t at = first; at < text.size && at < QUOTED_SIZE_MAX; at++) {
        lines += text.data[at] == '\n';
        if (text.data[at] != '"') continue;
        if (at + 1 < text.size && text.data[at + 1] == '"') {
            at++;
            continue;
        }
        if (!ends_cell(csv, after_spaces(text, at + 1))) return 0;
        *cell = sk_slice_make(text.data + first, at - first);
        csv->lines += lines;
        return after_spaces(text, at + 1);
    }
    return 0;
}

// Returns whether the row goes on.
static bool take_cell(sk_csv *csv, sk_slice *cell)
{
    size_t end = find_quoted(csv, cell);
    if (!end) {
        while (!ends_cell(csv, end)) end++;
        *cell = sk_slice_make(csv->rest.data, end);
    }
    *cell = sk_text_trim(*cell);
    bool more = end < csv->rest.size && csv->rest.data[end] != '\n';
    csv->rest = sk_text_after(csv->rest, end + (end < csv->rest.size));
    return more;
}

bool sk_csv_next(sk_csv *csv, sk_csv_row *row)
{
    for (row->count = 0; !row->count && csv->rest.size;) {
        row->line = ++csv->lines;
        bool more = true;
        for (size_t column = 0; more; column++) {
            sk_slice cell;
            more = take_cell(csv, &cell);
            if (column < SK_CSV_CELLS_MAX) row->cells[column] = cell;
            if (cell.size) row->count = column < SK_CSV_CELLS_MAX ? column + 1 : SK_CSV_CELLS_MAX + 1;
        }
    }
    return row->count > 0;
}

static bool is_one_of(uint8_t byte, const char *bytes)
{
    return byte && strchr(bytes, byte);
}

// Whether a spreadsheet could take the text from `at` on for a formula, so that an apostrophe must go before it. The
// text's own apostrophes get one too, so that the two can be told apart.
static bool is_risky(sk_slice text, size_t at)
{
    if (at && !is_one_of(text.data[at - 1], ";\t\r\n")) return false;
    at = after_spaces(text, at);
    return at < text.size && is_one_of(text.data[at], "=+-@'\"\t\r");
}

void sk_csv_append_text(sk_buffer *out, sk_slice text)
{
    sk_buffer_append_byte(out, '"');
    for (size_t i = 0; i < text.size; i++) {
        if (is_risky(text, i)) sk_buffer_append_byte(out, '\'');
        if (text.data[i] == '"') sk_buffer_append_byte(out, '"');
        sk_buffer_append_byte(out, text.data[i]);
    }
    sk_buffer_append_byte(out, '"');
}

// What Excel saves as plain "CSV" in western Europe and the Americas.
static uint32_t from_windows_1252(uint8_t byte)
{
    static const uint16_t points[32] = {0x20ac, 0x81,   0x201a, 0x192,  0x201e, 0x2026, 0x2020, 0x2021,
                                        0x2c6,  0x2030, 0x160,  0x2039, 0x152,  0x8d,   0x17d,  0x8f,
                                        0x90,   0x2018, 0x2019, 0x201c, 0x201d, 0x2022, 0x2013, 0x2014,
                                        0x2dc,  0x2122, 0x161,  0x203a, 0x153,  0x9d,   0x17e,  0x178};
    return byte >= 0x80 && byte < 0xa0 ? points[byte - 0x80] : byte;
}

void sk_csv_append_plain(sk_buffer *out, sk_slice cell)
{
    bool is_utf8 = sk_text_is_utf8(cell);
    for (size_t i = 0; i < cell.size; i++) {
        if (cell.data[i] == '\'' && is_risky(cell, i) && is_risky(sk_text_after(cell, i + 1), 0)) i++;
        if (is_utf8) sk_buffer_append_byte(out, cell.data[i]);
        else sk_text_append_character(out, from_windows_1252(cell.data[i]));
        i += cell.data[i] == '"' && i + 1 < cell.size && cell.data[i + 1] == '"';
    }
}
