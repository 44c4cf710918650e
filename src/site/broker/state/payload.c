#include "site/broker/state/payload.h"

#include "base/calendar.h"
#include "base/level.h"
#include "base/text.h"
#include "base/time_zone.h"

// Clocks that have not been set begin in 1970, 1980 or 2000.
static const int64_t year_2001_ms = INT64_C(978307200000);
// A guess is only a lower bound, and a site may have been off for a season. A clock with the wrong year is beyond this.
static const int64_t ahead_of_guess_ms_max = INT64_C(360) * 24 * 3600 * 1000;

// ---- Almost JSON ----

static bool is_no_number(sk_slice word)
{
    if (word.size && (word.data[0] == '-' || word.data[0] == '+')) word = sk_text_after(word, 1);
    return sk_slice_equal_nocase(word, "nan") || sk_slice_equal_nocase(word, "inf") ||
           sk_slice_equal_nocase(word, "infinity") || sk_slice_equal_nocase(word, "ovf"); // the last is Arduino's
}

// Of the string, the bare word or the single other byte with which `text` begins.
static size_t token_size(sk_slice text)
{
    size_t size = 0;
    if (text.data[0] == '"') {
        for (size = 1; size < text.size && text.data[size] != '"';) size += text.data[size] == '\\' ? 2 : 1;
        return size < text.size ? size + 1 : text.size;
    }
    while (size < text.size && text.data[size] > ' ' && !strchr("\"{}[],:", text.data[size])) size++;
    return size ? size : 1;
}

void sk_payload_mend(sk_slice payload, sk_buffer *out, sk_slice *time)
{
    while (payload.size && !payload.data[payload.size - 1]) payload.size--;
    sk_slice values = payload = sk_text_trim(payload), first;
    bool is_collectd = sk_text_next(&values, ':', &first) && values.size && sk_epoch_to_ms(first, &(int64_t){0});
    bool is_list = is_collectd && memchr(values.data, ':', values.size);
    if (is_collectd) {
        *time = first;
        payload = values;
    }
    if (is_list) sk_buffer_append_byte(out, '[');
    while (payload.size) {
        sk_slice token = sk_slice_make(payload.data, token_size(payload));
        payload = sk_text_after(payload, token.size);
        if (is_list && token.data[0] == ':') token = sk_slice_text(",");
        sk_buffer_append_slice(out, is_no_number(token) ? sk_slice_text("null") : token);
    }
    if (is_list) sk_buffer_append_byte(out, ']');
}

bool sk_payload_resembles_json(sk_slice text)
{
    while (sk_text_take_one_of(&text, "[ \t\r\n")) continue;
    if (!sk_text_take(&text, "{")) return false;
    // Binary data may begin with a brace too, but hardly with a field's name after it.
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i];
        if (byte == ':') return i > 0;
        if (byte < ' ' && byte != '\t' && byte != '\r' && byte != '\n') return false;
    }
    return false;
}

bool sk_payload_has_decimal_comma(sk_slice value)
{
    size_t first = value.size && (value.data[0] == '-' || value.data[0] == '+'), commas = 0;
    for (size_t i = first; i < value.size; i++) {
        if (value.data[i] == ',' && i > first && i + 1 < value.size) commas++;
        else if (value.data[i] < '0' || value.data[i] > '9') return false;
    }
    return commas == 1;
}

// ---- Times ----

static sk_payload_time unknown(enum sk_link_news_kind doubt, const char *reason)
{
    return (sk_payload_time){.doubt = doubt, .reason = reason};
}

// Of a text that sk_date_read has taken.
static bool names_zone(sk_slice date)
{
    for (size_t i = strlen("2000-01-01T00:00:00"); i < date.size; i++) {
        if (strchr("Zz+-", date.data[i])) return true;
    }
    return false;
}

