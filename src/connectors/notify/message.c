#include "connectors/notify/message.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "base/calendar.h"
#include "base/assert.h"
#include "base/json_write.h"
#include "base/numbers.h"
#include "base/text.h"
#include "crypto/base64.h"

#define LOWER "abcdefghijklmnopqrstuvwxyz"

const char *sk_notify_time(uint64_t time_ms, char out[SK_NOTIFY_TIME_SIZE])
{
    time_t seconds = (time_t)(time_ms / 1000);
    struct tm date;
    if (!gmtime_r(&seconds, &date) || !strftime(out, SK_NOTIFY_TIME_SIZE, "%Y-%m-%dT%H:%M:%SZ", &date)) *out = 0;
    return out;
}

// ---- For people ----

static const char *local_time(uint64_t time_ms, char out[SK_NOTIFY_TIME_SIZE])
{
    time_t seconds = (time_t)(time_ms / 1000);
    struct tm date;
    if (!localtime_r(&seconds, &date) || !strftime(out, SK_NOTIFY_TIME_SIZE, "%Y-%m-%d %H:%M %Z", &date)) *out = 0;
    return out;
}

static void put_percent_encoded(sk_slice text, sk_buffer *out)
{
    for (size_t i = 0; i < text.size; i++)
        sk_buffer_printf(out, sk_text_is_name(sk_slice_make(text.data + i, 1), "-._") ? "%c" : "%%%02X", text.data[i]);
}

// To its alarm, or to all if it has several.
static void put_link(const sk_notify_message *message, const char *before, sk_buffer *out)
{
    if (!message->dashboard.size) return;
    sk_buffer_append_text(out, before);
    sk_buffer_append_slice(out, message->dashboard);
    sk_buffer_append_text(out, "/#alarms");
    if (message->count > 1 || !message->events->id) return;
    sk_buffer_append_text(out, "?rule=");
    put_percent_encoded(sk_slice_text(message->events->rule), out);
    sk_buffer_printf(out, "&id=%" PRIu64, message->events->id);
}

// What needs somebody comes before what is over, and then the severity counts.
static int urgency_of(const sk_notify_event *event)
{
    bool calls = !sk_notify_event_ends(event) && !sk_notify_event_is(event, "acknowledged test");
    return (calls ? SK_NOTIFY_SEVERITIES : 0) + (int)event->severity;
}

enum { RANKS = 4 * SK_NOTIFY_SEVERITIES };

// In a summary, below RANKS. -1: it is only counted.
static int rank_of(const sk_notify_event *event)
{
    return event->is_repeated ? -1 : 2 * urgency_of(event) + !event->is_over;
}

static const sk_notify_event *most_urgent(const sk_notify_message *message)
{
    const sk_notify_event *best = message->events;
    for (size_t i = 1; i < message->count && !message->fitted_size; i++) {
        if (rank_of(&message->events[i]) > rank_of(best)) best = &message->events[i];
    }
    return best;
}

static void put_tag(const sk_notify_event *event, sk_buffer *out)
{
    if (urgency_of(event) < SK_NOTIFY_SEVERITIES) {
        sk_buffer_printf(out, "[%s] ", sk_notify_event_is(event, "present") ? "resolved" : event->event);
        return;
    }
    sk_buffer_printf(out, "[%s", sk_notify_severities[event->severity]);
    if (sk_notify_event_is(event, "reminder")) sk_buffer_printf(out, ", reminder %" PRIu64, event->reminders);
    if (sk_notify_event_is(event, "firing absent") && sk_text_is_among(sk_slice_text(event->state), "resolved closed"))
        sk_buffer_append_text(out, ", already over");
    sk_buffer_append_text(out, event->is_flapping ? ", flapping] " : "] ");
}

// Reads a minute in UTC, as in 2031-05-17 08:15.
static bool read_minute(const char *text, int64_t *ms)
{
    char whole[SK_MINUTE_TEXT_SIZE];
    sk_date date;
    (void)snprintf(whole, sizeof whole, "%.16s:00", text);
    return sk_date_read(sk_slice_text(whole), &date) && sk_date_to_ms(&date, ms) && *ms >= 0;
}

