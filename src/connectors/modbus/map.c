#include "connectors/modbus/map.h"

#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/text.h"
#include "connectors/modbus/sheet.h"
#include "connectors/modbus/writing.h"
#include "import/sheets/numbers.h"
#include "kit/duration.h"
#include "site/series/format/description.h"

enum map_column {
    NAME,
    ADDRESS,
    HEX_ADDRESS,
    TABLE,
    TYPE,
    ORDER,
    SCALE,
    WRITE,
    INVALID,
    GAIN,
    OFFSET,
    SERIES_TYPE,
    UNIT,
    TITLE,
    HOLD,
    DIVISOR, // this and those behind it are unknown to a legacy map
    EXPONENT,
    VALUE_OFFSET,
    EVERY,
    WRITE_FUNCTION,
    REGISTERS,
    FALLS,
    COLUMNS
};

static const char *const columns[COLUMNS] = {"name point tag parameter",
                                             "address addr registeraddress register",
                                             "hexaddress addresshex",
                                             "table registertype area",
                                             "type datatype format",
                                             "order byteorder wordorder endianness",
                                             "scale factor scalefactor multiplier scaling",
                                             "write",
                                             "invalid",
                                             "gain",
                                             "offset",
                                             "seriestype",
                                             "unit units",
                                             "title description",
                                             "hold",
                                             "divisor divider",
                                             "poweroften",
                                             "valueoffset",
                                             "every",
                                             "writefunction",
                                             "registers",
                                             "falls"};

enum { INVALID_MAX = 8, EXPONENT_MAX = 30 };

typedef struct map_reader {
    sk_modbus_sheet *sheet;
    sk_modbus_map *map;
    const sk_modbus_dialect *dialect;
    enum map_column address;
    bool is_hexadecimal;
    unsigned marks; // the decimal marks that the file's numbers prove
    sk_buffer *why;
} map_reader;

#define WRONG(why, ...) (sk_buffer_printf(why, __VA_ARGS__), false)

static sk_slice cell(const map_reader *job, enum map_column column)
{
    return sk_modbus_sheet_cell(job->sheet, column);
}

// For a column that has several meanings among makers. It refuses a new map; a legacy one goes on, with a doubt.
static bool ask_meaning(const map_reader *job, enum map_column column, const char *question, const char *roles)
{
    sk_slice title = job->sheet->titles[column];
    sk_buffer *out = job->dialect->is_legacy ? &job->map->doubt : job->why;
    if (job->map->doubt.size) return true;
    sk_buffer_printf(out, "the column '%.*s': %s Say --columns", SK_MODBUS_SHOWN(title), question);
    for (sk_slice rest = sk_slice_text(roles), role; sk_text_next_word(&rest, &role);)
        sk_buffer_printf(out, " '%.*s=%.*s'%s", SK_MODBUS_SHOWN(role), SK_MODBUS_SHOWN(title), rest.size ? " or" : "");
    return job->dialect->is_legacy;
}

// ---- Numbers ----

static bool read_digits(sk_slice text, unsigned base, uint64_t *out)
{
    *out = 0;
    for (size_t i = 0; i < text.size; i++) {
        int digit = isdigit(text.data[i]) ? text.data[i] - '0' : tolower(text.data[i]) - 'a' + 10;
        if (!isxdigit(text.data[i]) || digit >= (int)base || __builtin_mul_overflow(*out, base, out) ||
            __builtin_add_overflow(*out, digit, out))
            return false;
    }
    return text.size;
}

// 0x1F or 1Fh.
static bool read_hexadecimal(sk_slice text, uint64_t *out)
{
    if (sk_text_take(&text, "0x") || sk_text_take(&text, "0X")) return read_digits(text, 16, out);
    return text.size && tolower(text.data[text.size - 1]) == 'h' &&
           read_digits(sk_slice_make(text.data, text.size - 1), 16, out);
}

