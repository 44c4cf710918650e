#include "import/sheets/device_sheet.h"

#include <ctype.h>
#include <math.h>
#include "base/json_read.h"
#include "base/json_write.h"
#include "base/text.h"
#include "import/sheets/numbers.h"

enum { ROWS_ABOVE_MAX = 20, TITLE_MAX = 32, FORMULA_TEXT_MAX = 255 };

enum cell_type { UNTITLED, IGNORED, LABEL, TEXT, SECRET, DEGREES, SECONDS, FLAG, CERTIFICATE, TWIN };

// Titles are compared in lower case, and without what is no letter or digit.
static const struct device_column {
    const char *member, *titles;
    enum cell_type type;
} known[] = {
    {"", "", UNTITLED},
    {"", "presence since seen synced adopted", IGNORED},
    {"", "", LABEL},
    {"id", "id deviceid clientid", TEXT},
    {"name", "name devicename", TEXT},
    {"kind", "kind type", TEXT},
    {"manufacturer", "manufacturer vendor", TEXT},
    {"model", "model", TEXT},
    {"firmware", "firmware", TEXT},
    {"place", "place location", TEXT},
    {"longitude", "longitude lon lng", DEGREES},
    {"latitude", "latitude lat", DEGREES},
    {"via", "via", TEXT},
    {"user", "user", TEXT},
    {"every", "every", SECONDS},
    {"capabilities", "capabilities", TEXT},
    {"secret", "secret password", SECRET},
    {"sha256", "sha256", TEXT},
    {"certificate", "certificate", CERTIFICATE},
    {"disabled", "disabled", FLAG},
    {"desired", "desired", TWIN},
    {"reported", "reported", TWIN},
};

enum { ID_COLUMN = LABEL + 1, KNOWN = sizeof known / sizeof *known };

static sk_slice fold(char out[TITLE_MAX], sk_slice text)
{
    size_t size = 0;
    for (size_t i = 0; i < text.size && size < TITLE_MAX; i++) {
        if (isalnum(text.data[i]) || text.data[i] > 0x7f) out[size++] = (char)tolower(text.data[i]);
    }
    return sk_slice_make(out, size);
}

// KNOWN: none.
static size_t column_of(sk_slice title)
{
    char folded[TITLE_MAX];
    size_t prefix = sizeof SK_SHEET_LABEL - 1, column = 0;
    if (!title.size || title.data[0] == '#') return title.size ? IGNORED : UNTITLED;
    if (title.size > prefix && sk_slice_equal_nocase(sk_slice_make(title.data, prefix), SK_SHEET_LABEL)) return LABEL;
    title = fold(folded, title);
    while (column < KNOWN && !sk_text_is_among(title, known[column].titles)) column++;
    return column;
}

// Returns how many titles the first row with "id" has, or 0.
static size_t find_titles(sk_device_sheet *sheet, sk_slice text, char separator)
{
    sheet->csv = (sk_csv){text, separator, 0};
    for (size_t rows = 0; rows < ROWS_ABOVE_MAX && sk_csv_next(&sheet->csv, &sheet->titles); rows++) {
        for (size_t i = 0; i < sheet->titles.count; i++) {
            if (column_of(sk_csv_cell(&sheet->titles, i)) == ID_COLUMN) return sheet->titles.count;
        }
    }
    return 0;
}

bool sk_device_sheet_open(sk_device_sheet *sheet, sk_slice text)
{
    size_t most = 0;
    char best = 0;
    for (const char *separator = ",;\t|"; *separator; separator++) {
        size_t count = find_titles(sheet, text, *separator);
        if (count > most) best = *separator;
        if (count > most) most = count;
    }
    return best && find_titles(sheet, text, best);
}

bool sk_device_sheet_read_titles(sk_device_sheet *sheet, sk_buffer *why)
{
    bool seen[KNOWN] = {0};
    if (sheet->titles.count > SK_CSV_CELLS_MAX) sk_buffer_printf(why, "there are over %d columns", SK_CSV_CELLS_MAX);
    for (size_t i = 0; i < SK_CSV_CELLS_MAX && !why->size; i++) {
        sk_slice title = sk_csv_cell(&sheet->titles, i);
        size_t column = column_of(title);
        if (column == KNOWN || (column > LABEL && seen[column])) {
            sk_buffer_append_text(why, "the column ");
            sk_text_append_quoted(why, title);
            sk_buffer_append_text(why, column < KNOWN ? " is there twice"
                                                      : " is no option of a device. Call it label:NAME to keep it as "
                                                        "a label, or begin its title with # to leave it out");
        } else {
            seen[column] = true;
            sheet->columns[i] = (uint8_t)column;
        }
    }
    return !why->size;
}

// ---- Rows ----

// NULL: it is neither.
static const char *truth_of(sk_slice text)
{
    char folded[TITLE_MAX];
    text = fold(folded, text);
    if (sk_text_is_among(text, "yes y true 1 x ja wahr")) return "true";
    return sk_text_is_among(text, "no n false 0 nein falsch") ? "false" : NULL;
}

// A spreadsheet writes a long row of digits as 8.61234E+14, and the other digits are gone.
static bool is_rounded(sk_slice text)
{
    const uint8_t *exponent = memmem(text.data, text.size, "E+", 2);
    return exponent && isdigit(text.data[0]) &&
           (exponent == text.data + 1 || text.data[1] == '.' || text.data[1] == ',') &&
           sk_text_is_name(sk_slice_make(text.data, (size_t)(exponent - text.data)), ".,") && text.size < 24;
}