// The node knows no time zone, so it gives an outage's period in UTC. A message has all its times in the local zone.
static void put_text(const sk_notify_event *event, sk_buffer *out)
{
    enum { FROM = sizeof "between " - 1, TO = FROM + 16 + sizeof " and " - 1, ZONE = TO + 16, END = ZONE + 4 };
    const char *period =
        sk_text_begins(sk_slice_text(event->series), sk_slice_text("dark/")) ? strstr(event->text, "between ") : NULL;
    int64_t from_ms, to_ms;
    char from[SK_NOTIFY_TIME_SIZE], to[SK_NOTIFY_TIME_SIZE];
    if (period && strlen(period) >= END && !memcmp(period + ZONE, " UTC", END - ZONE) &&
        read_minute(period + FROM, &from_ms) && read_minute(period + TO, &to_ms))
        sk_buffer_printf(out, "%.*sbetween %s and %s%s", (int)(period - event->text), event->text,
                         local_time((uint64_t)from_ms, from), local_time((uint64_t)to_ms, to), period + END);
    else sk_buffer_append_text(out, event->text);
}

static void put_headline(const sk_notify_event *event, sk_buffer *out)
{
    put_tag(event, out);
    put_text(event, out);
    // An alarm keeps the text of its firing. Only an event of the stream has the value that has ended it.
    if (sk_notify_event_is(event, "resolved") && event->id && *event->entry && *event->value &&
        strcmp(event->value, "nan") != 0)
        sk_buffer_printf(out, " (now %s)", event->value);
}

void sk_notify_title(const sk_notify_message *message, sk_buffer *out)
{
    if (*message->site) sk_buffer_printf(out, "%s: ", message->site);
    put_headline(most_urgent(message), out);
    size_t others = message->count - 1 + message->waiting;
    if (others) sk_buffer_printf(out, ", and %zu more", others);
}

static void put_details(const sk_notify_event *event, sk_buffer *out)
{
    char time[SK_NOTIFY_TIME_SIZE];
    sk_buffer_printf(out, "\nRule %s, for %s, at %s", event->rule, event->series, local_time(event->time_ms, time));
    if (event->is_flapping)
        sk_buffer_append_text(out, "\nIt comes and goes, so its end is told only once it stays away.");
    if (sk_notify_event_is(event, "acknowledged"))
        sk_buffer_printf(out, "\nBy %s%s%s", event->user, *event->comment ? ": " : "", event->comment);
    else if (event->id && !strcmp(event->state, "firing"))
        sk_buffer_printf(out, "\nTo acknowledge it: skein alarm ack %" PRIu64 " --rule %s", event->id, event->rule);
}

// False: it does not fit below `end`.
static bool put_line(const sk_notify_event *event, size_t end, sk_buffer *out)
{
    char time[SK_NOTIFY_TIME_SIZE];
    size_t before = out->size;
    sk_buffer_printf(out, "\n%s ", local_time(event->time_ms, time));
    put_headline(event, out);
    if (event->id) sk_buffer_printf(out, " (alarm %" PRIu64 ")", event->id);
    if (out->size > end) out->size = before;
    return out->size > before;
}

static bool are_alike(const sk_notify_event *one, const sk_notify_event *other)
{
    return !strcmp(one->rule, other->rule) && !strcmp(one->event, other->event) && !strcmp(one->state, other->state) &&
           one->severity == other->severity;
}

// The first of those that are alike has its whole line, and the others only their series.
static void put_groups(const sk_notify_message *message, sk_buffer *out)
{
    const sk_notify_event *end = message->events + message->count;
    for (const sk_notify_event *first = message->events; first < end; first++) {
        const sk_notify_event *other = message->events;
        while (!are_alike(other, first)) other++;
        if (other != first) continue;
        (void)put_line(first, SIZE_MAX, out);
        for (const char *before = "\n  Likewise: "; ++other < end;) {
            if (!are_alike(other, first)) continue;
            sk_buffer_printf(out, "%s%s", before, other->series);
            before = ", ";
        }
    }
}

static void put_fitted(const sk_notify_message *message, bool groups, sk_buffer *out)
{
    sk_notify_title(message, out);
    if (message->count == 1) put_details(message->events, out);
    else if (groups) put_groups(message, out);
    for (size_t i = 0; message->count > 1 && !groups && i < message->count; i++)
        (void)put_line(&message->events[i], SIZE_MAX, out);
    if (message->waiting) sk_buffer_printf(out, "\n%zu more will follow: see skein alarm list", message->waiting);
    put_link(message, "\n", out);
}

// Each event has a line of its own if there is room for that.
static void put_fitted_text(const sk_notify_message *message, sk_buffer *out)
{
    size_t begin = out->size;
    put_fitted(message, false, out);
    if (out->size - begin <= message->fitted_size) return;
    out->size = begin;
    put_fitted(message, true, out);
}

