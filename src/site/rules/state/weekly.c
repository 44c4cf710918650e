#include "site/rules/state/weekly.h"

#include "base/words.h"

enum { DAYS = 7, ALL_DAYS = (1 << DAYS) - 1, DAY_MINUTES = 24 * 60, MINUTE_MS = 60 * 1000 };
enum { WEEKDAY_OF_EPOCH = 3 }; // 1 January 1970 was a Thursday

// ---- Reading ----

static bool read_day(sk_slice text, unsigned *out)
{
    static const char *const names[DAYS] = {"mon", "tue", "wed", "thu", "fri", "sat", "sun"};
    for (*out = 0; *out < DAYS; ++*out) {
        if (sk_slice_equal_nocase(text, names[*out])) return true;
    }
    return false;
}

// Such as mon,wed or fri-mon.
static bool read_days(sk_slice text, unsigned *out)
{
    *out = sk_slice_equal_nocase(text, "daily") ? ALL_DAYS : 0;
    if (*out) return true;
    for (sk_slice range, first; sk_text_next(&text, ',', &range);) {
        unsigned day, last;
        if (!sk_text_next(&range, '-', &first) || !read_day(first, &day)) return false;
        if (!read_day(range.size ? range : first, &last)) return false;
        for (*out |= 1U << day; day != last; *out |= 1U << day) day = (day + 1) % DAYS;
    }
    return *out != 0;
}

static bool take_digits(sk_slice *text, size_t least, int *out)
{
    size_t count = 0;
    for (*out = 0; count < 2 && count < text->size && text->data[count] >= '0' && text->data[count] <= '9'; count++)
        *out = *out * 10 + text->data[count] - '0';
    *text = sk_text_after(*text, count);
    return count >= least;
}

static bool take_time(sk_slice *text, int *out)
{
    int hour, minute;
    if (!take_digits(text, 1, &hour) || !sk_text_take(text, ":") || !take_digits(text, 2, &minute)) return false;
    *out = hour * 60 + minute;
    return minute < 60 && *out <= DAY_MINUTES;
}

static bool read_periods(sk_slice text, unsigned days, sk_weekly *out)
{
    for (sk_slice range; sk_text_next(&text, ',', &range);) {
        sk_weekly_period period = {.days = days};
        if (!take_time(&range, &period.from) || !sk_text_take(&range, "-") || !take_time(&range, &period.to))
            return false;
        if (range.size || period.from == period.to || period.from == DAY_MINUTES || out->count == SK_WEEKLY_PERIODS_MAX)
            return false;
        if (period.to < period.from) period.to += DAY_MINUTES;
        out->periods[out->count++] = period;
    }
    return true;
}

bool sk_weekly_read(sk_slice text, sk_weekly *out)
{
    out->count = 0;
    if (text.size > SK_WEEKLY_TEXT_MAX) return false;
    for (sk_slice part, word; sk_text_next(&text, ';', &part);) {
        unsigned days = ALL_DAYS;
        if (!sk_text_next_word(&part, &word)) return false;
        bool has_days = word.data[0] < '0' || word.data[0] > '9';
        if (has_days && (!read_days(word, &days) || !sk_text_next_word(&part, &word))) return false;
        if (!read_periods(word, days, out) || sk_text_next_word(&part, &word)) return false;
    }
    return out->count > 0;
}

// ---- Times ----

int64_t sk_weekly_end(const sk_weekly *weekly, const sk_tz *zone, int64_t now_ms)
{
    int64_t today = (now_ms / MINUTE_MS + zone->standard_s / 60) / DAY_MINUTES, latest_ms = 0;
    // A period may have begun yesterday, and summer time may have moved the date by a day.
    for (int64_t day = today > 2 ? today - 2 : 0; day <= today + 1; day++) {
        for (size_t i = 0; i < weekly->count; i++) {
            const sk_weekly_period *period = &weekly->periods[i];
            if (!(period->days >> (day + WEEKDAY_OF_EPOCH) % DAYS & 1)) continue;
            sk_tz_times from = sk_tz_to_utc(zone, (day * DAY_MINUTES + period->from) * MINUTE_MS);
            sk_tz_times to = sk_tz_to_utc(zone, (day * DAY_MINUTES + period->to) * MINUTE_MS);
            // A period within the hour that is repeated comes twice.
            bool is_twice = to.early_ms < to.late_ms && to.early_ms < from.late_ms, is_first = now_ms < to.early_ms;
            int64_t from_ms = is_twice && !is_first ? from.late_ms : from.early_ms;
            int64_t to_ms = is_twice && is_first ? to.early_ms : to.late_ms;
            if (from_ms <= now_ms && now_ms < to_ms && to_ms > latest_ms) latest_ms = to_ms;
        }
    }
    return latest_ms;
}
