#include "base/time_zone.h"

#include "base/calendar.h"
#include "base/words.h"

enum { HOUR_S = 3600, DAY_MS = 24 * HOUR_S * 1000, NAME_SIZE_MAX = 64, TZIF_HEAD_SIZE = 44, TZIF_TYPE_SIZE = 6 };

static const int64_t year_ms = INT64_C(31556952000); // on average

// ---- Rules as text ----

static bool is_letter(uint8_t byte)
{
    return (byte | 32) >= 'a' && (byte | 32) <= 'z';
}

static bool is_digit(uint8_t byte)
{
    return byte >= '0' && byte <= '9';
}

static bool take_number(sk_slice *text, int least, int most, int *out)
{
    size_t count = 0;
    for (*out = 0; count < 3 && count < text->size && is_digit(text->data[count]); count++)
        *out = *out * 10 + (text->data[count] - '0');
    *text = sk_text_after(*text, count);
    return count > 0 && *out >= least && *out <= most;
}

// [+-]h[:m[:s]]
static bool take_span(sk_slice *text, int hours_max, int *out_s)
{
    int sign = sk_text_take(text, "+") || !sk_text_take(text, "-") ? 1 : -1, hours, minutes = 0, seconds = 0;
    if (!take_number(text, 0, hours_max, &hours)) return false;
    if (sk_text_take(text, ":") && !take_number(text, 0, 59, &minutes)) return false;
    if (sk_text_take(text, ":") && !take_number(text, 0, 59, &seconds)) return false;
    *out_s = sign * (hours * HOUR_S + minutes * 60 + seconds);
    return true;
}

// CET, or <+03>.
static bool take_abbreviation(sk_slice *text)
{
    bool quoted = sk_text_take(text, "<");
    size_t count = 0;
    for (; count < text->size; count++) {
        uint8_t byte = text->data[count];
        if (!is_letter(byte) && !(quoted && (is_digit(byte) || byte == '+' || byte == '-'))) break;
    }
    *text = sk_text_after(*text, count);
    return count >= 3 && (!quoted || sk_text_take(text, ">"));
}

static bool take_change(sk_slice *text, sk_tz_change *out)
{
    out->seconds = 2 * HOUR_S;
    return sk_text_take(text, ",") && sk_text_take(text, "M") && take_number(text, 1, 12, &out->month) &&
           sk_text_take(text, ".") && take_number(text, 1, 5, &out->week) && sk_text_take(text, ".") &&
           take_number(text, 0, 6, &out->weekday) && (!sk_text_take(text, "/") || take_span(text, 167, &out->seconds));
}

static bool read_rule(sk_slice text, sk_tz *out)
{
    int west_s;
    if (!take_abbreviation(&text) || !take_span(&text, 24, &west_s)) return false;
    *out = (sk_tz){.standard_s = -west_s, .summer_s = -west_s};
    if (!text.size) return true;
    west_s -= HOUR_S;
    if (!take_abbreviation(&text) || (text.size && text.data[0] != ',' && !take_span(&text, 24, &west_s))) return false;
    out->summer_s = -west_s;
    return take_change(&text, &out->begins) && take_change(&text, &out->ends) && !text.size;
}

bool sk_tz_is_name(sk_slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i];
        if (!is_letter(byte) && !(i && (is_digit(byte) || (byte && strchr("/_+-", byte))))) return false;
    }
    return text.size > 0 && text.size <= NAME_SIZE_MAX;
}

bool sk_tz_read(sk_slice text, sk_tz *out)
{
    *out = (sk_tz){0};
    if (!text.size) return false;
    if (sk_slice_equal_nocase(text, "utc")) return true;
    if (text.data[0] == '+' || text.data[0] == '-') {
        bool good = take_span(&text, 14, &out->standard_s) && !text.size;
        out->summer_s = out->standard_s;
        return good;
    }
    if (!memchr(text.data, '=', text.size)) return read_rule(text, out) && out->summer_s != out->standard_s;
    sk_slice name;
    return sk_text_next(&text, '=', &name) && sk_tz_is_name(name) && read_rule(text, out);
}

// ---- Offsets ----