// Returns the size of its text.
static size_t keep_first(sk_notify_message *message, size_t count)
{
    sk_buffer text = {0};
    message->waiting = message->waiting + message->count - count;
    message->count = count;
    put_fitted_text(message, &text);
    size_t size = text.size;
    sk_buffer_deinit(&text);
    return size;
}

size_t sk_notify_fit(sk_notify_message *message, size_t size_max)
{
    SK_ASSERT(message->count && size_max);
    size_t fitting = 1, most = message->count;
    message->fitted_size = size_max;
    for (size_t tried = most; fitting < most; tried = (fitting + most + 1) / 2) {
        if (keep_first(message, tried) <= size_max) fitting = tried;
        else most = tried - 1;
    }
    return keep_first(message, fitting);
}

void sk_notify_text(const sk_notify_message *message, size_t size_max, sk_buffer *out)
{
    size_t end = out->size + (size_t)sk_minus(size_max, message->dashboard.size), left = 0;
    if (message->fitted_size) {
        put_fitted_text(message, out);
        return;
    }
    sk_notify_title(message, out);
    if (message->count == 1) put_details(message->events, out);
    for (int rank = RANKS - 1; message->count > 1 && rank >= -1; rank--) {
        for (size_t i = 0; i < message->count; i++) {
            if (rank_of(&message->events[i]) == rank)
                left += left || rank < 0 || !put_line(&message->events[i], end, out);
        }
    }
    if (left) sk_buffer_printf(out, "\nand %zu more: see skein alarm list", left);
    put_link(message, "\n", out);
}

// ---- Fields ----

// In the order of the JSON.
static const char *const event_fields[] = {"id",       "rule",  "event", "series",    "time", "value",
                                           "severity", "state", "text",  "reminders", "user", "comment"};

static bool is(sk_slice name, const char *text)
{
    return sk_slice_equal(name, sk_slice_text(text));
}

static bool put_event_field(const sk_notify_event *event, sk_slice name, sk_buffer *out)
{
    const char *text = is(name, "rule")       ? event->rule
                       : is(name, "event")    ? event->event
                       : is(name, "series")   ? event->series
                       : is(name, "value")    ? event->value
                       : is(name, "severity") ? sk_notify_severities[event->severity]
                       : is(name, "state")    ? event->state
                       : is(name, "text")     ? event->text
                       : is(name, "user")     ? event->user
                       : is(name, "comment")  ? event->comment
                                              : NULL;
    if (text) sk_buffer_append_text(out, text);
    else if (is(name, "id")) sk_buffer_printf(out, "%" PRIu64, event->id);
    else if (is(name, "time")) sk_buffer_printf(out, "%" PRIu64, event->time_ms);
    else if (is(name, "reminders")) sk_buffer_printf(out, "%" PRIu64, event->reminders);
    else return false;
    return true;
}

static bool put_field(const sk_notify_message *message, sk_slice name, sk_buffer *out)
{
    const sk_notify_event *event = most_urgent(message);
    int urgency = urgency_of(event);
    char time[SK_NOTIFY_TIME_SIZE];
    if (is(name, "title")) sk_notify_title(message, out);
    else if (is(name, "message")) sk_notify_text(message, SK_NOTIFY_CHAT_MAX, out);
    else if (is(name, "link")) put_link(message, "", out);
    else if (is(name, "local_time")) sk_buffer_append_text(out, local_time(event->time_ms, time));
    else if (is(name, "key")) sk_buffer_append_text(out, message->key);
    else if (is(name, "site")) sk_buffer_append_text(out, message->site);
    else if (is(name, "chat")) sk_buffer_append_text(out, message->chat);
    else if (is(name, "count")) sk_buffer_printf(out, "%zu", message->count);
    else if (is(name, "priority")) sk_buffer_printf(out, "%d", urgency < SK_NOTIFY_SEVERITIES ? 3 : urgency);
    else return put_event_field(event, name, out);
    return true;
}

static void put_member(const char *name, const sk_buffer *value, sk_buffer *out)
{
    sk_buffer_printf(out, "%s\"%s\":", out->data[out->size - 1] == '{' ? "" : ",", name);
    if (sk_text_is_among(sk_slice_text(name), "id time reminders")) sk_buffer_append_slice(out, sk_buffer_slice(value));
    else sk_json_append_string(out, sk_buffer_slice(value), SK_JSON_SHORTEST);
}

