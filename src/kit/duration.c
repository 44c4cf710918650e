#include "kit/duration.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "kit/server.h"
#include "site/series/format/duration.h"

int64_t sk_wall_ms(void)
{
    return sk_migrate_wall_ms();
}

bool sk_utc_read(const char *text, const char *format, int64_t *seconds)
{
    struct tm parts = {0};
    if (!strptime(text, format, &parts)) return false;
    *seconds = timegm(&parts);
    return true;
}

static bool parse_with_unit(const char *text, uint64_t *ms)
{
    return text[strspn(text, "0123456789")] && sk_duration_parse(sk_slice_text(text), ms);
}

bool sk_duration_read(const char *text, uint64_t least_ms, uint64_t most_ms, uint64_t *ms)
{
    uint64_t found = 0;
    if (!text) return true;
    if (strcmp(text, "0") != 0 && !parse_with_unit(text, &found)) return false;
    if (found < least_ms || found > most_ms) return false;
    *ms = found;
    return true;
}

int sk_duration_flag(const sk_arguments *arguments, const char *name, uint64_t least_ms, uint64_t most_ms, uint64_t *ms)
{
    const char *text = sk_cli_value(arguments, name);
    if (sk_duration_read(text, least_ms, most_ms, ms)) return 0;
    uint64_t found;
    if (!sk_duration_read(text, 0, UINT64_MAX, &found))
        return sk_cli_usage(arguments->verb, "%s takes " SK_DURATION_FORM, name);
    sk_buffer bound = {0};
    uint64_t bound_ms = found < least_ms ? least_ms : most_ms;
    if (bound_ms) sk_duration_append(&bound, bound_ms);
    else sk_buffer_append_byte(&bound, '0');
    int code = sk_cli_usage(arguments->verb, "%s is at %s %.*s", name, found < least_ms ? "least" : "most",
                            (int)bound.size, (const char *)bound.data);
    sk_buffer_deinit(&bound);
    return code;
}

const char *sk_duration_rounded(char out[SK_SPAN_TEXT_SIZE], int64_t ms)
{
    enum { MINUTE_S = 60, HOUR_S = 3600, DAY_S = 86400 };
    long long seconds = ms > 0 ? ms / 1000 : 0;
    if (seconds < 2 * MINUTE_S) (void)snprintf(out, SK_SPAN_TEXT_SIZE, "%lld s", seconds);
    else if (seconds < 2 * HOUR_S) (void)snprintf(out, SK_SPAN_TEXT_SIZE, "%lld min", seconds / MINUTE_S);
    else if (seconds < 2 * DAY_S) (void)snprintf(out, SK_SPAN_TEXT_SIZE, "%lld h", seconds / HOUR_S);
    else (void)snprintf(out, SK_SPAN_TEXT_SIZE, "%lld days", seconds / DAY_S);
    return out;
}
