#include "node/observe/tracer.h"

#include <stdio.h>
#include "base/alloc.h"
#include "wire/codec.h"

enum { ERROR_CODE_MAX = 32, SPACE_NAME_SIZE = 72 };

// A trace may never end, for example when the leader changes. It is dropped after this time.
static const sk_ns open_max = 60 * SK_S;

// A request at its origin, or a write at the leader.
typedef struct trace {
    sk_list link;
    sk_ns opened;
    sk_span_context context;
    uint64_t id, start_us; // of the request or order span
    char space[SPACE_NAME_SIZE];

    uint64_t client, slot; // slot 0: the client's next command
    uint64_t forward_id, forward_us;

    sk_write_id write;
    enum { ANNOUNCED, ORDERED, COMMITTED, APPLIED } stage;
    uint64_t commit_us, append_us;
    uint64_t sequence; // of its record in the log; 0: not appended
    bool durable;

    uint8_t texts[]; // baggage and state
} trace;

static trace *trace_of(sk_list *link)
{
    return SK_CONTAINER(link, trace, link);
}

static uint64_t now_us(const sk_tracer *tracer)
{
    sk_node_host *host = tracer->members->env->host;
    return host->ops->wall_us(host);
}

static uint64_t new_id(sk_tracer *tracer)
{
    uint64_t id = sk_prng_next(&tracer->prng);
    return id ? id : 1;
}

static void end_trace(sk_tracer *tracer, trace *one)
{
    sk_list_remove(&one->link);
    tracer->open--;
    sk_free(one);
}

static void drop_expired(sk_tracer *tracer, sk_list *list, sk_ns now)
{
    while (!sk_list_empty(list) && trace_of(list->next)->opened + open_max < now) {
        tracer->dropped++;
        end_trace(tracer, trace_of(list->next));
    }
}

// NULL: too many are open. Requests may take half of the room, so that there is some for their writes.
static trace *begin_trace(sk_tracer *tracer, sk_list *list, const sk_span_context *context)
{
    if (tracer->open >= (list == &tracer->requests ? SK_TRACES_OPEN_MAX / 2 : SK_TRACES_OPEN_MAX)) {
        tracer->dropped++;
        return NULL;
    }
    sk_slice baggage = context->baggage, state = context->state;
    trace *one = sk_alloc_zeroed(sizeof *one + baggage.size + state.size);
    if (baggage.size) memcpy(one->texts, baggage.data, baggage.size);
    if (state.size) memcpy(one->texts + baggage.size, state.data, state.size);
    one->context = *context;
    one->context.baggage.data = one->texts;
    one->context.state.data = one->texts + baggage.size;
    one->opened = tracer->members->env->now;
    one->id = new_id(tracer);
    sk_list_push_back(list, &one->link);
    tracer->open++;
    return one;
}

static void expire(sk_tracer *tracer, sk_ns now)
{
    drop_expired(tracer, &tracer->requests, now);
    drop_expired(tracer, &tracer->writes, now);
}

// The span ends now.
static void end_span(sk_tracer *tracer, const trace *one, sk_span span)
{
    if (tracer->spans.size >= SK_SPANS_SIZE_MAX) {
        tracer->dropped++;
        return;
    }
    span.end_us = now_us(tracer);
    span.space = one->space;
    if (!span.id) span.id = new_id(tracer);
    if (!span.kind) span.kind = SK_SPAN_INTERNAL;
    sk_span_write(&tracer->spans, &one->context, &span);
    tracer->span_count++;
}

sk_tracer *sk_tracer_open(sk_members *members, uint64_t seed, uint64_t one_in)
{
    sk_tracer *tracer = sk_alloc(sizeof *tracer);
    *tracer = (sk_tracer){.members = members, .one_in = one_in};
    sk_prng_init(&tracer->prng, seed);
    sk_list_init(&tracer->requests);
    sk_list_init(&tracer->writes);
    return tracer;
}

void sk_tracer_close(sk_tracer *tracer)
{
    expire(tracer, SK_NEVER);
    sk_buffer_deinit(&tracer->spans);
    sk_free(tracer);
}