// Seconds are whole, so 3,600 can be read in one way only. False: it can in two, as 3,000.
static bool spell_seconds(sk_buffer *cell)
{
    double found = -1, number;
    for (enum sk_decimal_mark mark = SK_POINT; mark <= SK_COMMA && isdigit(cell->data[0]); mark++) {
        if (!sk_written_number_read(sk_buffer_slice(cell), mark, &number) || number != floor(number)) continue;
        if (found >= 0 && found != number) return false;
        found = number;
    }
    if (found >= 0) sk_buffer_clear(cell);
    if (found >= 0) sk_buffer_printf(cell, "%.0f", found);
    return true;
}

// A title that is all in capitals says nothing of its name's case, and labels are mostly in lower case.
static void append_label_name(sk_buffer *out, sk_slice title)
{
    bool has_lower = false;
    for (size_t i = 0; i < title.size; i++) has_lower |= islower(title.data[i]) != 0;
    sk_slice name = sk_text_trim(sk_text_after(title, sizeof SK_SHEET_LABEL - 1));
    for (size_t i = 0; i < name.size; i++)
        sk_buffer_append_byte(out, has_lower ? name.data[i] : (uint8_t)tolower(name.data[i]));
}

// Returns NULL, or what is wrong with it.
static const char *append_value(sk_buffer *json, enum cell_type type, sk_buffer *cell)
{
    if (type == SECONDS && !spell_seconds(cell)) return "can be read in two ways: write it without a point or comma";
    sk_slice text = sk_buffer_slice(cell);
    const char *truth = type == FLAG || type == CERTIFICATE ? truth_of(text) : NULL;
    if (type == SECRET && sk_slice_equal_nocase(text, SK_SHEET_NO_SECRET)) truth = "false";
    if (type != DEGREES && is_rounded(text)) return "has been rounded by the spreadsheet: format the column as text";
    if (type == TWIN && !sk_json_read(text, &text)) return "is not JSON";
    for (size_t i = 0; type == DEGREES && i < cell->size; i++) {
        if (cell->data[i] == ',') cell->data[i] = '.';
    }
    if (truth) sk_buffer_append_text(json, truth);
    else if (type == TWIN) sk_buffer_append_slice(json, text);
    else sk_json_append_string(json, text, SK_JSON_SHORTEST);
    return NULL;
}

static void append_members(const sk_device_sheet *sheet, bool labels, sk_buffer *json, sk_buffer *why)
{
    sk_buffer cell = {0}, label = {0};
    for (size_t i = 0; i < sheet->row.count && !why->size; i++, sk_buffer_clear(&cell)) {
        const struct device_column *column = &known[i < SK_CSV_CELLS_MAX ? sheet->columns[i] : UNTITLED];
        sk_slice title = sk_csv_cell(&sheet->titles, i), name = sk_slice_text(column->member);
        sk_csv_append_plain(&cell, sk_csv_cell(&sheet->row, i));
        if (!cell.size || column->type == IGNORED || (column->type == LABEL) != labels) continue;
        if (column->type == UNTITLED) {
            sk_buffer_printf(why, "column %zu has a value, but no title", i + 1);
            break;
        }
        sk_buffer_clear(&label);
        if (labels) append_label_name(&label, title);
        if (labels) name = sk_buffer_slice(&label);
        if (json->data[json->size - 1] != '{') sk_buffer_append_byte(json, ',');
        sk_json_append_string(json, name, SK_JSON_SHORTEST);
        sk_buffer_append_byte(json, ':');
        const char *wrong = append_value(json, column->type, &cell);
        if (wrong) sk_text_append_quoted(why, title);
        if (wrong) sk_buffer_printf(why, " %s", wrong);
    }
    sk_buffer_deinit(&cell);
    sk_buffer_deinit(&label);
}

bool sk_device_sheet_next(sk_device_sheet *sheet, sk_buffer *json, sk_buffer *why)
{
    if (!sk_csv_next(&sheet->csv, &sheet->row)) return false;
    sk_buffer_append_text(json, "{\"labels\":{");
    append_members(sheet, true, json, why);
    sk_buffer_append_byte(json, '}');
    append_members(sheet, false, json, why);
    sk_buffer_append_byte(json, '}');
    return true;
}

const char *sk_device_sheet_clearing(const sk_device_sheet *sheet, size_t column, sk_buffer *value)
{
    const struct device_column *kind = &known[sheet->columns[column]];
    if (kind->type == LABEL) {
        append_label_name(value, sk_csv_cell(&sheet->titles, column));
        sk_buffer_append_byte(value, '=');
        return "label";
    }
    if (kind->type == FLAG) sk_buffer_append_text(value, "no");
    bool is_option = kind->type == TEXT || kind->type == DEGREES || kind->type == SECONDS || kind->type == FLAG;
    return is_option && !sk_text_is_among(sk_slice_text(kind->member), "id sha256") ? kind->member : NULL;
}

// ---- Writing ----

// Even in quotes, 007 becomes 7, 1.10 becomes 1.1, and MAR5 a date.
static bool may_be_converted(sk_slice text)
{
    char folded[TITLE_MAX];
    sk_slice start = fold(folded, sk_slice_make(text.data, text.size < 3 ? text.size : 3));
    return !isalpha(text.data[0]) || sk_text_is_among(start, "jan feb mar apr may jun jul aug sep oct nov dec tru fal");
}

void sk_device_sheet_append(sk_buffer *out, sk_slice text)
{
    if (!text.size) return;
    if (text.size <= FORMULA_TEXT_MAX && sk_text_is_name(text, " .:-/_+%") && may_be_converted(text))
        sk_buffer_printf(out, "=\"%.*s\"", (int)text.size, (const char *)text.data);
    else sk_csv_append_text(out, text);
}
