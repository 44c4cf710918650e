#include "cli/series/query.h"

#include <stdio.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/numbers.h"
#include "cli/series/chart.h"
#include "cli/series/json.h"
#include "cli/series/periods.h"
#include "cli/series/sheet.h"
#include "import/sheets/csv.h"
#include "kit/device_names.h"
#include "kit/output.h"
#include "kit/terminal.h"
#include "promql/labels.h"
#include "site/series/format/duration.h"

enum { PLOTS_MAX = 8, STEPS_OF_CSV = 1000, NOTES_SHOWN_MAX = 10, WORDS_MAX = 10 };
enum { PERIODS_MAX = 11000 }; // as the node allows

// As a selector would spell them.
static void append_labels(sk_buffer *out, const sk_resp_value *pairs)
{
    sk_buffer set = {0};
    sk_series_read_labels(&set, pairs);
    sk_label_set_spell(out, sk_buffer_slice(&set));
    sk_buffer_deinit(&set);
}

static void print_line(sk_buffer *line)
{
    sk_buffer_append_byte(line, '\n');
    fwrite(line->data, 1, line->size, stdout);
    sk_buffer_clear(line);
}

static void append_name(sk_buffer *line, sk_server *server, sk_arena *arena, const sk_resp_value *pairs)
{
    for (size_t i = 0; i < pairs->count; i++) {
        if (!sk_slice_equal(sk_resp_item(&pairs->items[i], 0)->text, sk_slice_text("device"))) continue;
        const char *name = sk_device_name_of(server, arena, sk_resp_item(&pairs->items[i], 1)->text);
        if (*name) sk_buffer_printf(line, "%s: ", name);
    }
}

// A line for each sample. Only a range has times worth showing, unless it is CSV.
static void print_samples(sk_series_session *session, sk_arena *arena, const sk_resp_value *reply, uint64_t now,
                          bool as_csv)
{
    bool has_names = !as_csv && (sk_cli_value(session->arguments, "--names") || isatty(STDOUT_FILENO));
    sk_buffer line = {0}, labels = {0};
    char time[SK_TIME_TEXT_MAX];
    if (as_csv) puts("series,time,value");
    for (const sk_resp_value *entry = reply->items; entry < reply->items + reply->count; entry++) {
        const sk_resp_value *rows = sk_resp_item(entry, 1);
        sk_buffer_clear(&labels);
        append_labels(&labels, sk_resp_item(entry, 0));
        for (const sk_resp_value *row = rows->items; row < rows->items + rows->count; row++) {
            uint64_t at = sk_series_row(row, 1).time;
            if (has_names) append_name(&line, &session->server, arena, sk_resp_item(entry, 0));
            if (as_csv) sk_csv_append_text(&line, sk_buffer_slice(&labels));
            else sk_terminal_append(&line, sk_buffer_slice(&labels));
            if (as_csv || at != now || rows->count > 1)
                sk_buffer_printf(&line, "%s%s", as_csv ? "," : "  ", (const char *)sk_series_time(time, at).data);
            sk_buffer_append_text(&line, as_csv ? "," : "  ");
            sk_terminal_append(&line, sk_resp_item(row, 1)->text);
            print_line(&line);
        }
    }
    sk_buffer_deinit(&line);
    sk_buffer_deinit(&labels);
}

static void draw_all(const sk_resp_value *reply, sk_chart *chart)
{
    sk_buffer line = {0}, labels = {0};
    for (size_t i = 0; i < reply->count && i < PLOTS_MAX; i++) {
        const sk_resp_value *rows = sk_resp_item(&reply->items[i], 1);
        sk_buffer_clear(&labels);
        append_labels(&labels, sk_resp_item(&reply->items[i], 0));
        if (i) sk_buffer_append_byte(&line, '\n');
        sk_terminal_append(&line, sk_buffer_slice(&labels));
        print_line(&line);
        sk_chart_clear(chart);
        for (size_t j = 0; j < rows->count; j++) sk_chart_add(chart, sk_series_row(&rows->items[j], 1));
        if (chart->filled) sk_chart_print(chart, &(sk_alarms){0});
        else puts("has no finite value");
    }
    if (reply->count > PLOTS_MAX)
        fprintf(stderr, "skein series: %zu more series are not drawn; --csv prints all\n", reply->count - PLOTS_MAX);
    sk_buffer_deinit(&line);
    sk_buffer_deinit(&labels);
}

