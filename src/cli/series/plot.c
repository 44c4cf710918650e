// skein series plot KEY: a chart of its least and greatest samples and of the values that held between them, with its
// alarms and notes.
#include <stdio.h>

#include "base/numbers.h"
#include "cli/series/chart.h"
#include "cli/series/query.h"
#include "cli/series/series.h"
#include "kit/selection.h"
#include "kit/terminal.h"

// Leaves `end` alone if there is no sample. With an aggregation the node also reads downsampled periods.
static int find_end(sk_series_session *session, sk_chart *chart, const char *command, uint64_t *end)
{
    char texts[2][SK_TIME_TEXT_MAX];
    const sk_resp_value *reply;
    sk_slice argv[] = {sk_slice_text(command),
                       sk_slice_text(session->arguments->list[1]),
                       sk_series_number(texts[0], chart->from),
                       sk_series_number(texts[1], chart->to),
                       sk_slice_text("COUNT"),
                       sk_slice_text("1"),
                       sk_slice_text("AGGREGATION"),
                       sk_slice_text("min,max,avg,last"),
                       sk_slice_text("1")};
    int code = sk_series_call(session, sizeof argv / sizeof *argv, argv, &reply);
    if (!code && reply->count) *end = sk_series_row(&reply->items[0], 1).time;
    return code;
}

// A clock that was a year ahead for a moment would squeeze all else into one column. A forecast is nearer.
static int leave_out_far_future(sk_series_session *session, sk_chart *chart, uint64_t first, uint64_t *last)
{
    const uint64_t month_ms = 31ULL * 24 * 3600 * 1000;
    uint64_t limit = session->now_ms + month_ms;
    if (sk_cli_value(session->arguments, "--to") || first > limit || *last <= limit) return 0;
    char text[SK_TIME_TEXT_MAX];
    sk_series_time(text, *last);
    fprintf(stderr, "skein series: samples more than a month ahead are left out; --to %s shows them\n", text);
    chart->to = session->to = limit;
    return find_end(session, chart, "TS.REVRANGE", last);
}

// A door that has not moved in a span of time still has a value there. Leaves `end` alone if none holds at `time`.
static int extend_to_held(sk_series_session *session, uint64_t time, uint64_t *end)
{
    char text[SK_TIME_TEXT_MAX];
    const sk_resp_value *reply;
    sk_slice at = sk_series_number(text, time);
    sk_slice argv[] = {sk_slice_text("TS.RANGE"),
                       sk_slice_text(session->arguments->list[1]),
                       at,
                       at,
                       sk_slice_text("AGGREGATION"),
                       sk_slice_text("mean"),
                       sk_slice_text("1")};
    session->is_optional = true;
    int code = sk_series_call(session, sizeof argv / sizeof *argv, argv, &reply);
    session->is_optional = false;
    if (!code && reply->type != SK_RESP_FAILURE && reply->count) *end = time;
    return code;
}

// A span that the user has begun reaches beyond its samples, as far as values hold.
static int find_held_ends(sk_series_session *session, uint64_t *first, uint64_t *last)
{
    uint64_t end = sk_min(session->to, (session->now_ms / 1000 - 1) * 1000);
    if (!sk_cli_value(session->arguments, "--from") || end < session->from) return 0;
    int code = extend_to_held(session, session->from, first);
    if (*first != UINT64_MAX && *last < *first) *last = end;
    return code || end <= *last ? code : extend_to_held(session, end, last);
}

// Asks for one value for each step of the chart.
static int ask_steps(sk_series_session *session, const sk_chart *chart, const char *aggregator, bool with_notes,
                     const sk_resp_value **reply)
{
    char texts[3][SK_TIME_TEXT_MAX];
    sk_slice argv[] = {sk_slice_text("TS.RANGE"),
                       sk_slice_text(session->arguments->list[1]),
                       sk_series_number(texts[0], chart->from),
                       sk_series_number(texts[1], chart->to),
                       sk_slice_text("ALIGN"),
                       sk_slice_text("start"),
                       sk_slice_text("AGGREGATION"),
                       sk_slice_text(aggregator),
                       sk_series_number(texts[2], chart->step),
                       sk_slice_text("NOTES")};
    return sk_series_call(session, sizeof argv / sizeof *argv - (with_notes ? 0 : 1), argv, reply);
}

static int read_extremes(sk_series_session *session, sk_chart *chart, const char *aggregator)
{
    const sk_resp_value *reply;
    int code = ask_steps(session, chart, aggregator, false, &reply);
    for (size_t i = 0; !code && i < reply->count; i++) sk_chart_add(chart, sk_series_row(&reply->items[i], 1));
    return code;
}

