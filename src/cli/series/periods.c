#include "cli/series/periods.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "import/sheets/dates.h"
#include "import/sheets/zones.h"

enum { MINUTE_MS = 60 * 1000, HOUR_MS = 60 * MINUTE_MS, DAY_MS = 24 * HOUR_MS };

// When the clocks first show this time, or skip it.
static uint64_t utc_of(uint64_t local)
{
    int64_t ms = (int64_t)local;
    int64_t early = ms - sk_zone_offset_ms(ms - DAY_MS), late = ms - sk_zone_offset_ms(ms + DAY_MS);
    bool is_late = early + sk_zone_offset_ms(early) != ms && late + sk_zone_offset_ms(late) == ms;
    int64_t utc = is_late ? late : early;
    return utc > 0 ? (uint64_t)utc : 0;
}

// An hour that a change of the clocks repeats counts as two periods.
static sk_window hour_of(uint64_t time)
{
    const uint64_t year_9999_ms = 253370764800000;
    int64_t offset_ms = time < year_9999_ms ? sk_zone_offset_ms((int64_t)time) : 0;
    uint64_t past_ms = (time + (uint64_t)(DAY_MS + offset_ms)) % HOUR_MS;
    return (sk_window){time > past_ms ? time - past_ms : 0, time + HOUR_MS - past_ms};
}

static sk_window bucket_of(enum sk_calendar_unit unit, uint64_t time)
{
    sk_window local = sk_calendar_bucket(unit, &(sk_tz){0}, time);
    if (local.end > SK_TIME_MAX) return (sk_window){time, local.end};
    // No zone is a day from UTC, so it is this bucket or one beside it.
    if (time < utc_of(local.from) && local.from) local = sk_calendar_bucket(unit, &(sk_tz){0}, local.from - 1);
    else if (time >= utc_of(local.end)) local = sk_calendar_bucket(unit, &(sk_tz){0}, local.end);
    sk_window bucket = {utc_of(local.from), local.end > SK_TIME_MAX ? local.end : utc_of(local.end)};
    return (sk_window){bucket.from < time ? bucket.from : time, bucket.end > time ? bucket.end : time + 1};
}

sk_window sk_period_at(const sk_series_session *session, uint64_t time)
{
    return session->by ? bucket_of(session->by, time) : hour_of(time);
}

bool sk_period_read(const char *text, sk_window *out)
{
    static const char form[] = "0000-00-00";
    int parts[3] = {0};
    size_t size = 0, count = 0;
    for (; text[size]; size++) {
        if (form[size] == '-' && text[size] == '-') count++;
        else if (form[size] == '0' && text[size] >= '0' && text[size] <= '9')
            parts[count] = 10 * parts[count] + text[size] - '0';
        else return false;
    }
    sk_date date = {.year = parts[0], .month = count > 0 ? parts[1] : 1, .day = count > 1 ? parts[2] : 1};
    int64_t ms;
    if (size != 4 + 3 * count || date.year < 1970 || date.year > 8000 || !sk_date_to_ms(&date, &ms)) return false;
    *out = bucket_of(count > 1 ? SK_CALENDAR_DAY : count ? SK_CALENDAR_MONTH : SK_CALENDAR_YEAR, utc_of((uint64_t)ms));
    return true;
}

// A count of milliseconds, or an age, falls on the 59th second by chance.
static bool is_date(const char *text)
{
    sk_written_date written;
    return text && text[strspn(text, "0123456789")] && sk_written_date_read(sk_slice_text(text), &written);
}

static uint64_t edge_of(uint64_t bound, const char *text)
{
    if (bound > SK_TIME_MAX - HOUR_MS) return bound;
    if (is_date(text)) {
        uint64_t end = hour_of(bound).end;
        if (end - bound <= 1000 || end - bound == MINUTE_MS) return end;
        if (bound % MINUTE_MS == MINUTE_MS - 1000) return bound + 1000;
    }
    return bound + (bound % 1000 == 999);
}

uint64_t sk_period_last_edge(const sk_series_session *session)
{
    return edge_of(session->to, sk_cli_value(session->arguments, "--to"));
}

uint64_t sk_period_first_edge(const sk_series_session *session, uint64_t end)
{
    uint64_t edge = edge_of(session->from, sk_cli_value(session->arguments, "--from"));
    return edge < end ? edge : session->from;
}

// The time includes its offset, so that an hour which a change of the clocks repeats can be told apart.
void sk_period_append_time(sk_buffer *out, uint64_t time)
{
    const uint64_t year_9999_ms = 253370764800000;
    char text[SK_TIME_TEXT_MAX];
    int64_t minutes = time < year_9999_ms ? sk_zone_offset_ms((int64_t)time) / 60000 : 0;
    if ((int64_t)time + minutes * 60000 < 0) minutes = 0;
    sk_slice local = sk_series_time(text, time + (uint64_t)(minutes * 60000));
    sk_buffer_append(out, local.data, local.size - (minutes != 0));
    if (minutes)
        sk_buffer_printf(out, "%c%02d:%02d", minutes < 0 ? '-' : '+', abs((int)minutes) / 60, abs((int)minutes) % 60);
}

double sk_period_round(double total)
{
    char text[40];
    if (!(fabs(total) < 1e15)) return total;
    snprintf(text, sizeof text, "%.*g", fabs(total) < 1e9 ? 12 : 15, total);
    return strtod(text, NULL);
}
