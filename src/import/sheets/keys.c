#include "import/sheets/keys.h"

#include <math.h>
#include <stdlib.h>
#include <strings.h>

#include "base/assert.h"
#include "base/text.h"
#include "import/sheets/layout.h"
#include "site/series/format/batcher.h"
#include "site/series/format/labels.h"

static bool is_letter(uint8_t byte)
{
    return byte >= 0x80 || (byte >= '0' && byte <= '9') || (uint8_t)((byte | 32) - 'a') < 26;
}

// Names differ by case and blanks from one copy of a file to the next, so those do not count.
static void append_column_name(const sk_sheet *sheet, size_t column, sk_buffer *key)
{
    sk_buffer name = {0};
    size_t stem = key->size;
    bool gap = true;
    sk_csv_append_plain(&name, sk_csv_cell(&sheet->header, column));
    for (sk_slice rest = sk_buffer_slice(&name); rest.size;) {
        uint8_t byte = rest.data[0];
        size_t blank = sk_text_blank_size(rest);
        bool letter = !blank && is_letter(byte);
        if (letter && gap) sk_buffer_append_byte(key, '_');
        if (letter) sk_buffer_append_byte(key, byte >= 'A' && byte <= 'Z' ? byte | 32 : byte);
        gap = !letter;
        rest = sk_text_after(rest, blank ? blank : 1);
    }
    if (key->size == stem) sk_buffer_printf(key, "_%zu", column + 1);
    sk_buffer_deinit(&name);
}

static bool is_switch(const sk_column *column)
{
    return column->numbers && column->switches == column->numbers;
}

// An empty column counts, so that a day on which a sensor was silent does not rename the others. A column of on and off
// renames no column of numbers.
static bool is_alone(const sk_sheet *sheet, size_t at)
{
    for (size_t i = 0; i < sheet->width; i++) {
        const sk_column *other = &sheet->columns[i];
        if (i == at || other->role != SK_COLUMN_VALUES || (is_switch(other) && !is_switch(&sheet->columns[at])))
            continue;
        if (other->mark || (!other->others && sk_csv_cell(&sheet->header, i).size)) return false;
    }
    return true;
}

// Its title, up to a unit in brackets.
static sk_slice quantity_of(const sk_sheet *sheet, size_t column)
{
    sk_slice title = sk_csv_cell(&sheet->header, column);
    size_t size = 0;
    while (size < title.size && title.data[size] != '(' && title.data[size] != '[') size++;
    return sk_text_trim(sk_slice_make(title.data, size));
}

static bool next_word(sk_slice *text, sk_slice *word)
{
    while (text->size && !is_letter(text->data[0])) *text = sk_text_after(*text, 1);
    *word = sk_slice_make(text->data, 0);
    while (word->size < text->size && is_letter(text->data[word->size])) word->size++;
    *text = sk_text_after(*text, word->size);
    return word->size > 0;
}

// One may be short for the other, as temp is.
static bool has_word(sk_slice title, sk_slice wanted)
{
    enum { ABBREVIATION_MIN = 4 };
    for (sk_slice word; next_word(&title, &word);) {
        size_t shared = word.size < wanted.size ? word.size : wanted.size;
        if ((word.size == wanted.size || shared >= ABBREVIATION_MIN) &&
            !strncasecmp((const char *)word.data, (const char *)wanted.data, shared))
            return true;
    }
    return false;
}

static bool has_all_words(sk_slice text, sk_slice wanted)
{
    for (sk_slice word; next_word(&wanted, &word);) {
        if (!has_word(text, word)) return false;
    }
    return true;
}

// What a title has of the name that the user has given.
typedef struct likeness {
    bool has_end;   // the name's last word, which mostly says what is measured
    bool has_more;  // a word of the name that the other title lacks
    bool is_within; // the name has all of its words
} likeness;

static likeness likeness_of(sk_slice title, sk_slice other, sk_slice name)
{
    likeness found = {.is_within = has_all_words(name, title)};
    for (sk_slice word; next_word(&name, &word);) {
        found.has_end = has_word(title, word);
        found.has_more |= found.has_end && !has_word(other, word);
    }
    return found;
}

// What a sensor tells of itself beside its reading, unless the name asks for just that.
static bool is_upkeep(sk_slice title, sk_slice name)
{
    for (sk_slice words = sk_slice_text("battery signal RSSI LQI linkquality"), word; next_word(&words, &word);) {
        if (has_word(title, word)) return !has_word(name, word);
    }
    return false;
}