void sk_series_print_notes(const sk_resp_value *notes)
{
    sk_buffer line = {0}, labels = {0};
    char from[SK_TIME_TEXT_MAX], end[SK_TIME_TEXT_MAX];
    fflush(stdout);
    for (size_t i = 0, shown = 0, left_out = 0; i < notes->count; i++) {
        const sk_resp_value *note = &notes->items[i];
        sk_slice kind = sk_resp_item(note, 0)->text;
        // The first of its kind is always shown, so that many guesses cannot hide a gap.
        bool is_first = true;
        for (size_t j = 0; is_first && j < i; j++)
            is_first = !sk_slice_equal(kind, sk_resp_item(&notes->items[j], 0)->text);
        if (is_first || shown < NOTES_SHOWN_MAX) {
            int64_t since = sk_resp_item(note, 1)->integer, until = sk_resp_item(note, 2)->integer;
            sk_buffer_clear(&labels);
            if (sk_resp_item(note, 4)->count) append_labels(&labels, sk_resp_item(note, 4));
            sk_buffer_append_text(&line, "skein series: ");
            sk_terminal_append(&line, kind);
            sk_buffer_append_text(&line, labels.size ? " in " : "");
            sk_terminal_append(&line, sk_buffer_slice(&labels));
            sk_buffer_printf(
                &line, " from %s to %s: ", (const char *)sk_series_time(from, since < 0 ? 0 : (uint64_t)since).data,
                (const char *)sk_series_time(end, until < 0 ? 0 : (uint64_t)until).data);
            sk_terminal_append(&line, sk_resp_item(note, 3)->text);
            sk_buffer_append_byte(&line, '\n');
            shown++;
        } else {
            left_out++;
        }
        if (left_out && i + 1 == notes->count) sk_buffer_printf(&line, "skein series: and %zu more notes\n", left_out);
    }
    if (line.size) fwrite(line.data, 1, line.size, stderr);
    sk_buffer_deinit(&line);
    sk_buffer_deinit(&labels);
}

// `argv` has room for two more words. A node of release 0.4.0 has no notes, and is always strict.
static int ask(sk_series_session *session, size_t argc, sk_slice *argv, const sk_resp_value **result,
               const sk_resp_value **notes)
{
    static const sk_resp_value none;
    const sk_resp_value *reply;
    size_t plain = argc;
    if (sk_cli_value(session->arguments, "--strict")) argv[argc++] = sk_slice_text("STRICT");
    argv[argc++] = sk_slice_text("NOTES");
    *notes = &none;
    session->is_optional = true;
    int code = sk_series_call(session, argc, argv, &reply);
    session->is_optional = false;
    if (code) return code;
    if (reply->type == SK_RESP_FAILURE)
        return sk_slice_equal(reply->text, sk_slice_text("ERR syntax error"))
                   ? sk_series_call(session, plain, argv, result)
                   : sk_series_refused(argv[1], reply);
    *result = sk_resp_item(reply, 0);
    *notes = sk_resp_item(reply, 1);
    return 0;
}

// ---- Periods ----

// The node names a period by its end, and a row does by its start.
static void add_periods(sk_series_sheet *sheet, const sk_shared_series *shared, const sk_resp_value *entry,
                        const sk_resp_value *notes, const uint64_t *edges, size_t count)
{
    const sk_resp_value *rows = sk_resp_item(entry, 1);
    sk_buffer labels = {0}, about = {0};
    append_labels(&labels, sk_resp_item(entry, 0));
    for (size_t i = 0, at = 0; i < count && at < rows->count; i++) {
        sk_sample total = sk_series_row(&rows->items[at], 1);
        if (total.time != edges[i + 1]) continue;
        at++;
        sk_csv_append_text(&sheet->cells, sk_buffer_slice(&labels));
        sk_buffer_append_byte(&sheet->cells, ',');
        sk_period_append_time(&sheet->cells, edges[i]);
        sk_series_sheet_append_number(&sheet->cells, sk_period_round(total.value));
        for (size_t k = 0; k < notes->count; k++) {
            const sk_resp_value *note = &notes->items[k];
            if (!sk_series_note_concerns(note, (sk_window){edges[i], edges[i + 1]}) ||
                !sk_series_note_is_about(shared, note, entry))
                continue;
            sk_buffer_clear(&about);
            if (sk_resp_item(note, 4)->count) append_labels(&about, sk_resp_item(note, 4));
            sk_series_sheet_add_note(sheet, note, sk_buffer_slice(&about));
        }
        sk_series_sheet_end_row(sheet);
    }
    sk_buffer_deinit(&labels);
    sk_buffer_deinit(&about);
}

static int ask_for_periods(sk_series_session *session, const uint64_t *edges, size_t count)
{
    sk_arena arena = {0};
    char text[SK_TIME_TEXT_MAX];
    sk_slice expression = sk_slice_text(session->arguments->list[1]);
    sk_slice *argv = sk_alloc((count + WORDS_MAX) * sizeof *argv);
    size_t argc = 0;
    argv[argc++] = sk_slice_text("TS.QUERY");
    argv[argc++] = expression;
    argv[argc++] = sk_slice_text("EDGES");
    for (size_t i = 0; i <= count; i++) argv[argc++] = sk_arena_copy(&arena, sk_series_number(text, edges[i]));
    const sk_resp_value *reply = NULL, *notes;
    int code = ask(session, argc, argv, &reply, &notes);
    sk_free(argv);
    sk_arena_deinit(&arena);
    if (code || !reply) return code;
    if (sk_output_wants_json(session->arguments)) {
        sk_series_json_print_result(expression, reply, notes, edges, count);
    } else {
        sk_series_sheet sheet = {0};
        sk_shared_series shared;
        sk_shared_series_init(&shared, expression);
        sk_buffer_append_text(&sheet.cells, "series,time,value");
        sk_series_sheet_end_row(&sheet);
        for (size_t i = 0; i < reply->count; i++) add_periods(&sheet, &shared, &reply->items[i], notes, edges, count);
        sk_series_sheet_print(&sheet);
        sk_series_sheet_deinit(&sheet);
        sk_shared_series_deinit(&shared);
    }
    sk_series_print_notes(notes);
    return 0;
}

