// Posts the node's spans to an OpenTelemetry collector (OTLP/HTTP with JSON), one batch at a time. A batch is sent again
// if the collector asks for that; any other that fails is dropped and counted. Without spans no timer runs.
#ifndef SK_HOST_HTTP_EXPORTER_H
#define SK_HOST_HTTP_EXPORTER_H

#include "host/http/message.h"
#include "net/stream.h"
#include "node/observe/tracer.h"

typedef struct sk_collector {
    sk_address address;
    char path[200];
} sk_collector;

typedef struct sk_exporter {
    sk_tracer *tracer; // NULL: tracing is off
    sk_collector collector;
    sk_streams *streams;
    sk_log_sink *sink;
    uv_timer_t pause;
    uv_getaddrinfo_t lookup;
    sk_stream stream;
    enum { SK_EXPORT_IDLE, SK_EXPORT_GATHERING, SK_EXPORT_LOOKING_UP, SK_EXPORT_POSTING } stage;
    sk_buffer request, unsent; // the request is empty between batches
    sk_http_message response;
    uint64_t batch;    // spans in the request
    unsigned failures; // batches so far; chooses among the collector's addresses
    unsigned tries;    // of this batch
    uint64_t pause_ms; // before the next post, if the collector is busy
    bool failing;
    uint64_t exported, lost; // spans
} sk_exporter;

// "http://host[:port][/path]", by default port 4318 and /v1/traces. False: it is something else.
bool sk_collector_parse(const char *url, sk_collector *out);

void sk_exporter_open(sk_exporter *exporter, sk_tracer *tracer, const sk_collector *collector, sk_streams *streams,
                      sk_log_sink *sink);
void sk_exporter_turn(sk_exporter *exporter);  // after the node's turn
void sk_exporter_close(sk_exporter *exporter); // not during a lookup; run the loop afterwards

#endif
