#include "site/series/format/lines.h"

#include <math.h>

#include "base/log.h"
#include "base/words.h"
#include "site/series/format/labels.h"
#include "site/series/format/text.h"

enum { LINE_SIZE_MAX = 64 * 1024, TAGS_MAX = SK_LABELS_MAX - 1, FIELDS_MAX = 1024 };
enum { COMMA = 1, EQUALS = 2, SPACE = 4, END = 8, SPECIAL = 16 };

static const uint64_t year_1971_ms = UINT64_C(365) * 24 * 3600 * 1000;

static const uint8_t kinds[256] = {
    [','] = COMMA, ['='] = EQUALS, [' '] = SPACE, ['\n'] = END, ['\\'] = SPECIAL, ['{'] = SPECIAL, ['}'] = SPECIAL};

typedef struct split_line {
    const uint8_t *at, *end;
    bool plain; // no word so far needs other escapes in a key than it has here
    sk_slice measurement, tag_text;
    size_t tag_count, field_count;
    uint64_t time_ms;
    uint32_t time_ns; // within that millisecond
    bool is_untimed, is_in_1970;
    sk_label tags[TAGS_MAX], fields[FIELDS_MAX];
} split_line;

typedef struct series_note {
    uint32_t stem;    // where the field begins in its key
    uint32_t time_ns; // of its last sample
    uint64_t time_ms;
} series_note;

bool sk_lines_set_precision(sk_line_reader *lines, sk_slice name)
{
    static const struct {
        char name[12];
        uint32_t times, per;
    } units[] = {{"", 1, 1000000},         {"n", 1, 1000000},
                 {"ns", 1, 1000000},       {"u", 1, 1000},
                 {"us", 1, 1000},          {"ms", 1, 1},
                 {"s", 1000, 1},           {"m", 60000, 1},
                 {"h", 3600000, 1},        {"nanosecond", 1, 1000000},
                 {"microsecond", 1, 1000}, {"millisecond", 1, 1},
                 {"second", 1000, 1},      {"auto", 0, 0}};
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        if (!sk_slice_equal(name, sk_slice_text(units[i].name))) continue;
        lines->times = units[i].times;
        lines->per = units[i].per;
        return true;
    }
    return false;
}

bool sk_lines_set_separator(sk_line_reader *lines, sk_slice text)
{
    if (text.size >= sizeof lines->separator) return false;
    for (size_t i = 0; i < text.size; i++) {
        if (strchr("\\{},=", text.data[i])) return false;
        lines->separator[i] = (char)text.data[i];
    }
    lines->separator[text.size] = 0;
    return true;
}

// ---- Splitting a line ----

static bool is_escape(const uint8_t *at, const uint8_t *end)
{
    return *at == '\\' && at + 1 < end && (kinds[at[1]] & (COMMA | EQUALS | SPACE));
}

static inline sk_slice take_word(split_line *in, uint8_t stops)
{
    const uint8_t *first = in->at, *at = first, *end = in->end;
    for (; at < end; at++) {
        uint8_t kind = kinds[*at];
        if (!kind) continue;
        if (kind & (stops | END)) break;
        in->plain = false;
        at += is_escape(at, end);
    }
    in->at = at;
    return sk_slice_make(first, (size_t)(at - first));
}

static bool take_byte(split_line *in, uint8_t byte)
{
    if (in->at == in->end || *in->at != byte) return false;
    in->at++;
    return true;
}

static void skip_blanks(split_line *in)
{
    while (in->at < in->end && (*in->at == ' ' || *in->at == '\t' || *in->at == '\r')) in->at++;
}

// A string may span lines. One without its closing quote is empty, and takes nothing.
static sk_slice take_value(split_line *in)
{
    const uint8_t *first = in->at;
    if (!take_byte(in, '"')) {
        sk_slice word = take_word(in, COMMA | SPACE);
        word.size -= word.size && word.data[word.size - 1] == '\r';
        return word;
    }
    for (const uint8_t *at = in->at; at < in->end; at += *at == '\\' && at + 1 < in->end ? 2 : 1) {
        if (*at != '"') continue;
        if (at + 1 < in->end && !(kinds[at[1]] & (COMMA | SPACE | END)) && at[1] != '\r') break;
        in->at = at + 1;
        return sk_slice_make(first, (size_t)(in->at - first));
    }
    return (sk_slice){0};
}

