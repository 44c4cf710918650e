// It makes edges and prints rows. The node does the arithmetic.
#include "cli/series/totals.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/numbers.h"
#include "cli/series/json.h"
#include "cli/series/periods.h"
#include "cli/series/range.h"
#include "cli/series/sheet.h"
#include "kit/output.h"
#include "kit/terminal.h"

// The node joins notes when it has more than 64, and they would then cover sound periods.
enum { PAGE_PERIODS = 48 };

typedef struct total_column {
    sk_slice key;
    sk_resp_value rows, page_notes;
    size_t at;
    sk_range_notes notes;
    bool has_amount_on_edge;
} total_column;

typedef struct total_export {
    sk_series_session *session;
    const char *aggregator;
    bool takes_edges;   // release 0.5.0 does not, and is asked for one period at a time
    bool watches_edges; // for a reading that a sum may count for the wrong period
    uint64_t shift;     // 1: a period has the amount on its last edge, and not that on its first
    uint64_t from, end;
    total_column *columns;
    size_t count, period_count;
    uint64_t edges[PAGE_PERIODS + 1];
    sk_arena page;
    sk_series_sheet sheet;
} total_export;

static int choose_question(total_export *job)
{
    sk_series_session *session = job->session;
    const sk_resp_value *reply;
    sk_slice argv[] = {sk_slice_text("TS.RANGE"),    job->columns[0].key,    sk_slice_text("0"),    sk_slice_text("0"),
                       sk_slice_text("AGGREGATION"), sk_slice_text("count"), sk_slice_text("EDGES")};
    session->is_optional = true;
    int code = sk_series_call(session, sizeof argv / sizeof *argv, argv, &reply);
    session->is_optional = false;
    job->takes_edges = !code && !sk_slice_equal(reply->text, sk_slice_text("ERR TSDB: Couldn't parse AGGREGATION"));
    job->aggregator = sk_cli_value(session->arguments, "--aggregate");
    if (job->takes_edges && sk_slice_equal_nocase(sk_slice_text(job->aggregator), "min")) job->aggregator = "lowest";
    if (job->takes_edges && sk_slice_equal_nocase(sk_slice_text(job->aggregator), "max")) job->aggregator = "highest";

    const char *dated = sk_cli_value(session->arguments, "--dated");
    job->shift = dated && !strcmp(dated, "end");

    // For these a period always has the sample on its last edge.
    static const char *const walked[] = {"increase", "mean", "integral", "lowest", "highest"};
    bool has_edge = job->shift;
    for (size_t i = 0; job->takes_edges && i < sizeof walked / sizeof *walked; i++)
        has_edge |= sk_slice_equal_nocase(sk_slice_text(job->aggregator), walked[i]);
    job->end = sk_period_last_edge(session);
    job->end += job->end == session->to && !has_edge;
    job->from = has_edge ? sk_period_first_edge(session, job->end) : session->from;
    job->watches_edges = !dated && job->takes_edges && sk_slice_equal_nocase(sk_slice_text(job->aggregator), "sum");
    return code;
}

// Returns the number of words.
static size_t begin_request(total_export *job, const total_column *column, sk_window span, sk_slice *argv)
{
    char text[SK_TIME_TEXT_MAX];
    argv[0] = sk_slice_text("TS.RANGE");
    argv[1] = column->key;
    argv[2] = sk_arena_copy(&job->page, sk_series_number(text, span.from));
    argv[3] = sk_arena_copy(&job->page, sk_series_number(text, span.end - 1));
    argv[4] = sk_slice_text("AGGREGATION");
    argv[5] = sk_slice_text(job->aggregator);
    return 6;
}

