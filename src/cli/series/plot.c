// skein series plot KEY: in Braille characters, of two by four dots each. A column of dots spans the least to the
// greatest sample of its time, so no spike is lost.
#include <math.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/series/alarms.h"

enum { ROWS = 12, DOTS_HIGH = 4 * ROWS, MARGIN = 12, WIDTH_MIN = 64, WIDTH_MAX = 500, GAP_FACTOR = 4 };

typedef struct plot {
    sk_series_session *session;
    sk_slice key;
    size_t columns;
    uint64_t from, to, step; // step: the time of a column of dots
    double least, most, lows[2 * WIDTH_MAX], highs[2 * WIDTH_MAX];
    size_t filled; // columns of dots
    uint8_t cells[ROWS][WIDTH_MAX];
} plot;

// Leaves `end` alone if there is no sample.
static int find_end(plot *chart, const char *command, uint64_t *end)
{
    char texts[2][SK_TIME_TEXT_MAX];
    const sk_resp_value *reply;
    sk_slice argv[] = {sk_slice_text(command),
                       chart->key,
                       sk_series_number(texts[0], chart->from),
                       sk_series_number(texts[1], chart->to),
                       sk_slice_text("COUNT"),
                       sk_slice_text("1")};
    int code = sk_series_call(chart->session, 6, argv, &reply);
    if (!code && reply->count) *end = sk_series_row(&reply->items[0], 1).time;
    return code;
}

// A clock that was a year ahead for a moment would squeeze all else into one column. A forecast is nearer.
static int leave_out_far_future(plot *chart, uint64_t first, uint64_t *last)
{
    const uint64_t month_ms = 31ULL * 24 * 3600 * 1000;
    uint64_t limit = (uint64_t)time(NULL) * 1000 + month_ms;
    if (sk_cli_value(chart->session->arguments, "--to") || first > limit || *last <= limit) return 0;
    char text[SK_TIME_TEXT_MAX];
    sk_series_time(text, *last);
    fprintf(stderr, "skein series: samples more than a month ahead are left out; --to %s shows them\n", text);
    chart->to = chart->session->to = limit;
    return find_end(chart, "TS.REVRANGE", last);
}

static int read_extremes(plot *chart, const char *aggregator, double *out)
{
    char texts[3][SK_TIME_TEXT_MAX];
    const sk_resp_value *reply;
    sk_slice argv[] = {sk_slice_text("TS.RANGE"),
                       chart->key,
                       sk_series_number(texts[0], chart->from),
                       sk_series_number(texts[1], chart->to),
                       sk_slice_text("ALIGN"),
                       sk_slice_text("start"),
                       sk_slice_text("AGGREGATION"),
                       sk_slice_text(aggregator),
                       sk_series_number(texts[2], chart->step)};
    int code = sk_series_call(chart->session, sizeof argv / sizeof *argv, argv, &reply);
    for (size_t x = 0; x < 2 * chart->columns; x++) out[x] = NAN;
    for (size_t i = 0; !code && i < reply->count; i++) {
        sk_sample sample = sk_series_row(&reply->items[i], 1);
        uint64_t x = (sample.time - chart->from) / chart->step;
        if (x >= 2 * chart->columns || !isfinite(sample.value)) continue;
        out[x] = sample.value;
        chart->least = fmin(chart->least, sample.value);
        chart->most = fmax(chart->most, sample.value);
        chart->filled += out == chart->lows;
    }
    return code;
}

// From 0 at the top. Halves keep the difference finite.
static double height_of(const plot *chart, double value)
{
    double span = chart->most / 2 - chart->least / 2;
    return (span > 0 ? (chart->most / 2 - value / 2) / span : 0.5) * (DOTS_HIGH - 1);
}

static void draw_stroke(plot *chart, size_t x, double one, double other)
{
    static const uint8_t dots[2][4] = {{0x01, 0x02, 0x04, 0x40}, {0x08, 0x10, 0x20, 0x80}};
    for (long y = lround(fmin(one, other)); y <= lround(fmax(one, other)); y++) {
        if (y >= 0 && y < DOTS_HIGH) chart->cells[y / 4][x / 2] |= dots[x % 2][y % 4];
    }
}