// Redis's aggregators read raw values, which would not fit the means of a corrected series.
static int read_band(sk_series_session *session, sk_chart *chart)
{
    // The last two lie between the first two, but may be all that release 0.4.0 has kept of a period.
    static const char *const raw[] = {"min", "max", "avg", "last", NULL}, *const corrected[] = {"lowest", "highest",
                                                                                                NULL};
    const sk_resp_value *info;
    sk_slice argv[] = {sk_slice_text("TS.INFO"), sk_slice_text(session->arguments->list[1]),
                       sk_slice_text("DESCRIPTION")};
    session->is_optional = true;
    int code = sk_series_call(session, sizeof argv / sizeof *argv, argv, &info);
    session->is_optional = false;
    bool is_corrected = !code && (sk_resp_field(info, "valid")->text.size || sk_resp_field(info, "offset")->text.size ||
                                  sk_resp_field(info, "scale")->text.size);
    for (const char *const *name = is_corrected ? corrected : raw; !code && *name; name++)
        code = read_extremes(session, chart, *name);
    return code;
}

// The notes are valid until the next call. A node of release 0.4.0 refuses, and then the samples are joined by lines.
static int read_held(sk_series_session *session, sk_chart *chart, const sk_resp_value **notes)
{
    const sk_resp_value *reply;
    session->is_optional = true;
    int code = ask_steps(session, chart, "mean", true, &reply);
    session->is_optional = false;
    if (code || reply->type == SK_RESP_FAILURE) return code;
    const sk_resp_value *rows = sk_resp_item(reply, 0);
    for (size_t i = 0; i < rows->count; i++) sk_chart_add(chart, sk_series_row(&rows->items[i], 1));
    chart->has_held_values = true;
    *notes = sk_resp_item(reply, 1);
    return 0;
}

static int draw(sk_series_session *session)
{
    sk_chart chart = {.from = session->from, .to = session->to};
    uint64_t first = UINT64_MAX, last = 0;
    int code = sk_chart_take_width(&chart, session->arguments);
    if (!code) code = find_end(session, &chart, "TS.RANGE", &first);
    if (!code) code = find_end(session, &chart, "TS.REVRANGE", &last);
    if (!code) code = leave_out_far_future(session, &chart, first, &last);
    if (!code) code = find_held_ends(session, &first, &last);
    sk_alarms alarms = {0};
    const sk_resp_value *notes = NULL;
    if (!code && first <= last) {
        chart.from = first;
        chart.to = last;
        sk_chart_clear(&chart);
        code = read_band(session, &chart);
        if (!code) code = sk_alarms_read(&alarms, session, sk_slice_text(session->arguments->list[1]));
        if (!code) code = read_held(session, &chart, &notes);
    }
    if (!code && !chart.filled) {
        fputs("skein series: there is no number to draw in this span of time\n", stderr);
        code = SK_EXIT_FAILED;
    }
    if (!code) sk_chart_print(&chart, &alarms);
    if (notes) sk_series_print_notes(notes);
    sk_alarms_deinit(&alarms);
    return code;
}

static int offer_choice(const sk_word_list *keys)
{
    enum { SHOWN_MAX = 10 };
    sk_buffer text = {0};
    for (size_t i = 0; i < keys->count && i < SHOWN_MAX; i++) {
        sk_buffer_append_text(&text, "  ");
        sk_terminal_append(&text, sk_slice_text(keys->list[i]));
        sk_buffer_append_byte(&text, '\n');
    }
    fprintf(stderr,
            "skein series: %zu series match, and plot draws one. Name it as below, or draw all with "
            "skein series query --from 1d\n%.*s%s",
            keys->count, (int)text.size, (const char *)text.data, keys->count > SHOWN_MAX ? "  ...\n" : "");
    sk_buffer_deinit(&text);
    return SK_EXIT_FAILED;
}

int sk_series_plot(sk_series_session *session)
{
    const sk_arguments *typed = session->arguments;
    sk_arena arena = {0};
    sk_word_list keys = {.arena = &arena};
    sk_select_in_place_of_key(&session->server, typed->list[1], &keys);
    sk_arguments resolved = *typed;
    char *words[] = {typed->list[0], keys.count ? keys.list[0] : typed->list[1]};
    resolved.list = words;
    session->arguments = &resolved;
    int code = keys.count > 1 ? offer_choice(&keys) : draw(session);
    session->arguments = typed;
    sk_arena_deinit(&arena);
    return code;
}