static int evaluate_periods(sk_series_session *session)
{
    const sk_arguments *arguments = session->arguments;
    uint64_t end = session->to == SK_TIME_MAX ? session->now_ms : sk_period_last_edge(session);
    bool has_start = sk_cli_value(arguments, "--from") || sk_cli_value(arguments, "--during");
    if (!has_start || session->from >= end || sk_cli_value(arguments, "--step") ||
        sk_cli_value(arguments, "--lookback"))
        return sk_cli_usage(
            arguments->verb,
            "a query by periods needs --during, or --from before its end, and takes neither --step nor --lookback");
    uint64_t *edges = sk_alloc((PERIODS_MAX + 1) * sizeof *edges);
    size_t count = 0;
    for (edges[0] = sk_period_first_edge(session, end); edges[count] < end && count < PERIODS_MAX; count++)
        edges[count + 1] = sk_cli_value(arguments, "--by") ? sk_min(sk_period_at(session, edges[count]).end, end) : end;
    int code = edges[count] < end ? sk_cli_usage(arguments->verb, "a query has at most %d periods", PERIODS_MAX)
                                  : ask_for_periods(session, edges, count);
    sk_free(edges);
    return code;
}

int sk_series_evaluate(sk_series_session *session)
{
    const sk_arguments *arguments = session->arguments;
    if (sk_cli_value(arguments, "--by") || sk_cli_value(arguments, "--during")) return evaluate_periods(session);
    const char *step = sk_cli_value(arguments, "--step"), *lookback = sk_cli_value(arguments, "--lookback");
    bool of_range = sk_cli_value(arguments, "--from"), as_csv = sk_cli_value(arguments, "--csv");
    sk_chart chart = {.from = session->from, .to = sk_cli_value(arguments, "--to") ? session->to : session->now_ms};
    uint64_t step_ms, ignored;
    int code = sk_chart_take_width(&chart, arguments);
    if (code) return code;
    if (chart.from > chart.to) return sk_cli_usage(arguments->verb, "--from must not be after --to, or after now");
    step_ms = ((chart.to - chart.from) / (as_csv ? STEPS_OF_CSV : 2 * chart.columns) / 1000 + 1) * 1000;
    if ((step && (!of_range || !sk_duration_parse(sk_slice_text(step), &step_ms) || !step_ms)) ||
        (lookback && (!sk_duration_parse(sk_slice_text(lookback), &ignored) || !ignored)))
        return sk_cli_usage(arguments->verb,
                            "--step, which needs --from, and --lookback take a time such as 30s, 1h or 7d");

    char texts[3][SK_TIME_TEXT_MAX];
    sk_slice argv[WORDS_MAX] = {sk_slice_text("TS.QUERY"), sk_slice_text(arguments->list[1]),
                                sk_slice_text(of_range ? "RANGE" : "AT")};
    size_t argc = 3;
    if (of_range) argv[argc++] = sk_series_number(texts[0], chart.from);
    argv[argc++] = sk_series_number(texts[1], chart.to);
    if (of_range) argv[argc++] = sk_series_number(texts[2], step_ms);
    if (lookback) argv[argc++] = sk_slice_text("LOOKBACK"), argv[argc++] = sk_slice_text(lookback);
    const sk_resp_value *reply = NULL, *notes;
    if ((code = ask(session, argc, argv, &reply, &notes)) || !reply) return code;
    if (sk_output_wants_json(arguments) && !as_csv) {
        sk_series_json_print_result(argv[1], reply, notes, NULL, 0);
        if (reply->type != SK_RESP_BULK && !reply->count) code = SK_EXIT_FAILED;
    } else if (reply->type == SK_RESP_BULK) {
        sk_buffer line = {0};
        sk_terminal_append(&line, reply->text);
        print_line(&line);
        sk_buffer_deinit(&line);
    } else if (!reply->count && !as_csv) {
        fputs("skein series: the query gives no series. If sensors report rarely, try --lookback 1d\n", stderr);
        code = SK_EXIT_FAILED;
    } else if (of_range && !as_csv) {
        draw_all(reply, &chart);
    } else {
        // Asking for names ends the reply.
        sk_arena arena = {0};
        const sk_resp_value result = sk_resp_copy(&arena, reply), remarks = sk_resp_copy(&arena, notes);
        print_samples(session, &arena, &result, chart.to, as_csv);
        sk_series_print_notes(&remarks);
        sk_arena_deinit(&arena);
        return code;
    }
    sk_series_print_notes(notes);
    return code;
}