// Also 40,001 and 12.0, as a cell's format leaves them; but 10.000 is two numbers. Nor is 3.1 one: it may mean a bit.
static bool read_whole(sk_slice text, uint64_t *out)
{
    size_t found = 0;
    if (read_digits(text, 10, out)) return true;
    if (memchr(text.data, 'e', text.size) || memchr(text.data, 'E', text.size)) return false; // 1E2 may be hexadecimal
    for (enum sk_decimal_mark mark = SK_POINT; mark <= SK_COMMA; mark++) {
        double value;
        if (!isdigit(text.data[text.size - 1]) || !sk_written_number_read(text, mark, &value) ||
            !(value >= 0 && value <= UINT32_MAX) || value != floor(value))
            continue;
        found += !found || *out != (uint64_t)value;
        *out = (uint64_t)value;
    }
    return found == 1;
}

bool sk_modbus_whole_read(sk_slice text, uint64_t *out)
{
    return text.size && (read_hexadecimal(text, out) || read_whole(text, out));
}

static bool read_number(const map_reader *job, sk_slice text, const char *what, double *out)
{
    bool differs;
    unsigned marks = sk_decimal_marks(text, &differs);
    if (differs && (job->marks == SK_POINT || job->marks == SK_COMMA)) marks = job->marks;
    else if (differs && (job->marks || job->sheet->csv.separator != ',' || memchr(text.data, ',', text.size)))
        return WRONG(job->why, "is the %s %.*s above a thousand, or has it three decimals? Write it without either",
                     what, SK_MODBUS_SHOWN(text));
    if (marks && sk_written_number_read(text, marks == SK_COMMA ? SK_COMMA : SK_POINT, out) && isfinite(*out))
        return true;
    return WRONG(job->why, "the %s '%.*s' is no number", what, SK_MODBUS_SHOWN(text));
}

// A word processor makes one character of three dots.
static bool split_range(sk_slice text, sk_slice ends[2])
{
    for (size_t i = 0; i < text.size; i++) {
        sk_slice rest = sk_text_after(text, i);
        if (!sk_text_take(&rest, "...") && !sk_text_take(&rest, "..") && !sk_text_take(&rest, "…")) continue;
        ends[0] = sk_text_trim(sk_slice_make(text.data, i));
        ends[1] = sk_text_trim(rest);
        return true;
    }
    return false;
}

static void find_marks(map_reader *job)
{
    sk_csv first = job->sheet->csv;
    while (sk_modbus_sheet_next(job->sheet)) {
        sk_slice numbers[5] = {cell(job, SCALE), cell(job, DIVISOR), cell(job, VALUE_OFFSET)};
        sk_slice range = cell(job, WRITE);
        (void)sk_modbus_writing_read(&range, &(sk_modbus_point){0});
        split_range(range, numbers + 3);
        for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
            unsigned marks = sk_decimal_marks(numbers[i], &(bool){0});
            if (marks != (SK_POINT | SK_COMMA)) job->marks |= marks;
        }
    }
    job->sheet->csv = first;
}

// ---- Addresses ----

bool sk_modbus_numbering_read(sk_slice word, enum sk_modbus_numbering *out)
{
    static const char *const names[] = {"", "wire", "one", "manual"};
    for (*out = SK_MODBUS_UNSAID; *out <= SK_MODBUS_MANUAL; ++*out) {
        if (word.size ? sk_slice_equal_nocase(word, names[*out]) : true) return true;
    }
    return false;
}

// Manuals write a digit for the table, and then four or five that count from 1. Returns the table, or 0.
static uint8_t split_manual(uint64_t number, uint64_t *rest)
{
    static const uint8_t tables[] = {SK_MODBUS_COIL, SK_MODBUS_DISCRETE, 0, SK_MODBUS_INPUT, SK_MODBUS_HOLDING};
    uint64_t unit = number >= 100000 ? 100000 : 10000;
    *rest = number % unit;
    return number / unit < sizeof tables ? tables[number / unit] : 0;
}

static bool looks_manual(sk_slice text, uint64_t number, unsigned table)
{
    uint64_t rest;
    unsigned implied = split_manual(number, &rest);
    if (implied == SK_MODBUS_COIL) return table <= SK_MODBUS_COIL && text.size >= 5 && text.data[0] == '0';
    if (!implied || !table) return implied;
    return implied == SK_MODBUS_DISCRETE ? table == implied : !sk_modbus_has_bits(table);
}

