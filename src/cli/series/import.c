// skein series import KEY FILE
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "cli/series/series.h"
#include "cli/series/sheet.h"
#include "client/text_file.h"
#include "redis/series/batcher.h"
#include "redis/series/labels.h"

enum { FILE_SIZE_MAX = 1 << 30, PROBLEMS_SHOWN = 100, CELL_SHOWN = 60, PENDING_MAX = 256 * 1024 };

typedef struct target {
    sk_buffer name, key, batch; // the key is the name, and then the labels
    size_t count;               // in the batch
    uint64_t before;
} target;

typedef struct stamp {
    int64_t ms;
    size_t line;
} stamp;

// A row of a file in the long form.
typedef struct labelled {
    sk_slice label;
    sk_csv place;
} labelled;

typedef struct import {
    sk_series_session *session;
    const char *path;
    bool labels_in_key;
    size_t problems, series, pending, repeats;
    uint64_t stored;
    int64_t last_ms;
    sk_buffer stamps; // of the series under way
    sk_sheet sheet;
    target targets[SK_CSV_CELLS_MAX];
} import;

// The file's text could steer a terminal.
static void print_cell(sk_slice cell)
{
    fputc('\'', stderr);
    for (size_t i = 0; i < cell.size && i < CELL_SHOWN; i++) fputc(cell.data[i] < ' ' ? '?' : cell.data[i], stderr);
    fputc('\'', stderr);
}

static void complain(import *job, size_t line, sk_slice cell, const char *what)
{
    if (++job->problems > PROBLEMS_SHOWN) return;
    fprintf(stderr, "%s: line %zu: ", job->path, line);
    print_cell(cell);
    fprintf(stderr, " %s\n", what);
}

// The place of `word` among `words`, from 1; 0 if there is no word; -1 if it is another.
static int choose(const char *word, const char *words)
{
    int place = 1;
    for (sk_slice rest = sk_slice_text(words), one; word && sk_text_next(&rest, ' ', &one); place++) {
        if (sk_slice_equal_nocase(one, word)) return place;
    }
    return word ? -1 : 0;
}

static int read_hints(const sk_arguments *arguments, sk_sheet_hints *hints)
{
    static const double units_ms[] = {0, 1000, 1, 1e-3, 1e-6, 86400000};
    int order = choose(sk_cli_value(arguments, "--dates"), "dmy mdy ymd");
    int mark = choose(sk_cli_value(arguments, "--decimal"), "point comma");
    int unit = choose(sk_cli_value(arguments, "--time-unit"), "s ms us ns days");
    if (order < 0) return sk_cli_usage(arguments->verb, "--dates takes dmy, mdy or ymd");
    if (mark < 0) return sk_cli_usage(arguments->verb, "--decimal takes point or comma");
    if (unit < 0) return sk_cli_usage(arguments->verb, "--time-unit takes s, ms, us, ns or days");
    *hints = (sk_sheet_hints){sk_cli_value(arguments, "--time-column"),
                              sk_cli_value(arguments, "--label-column"),
                              (enum sk_date_order)(1 << order >> 1),
                              (enum sk_decimal_mark)mark,
                              units_ms[unit],
                              unit == 5};
    return 0;
}

// ---- Keys ----

// Names differ by case and blanks from one copy of a file to the next, so those do not count.
static void append_column_name(const import *job, size_t column, sk_buffer *key)
{
    sk_buffer name = {0};
    size_t stem = key->size;
    bool gap = true;
    sk_csv_append_plain(&name, sk_csv_cell(&job->sheet.header, column));
    for (sk_slice rest = sk_buffer_slice(&name); rest.size;) {
        uint8_t byte = rest.data[0];
        size_t blank = sk_text_blank_size(rest);
        bool letter = !blank && (byte >= 0x80 || (byte >= '0' && byte <= '9') || (uint8_t)((byte | 32) - 'a') < 26);
        if (letter && gap) sk_buffer_append_byte(key, '_');
        if (letter) sk_buffer_append_byte(key, byte >= 'A' && byte <= 'Z' ? byte | 32 : byte);
        gap = !letter;
        rest = sk_text_after(rest, blank ? blank : 1);
    }
    if (key->size == stem) sk_buffer_printf(key, "_%zu", column + 1);
    sk_buffer_deinit(&name);
}