uint64_t sk_tracer_take(sk_tracer *tracer, sk_buffer *body)
{
    uint64_t count = tracer->span_count;
    sk_spans_wrap(body, tracer->members->env->identity.node, sk_buffer_slice(&tracer->spans));
    sk_buffer_deinit(&tracer->spans);
    tracer->span_count = 0;
    return count;
}

// ---- At the leader ----

static trace *find_write(sk_tracer *tracer, sk_write_id write)
{
    for (sk_list *at = tracer->writes.next; at != &tracer->writes; at = at->next) {
        const sk_write_id *id = &trace_of(at)->write;
        if (id->number == write.number && id->origin == write.origin && id->life == write.life &&
            id->space == write.space)
            return trace_of(at);
    }
    return NULL;
}

static void announce(sk_tracer *tracer, sk_write_id write, const sk_span_context *context)
{
    trace *one = find_write(tracer, write) ? NULL : begin_trace(tracer, &tracer->writes, context);
    if (one) one->write = write;
}

void sk_tracer_receive(sk_tracer *tracer, sk_node_id from, const sk_frame *frame)
{
    sk_reader reader = sk_reader_make(frame->payload);
    sk_write_id write = {.space = frame->space, .origin = from};
    sk_span_context context = {.sampled = true};
    write.life = sk_read_varint(&reader);
    write.number = sk_read_varint(&reader);
    context.trace[0] = sk_read_u64(&reader);
    context.trace[1] = sk_read_u64(&reader);
    context.parent = sk_read_u64(&reader);
    context.baggage = sk_read_sized(&reader);
    context.state = sk_read_sized(&reader);
    if (reader.bad || context.baggage.size > SK_BAGGAGE_SIZE_MAX || context.state.size > SK_TRACE_STATE_SIZE_MAX)
        return;
    expire(tracer, tracer->members->env->now);
    announce(tracer, write, &context);
}

void sk_tracer_order(sk_tracer *tracer, sk_write_id write, const char *space_name)
{
    trace *one = find_write(tracer, write);
    if (!one || one->stage != ANNOUNCED) return;
    one->stage = ORDERED;
    one->start_us = now_us(tracer);
    snprintf(one->space, sizeof one->space, "%s", space_name);
}

void sk_tracer_append(sk_tracer *tracer, uint32_t space, uint64_t sequence)
{
    for (sk_list *at = tracer->writes.next; at != &tracer->writes; at = at->next) {
        trace *one = trace_of(at);
        if (one->stage == ANNOUNCED || one->sequence || one->write.space != space) continue;
        one->sequence = sequence;
        one->append_us = now_us(tracer);
    }
}

void sk_tracer_durable(sk_tracer *tracer, uint64_t sequence)
{
    for (sk_list *at = tracer->writes.next; at != &tracer->writes;) {
        trace *one = trace_of(at);
        at = at->next;
        if (one->durable || !one->sequence || one->sequence > sequence) continue;
        one->durable = true;
        end_span(tracer, one, (sk_span){.name = "fsync", .parent = one->id, .start_us = one->append_us});
        if (one->stage == APPLIED) end_trace(tracer, one); // the followers' disks were faster
    }
}

void sk_tracer_commit(sk_tracer *tracer, sk_write_id write)
{
    trace *one = find_write(tracer, write);
    if (one && one->stage == ANNOUNCED) end_trace(tracer, one); // another leader has ordered it
    else if (one && one->stage == ORDERED) {
        end_span(tracer, one,
                 (sk_span){.name = "order", .id = one->id, .parent = one->context.parent, .start_us = one->start_us});
        one->stage = COMMITTED;
        one->commit_us = now_us(tracer);
    }
}

void sk_tracer_applied(sk_tracer *tracer, sk_write_id write)
{
    trace *one = find_write(tracer, write);
    if (!one || one->stage != COMMITTED) return;
    one->stage = APPLIED;
    end_span(tracer, one, (sk_span){.name = "apply", .parent = one->context.parent, .start_us = one->commit_us});
    if (one->durable) end_trace(tracer, one);
}

// ---- At the origin ----