static bool ask_for_numbering(sk_slice text, uint64_t number, sk_buffer *why)
{
    uint64_t rest;
    const char *table = sk_modbus_table_name(split_manual(number, &rest));
    sk_buffer_printf(why, "is %.*s the address on the wire, or a manual's number", SK_MODBUS_SHOWN(text));
    if (rest) sk_buffer_printf(why, " for %s %u", table, (unsigned)rest - 1);
    return WRONG(why, "? Say --numbering wire or --numbering manual");
}

bool sk_modbus_address_read(sk_slice text, enum sk_modbus_numbering numbering, sk_modbus_point *point, sk_buffer *why)
{
    uint64_t number;
    if (!text.size) return WRONG(why, "the address is missing");
    bool is_hexadecimal = read_hexadecimal(text, &number);
    if (!is_hexadecimal && !read_whole(text, &number))
        return WRONG(why, "'%.*s' is no address: write digits alone, or 0x before hexadecimal ones",
                     SK_MODBUS_SHOWN(text));
    if (!numbering && !is_hexadecimal && looks_manual(text, number, point->table))
        return ask_for_numbering(text, number, why);
    if (numbering == SK_MODBUS_MANUAL) {
        uint8_t table = is_hexadecimal ? 0 : split_manual(number, &number);
        if (!table || !number || (point->table && point->table != table))
            return WRONG(why,
                         "%.*s is no manual's number for this table: they begin at 00001 (coil), 10001 (discrete), "
                         "30001 (input) and 40001 (holding)",
                         SK_MODBUS_SHOWN(text));
        point->table = table;
    }
    if (!point->table) return WRONG(why, "the table is missing: coil, discrete, holding or input");
    uint64_t first = numbering >= SK_MODBUS_FROM_ONE;
    if (number < first || number - first > UINT16_MAX)
        return WRONG(why, "there is no address %.*s: they go from %u to %u", SK_MODBUS_SHOWN(text), (unsigned)first,
                     (unsigned)first + UINT16_MAX);
    point->address = (uint16_t)(number - first);
    return true;
}

// What the title has in brackets says how its cells are written.
static bool read_address_title(map_reader *job)
{
    const sk_modbus_sheet *sheet = job->sheet;
    job->is_hexadecimal = sheet->is_chosen[HEX_ADDRESS] || sheet->places[ADDRESS] == SIZE_MAX;
    job->address = job->is_hexadecimal ? HEX_ADDRESS : ADDRESS;
    char title[64], folded[SK_MODBUS_WORD_SIZE];
    (void)snprintf(title, sizeof title, "%.*s", SK_MODBUS_SHOWN(sheet->titles[job->address]));
    const char *bracket = strpbrk(title, "([");
    if (!bracket) return true;
    sk_slice note = sk_modbus_fold(sk_slice_make(bracket + 1, strcspn(bracket + 1, ".)]")), folded);
    if (sk_text_is_among(note, "hex hexadecimal h 0x")) job->is_hexadecimal = true;
    else if (!sk_text_is_among(note, "dec decimal dez 0based base0") && !sheet->is_chosen[job->address] &&
             (!job->dialect->numbering || strcasestr(bracket, "hex")))
        return ask_meaning(job, job->address, "is it decimal, and does it need --numbering?", "address hex-address");
    return true;
}

static bool read_address(const map_reader *job, sk_modbus_point *point)
{
    sk_slice text = cell(job, job->address);
    char marked[80];
    uint64_t number;
    if (job->is_hexadecimal && text.size && !read_hexadecimal(text, &number)) {
        (void)snprintf(marked, sizeof marked, "0x%.*s", SK_MODBUS_SHOWN(text));
        job->map->is_modern = true;
        if (!job->dialect->is_legacy) text = sk_slice_text(marked);
        else if (!read_digits(text, 10, &number) || number > 9)
            ask_meaning(job, ADDRESS, "it is read as decimal.", "hex-address");
    }
    return sk_modbus_address_read(text, job->dialect->numbering, point, job->why);
}

// ---- A row ----