static bool name_targets(import *job, const char *key)
{
    const sk_sheet *sheet = &job->sheet;
    size_t named = 0, stem = strcspn(key, "{");
    for (size_t i = 0; i < sheet->width; i++) {
        const sk_column *column = &sheet->columns[i];
        if (i == sheet->label_column) continue;
        // An empty column counts, so that a day on which a sensor was silent does not rename the others.
        named += column->mark || (!column->others && sk_csv_cell(&sheet->header, i).size && i != sheet->time_column &&
                                  !(sheet->clock_follows && i == sheet->time_column + 1));
        if (column->mark || !column->others) continue;
        fprintf(stderr, "%s: column %zu ", job->path, i + 1);
        print_cell(sk_csv_cell(&sheet->header, i));
        fputs(" has no numbers, and is left out\n", stderr);
    }
    for (size_t i = 0; i < sheet->width; i++) {
        sk_buffer *made = &job->targets[i].name;
        if (!sheet->columns[i].mark) continue;
        sk_buffer_append(made, key, stem);
        if (named > 1) append_column_name(job, i, made);
        for (size_t other = 0; other < i; other++) {
            if (!made->size || !sk_slice_equal(sk_buffer_slice(made), sk_buffer_slice(&job->targets[other].name)))
                continue;
            fprintf(stderr, "%s: columns %zu and %zu have the same name: rename one\n", job->path, other + 1, i + 1);
            return false;
        }
    }
    return true;
}

// Appends `{...}` with the pairs of the user's key and the label column's, sorted as the other ways in sort them.
static void append_labels_with(const import *job, sk_slice pairs, sk_slice cell, sk_buffer *out)
{
    sk_buffer title = {0}, own = {0};
    append_column_name(job, job->sheet.label_column, &title);
    sk_csv_append_plain(&own, cell);
    bool is_titled = sk_csv_cell(&job->sheet.header, job->sheet.label_column).size;
    sk_slice own_name = is_titled ? sk_text_after(sk_buffer_slice(&title), 1) : sk_slice_text("sensor"), name, value;
    bool placed = false;
    for (uint8_t before = '{'; pairs.size || !placed; before = ',') {
        sk_slice rest = pairs;
        if (sk_labels_next(&rest, &name, &value) && (placed || sk_slice_compare(name, own_name) < 0)) {
            pairs = rest;
        } else {
            name = own_name;
            value = sk_buffer_slice(&own);
            placed = true;
        }
        sk_buffer_append_byte(out, before);
        sk_key_append_word(out, name);
        sk_buffer_append_byte(out, '=');
        sk_key_append_word(out, value);
    }
    sk_buffer_append_byte(out, '}');
    sk_buffer_deinit(&title);
    sk_buffer_deinit(&own);
}

// `cell`: of the label column; empty if there is none.
static void begin_series(import *job, sk_slice cell)
{
    const char *key = job->session->arguments->list[1];
    sk_buffer labels = {0}, end = {0};
    job->labels_in_key = sk_labels_of_key(sk_slice_text(key), &labels) && !sk_labels_check(sk_buffer_slice(&labels));
    sk_slice pairs = job->labels_in_key ? sk_buffer_slice(&labels) : (sk_slice){0};
    sk_labels_next(&pairs, &(sk_slice){0}, &(sk_slice){0}); // __name__
    if (!cell.size || !job->labels_in_key) sk_buffer_append_text(&end, key + strcspn(key, "{"));
    if (cell.size) append_labels_with(job, pairs, cell, &end);
    for (size_t i = 0; i < job->sheet.width; i++) {
        target *to = &job->targets[i];
        if (!job->sheet.columns[i].mark) continue;
        sk_buffer_clear(&to->key);
        sk_buffer_append_slice(&to->key, sk_buffer_slice(&to->name));
        sk_buffer_append_slice(&to->key, sk_buffer_slice(&end));
        job->series++;
    }
    job->last_ms = -1;
    sk_buffer_deinit(&labels);
    sk_buffer_deinit(&end);
}