// Whether the user's name fits the other column better. A word of the name is too little for text, since a Pump of on
// and off stands beside the Power of heat_pump. It needs the very name, or numbers that are only a sensor's upkeep.
static bool is_named_rather(const sk_sheet *sheet, size_t own, size_t other)
{
    sk_slice name = sheet->hints.name, own_title = quantity_of(sheet, own), title = quantity_of(sheet, other);
    likeness ours = likeness_of(own_title, title, name), theirs = likeness_of(title, own_title, name);
    bool is_text = !sk_column_has_units(&sheet->columns[other]);
    bool is_remark = is_text && !(theirs.is_within && (has_all_words(title, name) || is_upkeep(own_title, name)));
    if (!theirs.has_end || is_remark) return false;
    if (ours.has_more) return !is_text && theirs.is_within && !ours.has_end; // battery_voltage means Voltage
    return theirs.has_more || (theirs.is_within && !ours.is_within);
}

// Whether at least half of its steps are of one. Rows may have been deleted, or the newest may come first.
static bool counts_rows(sk_sheet *sheet, size_t at)
{
    size_t steps = 0, ones = 0;
    double before = NAN, value;
    for (sk_csv rows = sheet->data; sk_csv_next(&rows, &sheet->row);) {
        if (!sk_written_number_read(sk_csv_cell(&sheet->row, at), sheet->columns[at].mark, &value)) continue;
        if (!isnan(before)) steps++;
        ones += fabs(value - before) == 1;
        before = value;
    }
    return ones * 2 >= steps;
}

// The title tells, since a filtered file skips numbers. But a meter with a remark beside it may have the title Index.
static bool has_only_row_numbers(sk_sheet *sheet, size_t at, const sk_column *other)
{
    for (size_t i = 0; i < sheet->width; i++) {
        if (i != at && sheet->columns[i].mark && !is_switch(&sheet->columns[i])) return false;
    }
    sk_slice title = sk_text_trim(sk_csv_cell(&sheet->header, at));
    if (sk_text_is_among(title, "Index index")) return sk_column_has_units(other) || counts_rows(sheet, at);
    return sk_text_is_among(title, "# No No. NO. no. Nr Nr. nr Row row Record record");
}

// Why the user may mean the other column, and not this one of numbers; or NULL.
static const char *rivalry(sk_sheet *sheet, size_t own, size_t other)
{
    const sk_column *column = &sheet->columns[other];
    if (other == own || column->role != SK_COLUMN_VALUES) return NULL;
    bool is_named = is_alone(sheet, own) && is_named_rather(sheet, own, other);
    if (column->mark) return is_named ? "has the name that you gave" : NULL;
    if (!column->others || !(is_named || has_only_row_numbers(sheet, own, column))) return NULL;
    return sk_column_has_units(column) ? "has a unit in its cells, which you must remove to import it"
                                       : "has text instead of numbers";
}

static bool has_no_rival(sk_sheet *sheet, size_t own, sk_buffer *why)
{
    for (size_t i = 0; i < sheet->width; i++) {
        const char *cause = rivalry(sheet, own, i);
        if (!cause) continue;
        sk_slice title = sk_csv_cell(&sheet->header, own), other = sk_csv_cell(&sheet->header, i);
        sk_buffer_printf(why, "column %zu '%.*s' %s. If you mean column %zu '%.*s', say --value-column %zu", i + 1,
                         (int)other.size, other.size ? (const char *)other.data : "", cause, own + 1, (int)title.size,
                         title.size ? (const char *)title.data : "", own + 1);
        if (sheet->columns[i].mark) sk_buffer_printf(why, ", or else --value-column %zu", i + 1);
        return false;
    }
    return true;
}

static bool keep_only(sk_sheet *sheet, const char *word, sk_buffer *why)
{
    size_t chosen = sk_layout_chosen_column(sheet, sk_slice_text(word));
    if (chosen >= sheet->width || !sheet->columns[chosen].mark) {
        sk_buffer_printf(why, "there is no column '%s' with numbers. A number has no unit", word);
        return false;
    }
    for (size_t i = 0; i < sheet->width; i++) {
        if (i != chosen && sheet->columns[i].role == SK_COLUMN_VALUES)
            sheet->columns[i] = (sk_column){.role = SK_COLUMN_IGNORED};
    }
    return true;
}

bool sk_sheet_choose_column(sk_sheet *sheet, sk_buffer *why)
{
    if (sheet->hints.value_column) return keep_only(sheet, sheet->hints.value_column, why);
    for (size_t i = 0; !sheet->is_influx && i < sheet->width; i++) {
        if (sheet->columns[i].mark && !has_no_rival(sheet, i, why)) return false;
    }
    return true;
}

// As line protocol names them: the measurement, unless the key is that already, and the field.
static void append_influx_name(const sk_sheet *sheet, sk_slice name, const sk_csv_row *row, sk_buffer *out)
{
    static const char titles[][16] = {"_measurement", "_field"};
    sk_buffer plain = {0};
    for (size_t i = 0; i < sizeof titles / sizeof *titles; i++) {
        size_t column = sk_layout_column(sheet, sk_slice_text(titles[i]));
        if (column >= sheet->width || sheet->columns[column].role != SK_COLUMN_NAME) continue;
        sk_buffer_clear(&plain);
        sk_csv_append_plain(&plain, sk_csv_cell(row, column));
        if (!plain.size || (i == 0 && sk_slice_equal(sk_buffer_slice(&plain), name))) continue;
        sk_buffer_append_byte(out, '_');
        sk_key_append_word(out, sk_buffer_slice(&plain));
    }
    sk_buffer_deinit(&plain);
}

