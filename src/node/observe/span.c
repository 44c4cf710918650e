#include "node/observe/span.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/version.h"
#include "node/observe/json.h"

enum { TRACEPARENT_SIZE = 55, STATUS_ERROR = 2 };

static bool read_hex(const uint8_t *text, size_t digits, uint64_t *out)
{
    *out = 0;
    for (size_t i = 0; i < digits; i++) {
        bool decimal = text[i] >= '0' && text[i] <= '9';
        if (!decimal && (text[i] < 'a' || text[i] > 'f')) return false;
        *out = *out << 4 | (uint64_t)(decimal ? text[i] - '0' : text[i] - 'a' + 10);
    }
    return true;
}

// version-trace-parent-flags, of 2, 32, 16 and 2 digits. Later versions may add fields.
bool sk_span_context_parse(sk_slice traceparent, sk_span_context *out)
{
    const uint8_t *text = traceparent.data;
    uint64_t version, flags;
    if (traceparent.size < TRACEPARENT_SIZE || text[2] != '-' || text[35] != '-' || text[52] != '-') return false;
    if (!read_hex(text, 2, &version) || !read_hex(text + 3, 16, &out->trace[0]) ||
        !read_hex(text + 19, 16, &out->trace[1]) || !read_hex(text + 36, 16, &out->parent) ||
        !read_hex(text + 53, 2, &flags))
        return false;
    if (traceparent.size > TRACEPARENT_SIZE && (version == 0 || text[TRACEPARENT_SIZE] != '-')) return false;
    out->sampled = flags & 1;
    return version != 0xff && (out->trace[0] || out->trace[1]) && out->parent;
}

static void write_attribute(sk_buffer *out, sk_slice key, sk_slice value)
{
    sk_json_open(out, NULL, '{');
    sk_json_bytes(out, "key", key);
    sk_json_open(out, "value", '{');
    sk_json_bytes(out, "stringValue", value);
    sk_buffer_append_text(out, "}}");
}

static void write_text_attribute(sk_buffer *out, const char *key, const char *value)
{
    if (value && *value) write_attribute(out, sk_slice_text(key), sk_slice_text(value));
}

// Takes the text up to the separator off `rest`, and returns it without surrounding spaces.
static sk_slice take_until(sk_slice *rest, char separator)
{
    if (!rest->size) return *rest;
    const uint8_t *end = memchr(rest->data, separator, rest->size);
    sk_slice part = sk_slice_make(rest->data, end ? (size_t)(end - rest->data) : rest->size);
    *rest = end ? sk_slice_make(end + 1, rest->size - part.size - 1) : (sk_slice){0};
    while (part.size && part.data[0] == ' ') part = sk_slice_make(part.data + 1, part.size - 1);
    while (part.size && part.data[part.size - 1] == ' ') part.size--;
    return part;
}

// Each member "key=value;properties" becomes the attribute baggage.key. Baggage may repeat a key and OTLP
// may not: the first counts.
static void write_baggage(sk_buffer *out, sk_slice baggage)
{
    sk_buffer name = {0};
    sk_slice keys[SK_BAGGAGE_MEMBERS_MAX];
    for (size_t i = 0; baggage.size && i < SK_BAGGAGE_MEMBERS_MAX; i++) {
        sk_slice member = take_until(&baggage, ',');
        sk_slice key = keys[i] = take_until(&member, '=');
        size_t first = 0;
        while (!sk_slice_equal(keys[first], key)) first++;
        if (first != i) continue;
        sk_buffer_clear(&name);
        sk_buffer_append_text(&name, "baggage.");
        sk_buffer_append_slice(&name, key);
        if (key.size) write_attribute(out, sk_buffer_slice(&name), take_until(&member, ';'));
    }
    sk_buffer_deinit(&name);
}

void sk_span_write(sk_buffer *list, const sk_span_context *context, const sk_span *span)
{
    uint64_t end_us = span->end_us > span->start_us ? span->end_us : span->start_us; // the clock may have been set
    sk_json_open(list, NULL, '{');
    sk_buffer_printf(list, "\"traceId\":\"%016" PRIx64 "%016" PRIx64 "\",\"spanId\":\"%016" PRIx64 "\"",
                     context->trace[0], context->trace[1], span->id);
    if (span->parent) sk_buffer_printf(list, ",\"parentSpanId\":\"%016" PRIx64 "\"", span->parent);
    if (context->state.size) sk_json_bytes(list, "traceState", context->state);
    sk_json_text(list, "name", span->name);
    sk_json_number(list, "kind", span->kind);
    sk_buffer_printf(list, ",\"startTimeUnixNano\":\"%" PRIu64 "\",\"endTimeUnixNano\":\"%" PRIu64 "\"",
                     span->start_us * 1000, end_us * 1000);
    sk_json_open(list, "attributes", '[');
    write_text_attribute(list, "db.system.name", "skein");
    write_text_attribute(list, "db.operation.name", span->command);
    write_text_attribute(list, "db.namespace", span->space);
    write_baggage(list, context->baggage);
    sk_json_close(list, ']');
    if (span->error.size) {
        sk_json_open(list, "status", '{');
        sk_json_number(list, "code", STATUS_ERROR);
        sk_json_bytes(list, "message", span->error);
        sk_json_close(list, '}');
    }
    sk_json_close(list, '}');
}

void sk_spans_wrap(sk_buffer *out, uint32_t node, sk_slice list)
{
    char instance[16];
    snprintf(instance, sizeof instance, "%" PRIu32, node);
    sk_buffer_append_text(out, "{\"resourceSpans\":[{\"resource\":{\"attributes\":[");
    write_text_attribute(out, "service.name", "skein");
    write_text_attribute(out, "service.version", SK_VERSION);
    write_text_attribute(out, "service.instance.id", instance);
    sk_buffer_append_text(out, "]},\"scopeSpans\":[{\"scope\":{\"name\":\"skein\"},\"spans\":[");
    sk_buffer_append_slice(out, list);
    sk_buffer_append_text(out, "]}]}]}");
}
