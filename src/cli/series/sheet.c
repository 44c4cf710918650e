#include "cli/series/sheet.h"

#include <math.h>
#include <stdlib.h>

#include "base/text.h"

enum { SAMPLE_ROWS = 300, TIME_SIZE_MAX = 128, DAY_MS = 24 * 3600 * 1000, SPREADSHEET_DAYS_TO_1970 = 25569 };

// ---- Times ----

static bool read_count(const sk_sheet_hints *hints, sk_slice text, int64_t *ms)
{
    double count;
    if (hints->unit_ms == 0) return sk_epoch_to_ms(text, ms);
    bool comma = text.size && memchr(text.data, ',', text.size);
    if (!sk_written_number_read(text, comma ? SK_COMMA : SK_POINT, &count)) return false;
    if (hints->counts_days) count -= SPREADSHEET_DAYS_TO_1970;
    count = hints->unit_ms < 1 ? floor(count / round(1 / hints->unit_ms)) : round(count * hints->unit_ms);
    if (!(count >= 0 && count < 1e15)) return false;
    *ms = (int64_t)count;
    return true;
}

// With the time of day in the next cell, if `joined`.
static bool read_date(const sk_csv_row *row, size_t column, bool joined, sk_written_date *out)
{
    uint8_t text[TIME_SIZE_MAX];
    sk_slice day = sk_csv_cell(row, column), clock = sk_csv_cell(row, column + 1);
    if (!joined) return sk_written_date_read(day, out);
    if (!day.size || !clock.size || day.size + clock.size >= sizeof text) return false;
    memcpy(text, day.data, day.size);
    text[day.size] = ' ';
    memcpy(text + day.size + 1, clock.data, clock.size);
    return sk_written_date_read(sk_slice_make(text, day.size + 1 + clock.size), out);
}

// 2 for a date, 1 for a number that could be a time, else 0.
static unsigned likeness_to_time(const sk_sheet *sheet, const sk_csv_row *row, size_t column)
{
    sk_written_date date;
    if (sheet->hints.unit_ms == 0 && read_date(row, column, false, &date)) return 2;
    return read_count(&sheet->hints, sk_csv_cell(row, column), &(int64_t){0});
}

const char *sk_sheet_time(const sk_sheet *sheet, const sk_csv_row *row, int64_t before_ms, int64_t *ms)
{
    sk_written_date written;
    sk_date date;
    if (sheet->hints.unit_ms == 0 && read_date(row, sheet->time_column, sheet->clock_follows, &written)) {
        unsigned order = written.is_certain ? written.orders : written.orders & sheet->hints.order;
        if (!order) return "is no date in the order of the others";
        date = sk_written_date_as(&written, (enum sk_date_order)order);
    } else if (sheet->clock_follows || !read_count(&sheet->hints, sk_csv_cell(row, sheet->time_column), ms)) {
        return sheet->clock_follows ? "and the cell behind it are no date and time" : "is no time";
    } else if (sheet->hints.counts_days) { // by the local clock
        written.has_zone = false;
        date = (sk_date){.year = 1970,
                         .month = 1,
                         .day = 1,
                         .offset_minutes = (int)(-*ms / 60000),
                         .millisecond = (int)(*ms % 60000)};
    } else {
        return NULL;
    }
    if (written.has_zone) sk_date_to_ms(&date, ms);
    else if (!sk_zone_to_ms(&date, before_ms, ms)) return "was skipped when the clocks changed";
    return *ms < 0 ? "is before 1970" : NULL;
}

// ---- The layout ----

static bool is_number(sk_slice cell)
{
    return sk_decimal_marks(cell, &(bool){0}) != 0;
}

static bool has_number(const sk_sheet *sheet, const sk_csv_row *row)
{
    for (size_t i = 0; i < row->count; i++) {
        if (i != sheet->time_column && is_number(sk_csv_cell(row, i))) return true;
    }
    return false;
}

static bool is_named(const sk_sheet *sheet, const sk_csv_row *row, size_t column)
{
    return sk_slice_equal_nocase(sk_csv_cell(row, column), sheet->hints.time_column);
}