// ---- Samples ----

static int send_batch(import *job, target *to)
{
    const sk_resp_value *reply;
    sk_slice argv[] = {sk_slice_text("TS.INGEST"), sk_buffer_slice(&to->key), sk_buffer_slice(&to->batch)};
    int code = to->count ? sk_series_call(job->session, 3, argv, &reply) : 0;
    if (code || !to->count) return code;
    job->stored += (uint64_t)sk_resp_item(reply, 0)->integer;
    if (reply->count >= 4) {
        job->problems++;
        fprintf(stderr, "%s: %lld samples up to line %zu were refused: %.*s\n", job->path,
                (long long)reply->items[2].integer, job->sheet.row.line, (int)reply->items[3].text.size,
                (const char *)reply->items[3].text.data);
    }
    job->pending -= to->count;
    to->count = 0;
    to->before = 0;
    sk_buffer_deinit(&to->batch);
    return 0;
}

static int take_values(import *job, const sk_csv_row *row, uint64_t ms)
{
    int code = 0;
    for (size_t i = 0; !code && i < row->count; i++) {
        target *to = &job->targets[i];
        sk_sample sample = {.time = ms};
        enum sk_decimal_mark mark = job->sheet.columns[i].mark;
        if (!mark) continue;
        if (!sk_written_number_read(row->cells[i], mark, &sample.value)) {
            bool other_mark = sk_decimal_marks(row->cells[i], &(bool){0});
            if (!sk_is_missing(row->cells[i]))
                complain(job, row->line, row->cells[i],
                         other_mark ? "has another decimal mark than its column" : "is no number");
            continue;
        }
        if (!to->count++) sk_batch_begin(&to->batch, &(sk_batch_head){.labels_in_key = job->labels_in_key});
        sk_batch_add(&to->batch, to->before, sample);
        to->before = ms;
        if (++job->pending > PENDING_MAX || to->count == SK_INGEST_SAMPLES) code = send_batch(job, to);
    }
    return code;
}

static int compare_stamps(const void *left, const void *right)
{
    const stamp *a = left, *b = right;
    return a->ms != b->ms ? (a->ms > b->ms) - (a->ms < b->ms) : (a->line > b->line) - (a->line < b->line);
}

static int end_series(import *job, int code)
{
    for (size_t i = 0; !code && i < job->sheet.width; i++) code = send_batch(job, &job->targets[i]);
    stamp *stamps = (stamp *)(void *)job->stamps.data;
    size_t count = job->stamps.size / sizeof *stamps;
    if (count) qsort(stamps, count, sizeof *stamps, compare_stamps);
    for (size_t i = 1; i < count; i++) {
        if (stamps[i].ms == stamps[i - 1].ms && ++job->repeats <= PROBLEMS_SHOWN)
            fprintf(stderr, "%s: line %zu: has the time of line %zu, and replaces it\n", job->path, stamps[i].line,
                    stamps[i - 1].line);
    }
    sk_buffer_clear(&job->stamps);
    return code;
}

static int take_row(import *job, const sk_csv_row *row)
{
    const sk_sheet *sheet = &job->sheet;
    int64_t ms = 0;
    const char *why = sk_sheet_time(sheet, row, job->last_ms, &ms);
    if (!why && row->count > sheet->width) why = "is in a row with more cells than there are columns";
    if (why) {
        complain(job, row->line, sk_csv_cell(row, sheet->time_column), why);
        return 0;
    }
    job->last_ms = ms;
    sk_buffer_append(&job->stamps, &(stamp){ms, row->line}, sizeof(stamp));
    return take_values(job, row, (uint64_t)ms);
}