// Beyond ASCII, all but the signs of Latin-1 and the dashes and quotes of word processors.
static bool is_of_name(uint32_t letter)
{
    if (letter < 0x80) return isalnum((int)letter) || letter == '_';
    return letter >= 0xc0 && (letter < 0x2000 || letter > 0x206f);
}

// "Voltage L1-N (V)" is Voltage_L1_N_V.
static bool read_name(const map_reader *job, sk_slice text, const char **out)
{
    char name[SK_MODBUS_NAME_MAX + 8];
    size_t size = 0, step;
    bool gap = false;
    for (sk_slice rest = text; rest.size && size <= SK_MODBUS_NAME_MAX; rest = sk_text_after(rest, step)) {
        uint32_t letter = 0;
        step = sk_text_read_character(rest, &letter);
        bool kept = is_of_name(letter) && !sk_text_blank_size(rest);
        if (kept && gap && size) name[size++] = '_';
        if (kept) size = (size_t)((char *)sk_slice_put((uint8_t *)name + size, sk_slice_make(rest.data, step)) - name);
        gap = !kept;
        step += !step;
    }
    if (!size) return WRONG(job->why, "the name is missing");
    if (size > SK_MODBUS_NAME_MAX) return WRONG(job->why, "a name has at most %d bytes", SK_MODBUS_NAME_MAX);
    name[size] = 0;
    *out = (const char *)sk_arena_copy(&job->map->names, sk_slice_make(name, size + 1)).data;
    return true;
}

static bool read_type(const map_reader *job, sk_modbus_point *point)
{
    char folded[SK_MODBUS_WORD_SIZE];
    bool has_bits = sk_modbus_has_bits(point->table);
    sk_slice type = cell(job, TYPE), order = cell(job, ORDER);
    sk_slice word = sk_modbus_fold(has_bits && !type.size ? sk_slice_text("bit") : type, folded);
    if (!sk_modbus_type_read(word, point))
        return WRONG(
            job->why,
            "the type '%.*s' is none of bit, u16, i16, u32, i32, u64, i64, f32, f64, text, and u16.0 to u16.15",
            SK_MODBUS_SHOWN(type));
    bool is_plain_bit = point->form == SK_MODBUS_BIT && !memchr(word.data, '.', word.size);
    if (has_bits && !is_plain_bit)
        return WRONG(job->why, "the table %s has only the type bit", sk_modbus_table_name(point->table));
    if (!has_bits && is_plain_bit) return WRONG(job->why, "which bit of the register? Write u16.0 to u16.15");
    if (point->form == SK_MODBUS_TEXT) {
        uint64_t width;
        if (!sk_modbus_whole_read(cell(job, REGISTERS), &width) || !width || width > SK_MODBUS_REGISTERS_MAX)
            return WRONG(job->why, "a text needs its length, from 1 to 125, in a column registers");
        point->width = (uint8_t)width;
    }
    if (point->address + point->width > UINT16_MAX + 1) return WRONG(job->why, "it ends beyond the last register");
    if (order.size && !has_bits && !sk_modbus_order_read(sk_modbus_fold(order, folded), &point->order))
        return WRONG(job->why, "the order '%.*s' is none of abcd, cdab, badc and dcba", SK_MODBUS_SHOWN(order));
    return true;
}

// To pass over one of these columns would give wrong values.
static bool is_neutral(const map_reader *job, enum map_column column, double neutral)
{
    double value;
    sk_slice text = cell(job, column);
    return !text.size || (sk_written_number_read(text, SK_POINT, &value) && value == neutral);
}

