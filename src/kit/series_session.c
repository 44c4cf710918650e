#include "kit/series_session.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <time.h>

#include "kit/advice.h"
#include "kit/terminal.h"
#include "site/series/format/text.h"

enum { DAY_MS = 24 * 3600 * 1000 };

int sk_series_call(sk_series_session *session, size_t argc, const sk_slice *argv, const sk_resp_value **reply)
{
    sk_server_call(&session->server, argc, argv);
    if (!(*reply = session->server.reply)) return sk_server_complain(&session->server);
    return (*reply)->type != SK_RESP_FAILURE || session->is_optional ? 0 : sk_series_refused(argv[1], *reply);
}

int sk_series_refused(sk_slice key, const sk_resp_value *reply)
{
    char error[SK_SERVER_PROBLEM_MAX];
    sk_terminal_copy(error, sizeof error, reply->text);
    fprintf(stderr, "skein series: %.*s: %s\n", (int)key.size, (const char *)key.data, error);
    sk_advice_print(error);
    if (strstr(error, "the key does not exist")) fputs("skein series list shows the series that exist.\n", stderr);
    return sk_cli_exit_code(reply->text);
}

sk_sample sk_series_row(const sk_resp_value *row, size_t column)
{
    sk_sample sample = {(uint64_t)sk_resp_item(row, 0)->integer, NAN};
    sk_sample_parse(sk_resp_item(row, column)->text, &sample.value);
    return sample;
}

sk_slice sk_series_number(char text[SK_TIME_TEXT_MAX], uint64_t number)
{
    snprintf(text, SK_TIME_TEXT_MAX, "%" PRIu64, number);
    return sk_slice_text(text);
}

sk_slice sk_series_time(char text[SK_TIME_TEXT_MAX], uint64_t ms)
{
    struct tm parts;
    time_t seconds = (time_t)(ms / 1000);
    if ((uint64_t)seconds != ms / 1000 || !gmtime_r(&seconds, &parts) || parts.tm_year > 9999 - 1900)
        return sk_series_number(text, ms);
    size_t size = strftime(text, SK_TIME_TEXT_MAX, "%Y-%m-%dT%H:%M:%SZ", &parts);
    if (ms % 1000) snprintf(text + size - 1, SK_TIME_TEXT_MAX - size, ".%03uZ", (unsigned)(ms % 1000));
    return sk_slice_text(text);
}

// Yesterday's readings can still matter to somebody.
uint64_t sk_series_history_ms(void)
{
    uint64_t now_ms = (uint64_t)time(NULL) * 1000;
    return now_ms > 2ULL * DAY_MS ? now_ms - 2ULL * DAY_MS : 0;
}
