// skein series import KEY FILE
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "cli/series/series.h"
#include "cli/series/sheet.h"
#include "client/text_file.h"
#include "redis/series/batch.h"
#include "redis/series/labels.h"

enum { FILE_SIZE_MAX = 1 << 30, PROBLEMS_SHOWN = 100, CELL_SHOWN = 60, PENDING_MAX = 256 * 1024 };

typedef struct target {
    sk_buffer key, batch;
    size_t count; // in the batch
    uint64_t before;
} target;

typedef struct stamp {
    int64_t ms;
    size_t line;
} stamp;

typedef struct import {
    sk_series_session *session;
    const char *path;
    bool labels_in_key;
    size_t problems, series, pending;
    uint64_t stored;
    sk_buffer stamps;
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
    *hints = (sk_sheet_hints){sk_cli_value(arguments, "--time-column"), (enum sk_date_order)(1 << order >> 1),
                              (enum sk_decimal_mark)mark, units_ms[unit], unit == 5};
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
    sk_buffer labels = {0};
    job->labels_in_key = sk_labels_of_key(sk_slice_text(key), &labels) && !sk_labels_check(sk_buffer_slice(&labels));
    sk_buffer_deinit(&labels);
    for (size_t i = 0; i < sheet->width; i++) {
        const sk_column *column = &sheet->columns[i];
        job->series += column->mark != 0;
        // An empty column counts, so that a day on which a sensor was silent does not rename the others.
        named += column->mark || (!column->others && sk_csv_cell(&sheet->header, i).size && i != sheet->time_column &&
                                  !(sheet->clock_follows && i == sheet->time_column + 1));
        if (column->mark || !column->others) continue;
        fprintf(stderr, "%s: column %zu ", job->path, i + 1);
        print_cell(sk_csv_cell(&sheet->header, i));
        fputs(" has no numbers, and is left out\n", stderr);
    }
    for (size_t i = 0; i < sheet->width; i++) {
        sk_buffer *made = &job->targets[i].key;
        if (!sheet->columns[i].mark) continue;
        sk_buffer_append(made, key, stem);
        if (named > 1) append_column_name(job, i, made);
        sk_buffer_append_text(made, key + stem);
        for (size_t other = 0; other < i; other++) {
            if (!made->size || !sk_slice_equal(sk_buffer_slice(made), sk_buffer_slice(&job->targets[other].key)))
                continue;
            fprintf(stderr, "%s: columns %zu and %zu have the same name: rename one\n", job->path, other + 1, i + 1);
            return false;
        }
    }
    return true;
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

static size_t report_repeats(import *job)
{
    stamp *stamps = (stamp *)(void *)job->stamps.data;
    size_t count = job->stamps.size / sizeof *stamps, repeats = 0;
    if (count) qsort(stamps, count, sizeof *stamps, compare_stamps);
    for (size_t i = 1; i < count; i++) {
        if (stamps[i].ms == stamps[i - 1].ms && ++repeats <= PROBLEMS_SHOWN)
            fprintf(stderr, "%s: line %zu: has the time of line %zu, and replaces it\n", job->path, stamps[i].line,
                    stamps[i - 1].line);
    }
    return repeats;
}

static int take_rows(import *job)
{
    sk_sheet *sheet = &job->sheet;
    sk_csv_row *row = &sheet->row;
    stamp last = {-1, 0};
    int code = 0;
    for (sk_csv csv = sheet->data; !code && sk_csv_next(&csv, row);) {
        int64_t ms = 0;
        if (sk_sheet_skips(sheet, row)) continue;
        const char *why = sk_sheet_time(sheet, row, last.ms, &ms);
        if (!why && row->count > sheet->width) why = "is in a row with more cells than there are columns";
        if (why) {
            complain(job, row->line, sk_csv_cell(row, sheet->time_column), why);
            continue;
        }
        last = (stamp){ms, row->line};
        sk_buffer_append(&job->stamps, &last, sizeof last);
        code = take_values(job, row, (uint64_t)ms);
    }
    for (size_t i = 0; !code && i < sheet->width; i++) code = send_batch(job, &job->targets[i]);
    size_t repeats = report_repeats(job);
    printf("%llu samples stored in %zu series; %zu problems, %zu repeated times\n", (unsigned long long)job->stored,
           job->series, job->problems, repeats);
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
        sk_buffer_deinit(&job->targets[i].key);
        sk_buffer_deinit(&job->targets[i].batch);
    }
    sk_buffer_deinit(&job->stamps);
    sk_free(job);
    sk_buffer_deinit(&text);
    sk_buffer_deinit(&why);
    return code;
}
