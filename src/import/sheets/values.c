#include "import/sheets/values.h"

#include <ctype.h>

#include "base/text.h"
#include "kit/series_gaps.h"

static bool read_either(sk_slice text, double *out)
{
    return sk_written_number_read(text, SK_POINT, out) || sk_written_number_read(text, SK_COMMA, out);
}

bool sk_values_is_missing(const sk_sheet *sheet, sk_slice cell)
{
    double value, given;
    for (sk_slice rest = sk_slice_text(sheet->hints.missing ? sheet->hints.missing : ""), word;
         sk_text_next(&rest, ',', &word);) {
        if (sk_slice_equal(cell, word) || (read_either(word, &given) && read_either(cell, &value) && value == given))
            return true;
    }
    return sk_is_missing(cell);
}

// What loggers and weather services write when they have no value.
static bool is_placeholder(double value)
{
    static const double known[] = {-999, -999.9, -999.99, -6999, -7999, -9999, -9999.9, -99999, -999999};
    for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
        if (value == known[i]) return true;
    }
    return false;
}

// Such as a colour. 118,118,118 would also pass for a number with separators of thousands.
static bool is_list(sk_slice cell, bool is_number)
{
    sk_slice first = {0}, part;
    size_t count = 0, equal = 0;
    for (size_t i = 0; i < cell.size; i++) {
        if (cell.data[i] != ',' && (cell.data[i] < '0' || cell.data[i] > '9')) return false;
    }
    for (; sk_text_next(&cell, ',', &part); count++) {
        if (!count) first = part;
        equal += sk_slice_equal(part, first);
    }
    return count > 2 && (!is_number || equal == count);
}

// Of a cell that is no number. A unit may end in a digit, as m3 does, but a date or a serial number has more of them.
static bool has_unit(sk_slice cell)
{
    while (cell.size && !isalnum(cell.data[0])) cell = sk_text_after(cell, 1);
    if (cell.size > 1 && isalpha(cell.data[cell.size - 2])) cell.size--;
    while (cell.size && !isdigit(cell.data[cell.size - 1])) cell.size--;
    return cell.size && read_either(cell, &(double){0});
}

void sk_values_note(sk_sheet *sheet, const sk_csv_row *row)
{
    for (size_t i = 0; i < row->count; i++) {
        sk_column *column = &sheet->columns[i];
        sk_slice cell = row->cells[i];
        bool differs;
        double value;
        if (column->role != SK_COLUMN_VALUES || sk_values_is_missing(sheet, cell)) continue;
        unsigned marks = sk_decimal_marks(cell, &differs);
        column->numbers += marks != 0;
        column->others += !marks;
        column->units += !marks && has_unit(cell);
        column->gaps += sk_slice_equal(cell, sk_slice_text(SK_GAP_CELL));
        column->switches += sk_is_on_or_off(cell);
        column->lists += is_list(cell, marks);
        if (marks == SK_POINT || marks == SK_COMMA) column->votes[marks]++;
        if (cell.data[0] == '-' && read_either(cell, &value)) {
            if (is_placeholder(value)) column->placeholder = value;
            else if (value < column->lowest) column->lowest = value;
        }
        if (!differs || column->unclear_line) continue;
        column->unclear_line = row->line;
        column->unclear = cell;
    }
}

static enum sk_decimal_mark winner(const size_t *votes)
{
    return votes[SK_POINT] == votes[SK_COMMA] ? 0 : votes[SK_POINT] > votes[SK_COMMA] ? SK_POINT : SK_COMMA;
}

// Lists are text, and so are on and off among other words. A column of nothing but gaps is a series'.
static void set_text_aside(sk_sheet *sheet)
{
    for (sk_column *column = sheet->columns; column < sheet->columns + sheet->width; column++) {
        if (!column->numbers && column->others == column->gaps) {
            column->numbers = column->gaps;
            column->others = 0;
        }
        bool lists = !sheet->hints.mark && column->lists * 4 > column->numbers + column->others;
        if (!lists && !(column->switches == column->numbers && column->others && !sheet->has_sources)) continue;
        column->others += column->numbers;
        column->numbers = column->votes[SK_POINT] = column->votes[SK_COMMA] = 0;
    }
}

static bool choose_marks(sk_sheet *sheet, bool has_dotted_dates, sk_buffer *why)
{
    size_t votes[SK_COMMA + 1] = {0};
    for (size_t i = 0; i < sheet->width; i++) {
        votes[SK_POINT] += sheet->columns[i].votes[SK_POINT];
        votes[SK_COMMA] += sheet->columns[i].votes[SK_COMMA];
    }
    for (sk_column *column = sheet->columns; column < sheet->columns + sheet->width; column++) {
        if (!column->numbers) continue;
        sheet->has_values = true;
        column->mark = sheet->hints.mark       ? sheet->hints.mark
                       : winner(column->votes) ? winner(column->votes)
                                               : winner(votes);
        if (column->mark) continue;
        column->mark = SK_POINT;
        sk_slice text = column->unclear;
        if (!text.size) continue;
        // Commas between the cells suggest a decimal point, but many who write dates with dots group digits with them.
        if (sheet->data.separator == ',' && memchr(text.data, '.', text.size)) {
            column->is_mark_doubted = has_dotted_dates;
            continue;
        }
        sk_buffer_printf(
            why,
            "line %zu: the number '%.*s' is ambiguous, and no other line shows which mark is the decimal one: "
            "say --decimal point or --decimal comma",
            column->unclear_line, (int)text.size, (const char *)text.data);
        return false;
    }
    return true;
}

// A meter may really pass through -999, but then it has other values near it.
static bool has_no_placeholder(const sk_sheet *sheet, sk_buffer *why)
{
    for (size_t i = 0; !sheet->hints.missing && i < sheet->width; i++) {
        const sk_column *column = &sheet->columns[i];
        if (!column->mark || column->placeholder == 0 || column->lowest < column->placeholder / 2) continue;
        sk_buffer_printf(why,
                         "column %zu has %g, which usually means that there is no value: say --missing %g to leave "
                         "those out, or --missing none",
                         i + 1, column->placeholder, column->placeholder);
        return false;
    }
    return true;
}

bool sk_values_decide(sk_sheet *sheet, bool has_dotted_dates, sk_buffer *why)
{
    set_text_aside(sheet);
    if (!choose_marks(sheet, has_dotted_dates, why)) return false;
    if (sheet->has_values || sheet->is_influx) return has_no_placeholder(sheet, why); // InfluxDB has tables of text
    sk_buffer_append_text(why, "no column beside the times has a number in a row that fits the header. A number has no "
                               "unit, and a decimal comma needs another separator or quotes");
    return false;
}
