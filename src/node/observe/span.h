// W3C trace contexts, and spans in the JSON encoding of OpenTelemetry's protocol (OTLP).
#ifndef SK_NODE_OBSERVE_SPAN_H
#define SK_NODE_OBSERVE_SPAN_H

#include "base/bytes.h"

enum { SK_BAGGAGE_SIZE_MAX = 8192, SK_BAGGAGE_MEMBERS_MAX = 64, SK_TRACE_STATE_SIZE_MAX = 512 };

typedef struct sk_span_context {
    uint64_t trace[2]; // the high half first
    uint64_t parent;   // 0: none
    bool sampled;
    sk_slice baggage, state; // the headers baggage and tracestate, as they came
} sk_span_context;

enum sk_span_kind { SK_SPAN_INTERNAL = 1, SK_SPAN_SERVER = 2, SK_SPAN_CLIENT = 3 }; // OTLP's numbers

typedef struct sk_span {
    const char *name;
    enum sk_span_kind kind;
    uint64_t id, parent;
    uint64_t start_us, end_us; // UTC
    const char *command;       // or NULL
    const char *space;         // or ""
    sk_slice error;            // its code; empty: none
} sk_span;

// Reads a traceparent header into trace, parent and sampled. False: it is malformed.
bool sk_span_context_parse(sk_slice traceparent, sk_span_context *out);
// Appends a span to a comma-separated list.
void sk_span_write(sk_buffer *list, const sk_span_context *context, const sk_span *span);
// Makes the body of an export request from such a list.
void sk_spans_wrap(sk_buffer *out, uint32_t node, sk_slice list);

#endif