static int64_t first_of_month_ms(int year, int month)
{
    int64_t ms = 0;
    sk_date_to_ms(&(sk_date){.year = year + (month > 12), .month = month > 12 ? 1 : month, .day = 1}, &ms);
    return ms;
}

static int64_t change_ms(const sk_tz_change *change, int year, int offset_before_s)
{
    enum { THURSDAY = 4 }; // 1 January 1970
    int64_t first_ms = first_of_month_ms(year, change->month);
    int64_t days = (change->weekday + 7 - (first_ms / DAY_MS + THURSDAY) % 7) % 7 + (int64_t)(change->week - 1) * 7;
    if (first_ms + days * DAY_MS >= first_of_month_ms(year, change->month + 1)) days -= 7;
    return first_ms + days * DAY_MS + (int64_t)(change->seconds - offset_before_s) * 1000;
}

static int offset_s_at(const sk_tz *zone, int64_t ms)
{
    int64_t year = 1970 + ms / year_ms; // either year will do around New Year, when no zone changes
    if (zone->summer_s == zone->standard_s || year < 1970 || year > 9998) return zone->standard_s;
    int64_t begins = change_ms(&zone->begins, (int)year, zone->standard_s);
    int64_t ends = change_ms(&zone->ends, (int)year, zone->summer_s);
    bool is_summer = begins < ends ? ms >= begins && ms < ends : ms >= begins || ms < ends;
    return is_summer ? zone->summer_s : zone->standard_s;
}

sk_tz_times sk_tz_to_utc(const sk_tz *zone, int64_t local_ms)
{
    int before_s = offset_s_at(zone, local_ms - DAY_MS), after_s = offset_s_at(zone, local_ms + DAY_MS);
    int64_t early = local_ms - (int64_t)before_s * 1000, late = local_ms - (int64_t)after_s * 1000;
    if (offset_s_at(zone, late) != after_s) return (sk_tz_times){early, early};
    return (sk_tz_times){offset_s_at(zone, early) == before_s ? early : late, late};
}

// ---- Files ----

typedef struct tzif {
    const uint8_t *changes, *their_types, *types;
    uint64_t change_count, type_count;
} tzif;

static uint64_t big_endian(const uint8_t *at, size_t size)
{
    uint64_t number = 0;
    for (size_t i = 0; i < size; i++) number = number << 8 | at[i];
    return number;
}

// A file has its data twice: with times of four bytes, then of eight.
static bool take_block(sk_slice *file, size_t time_size, tzif *out)
{
    if (file->size < TZIF_HEAD_SIZE || !sk_text_begins(*file, sk_slice_text("TZif"))) return false;
    const size_t item_sizes[] = {1, 1, time_size + 4, time_size + 1, TZIF_TYPE_SIZE, 1};
    uint64_t counts[6], size = TZIF_HEAD_SIZE;
    for (size_t i = 0; i < 6; i++) {
        counts[i] = big_endian(file->data + 20 + 4 * i, 4);
        size += counts[i] * item_sizes[i];
    }
    if (size > file->size) return false;
    *out = (tzif){.changes = file->data + TZIF_HEAD_SIZE, .change_count = counts[3], .type_count = counts[4]};
    out->their_types = out->changes + out->change_count * time_size;
    out->types = out->their_types + out->change_count;
    *file = sk_text_after(*file, (size_t)size);
    return true;
}

bool sk_tz_rule_of_file(sk_slice file, int64_t now_ms, sk_slice *rule)
{
    tzif data;
    sk_tz zone;
    if (!take_block(&file, 4, &data) || !take_block(&file, 8, &data) || !sk_text_take(&file, "\n") ||
        !sk_text_next(&file, '\n', rule) || !read_rule(*rule, &zone))
        return false;
    for (size_t i = 0; i < data.change_count; i++) {
        int64_t at_s = (int64_t)big_endian(data.changes + 8 * i, 8);
        if (at_s < now_ms / 1000) continue;
        if (at_s > INT64_MAX / 1000 || at_s < 0 || data.their_types[i] >= data.type_count) return false;
        int32_t offset_s = (int32_t)big_endian(data.types + (size_t)data.their_types[i] * TZIF_TYPE_SIZE, 4);
        if (offset_s_at(&zone, at_s * 1000) != offset_s) return false;
    }
    return true;
}