static bool read_invalid(const map_reader *job, sk_modbus_point *point)
{
    uint64_t all[INVALID_MAX], *next = all;
    if (point->form == SK_MODBUS_TEXT) return true;
    for (sk_slice rest = cell(job, INVALID), text; rest.size && sk_text_next(&rest, '|', &text);) {
        double value;
        text = sk_text_trim(text);
        if (point->form == SK_MODBUS_FLOAT && sk_slice_equal_nocase(text, "nan")) continue;
        if (next == all + INVALID_MAX) return WRONG(job->why, "it has over %d invalid values", INVALID_MAX);
        bool is_raw = read_hexadecimal(text, next) || (point->form != SK_MODBUS_FLOAT && read_digits(text, 10, next));
        if (!is_raw && !read_number(job, text, "invalid value", &value))
            return WRONG(job->why, "; put | between several");
        if (is_raw ? *next > UINT64_MAX >> (64 - 16 * point->width) : sk_modbus_encode(point, value, next) != NULL)
            return WRONG(job->why, "its type cannot hold the invalid value %.*s; write its bits, as in 0x8000",
                         SK_MODBUS_SHOWN(text));
        next++;
    }
    point->invalid_count = (uint8_t)(next - all);
    size_t size = point->invalid_count * sizeof *all;
    if (size) point->invalid = memcpy(sk_arena_take(&job->map->names, size), all, size);
    return true;
}

static bool names_a_point(sk_slice text)
{
    return text.size && (isalpha(text.data[0]) || text.data[0] == '_') && !sk_decimal_marks(text, &(bool){0});
}

// Victron's "Scalefactor" divides, SunSpec's is a power of ten, and others multiply. Deye has the scale in the unit.
static bool is_scale_clear(const map_reader *job)
{
    const char *question = "does it multiply or divide, or is it a power of ten?",
               *roles = "scale divisor power-of-ten";
    sk_slice title = job->sheet->titles[SCALE], unit = cell(job, UNIT);
    bool multiplies = job->sheet->is_chosen[SCALE] || !title.size || sk_slice_equal_nocase(title, "scale") ||
                      sk_slice_equal_nocase(title, "multiplier");
    if (!is_neutral(job, GAIN, 1)) return ask_meaning(job, GAIN, question, roles);
    if (!multiplies && !is_neutral(job, SCALE, 1) && !names_a_point(cell(job, SCALE)))
        return ask_meaning(job, SCALE, question, roles);
    if (!is_neutral(job, OFFSET, 0))
        return ask_meaning(job, OFFSET, "is it added to the scaled value?", "value-offset ignore");
    bool has_scale = cell(job, SCALE).size || cell(job, DIVISOR).size || cell(job, EXPONENT).size;
    if (!has_scale && !job->sheet->is_chosen[UNIT] &&
        (sk_text_take(&unit, "0.0") || sk_text_take(&unit, "0.1") || sk_text_take(&unit, "0,") ||
         sk_text_take(&unit, "10")))
        return ask_meaning(job, UNIT, "a factor in it belongs in a column scale. Or is it only a label?", "unit");
    return true;
}

// An empty cell leaves `*out`. `point` is given if the cell may name another.
static bool read_term(const map_reader *job, enum map_column column, const char *what, sk_modbus_point *point,
                      double *out)
{
    sk_slice text = cell(job, column);
    if (point && !point->scaled_by && names_a_point(text)) return read_name(job, text, &point->scaled_by);
    return !text.size || read_number(job, text, what, out);
}

static bool read_scale(const map_reader *job, sk_modbus_point *point)
{
    double scale = 1, divisor = 1, exponent = 0;
    if (point->form == SK_MODBUS_TEXT) return true;
    if (!is_scale_clear(job) || !read_term(job, SCALE, "scale", point, &scale) ||
        !read_term(job, DIVISOR, "divisor", NULL, &divisor) ||
        !read_term(job, EXPONENT, "power of ten", point, &exponent) ||
        !read_term(job, VALUE_OFFSET, "offset", NULL, &point->offset))
        return false;
    if (exponent != floor(exponent) || fabs(exponent) > (double)EXPONENT_MAX)
        return WRONG(job->why, "a power of ten is a whole number from -30 to 30");
    if (divisor == 0) return WRONG(job->why, "a divisor cannot be 0");
    scale = exponent < 0 ? scale / divisor / pow(10, -exponent) : scale / divisor * pow(10, exponent);
    if (!(fabs(scale) >= 1e-30 && fabs(scale) <= 1e30)) return WRONG(job->why, "a scale lies between 1e-30 and 1e30");
    if (fabs(point->offset / scale) > 1e12) return WRONG(job->why, "the offset is too large for the scale");
    if (point->form == SK_MODBUS_BIT && (scale != 1 || point->scaled_by || point->offset != 0))
        return WRONG(job->why, "a bit has no scale");
    sk_modbus_set_scale(point, scale);
    return true;
}