static int take_wide_form(import *job)
{
    sk_sheet *sheet = &job->sheet;
    int code = 0;
    begin_series(job, (sk_slice){0});
    for (sk_csv csv = sheet->data; !code && sk_csv_next(&csv, &sheet->row);) {
        if (!sk_sheet_skips(sheet, &sheet->row)) code = take_row(job, &sheet->row);
    }
    return end_series(job, code);
}

static int compare_labelled(const void *left, const void *right)
{
    const labelled *a = left, *b = right;
    int order = sk_slice_compare(a->label, b->label);
    return order ? order : (a->place.lines > b->place.lines) - (a->place.lines < b->place.lines);
}

// One sensor after another, so that batches are large.
static int take_long_form(import *job)
{
    sk_sheet *sheet = &job->sheet;
    sk_csv_row *row = &sheet->row;
    sk_buffer all = {0};
    for (sk_csv csv = sheet->data, place = csv; sk_csv_next(&csv, row); place = csv) {
        labelled one = {sk_csv_cell(row, sheet->label_column), place};
        if (sk_sheet_skips(sheet, row)) continue;
        if (one.label.size) sk_buffer_append(&all, &one, sizeof one);
        else complain(job, row->line, sk_csv_cell(row, sheet->time_column), "is in a row that names no sensor");
    }
    labelled *rows = (labelled *)(void *)all.data;
    size_t count = all.size / sizeof *rows;
    int code = 0;
    if (count) qsort(rows, count, sizeof *rows, compare_labelled);
    for (size_t i = 0; !code && i < count;) {
        sk_slice label = rows[i].label;
        begin_series(job, label);
        for (; !code && i < count && sk_slice_equal(rows[i].label, label); i++) {
            sk_csv_next(&rows[i].place, row);
            code = take_row(job, row);
        }
        code = end_series(job, code);
    }
    sk_buffer_deinit(&all);
    return code;
}

static int take_rows(import *job)
{
    int code = job->sheet.label_column == SIZE_MAX ? take_wide_form(job) : take_long_form(job);
    printf("%llu samples stored in %zu series; %zu problems, %zu repeated times\n", (unsigned long long)job->stored,
           job->series, job->problems, job->repeats);
    if (code) fputs("skein series: the import is incomplete; it is safe to repeat it\n", stderr);
    return code ? code : job->problems ? SK_EXIT_FAILED : SK_EXIT_OK;
}

static int import_file(import *job, sk_buffer *text, sk_buffer *why)
{
    const sk_arguments *arguments = job->session->arguments;
    int code = read_hints(arguments, &job->sheet.hints);
    if (code) return code;
    const char *cause = strcmp(job->path, "-") != 0 ? sk_text_file_read(job->path, FILE_SIZE_MAX, text)
                                                    : sk_text_file_read_from(0, FILE_SIZE_MAX, text);
    if (cause) sk_buffer_append_text(why, cause);
    if (cause || !sk_sheet_survey(&job->sheet, sk_buffer_slice(text), why)) {
        fprintf(stderr, "%s: %.*s\n", job->path, (int)why->size, (const char *)why->data);
        return SK_EXIT_FAILED;
    }
    return name_targets(job, arguments->list[1]) ? take_rows(job) : SK_EXIT_FAILED;
}

int sk_series_import_csv(sk_series_session *session)
{
    sk_buffer text = {0}, why = {0};
    import *job = sk_alloc_zeroed(sizeof *job);
    job->session = session;
    job->path = session->arguments->list[2];
    int code = import_file(job, &text, &why);
    for (size_t i = 0; i < SK_CSV_CELLS_MAX; i++) {
        sk_buffer_deinit(&job->targets[i].name);
        sk_buffer_deinit(&job->targets[i].key);
        sk_buffer_deinit(&job->targets[i].batch);
    }
    sk_buffer_deinit(&job->stamps);
    sk_free(job);
    sk_buffer_deinit(&text);
    sk_buffer_deinit(&why);
    return code;
}
