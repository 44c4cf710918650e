// CLIENT TRACE traceparent [BAGGAGE baggage] [STATE tracestate]: the W3C trace context of the next command. It is
// accepted while tracing is off too, so that a program need not know.
#include "server/command/family.h"

#include "node/observe/tracer.h"

// NULL, or the error.
static const char *read_context(const sk_node_call *call, sk_span_context *context)
{
    if (!sk_span_context_parse(call->argv[2], context))
        return "ERR not a traceparent: expected 00-<32 hex digits>-<16 hex digits>-<2 hex digits>, in lower case";
    if (call->argc % 2 == 0 || call->argc > 7) return "ERR syntax error";
    for (size_t i = 3; i < call->argc; i += 2) {
        if (sk_slice_equal_nocase(call->argv[i], "baggage")) context->baggage = call->argv[i + 1];
        else if (sk_slice_equal_nocase(call->argv[i], "state")) context->state = call->argv[i + 1];
        else return "ERR syntax error";
    }
    if (context->baggage.size > SK_BAGGAGE_SIZE_MAX) return "ERR the baggage is longer than 8192 bytes";
    return context->state.size > SK_TRACE_STATE_SIZE_MAX ? "ERR the trace state is longer than 512 bytes" : NULL;
}

void sk_node_run_client_trace(sk_node_call *call)
{
    sk_span_context context = {0};
    const char *error = read_context(call, &context);
    if (error) {
        sk_reply_error(&call->reply, error);
        return;
    }
    if (call->node->clients.tracer) sk_tracer_expect(call->node->clients.tracer, call->client->id, &context);
    sk_reply_simple(&call->reply, "OK");
}