static bool read_period(const map_reader *job, sk_modbus_point *point)
{
    uint64_t every_ms = 0;
    if (!sk_modbus_time_read(cell(job, EVERY), SK_MODBUS_EVERY_MS_MIN, SK_DAY_MS, &every_ms))
        return WRONG(job->why, "every takes a time from 100ms to 1d, such as 10s or 5m");
    point->every_ms = (uint32_t)every_ms;
    return true;
}

static bool read_write_function(const map_reader *job, sk_modbus_point *point)
{
    sk_slice text = cell(job, WRITE_FUNCTION);
    bool is_coil = point->table == SK_MODBUS_COIL;
    uint64_t function;
    if (!point->is_writable) return true;
    if (point->form == SK_MODBUS_TEXT || point->scaled_by)
        return WRONG(job->why, "only a number with a fixed scale can be written");
    if (!text.size) return true;
    if (!sk_modbus_whole_read(text, &function)) function = 0;
    point->write_function = (uint8_t)function;
    return function == (is_coil ? SK_MODBUS_WRITE_COILS : SK_MODBUS_WRITE_REGISTERS) ||
           (function == (is_coil ? SK_MODBUS_WRITE_COIL : SK_MODBUS_WRITE_REGISTER) && point->width == 1) ||
           WRONG(job->why, "the write function is 5 or 15 for a coil, 6 or 16 for a register, and 16 for several");
}

static bool read_range(const map_reader *job, sk_modbus_point *point)
{
    sk_slice text = cell(job, WRITE), ends[2];
    if (!text.size || sk_slice_equal_nocase(text, "no") || sk_slice_equal_nocase(text, "false")) return true;
    if (point->table != SK_MODBUS_COIL && (point->table != SK_MODBUS_HOLDING || point->form == SK_MODBUS_BIT))
        return WRONG(job->why, "only coils and whole holding registers can be written");
    const char *wrong = sk_modbus_writing_read(&text, point);
    if (wrong) return WRONG(job->why, "%s", wrong);
    if (!split_range(text, ends))
        return WRONG(job->why, "write takes the range that is allowed, such as %s",
                     point->form == SK_MODBUS_BIT ? "0..1" : "0..100");
    if (!read_number(job, ends[0], "limit", &point->low) || !read_number(job, ends[1], "limit", &point->high))
        return false;
    if (!strcmp(point->name, "errors")) return WRONG(job->why, "a twin has its own member errors: choose another name");
    point->is_writable = true;
    return point->low <= point->high || WRONG(job->why, "the range %.*s is empty", SK_MODBUS_SHOWN(text));
}

// Makers' maps have columns of these names for other purposes too, so a cell that does not fit is only remarked on.
static bool describe(sk_modbus_map *map, const sk_modbus_point *point, enum sk_description_field field, sk_slice text,
                     sk_description *description)
{
    const char *error = sk_description_check(field, text);
    if (error)
        sk_buffer_printf(&map->remarks, "line %u: '%.*s' is not used, since%s\n", point->line, SK_MODBUS_SHOWN(text),
                         strchr(error, ':') + 1);
    else if (text.size) description->given[field][SK_AUTHOR_WRITER] = text;
    return !error;
}

// Unless the map says otherwise, a counter in an unsigned register wraps at that register's size.
static void read_falls(const map_reader *job, sk_modbus_map *map, sk_modbus_point *point, sk_description *description)
{
    sk_buffer falls = {0}, stored = {0};
    sk_buffer_set(&falls, cell(job, FALLS));
    if (!falls.size && sk_description_type(description) == SK_QUANTITY_COUNTER && point->form == SK_MODBUS_UNSIGNED &&
        point->width <= 2 && !point->scaled_by && point->factor / point->divisor > 0)
        sk_buffer_printf(&falls, "wrap:%.15g", (point->width == 1 ? 0x1p16 : 0x1p32) * point->factor / point->divisor);
    sk_slice text = sk_buffer_slice(&falls);
    if (text.size && describe(map, point, SK_FIELD_FALLS, text, description)) {
        sk_description_write(&stored, description);
        point->with_falls = sk_arena_copy(&map->names, sk_buffer_slice(&stored));
    }
    sk_buffer_deinit(&falls);
    sk_buffer_deinit(&stored);
}