void sk_notify_json(const sk_notify_message *message, sk_buffer *out)
{
    static const char *const own[] = {"key", "site", "title", "message"};
    sk_buffer value = {0};
    sk_buffer_append_byte(out, '{');
    for (size_t i = 0; i < sizeof own / sizeof *own; i++, sk_buffer_clear(&value)) {
        put_field(message, sk_slice_text(own[i]), &value);
        put_member(own[i], &value, out);
    }
    sk_buffer_append_text(out, ",\"events\":[");
    for (size_t k = 0; k < message->count; k++) {
        sk_buffer_append_text(out, k ? ",{" : "{");
        for (size_t i = 0; i < sizeof event_fields / sizeof *event_fields; i++, sk_buffer_clear(&value)) {
            put_event_field(&message->events[k], sk_slice_text(event_fields[i]), &value);
            put_member(event_fields[i], &value, out);
        }
        sk_buffer_append_byte(out, '}');
    }
    sk_buffer_append_text(out, "]}");
    sk_buffer_deinit(&value);
}

// ---- Templates ----

// Slack knows no entities but the first three, so `quotes` is only for pages.
static void put_entities(sk_slice text, bool quotes, sk_buffer *out)
{
    static const char special[] = "&<>\"'";
    static const char *const entities[] = {"&amp;", "&lt;", "&gt;", "&quot;", "&#39;"};
    for (size_t i = 0; i < text.size; i++) {
        const char *found = memchr(special, text.data[i], quotes ? 5 : 3);
        if (found) sk_buffer_append_text(out, entities[found - special]);
        else sk_buffer_append_byte(out, text.data[i]);
    }
}

static void put_escaped(sk_slice text, enum sk_notify_escape escape, sk_buffer *out)
{
    if (escape == SK_NOTIFY_PLAIN) sk_buffer_append_slice(out, text);
    if (escape == SK_NOTIFY_HTML) put_entities(text, true, out);
    if (escape == SK_NOTIFY_FORM) put_percent_encoded(text, out);
    if (escape != SK_NOTIFY_JSON) return;
    sk_buffer quoted = {0};
    sk_json_append_string(&quoted, text, SK_JSON_SHORTEST);
    sk_buffer_append(out, quoted.data + 1, quoted.size - 2);
    sk_buffer_deinit(&quoted);
}

sk_slice sk_notify_fill(const char *form, enum sk_notify_escape escape, const sk_notify_message *message,
                        sk_buffer *out)
{
    sk_slice unknown = {0};
    sk_buffer value = {0}, marked = {0};
    while (*form) {
        size_t size = *form == '{' ? strspn(form + 1, LOWER "_|") : 0;
        if (!size || form[size + 1] != '}') {
            sk_buffer_append(out, form++, 1);
            continue;
        }
        sk_slice whole = sk_slice_make(form + 1, size), name = sk_slice_make(form + 1, strcspn(form + 1, "|}"));
        bool as_html = is(sk_text_after(whole, name.size), "|html");
        form += size + 2;
        sk_buffer_clear(&value);
        sk_buffer_clear(&marked);
        if (!((as_html || name.size == size) && put_field(message, name, &value)) && !unknown.size) unknown = whole;
        if (as_html) put_entities(sk_buffer_slice(&value), false, &marked);
        put_escaped(sk_buffer_slice(as_html && escape != SK_NOTIFY_HTML ? &marked : &value), escape, out);
    }
    sk_buffer_deinit(&value);
    sk_buffer_deinit(&marked);
    return unknown;
}

// ---- Headers ----

// A reader would decode "=?", so a text that has it is encoded itself.
static bool is_plain(sk_slice text, size_t size_max)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < ' ' || text.data[i] > '~' || (i && text.data[i] == '?' && text.data[i - 1] == '='))
            return false;
    }
    return text.size <= size_max;
}

void sk_notify_header_value(sk_slice text, const char *fold, sk_buffer *out)
{
    enum { WORD_BYTES = 39, LINE_MAX_BYTES = 900 }; // RFC 2047, 2: 76 to a line with such words; RFC 5322, 2.1.1: 998
    if (is_plain(text, strchr(fold, '\n') ? LINE_MAX_BYTES : SIZE_MAX)) {
        sk_buffer_append_slice(out, text);
        return;
    }
    for (bool first = true; text.size; first = false) {
        size_t size = (size_t)sk_min(text.size, WORD_BYTES);
        while (size > WORD_BYTES - 3 && size < text.size && (text.data[size] & 0xc0) == 0x80) size--;
        sk_buffer_printf(out, "%s=?utf-8?b?", first ? "" : fold);
        sk_base64_encode(out, sk_slice_make(text.data, size));
        sk_buffer_append_text(out, "?=");
        text = sk_text_after(text, size);
    }
}