// Scores a separator by its likeliest column of times, which it returns in `best`.
static size_t find_times(sk_sheet *sheet, sk_csv csv, size_t *best)
{
    size_t scores[SK_CSV_CELLS_MAX] = {0}, named = SIZE_MAX;
    char *end = NULL;
    const char *wanted = sheet->hints.time_column;
    for (size_t rows = 0; rows < SAMPLE_ROWS && sk_csv_next(&csv, &sheet->row); rows++) {
        for (size_t i = 0; sheet->row.count > 1 && i < sheet->row.count && i < SK_CSV_CELLS_MAX; i++) {
            scores[i] += likeness_to_time(sheet, &sheet->row, i);
            if (wanted && named == SIZE_MAX && is_named(sheet, &sheet->row, i)) named = i;
        }
    }
    if (wanted && named == SIZE_MAX) named = strtoul(wanted, &end, 10) - 1;
    if (wanted && (named >= SK_CSV_CELLS_MAX || (end && *end))) return 0;
    *best = wanted ? named : 0;
    for (size_t i = 1; !wanted && i < SK_CSV_CELLS_MAX; i++) {
        if (scores[i] > scores[*best] + scores[*best] / 2) *best = i; // a few bad rows do not dethrone the first
    }
    return scores[*best];
}

static bool find_separator(sk_sheet *sheet, sk_slice text)
{
    sk_csv csv = {text, 0, 0};
    size_t best = 0, column = 0;
    const char *candidates = "\t;|,";
    if (text.size > 5 && !memcmp(text.data, "sep=", 4) && text.data[5] == '\n')
        csv = (sk_csv){sk_text_after(text, 6), 0, 1};
    for (size_t i = 0; i < strlen(candidates); i++) {
        csv.separator = csv.lines ? (char)text.data[4] : candidates[i];
        size_t score = find_times(sheet, csv, &column);
        if (score <= best) continue;
        best = score;
        sheet->data = csv;
        sheet->time_column = column;
    }
    return best > 0;
}

static size_t filled_cells(const sk_csv_row *row)
{
    size_t count = 0;
    for (size_t i = 0; i < row->count; i++) count += sk_csv_cell(row, i).size > 0;
    return count;
}

// Of the rows above the first sample it is the fullest, and of those the last; but a row of units does not displace one
// of names.
static void find_header(sk_sheet *sheet)
{
    sk_csv csv = sheet->data;
    sk_csv_row *row = &sheet->row;
    size_t best = 0;
    while (sk_csv_next(&csv, row)) {
        sk_slice cell = sk_csv_cell(row, sheet->time_column);
        bool timed = likeness_to_time(sheet, row, sheet->time_column), numbered = has_number(sheet, row);
        if (timed && numbered) break;
        bool spoilt = numbered && cell.size && cell.data[0] >= '0' && cell.data[0] <= '9';
        size_t score = 2 * filled_cells(row) - numbered;
        bool units = score == best && score > 4 && row->line == sheet->header.line + 1;
        if (timed || spoilt || score < 3 || score < best || units) continue;
        best = score;
        sheet->header = *row;
        sheet->data = csv;
    }
}

bool sk_sheet_skips(const sk_sheet *sheet, const sk_csv_row *row)
{
    if (row->line == sheet->header.line + 1 && !sk_csv_cell(row, sheet->time_column).size && !has_number(sheet, row))
        return true;
    bool same = row->count == sheet->header.count;
    for (size_t i = 0; same && i < row->count; i++)
        same = sk_slice_equal(sk_csv_cell(row, i), sk_csv_cell(&sheet->header, i));
    return same ||
           (row->cells[0].size && row->cells[0].data[0] == '#' && !likeness_to_time(sheet, row, sheet->time_column));
}

static void find_width(sk_sheet *sheet)
{
    size_t widths[SK_CSV_CELLS_MAX + 2] = {0}, joined = 0, rows = 0;
    sk_written_date date;
    for (sk_csv csv = sheet->data; rows < SAMPLE_ROWS && sk_csv_next(&csv, &sheet->row);) {
        if (!likeness_to_time(sheet, &sheet->row, sheet->time_column)) continue;
        sk_slice next = sk_csv_cell(&sheet->row, sheet->time_column + 1);
        rows++;
        joined +=
            next.size && memchr(next.data, ':', next.size) && read_date(&sheet->row, sheet->time_column, true, &date);
        if (++widths[sheet->row.count] >= widths[sheet->width]) sheet->width = sheet->row.count;
    }
    sheet->clock_follows = joined > rows / 2;
    if (sheet->header.count) sheet->width = sheet->header.count;
}

// ---- Dates and numbers ----

typedef struct date_votes {
    size_t lines[SK_YMD + 1]; // the first that this order cannot read
    size_t against[SK_YMD + 1];
    size_t unclear_line;
    sk_slice unclear;
} date_votes;