// Without a unit, a time is in the coarsest that puts it before the year 2128, as in InfluxDB 3.
static void set_time(split_line *in, const sk_line_reader *lines, uint64_t time)
{
    uint64_t times = lines->times, per = lines->per, billions = time / 1000000000;
    if (!per) {
        times = billions < 5 ? 1000 : 1;
        per = billions < 5000 ? 1 : billions < 5000000 ? 1000 : 1000000;
    }
    in->time_ns = (uint32_t)(time % per) * (1000000 / (uint32_t)per);
    if (__builtin_mul_overflow(time / per, times, &in->time_ms)) in->time_ms = UINT64_MAX;
}

static const char *take_time(split_line *in, const sk_line_reader *lines)
{
    skip_blanks(in);
    const uint8_t *first = in->at, *at = first, *end = in->end - first > 19 ? first + 19 : in->end;
    uint64_t time = 0;
    for (; at < end && (uint8_t)(*at - '0') < 10; at++) time = time * 10 + (uint8_t)(*at - '0');
    in->at = at;
    skip_blanks(in);
    if (in->at < in->end && *in->at != '\n')
        return *first == '-' ? "its time is before 1970" : "its time is no whole number of at most 19 digits";
    if (at == first && lines->is_import) return "it has no time";
    in->is_untimed = at == first && lines->keeps_untimed;
    set_time(in, lines, time);
    if (at == first) in->time_ms = lines->now_ms;
    in->is_in_1970 = at != first && in->time_ms < year_1971_ms;
    if (in->is_in_1970 && lines->refuses_1970) return "its time is in 1970: is the unit right?";
    // InfluxDB's own limit, in the year 2262. It catches a precision that is too coarse.
    return in->time_ms > INT64_MAX / 1000000 ? "its time is out of range: is the precision right?" : NULL;
}

// NULL, or what is wrong.
static const char *split(split_line *in, const sk_line_reader *lines)
{
    in->plain = true;
    in->measurement = take_word(in, COMMA | SPACE);
    if (!in->measurement.size) return "it has no measurement";
    const uint8_t *tags = in->at;
    for (in->tag_count = 0; take_byte(in, ','); in->tag_count++) {
        if (in->tag_count == TAGS_MAX) return "it has more than 63 tags";
        sk_label *tag = &in->tags[in->tag_count];
        tag->name = take_word(in, COMMA | SPACE | EQUALS);
        if (!tag->name.size || !take_byte(in, '=')) return "a tag is not name=value";
        tag->value = take_word(in, COMMA | SPACE);
        if (!tag->value.size) return "a tag has no value";
        if (in->tag_count && sk_slice_compare(tag[-1].name, tag->name) >= 0) in->plain = false;
    }
    in->tag_text = in->tag_count ? sk_slice_make(tags + 1, (size_t)(in->at - tags - 1)) : (sk_slice){0};
    skip_blanks(in);
    in->field_count = 0;
    do {
        if (in->field_count == FIELDS_MAX) return "it has more than 1024 fields";
        sk_label *field = &in->fields[in->field_count++];
        field->name = take_word(in, COMMA | SPACE | EQUALS);
        if (!field->name.size || !take_byte(in, '=')) return "a field is not name=value";
        field->value = take_value(in);
        if (!field->value.size) return "a field has no value, or no closing quote";
    } while (take_byte(in, ','));
    return take_time(in, lines);
}

// ---- Its samples ----

