// Follows sampled requests through the cluster, and collects their spans for the host to export.
//
//     at the origin   request  |---------------------------------|   read .. reply ready
//                     forward    |-------------------------------|   only if another node leads
//     at the leader   order         |------------------|             submitted .. committed
//                     fsync          |-----------|                   appended .. on the leader's disk
//                     apply                            |---|
//
// While tracing is off there is no tracer, so callers check for NULL. Only sampled requests read the clock. Nothing of
// a trace goes into the log: the leader learns of it by a TRACE frame, which precedes the FORWARD frame:
//
//     varint life, varint number (pending/forward.h); u64 x 2 trace id, u64 parent; sized baggage, sized state
//
// Open traces and finished spans are bounded. What does not fit is dropped and counted.
#ifndef SK_NODE_OBSERVE_TRACER_H
#define SK_NODE_OBSERVE_TRACER_H

#include "node/members/members.h"
#include "node/observe/span.h"
#include "redis/command.h"

enum { SK_TRACES_OPEN_MAX = 128, SK_SPANS_SIZE_MAX = 1024 * 1024 };

// Names a write in the whole cluster.
typedef struct sk_write_id {
    uint32_t space;
    sk_node_id origin;
    uint64_t life, number;
} sk_write_id;

typedef struct sk_tracer {
    sk_members *members;
    sk_prng prng;
    uint64_t one_in;
    sk_list requests, writes; // the open traces, oldest first
    size_t open;
    sk_buffer spans;
    uint64_t span_count; // in `spans`
    uint64_t dropped;
} sk_tracer;

// Samples one in `one_in` of the data commands that bring no context; 0: none. Ids reveal `seed`.
sk_tracer *sk_tracer_open(sk_members *members, uint64_t seed, uint64_t one_in);
void sk_tracer_close(sk_tracer *tracer);
// Moves the finished spans into the body of an OTLP request. Returns their number.
uint64_t sk_tracer_take(sk_tracer *tracer, sk_buffer *body);

// ---- At the origin. A request is named by its client's id and its slot ----

void sk_tracer_expect(sk_tracer *tracer, uint64_t client, const sk_span_context *context); // for its next command
void sk_tracer_forget(sk_tracer *tracer, uint64_t client);                                 // such a context, unused
void sk_tracer_request(sk_tracer *tracer, uint64_t client, uint64_t slot, const sk_command *command);
void sk_tracer_deliver(sk_tracer *tracer, uint64_t client, uint64_t slot, sk_write_id write, sk_node_id leader);
void sk_tracer_reply(sk_tracer *tracer, uint64_t client, uint64_t slot, const sk_command *command, sk_slice reply);

// ---- At the leader ----

void sk_tracer_receive(sk_tracer *tracer, sk_node_id from, const sk_frame *frame);
void sk_tracer_order(sk_tracer *tracer, sk_write_id write, const char *space_name);
void sk_tracer_append(sk_tracer *tracer, uint32_t space, uint64_t sequence); // an entry, to the log
void sk_tracer_durable(sk_tracer *tracer, uint64_t sequence);
void sk_tracer_commit(sk_tracer *tracer, sk_write_id write); // just before it is applied
void sk_tracer_applied(sk_tracer *tracer, sk_write_id write);

#endif