// In the repeated hour this takes the time that is nearer to the arrival. That is certain only for a message which has
// come at the earlier one. From level 6 on, the series of any other may therefore choose its twin.
static int64_t choose(sk_tz_times times, int64_t arrival_ms, sk_link_present present, sk_payload_time *out)
{
    int64_t half_ms = (times.late_ms - times.early_ms) / 2;
    if (!half_ms) return times.late_ms;
    bool is_early = arrival_ms < times.early_ms + half_ms;
    out->is_guess = present.is_guess || arrival_ms < times.early_ms - half_ms || arrival_ms > times.late_ms + half_ms;
    if (present.now_ms && (out->is_guess || !is_early)) {
        int64_t length_ms = times.late_ms - times.early_ms;
        out->twin = (sk_batch_twin){is_early ? length_ms : -length_ms, .is_live = !out->is_guess};
    }
    if (out->is_guess)
        out->reason = present.now_ms
                          ? "its time is in the hour that the end of summer time repeats, so it may be an hour off"
                          : "its time is in the hour that the end of summer time repeats: the nearer one was taken";
    return is_early ? times.early_ms : times.late_ms;
}

// NULL, or why the time cannot be right. The arrival may be a guess that has ended since, so the present counts too.
static const char *check_ahead(int64_t ms, uint64_t arrival_ms, sk_link_present present)
{
    uint64_t now_ms = present.now_ms > arrival_ms ? present.now_ms : arrival_ms;
    uint64_t limit_ms = now_ms + (uint64_t)(present.is_guess ? ahead_of_guess_ms_max : SK_FAR_AHEAD_MS);
    if (arrival_ms < (uint64_t)year_2001_ms || (uint64_t)ms <= limit_ms) return NULL;
    return present.is_guess ? "its time is more than 360 days ahead of the site's guess"
                            : "its time is more than two days ahead";
}

sk_payload_time sk_payload_time_of(const sk_readings_link *link, sk_slice text, uint64_t arrival_ms)
{
    sk_payload_time time = {.is_known = true, .doubt = SK_LINK_UNTIMED};
    sk_date date;
    sk_tz zone;
    int64_t ms = -1;
    bool is_date = !sk_epoch_to_ms(text, &ms) && sk_date_read(text, &date) && sk_date_to_ms(&date, &ms);
    if (link->level < SK_LEVEL_4) return (sk_payload_time){.is_known = ms >= 0, .ms = (uint64_t)ms};
    if (!text.size) return unknown(SK_LINK_UNTIMED, "it lacks the field that TIME names");
    if (ms < year_2001_ms)
        return unknown(SK_LINK_UNTIMED, "its time is before 2001, or is neither RFC 3339 nor a count since 1970");
    if (is_date && !names_zone(text)) {
        if (sk_tz_read(link->zone, &zone))
            ms = choose(sk_tz_to_utc(&zone, ms), (int64_t)arrival_ms, link->present, &time);
        else if (link->has_options) return unknown(SK_LINK_ZONELESS, "its time names no zone: give the link a ZONE");
        else time.reason = "its time names no zone and was taken for UTC: give the link a ZONE";
    }
    const char *reason = check_ahead(ms, arrival_ms, link->present);
    if (!reason) {
        time.ms = (uint64_t)ms;
        return time;
    }
    // Only the series knows whether it is a forecast.
    int64_t repeat_ms = time.twin.other_ms; // of two times ahead, the earlier was chosen
    time = unknown(SK_LINK_UNTIMED, reason);
    if (link->present.now_ms && ms - (int64_t)arrival_ms <= SK_TWIN_MAX_MS) {
        time.twin = (sk_batch_twin){ms - (int64_t)arrival_ms, .repeat_ms = (uint32_t)repeat_ms};
        time.reason = repeat_ms
                          ? "its time is more than two days ahead, in the hour that the end of summer time repeats"
                          : "its time is more than two days ahead, which only a declared forecast takes";
    }
    return time;
}