static void add_row_labels(const sk_sheet *sheet, const sk_csv_row *row, sk_buffer *labels)
{
    sk_buffer title = {0}, value = {0};
    for (size_t i = 0, untitled = 0; i < sheet->width; i++) {
        if (sheet->columns[i].role != SK_COLUMN_LABEL) continue;
        sk_buffer_clear(&title);
        sk_buffer_clear(&value);
        if (!sk_csv_cell(&sheet->header, i).size && !untitled++) sk_buffer_append_text(&title, "_sensor");
        else if (!sheet->is_influx) append_column_name(sheet, i, &title);
        else sk_csv_append_plain(&title, sk_csv_cell(&sheet->header, i));
        sk_csv_append_plain(&value, sk_csv_cell(row, i));
        sk_slice name = sk_text_after(sk_buffer_slice(&title), title.size && !sheet->is_influx);
        if (value.size) sk_labels_add(labels, name, sk_buffer_slice(&value));
    }
    sk_buffer_deinit(&title);
    sk_buffer_deinit(&value);
}

typedef struct label_pair {
    sk_slice name, value;
} label_pair;

static int compare_pairs(const void *left, const void *right)
{
    return sk_slice_compare(((const label_pair *)left)->name, ((const label_pair *)right)->name);
}

static void append_pair(sk_buffer *out, bool is_first, label_pair one)
{
    sk_buffer_append_byte(out, is_first ? '{' : ',');
    sk_key_append_word(out, one.name);
    sk_buffer_append_byte(out, '=');
    sk_key_append_word(out, one.value);
}

// The user's labels keep their order. The row's go between them, so that all are sorted if the user's were.
static void append_labels(sk_slice given, sk_slice of_row, sk_buffer *out)
{
    sk_buffer list = {0};
    size_t stem = out->size;
    for (label_pair one; sk_labels_next(&of_row, &one.name, &one.value);) sk_buffer_append(&list, &one, sizeof one);
    SK_ASSERT(list.data);
    size_t count = list.size / sizeof(label_pair);
    label_pair *own = (label_pair *)(void *)list.data, *end = own + count;
    qsort(own, count, sizeof *own, compare_pairs);
    for (label_pair one; sk_labels_next(&given, &one.name, &one.value);) {
        while (own < end && compare_pairs(own, &one) <= 0) append_pair(out, out->size == stem, *own++);
        append_pair(out, out->size == stem, one);
    }
    while (own < end) append_pair(out, out->size == stem, *own++);
    sk_buffer_append_byte(out, '}');
    sk_buffer_deinit(&list);
}

static bool read_labels(sk_slice key, sk_buffer *labels)
{
    return sk_labels_of_key(key, labels) && !sk_labels_check(sk_buffer_slice(labels));
}

sk_slice sk_key_name(sk_slice key)
{
    const uint8_t *brace = key.size ? memchr(key.data, '{', key.size) : NULL;
    return sk_slice_make(key.data, brace ? (size_t)(brace - key.data) : key.size);
}

bool sk_key_has_labels(sk_slice key)
{
    sk_buffer labels = {0};
    bool has = read_labels(key, &labels);
    sk_buffer_deinit(&labels);
    return has;
}

void sk_sheet_key(const sk_sheet *sheet, sk_slice key, size_t column, const sk_csv_row *row, sk_buffer *out)
{
    sk_slice name = sk_key_name(key);
    sk_buffer given = {0}, of_row = {0};
    sk_buffer_append_slice(out, name);
    if (row) append_influx_name(sheet, name, row, out);
    bool is_field = sheet->is_influx && !sk_slice_equal_nocase(sk_csv_cell(&sheet->header, column), "_value");
    if (is_field || !is_alone(sheet, column)) append_column_name(sheet, column, out);
    for (size_t i = 0; i < sheet->columns[column].suffixes; i++) sk_buffer_printf(out, "_%zu", column + 1);
    if (row) add_row_labels(sheet, row, &of_row);
    bool spells_labels = read_labels(key, &given);
    sk_slice pairs = spells_labels ? sk_buffer_slice(&given) : (sk_slice){0};
    sk_labels_next(&pairs, &(sk_slice){0}, &(sk_slice){0}); // __name__
    if (!of_row.size || !spells_labels) sk_buffer_append_slice(out, sk_text_after(key, name.size));
    if (of_row.size) append_labels(pairs, sk_buffer_slice(&of_row), out);
    sk_buffer_deinit(&given);
    sk_buffer_deinit(&of_row);
}