static const char *read_integer(sk_slice digits, bool may_be_negative, double *out, bool *is_rounded)
{
    bool negative = may_be_negative && digits.size && digits.data[0] == '-';
    uint64_t number = 0;
    if (digits.size == negative) return "not a number";
    for (size_t i = negative; i < digits.size; i++) {
        if ((uint8_t)(digits.data[i] - '0') > 9) return "not a number";
        if (__builtin_mul_overflow(number, 10, &number) ||
            __builtin_add_overflow(number, digits.data[i] - '0', &number))
            return "an integer has at most 64 bits";
    }
    *is_rounded = number && number >> __builtin_ctzll(number) >> 53;
    *out = negative && number ? -(double)number : (double)number;
    return NULL;
}

static const char *read_value(sk_slice text, double *out, bool *is_rounded)
{
    uint8_t first = text.data[0], last = text.data[text.size - 1];
    if (first == '"') return "a series holds no strings";
    if (last == 'i' || last == 'u')
        return read_integer(sk_slice_make(text.data, text.size - 1), last == 'i', out, is_rounded);
    size_t second = first < '0' ? 2 : 1; // behind a sign and a digit
    if (text.size > second && (text.data[second] | 32) == 'x') return "not a number";
    if (first <= '9') return sk_sample_parse(text, out) && isfinite(*out) ? NULL : "not a number";
    *out = sk_slice_equal_nocase(text, "t") || sk_slice_equal_nocase(text, "true");
    return *out != 0 || sk_slice_equal_nocase(text, "f") || sk_slice_equal_nocase(text, "false") ? NULL
                                                                                                 : "not a number";
}

static sk_slice unescape(sk_slice word, uint8_t **room)
{
    uint8_t *first = *room;
    for (const uint8_t *at = word.data, *end = at + word.size; at < end; at++) {
        at += is_escape(at, end);
        *(*room)++ = *at;
    }
    return sk_slice_make(first, (size_t)(*room - first));
}

static void append_name(sk_buffer *key, const split_line *in, sk_slice word, bool unquotes)
{
    if (in->plain) {
        sk_buffer_append_slice(key, word);
        return;
    }
    for (const uint8_t *at = word.data, *end = at + word.size; at < end; at++) {
        at += is_escape(at, end) || (unquotes && *at == '\\' && at + 1 < end && at[1] == '"');
        sk_key_append_word(key, sk_slice_make(at, 1));
    }
}

// Makes tag_text what stands between a key's braces. False: a tag is there twice.
static bool respell_tags(split_line *in, sk_intake *intake)
{
    sk_buffer_clear(&intake->key);
    sk_buffer_clear(&intake->labels);
    uint8_t *room = sk_buffer_reserve(&intake->key, in->tag_text.size + 1);
    for (sk_label *tag = in->tags; tag < in->tags + in->tag_count; tag++) {
        tag->name = unescape(tag->name, &room);
        tag->value = unescape(tag->value, &room);
    }
    if (!sk_labels_sort(in->tags, in->tag_count)) return false;
    for (size_t i = 0; i < in->tag_count; i++) {
        if (i) sk_buffer_append_byte(&intake->labels, ',');
        sk_key_append_word(&intake->labels, in->tags[i].name);
        sk_buffer_append_byte(&intake->labels, '=');
        sk_key_append_word(&intake->labels, in->tags[i].value);
    }
    in->tag_text = sk_buffer_slice(&intake->labels);
    return true;
}

typedef uint32_t find_series(sk_batcher *batcher, sk_slice key, size_t origin);

// Adds a sample of intake->key. False: another measurement has that key, as a stem of another size shows.
static bool add_sample(sk_line_reader *lines, sk_intake *intake, series_note note, double value, find_series *find)
{
    if (!sk_batcher_memory(&intake->batcher)) sk_buffer_clear(&intake->notes);
    uint32_t series = find(&intake->batcher, sk_buffer_slice(&intake->key), intake->origin);
    if (series * sizeof note == intake->notes.size) sk_buffer_append(&intake->notes, &note, sizeof note);
    series_note *last = (series_note *)(void *)intake->notes.data + series;
    if (last->stem != note.stem) return false;
    if (last->time_ms == note.time_ms && last->time_ns != note.time_ns && !lines->collapsed++)
        sk_log_escape(lines->collapsed_key, sizeof lines->collapsed_key, sk_buffer_slice(&intake->key));
    *last = note;
    sk_batcher_add(&intake->batcher, series, (sk_sample){note.time_ms, value});
    return true;
}

