#include "cli/series/exchange.h"

#include <math.h>
#include <stdio.h>

#include "base/text.h"
#include "cli/series/json.h"
#include "cli/series/periods.h"
#include "kit/output.h"
#include "site/series/format/meter_fields.h"
#include "site/series/format/text.h"

static bool read_reading(const char *text, double *out)
{
    return !text || (sk_sample_parse(sk_slice_text(text), out) && isfinite(*out));
}

static void print_exchange(const sk_meter_exchange *one, bool as_json)
{
    if (as_json) {
        sk_output_json_line("{s:I, s:o?, s:o?}", "time", (json_int_t)one->time, "old", json_real(one->old_reading),
                            "new", json_real(one->new_reading));
        return;
    }
    sk_buffer time = {0};
    sk_period_append_time(&time, (uint64_t)one->time);
    printf("exchanged at %.*s", (int)time.size, (const char *)time.data);
    if (!isnan(one->old_reading)) printf(", the old meter at %.15g", one->old_reading);
    if (!isnan(one->new_reading)) printf(", the new meter at %.15g", one->new_reading);
    putchar('\n');
    sk_buffer_deinit(&time);
}

// `series set --exchanges` has put the list into the series' pattern too, from where the site's file would bring it back.
static int update_pattern(sk_series_session *session, sk_slice key, sk_slice list)
{
    sk_server *server = &session->server;
    sk_slice argv[] = {sk_slice_text("TS.DESCRIBE"), sk_slice_text("LIST"), key, sk_slice_text("EXCHANGES"), list};
    if (sk_server_call(server, 3, argv)) return 0; // its space has no patterns
    for (size_t i = 0; i < server->reply->count; i++) {
        const sk_resp_value *row = &server->reply->items[i], *reply;
        sk_slice pattern = sk_resp_item(row, 0)->text; // without its space's prefix
        bool is_own = pattern.size <= key.size && sk_slice_equal(pattern, sk_text_after(key, key.size - pattern.size));
        if (!is_own || !sk_resp_field(sk_resp_item(row, 1), "exchanges")->text.size) continue;
        argv[1] = sk_slice_text("SET");
        return sk_series_call(session, sizeof argv / sizeof *argv, argv, &reply);
    }
    return 0;
}

static int record(sk_series_session *session, sk_slice key, const sk_meter_exchange *given, sk_meter_terms *terms)
{
    bool drops = sk_cli_value(session->arguments, "--drop");
    size_t place = 0;
    while (place < terms->exchange_count && terms->exchanges[place].time < given->time) place++;
    bool is_there = place < terms->exchange_count && terms->exchanges[place].time == given->time;
    if (drops && !is_there) {
        fputs("skein series: no exchange has that time; without flags, the command lists them\n", stderr);
        return SK_EXIT_FAILED;
    }
    sk_buffer text = {0};
    for (size_t i = 0; i < place; i++) sk_meter_exchange_append(&text, &terms->exchanges[i]);
    if (!drops) sk_meter_exchange_append(&text, given);
    for (size_t i = place + is_there; i < terms->exchange_count; i++)
        sk_meter_exchange_append(&text, &terms->exchanges[i]);
    const sk_resp_value *reply;
    sk_slice argv[] = {sk_slice_text("TS.ALTER"), key, sk_slice_text("EXCHANGES"),
                       text.size ? sk_buffer_slice(&text) : sk_slice_text("")};
    int code = sk_series_call(session, sizeof argv / sizeof *argv, argv, &reply);
    if (!code) code = update_pattern(session, key, argv[3]);
    (void)sk_meter_exchanges_read(argv[3], terms);
    sk_buffer_deinit(&text);
    return code;
}

enum { NEAR = 100 }; // readings on each side of an exchange