// Moves *from to the first period with a value, or to the end. Windows of a millisecond only find a time, so it does not
// matter how they cut the readings.
static int skip_empty_periods(total_export *job, uint64_t *from)
{
    uint64_t first = job->end;
    for (total_column *column = job->columns; column < job->columns + job->count && *from < first; column++) {
        sk_slice argv[SK_RANGE_ARGUMENTS_MAX];
        const sk_resp_value *rows;
        size_t argc = begin_request(job, column, (sk_window){*from + job->shift, first + job->shift}, argv);
        argv[argc++] = sk_slice_text("1");
        argv[argc++] = sk_slice_text("COUNT");
        argv[argc++] = sk_slice_text("1");
        int code = sk_range_ask(job->session, argc, argv, "coarse guess", &column->notes, &rows);
        if (code) return code;
        if (rows->count) first = sk_series_row(rows->items, 1).time - job->shift;
    }
    if (first < job->end) first = sk_period_at(job->session, first).from;
    if (first > *from) *from = first;
    return 0;
}

// `shift` is added to each edge.
static int ask_for_page(total_export *job, const total_column *column, uint64_t shift, sk_range_notes *notes,
                        const sk_resp_value **rows)
{
    sk_slice argv[SK_RANGE_ARGUMENTS_MAX];
    char text[SK_TIME_TEXT_MAX];
    sk_window span = {job->edges[0] + shift, job->edges[job->period_count] + shift};
    size_t argc = begin_request(job, column, span, argv);
    argv[argc++] = job->takes_edges ? sk_slice_text("EDGES") : sk_series_number(text, SK_TIME_MAX);
    for (size_t i = 1; i < job->period_count; i++)
        argv[argc++] = sk_arena_copy(&job->page, sk_series_number(text, job->edges[i] + shift));
    if (job->takes_edges && !sk_slice_equal_nocase(sk_slice_text(job->aggregator), "twa"))
        argv[argc++] = sk_slice_text("CALIBRATED");
    return sk_range_ask(job->session, argc, argv, NULL, notes, rows);
}

// A sheet dates an amount at the start of its time, and a logger at the end. Nothing in the series tells which it is.
static int watch_edges(total_export *job, total_column *column)
{
    sk_range_notes notes = {0};
    const sk_resp_value *rows;
    int code = ask_for_page(job, column, 1, &notes, &rows);
    if (code) return code;
    // A downsampled bucket that is cut only now begins on an edge.
    column->has_amount_on_edge = rows->count != column->rows.count || (notes.count && !column->page_notes.count);
    for (size_t i = 0; !column->has_amount_on_edge && i < rows->count; i++) {
        sk_sample shifted = sk_series_row(&rows->items[i], 1), given = sk_series_row(&column->rows.items[i], 1);
        column->has_amount_on_edge = shifted.time != given.time + 1 || shifted.value != given.value;
    }
    return 0;
}

static void tell_of_edges(const total_column *column)
{
    sk_buffer line = {0};
    sk_buffer_append_text(&line, "skein series: guess in ");
    sk_terminal_append(&line, column->key);
    sk_buffer_append_text(&line,
                          ": an amount on the edge of two periods counts for the later one. If each is dated at "
                          "the end of its time, as a logger does, say --dated end, and otherwise --dated start\n");
    fflush(stdout);
    fwrite(line.data, 1, line.size, stderr);
    sk_buffer_deinit(&line);
}

static int read_page(total_export *job, total_column *column)
{
    const sk_resp_value *rows;
    int code = ask_for_page(job, column, job->shift, &column->notes, &rows);
    if (code) return code;
    column->rows = sk_resp_copy(&job->page, rows);
    if (!column->notes.is_old_node)
        column->page_notes = sk_resp_copy(&job->page, sk_resp_item(job->session->server.reply, 1));
    column->at = 0;
    bool watches = job->watches_edges && !column->has_amount_on_edge && job->edges[job->period_count] <= SK_TIME_MAX;
    return watches ? watch_edges(job, column) : 0;
}

static bool has_total(const total_column *column, sk_window period)
{
    return column->at < column->rows.count && sk_series_row(&column->rows.items[column->at], 1).time < period.end;
}

static double take_total(total_column *column)
{
    return sk_period_round(sk_series_row(&column->rows.items[column->at++], 1).value);
}