static void note_date(const sk_sheet *sheet, const sk_csv_row *row, date_votes *votes)
{
    sk_written_date date;
    if (!read_date(row, sheet->time_column, sheet->clock_follows, &date) || date.is_certain) return;
    for (unsigned order = SK_DMY; order <= SK_YMD; order *= 2) {
        if (!(date.orders & order) && !votes->against[order]++) votes->lines[order] = row->line;
    }
    if (votes->unclear_line || (date.parts[0] == date.parts[1] && !(date.orders & SK_YMD))) return;
    votes->unclear_line = row->line;
    votes->unclear = row->cells[sheet->time_column];
}

static bool choose_order(sk_sheet *sheet, const date_votes *votes, sk_buffer *why)
{
    size_t fitting = 0;
    if (sheet->hints.order) return true;
    for (unsigned order = SK_YMD; order; order /= 2) {
        if (votes->against[order]) continue;
        sheet->hints.order = (enum sk_date_order)order;
        fitting++;
    }
    if (fitting == 1 || !votes->unclear_line) return true;
    if (fitting)
        sk_buffer_printf(why, "line %zu: the date '%.*s' is ambiguous, and no other line shows which part is the day",
                         votes->unclear_line, (int)votes->unclear.size, (const char *)votes->unclear.data);
    else
        sk_buffer_printf(
            why,
            "the dates are ambiguous: line %zu cannot have the day first, and line %zu cannot have the month first",
            votes->lines[SK_DMY], votes->lines[SK_MDY]);
    sk_buffer_printf(why, ": say --dates dmy or --dates mdy%s", votes->against[SK_YMD] ? "" : " or --dates ymd");
    return false;
}

static bool holds_times(const sk_sheet *sheet, size_t column)
{
    return column == sheet->time_column || (sheet->clock_follows && column == sheet->time_column + 1);
}

static void note_numbers(sk_sheet *sheet, const sk_csv_row *row)
{
    for (size_t i = 0; i < row->count && i < sheet->width; i++) {
        sk_column *column = &sheet->columns[i];
        bool differs;
        if (holds_times(sheet, i) || i == sheet->label_column) continue;
        unsigned marks = sk_decimal_marks(row->cells[i], &differs);
        column->numbers += marks != 0;
        column->others += !marks && !sk_is_missing(row->cells[i]);
        if (marks == SK_POINT || marks == SK_COMMA) column->votes[marks]++;
        if (!differs || column->unclear_line) continue;
        column->unclear_line = row->line;
        column->unclear = row->cells[i];
    }
}

static enum sk_decimal_mark winner(const size_t *votes)
{
    return votes[SK_POINT] == votes[SK_COMMA] ? 0 : votes[SK_POINT] > votes[SK_COMMA] ? SK_POINT : SK_COMMA;
}

static bool choose_marks(sk_sheet *sheet, sk_buffer *why)
{
    size_t votes[SK_COMMA + 1] = {0}, valued = 0;
    for (size_t i = 0; i < sheet->width; i++) {
        votes[SK_POINT] += sheet->columns[i].votes[SK_POINT];
        votes[SK_COMMA] += sheet->columns[i].votes[SK_COMMA];
    }
    for (sk_column *column = sheet->columns; column < sheet->columns + sheet->width; column++) {
        if (!column->numbers) continue;
        valued++;
        column->mark = sheet->hints.mark       ? sheet->hints.mark
                       : winner(column->votes) ? winner(column->votes)
                                               : winner(votes);
        if (column->mark) continue;
        column->mark = SK_POINT;
        sk_slice text = column->unclear;
        if (!text.size || (sheet->data.separator == ',' && memchr(text.data, '.', text.size))) continue;
        sk_buffer_printf(
            why,
            "line %zu: the number '%.*s' is ambiguous, and no other line shows which mark is the decimal one: "
            "say --decimal point or --decimal comma",
            column->unclear_line, (int)text.size, (const char *)text.data);
        return false;
    }
    if (!valued)
        sk_buffer_append_text(why, "no column beside the times has a number in a row that fits the header. A number "
                                   "has no unit, and a decimal comma needs another separator or quotes");
    return valued > 0;
}

// ---- The long form: time, sensor, value ----

static bool find_label_column(sk_sheet *sheet, sk_buffer *why)
{
    const char *wanted = sheet->hints.label_column;
    size_t *found = &sheet->label_column;
    char *end = NULL;
    *found = SIZE_MAX;
    if (!wanted || !strcmp(wanted, "none")) return true;
    for (size_t i = sheet->header.count; i--;) {
        if (sk_slice_equal_nocase(sk_csv_cell(&sheet->header, i), wanted)) *found = i;
    }
    if (*found == SIZE_MAX) *found = strtoul(wanted, &end, 10) - 1;
    if (*found < sheet->width && !(end && *end) && !holds_times(sheet, *found)) return true;
    sk_buffer_printf(why, "there is no column '%s' beside the times", wanted);
    return false;
}