// Returns the size of the keys that it made.
static size_t store(const split_line *in, sk_line_reader *lines, sk_intake *intake)
{
    find_series *find = in->is_untimed                    ? sk_batcher_untimed_series
                        : in->time_ms < lines->history_ms ? sk_batcher_history_series
                                                          : sk_batcher_series;
    lines->in_1970 += in->is_in_1970;
    sk_buffer *key = &intake->key;
    sk_buffer_clear(key);
    append_name(key, in, in->measurement, false);
    if (lines->separator[0]) sk_buffer_append_text(key, lines->separator);
    else sk_buffer_append_byte(key, '_');
    size_t stem = key->size, made = 0;
    for (const sk_label *field = in->fields; field < in->fields + in->field_count; field++) {
        bool is_string = field->value.data[0] == '"';
        lines->strings += is_string;
        if (is_string && lines->passes_strings) continue;
        double value = 0;
        bool is_rounded = false;
        const char *why = read_value(field->value, &value, &is_rounded);
        if (stem + field->name.size + in->tag_text.size > SK_INTAKE_KEY_MAX) why = "its key would exceed 8 KiB";
        if (why) {
            sk_intake_complain(intake, intake->origin, field->name, sk_slice_text(why));
            continue;
        }
        lines->rounded += is_rounded;
        key->size = stem;
        append_name(key, in, field->name, lines->is_import);
        if (in->tag_count) {
            uint8_t *room = sk_buffer_reserve(key, in->tag_text.size + 2);
            room[0] = '{';
            memcpy(room + 1, in->tag_text.data, in->tag_text.size);
            room[in->tag_text.size + 1] = '}';
            key->size += in->tag_text.size + 2;
        }
        if (!add_sample(lines, intake, (series_note){(uint32_t)stem, in->time_ns, in->time_ms}, value, find))
            sk_intake_complain(
                intake, intake->origin, field->name,
                sk_slice_text("another measurement's field has the same key: add separator=: to the address"));
        made += key->size;
    }
    return made;
}

// Returns the work, in bytes.
static size_t read_line(sk_line_reader *lines, sk_intake *intake, split_line *in)
{
    const uint8_t *first = lines->rest.data, *end = first + lines->rest.size;
    size_t work = 0;
    in->at = first;
    in->end = lines->rest.size > LINE_SIZE_MAX ? first + LINE_SIZE_MAX : end;
    intake->origin++;
    skip_blanks(in);
    if (in->at < end && *in->at != '\n' && *in->at != '#') {
        const char *why = split(in, lines);
        if (in->at == in->end && in->end != end) why = "it is longer than 64 KiB";
        if (!why && !in->plain && !respell_tags(in, intake)) why = "a tag is there twice";
        if (lines->discards) work = 0;
        else if (why) sk_intake_complain(intake, intake->origin, (sk_slice){0}, sk_slice_text(why));
        else work = store(in, lines, intake);
    }
    const uint8_t *last = memchr(first, '\n', lines->rest.size);
    for (; last && last < in->at; intake->origin++)
        last = memchr(last + 1, '\n', (size_t)(end - last - 1)); // in strings
    size_t size = last ? (size_t)(last + 1 - first) : lines->rest.size;
    lines->rest = sk_text_after(lines->rest, size);
    return size + work / 4;
}

void sk_lines_read_one(sk_line_reader *lines, sk_intake *intake)
{
    split_line in;
    read_line(lines, intake, &in);
}

bool sk_lines_read(sk_line_reader *lines, sk_intake *intake)
{
    split_line in;
    if (!intake->origin && sk_text_begins(lines->rest, sk_slice_text("\xef\xbb\xbf")))
        lines->rest = sk_text_after(lines->rest, 3);
    for (size_t work = 0; lines->rest.size && work < SK_INTAKE_SLICE && !sk_batcher_is_full(&intake->batcher);)
        work += read_line(lines, intake, &in);
    return lines->rest.size > 0;
}
