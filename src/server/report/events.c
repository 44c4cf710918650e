#include "server/report/events.h"

#include "base/json_read.h"
#include "base/log_history.h"
#include "base/words.h"
#include "node/observe/json.h"

static bool has(sk_slice line, const char *text)
{
    return line.size && memmem(line.data, line.size, text, strlen(text));
}

static bool is_number(sk_slice value)
{
    while (value.size && *value.data >= '0' && *value.data <= '9') value = sk_text_after(value, 1);
    return !value.size;
}

// A line's first field is `msg`. What comes from outside is logged in quotes, and has none of its own (base/log.h).
static bool is_public(sk_slice line, sk_slice name, sk_slice value)
{
    // A script writes its own `msg`, and a long one pushes the field that says so off the line's end.
    if (sk_text_is_among(name, "msg"))
        return !has(line, "\" from=script") && value.size + sizeof "msg= from=script" <= SK_LOG_HISTORY_LINE_SIZE;
    if (sk_text_begins(value, sk_slice_text("\""))) return sk_text_is_among(name, "why reason error found command");
    return !sk_text_is_among(name, "client from by") || is_number(value);
}

void sk_event_append_public(sk_buffer *out, sk_slice line)
{
    const char *separator = "";
    for (sk_slice rest = line, name; has(rest, "=") && sk_text_next(&rest, '=', &name); separator = " ") {
        for (sk_slice word; has(name, " ");) (void)sk_text_next(&name, ' ', &word); // the rest of the last value
        bool is_quoted = rest.size && *rest.data == '"';
        size_t size = is_quoted;
        while (size < rest.size && rest.data[size] != (is_quoted ? '"' : ' ')) size++;
        sk_slice value = sk_slice_make(rest.data, size + (is_quoted && size < rest.size));
        rest = sk_text_after(rest, value.size);
        sk_buffer_printf(out, "%s%.*s=", separator, (int)name.size, (const char *)name.data);
        sk_buffer_append_slice(out, is_public(line, name, value) ? value : sk_slice_text("hidden"));
    }
}

void sk_events_hide_names(sk_buffer *json, size_t start)
{
    sk_slice part = {0}, rest = sk_text_after(sk_buffer_slice(json), start);
    if (rest.size && !sk_json_read(rest, &part)) part = rest = sk_slice_text("{}"); // no node writes that
    sk_buffer out = {0}, line = {0}, shown = {0};
    for (sk_slice events = sk_json_member(part, sk_slice_text("events")), event; sk_json_next(&events, NULL, &event);) {
        sk_slice value = sk_json_member(event, sk_slice_text("line"));
        if (!value.size) continue;
        sk_buffer_clear(&line);
        sk_buffer_clear(&shown);
        sk_json_append_unquoted(&line, value);
        sk_event_append_public(&shown, sk_buffer_slice(&line));
        size_t before = (size_t)(value.data - rest.data);
        sk_buffer_append(&out, rest.data, before);
        sk_json_bytes(&out, NULL, sk_buffer_slice(&shown));
        rest = sk_text_after(rest, before + value.size);
    }
    sk_buffer_append_slice(&out, rest);
    json->size = start;
    sk_buffer_append_slice(json, sk_buffer_slice(&out));
    sk_buffer_deinit(&out);
    sk_buffer_deinit(&line);
    sk_buffer_deinit(&shown);
}