static void print_json(total_column *column, sk_window period, uint64_t time)
{
    if (!has_total(column, period)) return;
    json_t *row = json_pack("{s:o, s:I, s:o}", "key", sk_output_bytes(column->key), "time", (json_int_t)time, "value",
                            sk_series_json_value(take_total(column)));
    for (size_t i = 0; i < column->page_notes.count; i++) {
        if (sk_series_note_concerns(&column->page_notes.items[i], period))
            sk_series_json_add_note(row, &column->page_notes.items[i]);
    }
    sk_output_json_line("o", row);
}

static void add_cell(total_export *job, total_column *column, sk_window period)
{
    if (has_total(column, period)) sk_series_sheet_append_number(&job->sheet.cells, take_total(column));
    else sk_buffer_append_byte(&job->sheet.cells, ',');
    for (size_t i = 0; i < column->page_notes.count; i++) {
        if (sk_series_note_concerns(&column->page_notes.items[i], period))
            sk_series_sheet_add_note(&job->sheet, &column->page_notes.items[i],
                                     job->count > 1 ? column->key : (sk_slice){0});
    }
}

// False: no series has a total for it.
static bool add_row(total_export *job, sk_window period)
{
    uint64_t time = sk_period_at(job->session, period.from).from;
    period = (sk_window){period.from + job->shift, period.end + job->shift};
    bool is_filled = false;
    for (size_t i = 0; i < job->count; i++) is_filled |= has_total(&job->columns[i], period);
    if (!is_filled) return false;
    if (sk_output_wants_json(job->session->arguments)) {
        for (size_t i = 0; i < job->count; i++) print_json(&job->columns[i], period, time);
        return true;
    }
    sk_period_append_time(&job->sheet.cells, time);
    for (size_t i = 0; i < job->count; i++) add_cell(job, &job->columns[i], period);
    sk_series_sheet_end_row(&job->sheet);
    return true;
}

static int add_pages(total_export *job)
{
    uint64_t from = job->from;
    // The first periods that the user has chosen may have notes, even if they have no value.
    int code = from ? 0 : skip_empty_periods(job, &from);
    while (!code && from < job->end && !ferror(stdout)) {
        size_t count_max = job->takes_edges ? PAGE_PERIODS : 1;
        job->edges[0] = from;
        for (job->period_count = 0; job->period_count < count_max && from < job->end;)
            job->edges[++job->period_count] = from = sk_min(sk_period_at(job->session, from).end, job->end);
        for (size_t i = 0; !code && i < job->count; i++) code = read_page(job, &job->columns[i]);
        bool is_filled = true;
        for (size_t i = 0; !code && i < job->period_count; i++)
            is_filled = add_row(job, (sk_window){job->edges[i], job->edges[i + 1]});
        sk_arena_deinit(&job->page);
        job->page = (sk_arena){0};
        if (!is_filled) code = skip_empty_periods(job, &from);
    }
    return code;
}

int sk_series_export_totals(sk_series_session *session, sk_reader keys, size_t count)
{
    total_export job = {.session = session, .columns = sk_alloc_zeroed(count * sizeof(total_column)), .count = count};
    sk_buffer_append_text(&job.sheet.cells, "time");
    for (size_t i = 0; i < count; i++) {
        job.columns[i].key = sk_read_sized(&keys);
        sk_series_sheet_append_text(&job.sheet.cells, job.columns[i].key);
    }
    sk_series_sheet_end_row(&job.sheet);
    int code = choose_question(&job);
    if (!code) code = add_pages(&job);
    if (!code && !sk_output_wants_json(session->arguments)) sk_series_sheet_print(&job.sheet);
    for (size_t i = 0; !code && i < count; i++) {
        sk_range_notes_print(&job.columns[i].notes, job.columns[i].key);
        if (job.columns[i].has_amount_on_edge) tell_of_edges(&job.columns[i]);
    }
    sk_series_sheet_deinit(&job.sheet);
    sk_arena_deinit(&job.page);
    sk_free(job.columns);
    return code;
}