// Appends the readings next to `time` in their order. Those at that very time count as after it.
static void read_near(sk_series_session *session, sk_slice key, uint64_t time, bool after, sk_sample *out,
                      size_t *count)
{
    char texts[2][SK_TIME_TEXT_MAX];
    const sk_slice argv[] = {sk_slice_text(after ? "TS.RANGE" : "TS.REVRANGE"),
                             key,
                             after ? sk_series_number(texts[0], time) : sk_slice_text("-"),
                             after ? sk_slice_text("+") : sk_series_number(texts[0], time - 1),
                             sk_slice_text("COUNT"),
                             sk_series_number(texts[1], NEAR)};
    if (sk_server_call(&session->server, sizeof argv / sizeof *argv, argv)) return;
    const sk_resp_value *rows = session->server.reply;
    for (size_t i = 0; i < rows->count && i < NEAR; i++)
        out[(*count)++] = sk_series_row(&rows->items[after ? i : rows->count - 1 - i], 1);
}

static bool has_exchange(const sk_meter_terms *terms, sk_sample before, sk_sample after)
{
    for (size_t i = 0; i < terms->exchange_count; i++) {
        if ((int64_t)before.time < terms->exchanges[i].time && terms->exchanges[i].time <= (int64_t)after.time)
            return true;
    }
    return false;
}

// A fitter's slip may be minutes off, and the whole jump would then be billed.
static void warn_of_other_jump(sk_series_session *session, sk_slice key, uint64_t time, const sk_meter_terms *terms)
{
    sk_sample near[2 * NEAR];
    size_t count = 0, jump = 0;
    read_near(session, key, time, false, near, &count);
    size_t first_after = count;
    read_near(session, key, time, true, near, &count);
    double largest = 0, second = 0;
    for (size_t i = 1; i < count; i++) {
        if (i != first_after && has_exchange(terms, near[i - 1], near[i])) continue;
        double step = fabs(near[i].value - near[i - 1].value);
        second = fmax(second, fmin(step, largest));
        if (step > largest) jump = i;
        largest = fmax(largest, step);
    }
    if (jump == first_after || !jump || largest <= 10 * second) return;
    if (second == 0 && near[jump].value > near[jump - 1].value) return; // an idle meter's only use
    sk_buffer when = {0};
    sk_period_append_time(&when, near[jump].time);
    fprintf(stderr,
            "skein series: the readings do not jump at that time, but from %.15g to %.15g at %.*s. If that is the "
            "exchange, take this one back with --drop and give that time, or totals will be wrong\n",
            near[jump - 1].value, near[jump].value, (int)when.size, (const char *)when.data);
    sk_buffer_deinit(&when);
}

int sk_series_exchange(sk_series_session *session)
{
    const sk_arguments *arguments = session->arguments;
    const char *old_text = sk_cli_value(arguments, "--old"), *new_text = sk_cli_value(arguments, "--new");
    bool has_time = sk_cli_value(arguments, "--at");
    sk_meter_exchange given = {(int64_t)session->from, NAN, NAN};
    if (!read_reading(old_text, &given.old_reading) || !read_reading(new_text, &given.new_reading) ||
        (!has_time && (old_text || new_text || sk_cli_value(arguments, "--drop"))))
        return sk_cli_usage(arguments->verb,
                            "exchange takes --at TIME, and perhaps the readings --old and --new, such as 812.4");
    sk_slice key = sk_slice_text(arguments->list[1]);
    const sk_resp_value *info;
    sk_meter_terms terms;
    int code =
        sk_series_call(session, 3, (sk_slice[]){sk_slice_text("TS.INFO"), key, sk_slice_text("DESCRIPTION")}, &info);
    if (code) return code;
    (void)sk_meter_exchanges_read(sk_resp_field(info, "exchanges")->text, &terms);
    if (has_time && (code = record(session, key, &given, &terms))) return code;
    if (has_time && !sk_cli_value(arguments, "--drop")) warn_of_other_jump(session, key, session->from, &terms);
    for (size_t i = 0; i < terms.exchange_count; i++)
        print_exchange(&terms.exchanges[i], sk_output_wants_json(arguments));
    if (!terms.exchange_count && !sk_output_wants_json(arguments)) puts("no exchange is recorded");
    return 0;
}