// A bit is a state. A polled value is stored in every round, so none holds longer than its pace unless the map says so.
static void read_description(const map_reader *job, sk_modbus_map *map, sk_modbus_point *point)
{
    _Static_assert(HOLD - SERIES_TYPE == SK_FIELD_HOLD - SK_FIELD_TYPE, "the columns are in the order of the fields");
    sk_description description = {0};
    if (point->form == SK_MODBUS_BIT) description.given[SK_FIELD_TYPE][SK_AUTHOR_WRITER] = sk_slice_text("state");
    for (enum sk_description_field field = 0; field < SK_BASIC_FIELDS; field++)
        (void)describe(map, point, field, cell(job, (enum map_column)(SERIES_TYPE + (int)field)), &description);
    if (sk_description_type(&description) == SK_QUANTITY_STATE && !sk_description_get(&description, SK_FIELD_HOLD).size)
        description.given[SK_FIELD_HOLD][SK_AUTHOR_WRITER] = sk_slice_text("auto");
    sk_buffer stored = {0};
    sk_description_write(&stored, &description);
    if (stored.size) point->description = sk_arena_copy(&map->names, sk_buffer_slice(&stored));
    sk_buffer_deinit(&stored);
    read_falls(job, map, point, &description);
}

static bool read_point(const map_reader *job, sk_modbus_point *point)
{
    char folded[SK_MODBUS_WORD_SIZE];
    sk_slice table = cell(job, TABLE);
    *point = (sk_modbus_point){.line = (uint32_t)job->sheet->row.line, .factor = 1, .divisor = 1};
    if (table.size && !sk_modbus_table_read(sk_modbus_fold(table, folded), &point->table))
        return WRONG(job->why, "the table '%.*s' is none of coil, discrete, holding and input", SK_MODBUS_SHOWN(table));
    // A decimal comma without quotes moves all cells behind it.
    if (job->sheet->row.count > job->sheet->width)
        return WRONG(job->why, "it has more cells than the header; a number with a comma needs quotes");
    return read_name(job, cell(job, NAME), &point->name) && read_address(job, point) && read_type(job, point) &&
           read_invalid(job, point) && read_scale(job, point) && read_range(job, point) &&
           read_write_function(job, point) && read_period(job, point);
}

// ---- The whole ----

static int by_name(const void *first, const void *second)
{
    const sk_modbus_point *a = first, *b = second;
    int order = strcmp(a->name, b->name);
    return order ? order : (a->line > b->line) - (a->line < b->line);
}

static int by_place(const void *first, const void *second)
{
    const sk_modbus_point *a = first, *b = second;
    if (a->table != b->table) return a->table - b->table;
    return a->address != b->address ? a->address - b->address : by_name(a, b);
}

static int has_name(const void *name, const void *point)
{
    return strcmp(name, ((const sk_modbus_point *)point)->name);
}

// The points are in the order of their names.
static bool find_exponent(const sk_modbus_map *map, sk_modbus_point *point, sk_buffer *why)
{
    const sk_modbus_point *found = bsearch(point->scaled_by, map->points, map->count, sizeof *found, has_name);
    if (!found)
        return WRONG(why, "line %u: the scale '%s' is no number, and no point's name", point->line, point->scaled_by);
    int span = found->address > point->address ? found->address + 1 - point->address
                                               : point->address + point->width - found->address;
    point->exponent_address = found->address;
    if (found->form != SK_MODBUS_SIGNED || found->width != 1 || found->scaled_by || found->order & SK_MODBUS_SWAP_BYTES)
        return WRONG(why, "line %u: %s holds a power of ten, so it must be a plain i16", point->line, found->name);
    return (found->table == point->table && span <= SK_MODBUS_REGISTERS_MAX) ||
           WRONG(why, "line %u: %s is too far away to be read in the same request", point->line, found->name);
}

