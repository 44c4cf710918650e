// Every agent subscribes to one channel and publishes numbers on it; in an ordered space also through the log.
//
// No connection hears a message twice, or after one that follows it. A message follows the acknowledged messages of
// its publisher and, except in crdt spaces, all that its publisher had heard. In an ordered space there must also be
// one order that agrees with what every connection heard. In the end one message must reach all agents.
#include "sim/roles/role.h"

enum { MESSAGES_MAX = 4096, EDGES_MAX = 4 * SIM_AGENTS * MESSAGES_MAX, ALL_AGENTS = (1 << SIM_AGENTS) - 1 };

typedef struct message_set {
    uint64_t words[MESSAGES_MAX / 64];
} message_set;

typedef struct listener {
    message_set past;   // what its next message follows
    message_set passed; // what it must not hear any more
    uint32_t heard_last, publishing;
    uint32_t replies; // still to come
    bool subscribed;  // a node refuses to subscribe until it knows the users
} listener;

typedef struct pubsub_state {
    uint32_t count, healed_from;
    bool reached_all;
    listener listeners[SIM_AGENTS];
    message_set past[MESSAGES_MAX]; // with the message itself
    uint8_t heard_by[MESSAGES_MAX];
    // "Was heard right before", as lists of edges.
    uint32_t edge_count, first_edge[MESSAGES_MAX], next_edge[EDGES_MAX], target[EDGES_MAX];
} pubsub_state;

static void join(message_set *into, const message_set *other)
{
    for (size_t i = 0; i < MESSAGES_MAX / 64; i++) into->words[i] |= other->words[i];
}

static void ask(const sim_role_call *call, sk_buffer *out)
{
    pubsub_state *state = call->state;
    listener *own = &state->listeners[call->agent];
    bool healed = call->world->healed;
    if (call->fresh || !own->subscribed) {
        *own = (listener){.replies = 1};
        sk_buffer_append_text(out, call->agent % 2 ? "SUBSCRIBE m:news\r\n" : "PSUBSCRIBE m:n*\r\n");
        return;
    }
    if (healed ? call->agent || state->count + 1 == MESSAGES_MAX : state->count >= MESSAGES_MAX / 2) return;
    uint32_t number = own->publishing = ++state->count;
    if (!healed) state->healed_from = number + 1;
    state->past[number] = own->past;
    state->past[number].words[number / 64] |= (uint64_t)1 << number % 64;
    bool logged = !call->world->merging && sk_prng_chance(call->prng, 1, 4);
    own->replies = logged ? 2 : 1;
    sk_buffer_printf(out, "%sPUBLISH m:news %u\r\n", logged ? "DEL w:none\r\n" : "", number);
}

static void on_message(const sim_role_call *call, uint32_t number)
{
    pubsub_state *state = call->state;
    listener *own = &state->listeners[call->agent];
    const sk_protocol *protocol = call->world->swarm.protocol;
    if (!number || own->passed.words[number / 64] >> number % 64 & 1)
        sim_world_fail(call->world, SIM_VERDICT_WRONG,
                       "node %u delivers message %u twice, or after one that follows it", call->node, number);
    join(&own->passed, &state->past[number]);
    if (protocol->causal_order || !protocol->mergeable) join(&own->past, &state->past[number]);
    if (own->heard_last && !protocol->mergeable && state->edge_count + 1 < EDGES_MAX) {
        uint32_t edge = ++state->edge_count;
        state->target[edge] = number;
        state->next_edge[edge] = state->first_edge[own->heard_last];
        state->first_edge[own->heard_last] = edge;
    }
    own->heard_last = number;
    state->heard_by[number] |= (uint8_t)(1 << call->agent);
    state->reached_all |= number >= state->healed_from && state->heard_by[number] == ALL_AGENTS;
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    pubsub_state *state = call->state;
    listener *own = &state->listeners[call->agent];
    if (call->left) return false;
    if (value->type == SK_RESP_PUSH && value->items[value->count - 1].type == SK_RESP_BULK) {
        on_message(call, sim_number_of(value->items[value->count - 1].text, state->count));
        return false;
    }
    own->subscribed |= value->type == SK_RESP_PUSH;
    if (--own->replies) return false;
    if (value->type == SK_RESP_INTEGER) join(&own->past, &state->past[own->publishing]);
    return true;
}

// A topological sort.
static bool has_one_order(const pubsub_state *state)
{
    uint32_t before[MESSAGES_MAX] = {0}, sorted[MESSAGES_MAX], count = 0;
    for (uint32_t edge = 1; edge <= state->edge_count; edge++) before[state->target[edge]]++;
    for (uint32_t number = 1; number <= state->count; number++) {
        if (!before[number]) sorted[count++] = number;
    }
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t edge = state->first_edge[sorted[i]]; edge; edge = state->next_edge[edge]) {
            if (!--before[state->target[edge]]) sorted[count++] = state->target[edge];
        }
    }
    return count == state->count;
}

static const char *missing(const sim_role_call *call)
{
    const pubsub_state *state = call->state;
    if (!state->reached_all) return "no message reaches all subscribers";
    if (!has_one_order(state))
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "subscribers heard messages in different orders");
    return NULL;
}

const sim_role sim_role_pubsub = {sizeof(pubsub_state), ask, hear, NULL, missing, false};