static trace *find_request(sk_tracer *tracer, uint64_t client, uint64_t slot)
{
    for (sk_list *at = tracer->requests.next; at != &tracer->requests; at = at->next) {
        if (trace_of(at)->client == client && trace_of(at)->slot == slot) return trace_of(at);
    }
    return NULL;
}

void sk_tracer_forget(sk_tracer *tracer, uint64_t client)
{
    trace *one = find_request(tracer, client, 0);
    if (one) end_trace(tracer, one);
}

void sk_tracer_expect(sk_tracer *tracer, uint64_t client, const sk_span_context *context)
{
    sk_tracer_forget(tracer, client);
    trace *one = begin_trace(tracer, &tracer->requests, context);
    if (one) one->client = client;
}

void sk_tracer_request(sk_tracer *tracer, uint64_t client, uint64_t slot, const sk_command *command)
{
    expire(tracer, tracer->members->env->now);
    trace *one = find_request(tracer, client, 0);
    if (one && strcmp(command->name, "multi") == 0) return; // the context is for its EXEC
    if (!one && command->run && tracer->one_in && sk_prng_chance(&tracer->prng, 1, tracer->one_in)) {
        sk_span_context root = {.trace = {new_id(tracer), new_id(tracer)}, .sampled = true};
        one = begin_trace(tracer, &tracer->requests, &root);
    }
    if (!one) return;
    one->client = client;
    one->slot = slot;
    if (one->context.sampled) one->start_us = now_us(tracer);
    else end_trace(tracer, one);
}

static void send_context(sk_tracer *tracer, sk_node_id to, sk_write_id write, const sk_span_context *context)
{
    sk_buffer frame = {0};
    sk_write_varint(&frame, write.life);
    sk_write_varint(&frame, write.number);
    sk_write_u64(&frame, context->trace[0]);
    sk_write_u64(&frame, context->trace[1]);
    sk_write_u64(&frame, context->parent);
    sk_write_sized(&frame, context->baggage);
    sk_write_sized(&frame, context->state);
    sk_peer_queue(tracer->members, to, SK_FRAME_TRACE, write.space, sk_buffer_slice(&frame), false);
    sk_buffer_deinit(&frame);
}

void sk_tracer_deliver(sk_tracer *tracer, uint64_t client, uint64_t slot, sk_write_id write, sk_node_id leader)
{
    trace *one = find_request(tracer, client, slot);
    if (!one) return;
    one->write = write;
    bool forwarded = leader != write.origin;
    if (forwarded && !one->forward_id) {
        one->forward_id = new_id(tracer);
        one->forward_us = now_us(tracer);
    }
    sk_span_context context = one->context;
    context.parent = forwarded ? one->forward_id : one->id;
    if (forwarded) send_context(tracer, leader, write, &context);
    else announce(tracer, write, &context);
}

// Only the code, because the rest of an error may quote a key.
static sk_slice error_code(sk_slice reply)
{
    if (!reply.size || reply.data[0] != '-') return (sk_slice){0};
    size_t size = 0;
    while (size + 1 < reply.size && size < ERROR_CODE_MAX && reply.data[size + 1] >= 'A' && reply.data[size + 1] <= 'Z')
        size++;
    return size ? sk_slice_make(reply.data + 1, size) : sk_slice_text("ERR");
}

void sk_tracer_reply(sk_tracer *tracer, uint64_t client, uint64_t slot, const sk_command *command, sk_slice reply)
{
    trace *one = find_request(tracer, client, slot);
    if (!one) return;
    // A write to a mergeable space that changes nothing never reaches the log.
    trace *write = find_write(tracer, one->write);
    if (write && !write->sequence) end_trace(tracer, write);
    sk_span forward = {.name = "forward",
                       .kind = SK_SPAN_CLIENT,
                       .id = one->forward_id,
                       .parent = one->id,
                       .start_us = one->forward_us};
    if (one->forward_id) end_span(tracer, one, forward);
    end_span(tracer, one,
             (sk_span){.name = "request",
                       .kind = SK_SPAN_SERVER,
                       .id = one->id,
                       .parent = one->context.parent,
                       .start_us = one->start_us,
                       .command = command ? command->name : NULL,
                       .error = error_code(reply)});
    end_trace(tracer, one);
}