static bool sort_points(sk_modbus_map *map, sk_buffer *why)
{
    if (!map->count) return WRONG(why, "it has no points");
    const sk_modbus_point *points = map->points;
    qsort(map->points, map->count, sizeof *points, by_name);
    for (size_t i = 1; i < map->count; i++) {
        if (!strcmp(points[i - 1].name, points[i].name))
            return WRONG(why, "lines %u and %u both have the name %s", points[i - 1].line, points[i].line,
                         points[i].name);
    }
    for (size_t i = 0; i < map->count; i++) {
        if (points[i].scaled_by && !find_exponent(map, &map->points[i], why)) return false;
    }
    qsort(map->points, map->count, sizeof *points, by_place);
    const sk_modbus_point *last = NULL; // set-point
    for (const sk_modbus_point *point = points; point < points + map->count; point++) {
        if (!point->is_writable) continue;
        if (last && last->table == point->table && last->address + last->width > point->address)
            return WRONG(why, "lines %u and %u both write to address %u", last->line, point->line, point->address);
        last = point;
    }
    map->has_set_points = last;
    return true;
}

static bool is_blank(const map_reader *job, enum map_column column)
{
    return cell(job, column).data == job->sheet->defaults[column].data;
}

static bool read_rows(const map_reader *job, sk_modbus_map *map)
{
    for (size_t room = 0; sk_modbus_sheet_next(job->sheet);) {
        if (is_blank(job, job->address) && is_blank(job, TYPE) && is_blank(job, TABLE)) {
            sk_buffer_printf(&map->remarks, "line %zu has no point, and is passed over\n", job->sheet->row.line);
            continue;
        }
        if (map->count == SK_MODBUS_POINTS_MAX) return WRONG(job->why, "it has over %d points", SK_MODBUS_POINTS_MAX);
        if (map->count == room) map->points = sk_realloc(map->points, (room = 2 * room + 16) * sizeof *map->points);
        size_t size = job->why->size;
        sk_buffer_printf(job->why, "line %zu: ", job->sheet->row.line);
        if (!read_point(job, &map->points[map->count])) return false;
        job->why->size = size;
        read_description(job, map, &map->points[map->count++]);
    }
    return true;
}

bool sk_modbus_map_read(sk_modbus_map *map, sk_slice text, const sk_modbus_dialect *dialect, sk_buffer *why)
{
    size_t size = why->size;
    if (!sk_text_is_utf8(dialect->columns)) return WRONG(why, "--columns is not UTF-8");
    map_reader job = {.map = map, .dialect = dialect, .why = why};
    job.sheet = sk_modbus_sheet_open(text, columns, COLUMNS, dialect->columns, why);
    if (!job.sheet && why->size > size) return false;
    if (!job.sheet)
        return WRONG(why, "it has no header such as name,table,address,type,order,scale,write. For other titles, say "
                          "which is which, as in --columns 'name=Signal,address=Start,table:holding'");
    map->is_modern = dialect->columns.size;
    for (size_t column = DIVISOR; column < COLUMNS; column++) {
        if (dialect->is_legacy) sk_modbus_sheet_drop(job.sheet, column);
        map->is_modern |= column != REGISTERS && job.sheet->titles[column].size;
    }
    const sk_buffer *unknown = &job.sheet->unknown;
    if (unknown->size)
        sk_buffer_printf(&map->remarks, "these columns are not used: %.*s\n", (int)unknown->size,
                         (const char *)unknown->data);
    find_marks(&job);
    bool good = read_address_title(&job) && read_rows(&job, map) && sort_points(map, why);
    sk_modbus_sheet_close(job.sheet);
    return good;
}

void sk_modbus_map_deinit(sk_modbus_map *map)
{
    sk_free(map->points);
    sk_buffer_deinit(&map->remarks);
    sk_buffer_deinit(&map->doubt);
    sk_arena_deinit(&map->names);
    *map = (sk_modbus_map){0};
}

bool sk_modbus_map_gives_samples(const sk_modbus_map *map, sk_slice name)
{
    for (size_t i = 0; i < map->count; i++) {
        if (sk_slice_equal(name, sk_slice_text(map->points[i].name))) return sk_modbus_gives_samples(&map->points[i]);
    }
    return false;
}