static void note_names(sk_sheet *sheet, const sk_csv_row *row, bool same_time)
{
    for (size_t i = 0; i < row->count; i++) {
        sk_column *column = &sheet->columns[i];
        sk_slice cell = row->cells[i];
        if (!cell.size) continue;
        bool is_first = sk_slice_equal(cell, column->first), is_last = sk_slice_equal(cell, column->last);
        if (!column->first.size) column->first = cell;
        else column->differs |= !is_first;
        column->recurs |= is_first || is_last;
        column->splits += same_time && !is_last;
        column->last = cell;
    }
}

// By its last word: "Sensor ID" is one, "Sensor temperature" is not.
static bool is_title_of_names(sk_slice title)
{
    static const char words[][12] = {"id",          "name",   "sensor",   "device",    "channel",  "metric",
                                     "measurement", "field",  "variable", "parameter", "topic",    "tag",
                                     "key",         "series", "station",  "site",      "location", "room",
                                     "host",        "node",   "sensorid", "deviceid"};
    size_t start = title.size;
    while (start && (uint8_t)((title.data[start - 1] | 32) - 'a') < 26) start--;
    sk_slice last = sk_text_after(title, start);
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (sk_slice_equal_nocase(last, words[i])) return true;
    }
    return false;
}

// Read as one series, the rows of several sensors would be mixed, or replace each other.
static bool is_of_one_source(const sk_sheet *sheet, size_t rows, sk_buffer *why)
{
    size_t valued = 0, before = 0;
    for (size_t i = 0; i < sheet->width; i++) valued += sheet->columns[i].mark != 0;
    for (size_t i = 0; !sheet->hints.label_column && i < sheet->width; i++) {
        const sk_column *column = &sheet->columns[i];
        if (holds_times(sheet, i)) continue;
        bool titled = is_title_of_names(sk_csv_cell(&sheet->header, i)), splits = column->splits * 4 >= rows;
        bool numbered = valued > 1 && column->recurs && !column->votes[SK_POINT] && !column->votes[SK_COMMA];
        bool names = column->mark ? numbered && (titled || (splits && !before))
                                  : column->others && (titled || splits || (column->recurs && !before));
        before += column->mark != 0;
        if (!names || !column->differs) continue;
        sk_buffer_printf(why,
                         "column %zu seems to say which sensor a row is from: say --label-column %zu for a series "
                         "each, or --label-column none if all rows are from one",
                         i + 1, i + 1);
        return false;
    }
    return true;
}

bool sk_sheet_survey(sk_sheet *sheet, sk_slice text, sk_buffer *why)
{
    if (!find_separator(sheet, text)) {
        if (sheet->hints.time_column)
            sk_buffer_printf(why, "there is no column '%s' with times", sheet->hints.time_column);
        else sk_buffer_append_text(why, sk_text_trim(text).size ? "no row has a time and a value" : "it is empty");
        sk_buffer_append_text(
            why, ". Cells are separated by commas, semicolons, tabs or bars. A time is a date with its year, or "
                 "counts from 1970; small numbers, such as a spreadsheet's days, need --time-unit");
        return false;
    }
    find_header(sheet);
    find_width(sheet);
    if (sheet->width > SK_CSV_CELLS_MAX) {
        sk_buffer_printf(why, "it has more than %d columns", SK_CSV_CELLS_MAX);
        return false;
    }
    if (!find_label_column(sheet, why)) return false;
    date_votes votes = {0};
    sk_slice day = {0}, clock = {0};
    size_t rows = 0;
    for (sk_csv csv = sheet->data; sk_csv_next(&csv, &sheet->row);) {
        if (sheet->row.count > sheet->width || !likeness_to_time(sheet, &sheet->row, sheet->time_column)) continue;
        note_date(sheet, &sheet->row, &votes);
        note_numbers(sheet, &sheet->row);
        sk_slice own_day = sk_csv_cell(&sheet->row, sheet->time_column);
        sk_slice own_clock = sk_csv_cell(&sheet->row, sheet->time_column + sheet->clock_follows);
        note_names(sheet, &sheet->row, sk_slice_equal(own_day, day) && sk_slice_equal(own_clock, clock));
        day = own_day;
        clock = own_clock;
        rows++;
    }
    return choose_order(sheet, &votes, why) && choose_marks(sheet, why) && is_of_one_source(sheet, rows, why);
}