// Neighbours are joined, unless the gap between them is much longer than usual.
static void draw(plot *chart)
{
    size_t before = SIZE_MAX;
    for (size_t x = 0; x < 2 * chart->columns; x++) {
        if (isnan(chart->lows[x]) || isnan(chart->highs[x])) continue;
        double top = height_of(chart, chart->highs[x]), bottom = height_of(chart, chart->lows[x]);
        draw_stroke(chart, x, top, bottom);
        if (before != SIZE_MAX && (x - before) * chart->filled <= GAP_FACTOR * 2 * chart->columns) {
            double start =
                fmin(fmax(top, height_of(chart, chart->highs[before])), height_of(chart, chart->lows[before]));
            double slope = (fmin(fmax(start, top), bottom) - start) / (double)(x - before);
            for (size_t i = 1; i <= x - before; i++)
                draw_stroke(chart, before + i, start + slope * (double)(i - 1), start + slope * (double)i);
        }
        before = x;
    }
}

static void print(const plot *chart, const sk_alarms *alarms)
{
    sk_buffer out = {0};
    char from[SK_TIME_TEXT_MAX], to[SK_TIME_TEXT_MAX];
    for (size_t row = 0; row < ROWS; row++) {
        bool flat = chart->most == chart->least, labelled = flat ? row == ROWS / 2 : row == 0 || row == ROWS - 1;
        if (labelled)
            sk_buffer_printf(&out, "%*.*g ┤", MARGIN - 2, fabs(row ? chart->least : chart->most) < 1e6 ? 6 : 3,
                             row ? chart->least : chart->most);
        else sk_buffer_printf(&out, "%*s │", MARGIN - 2, "");
        for (size_t x = 0; x < chart->columns; x++)
            sk_text_append_character(&out, chart->cells[row][x] ? 0x2800U + chart->cells[row][x] : ' ');
        sk_buffer_append_byte(&out, '\n');
    }
    fwrite(out.data, 1, out.size, stdout);
    sk_alarms_print_marks(alarms, MARGIN, chart->from, 2 * chart->step, chart->columns);
    size_t size = sk_series_time(from, chart->from).size;
    sk_series_time(to, chart->to);
    printf("%*s%s%*s\n", MARGIN, "", from, (int)(chart->columns - size), to);
    sk_alarms_print_list(alarms);
    sk_buffer_deinit(&out);
}

int sk_series_plot(sk_series_session *session)
{
    const char *given = sk_cli_value(session->arguments, "--width");
    struct winsize terminal = {0};
    unsigned long width = ioctl(STDOUT_FILENO, TIOCGWINSZ, &terminal) || !terminal.ws_col ? 80 : terminal.ws_col;
    if (given && sk_cli_number(given, WIDTH_MIN, WIDTH_MAX, &width))
        return sk_cli_usage(session->arguments->verb, "--width takes %d to %d", WIDTH_MIN, WIDTH_MAX);
    width = width < WIDTH_MIN ? WIDTH_MIN : width > WIDTH_MAX ? WIDTH_MAX : width;
    plot chart = {.session = session,
                  .key = sk_slice_text(session->arguments->list[1]),
                  .columns = width - MARGIN - 1,
                  .from = session->from,
                  .to = session->to,
                  .least = NAN,
                  .most = NAN};
    uint64_t first = UINT64_MAX, last = 0;
    int code = find_end(&chart, "TS.RANGE", &first);
    if (!code) code = find_end(&chart, "TS.REVRANGE", &last);
    if (!code) code = leave_out_far_future(&chart, first, &last);
    if (!code && first <= last) {
        chart.from = first;
        chart.to = last;
        chart.step = (last - first) / (2 * chart.columns) + 1;
        code = read_extremes(&chart, "min", chart.lows);
        if (!code) code = read_extremes(&chart, "max", chart.highs);
    }
    if (code) return code;
    if (!chart.filled) {
        fputs("skein series: there is no number to draw in this span of time\n", stderr);
        return SK_EXIT_FAILED;
    }
    sk_alarms alarms = {0};
    code = sk_alarms_read(&alarms, session, chart.key);
    draw(&chart);
    if (!code) print(&chart, &alarms);
    sk_alarms_deinit(&alarms);
    return code;
}
