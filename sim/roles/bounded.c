// Agents increment one counter, and read it in pairs with READMODE bounded. Each has a bound of its own.
//
// A read misses no write that was acknowledged longer ago than its bound, and nothing that its connection has seen.
#include "sim/history/keys.h"
#include "sim/roles/role.h"

enum { WRITERS = 2, WRITES_MAX = 2000 };

static const uint32_t bounds_ms[SIM_AGENTS] = {1000, 100, 10, 50, 200, 500};

typedef struct bounded_reader {
    int64_t least; // by its bound, when it asked
    int64_t seen;  // on this connection
    unsigned replies;
    bool writes;
} bounded_reader;

typedef struct bounded_state {
    struct {
        sk_ns at;
        int64_t value;
    } acknowledged[WRITES_MAX]; // both ascend
    size_t count;
    bounded_reader readers[SIM_AGENTS];
    bool answered; // a read, after all was healed
} bounded_state;

static void ask(const sim_role_call *call, sk_buffer *out)
{
    bounded_state *state = call->state;
    bounded_reader *me = &state->readers[call->agent];
    const char *prefix = call->world->swarm.own_space ? SIM_DATA_PREFIX : "w";
    if (call->fresh) {
        me->seen = 0;
        sk_buffer_printf(out, "CLIENT REPLY SKIP\r\nREADMODE bounded %u\r\n", bounds_ms[call->agent]);
    }
    me->writes = call->agent < WRITERS && state->count < WRITES_MAX && !me->writes;
    me->replies = me->writes ? 1 : 2;
    for (unsigned i = 0; i < me->replies; i++)
        sk_buffer_printf(out, "%s %s:bounded\r\n", me->writes ? "INCR" : "GET", prefix);
    size_t due = state->count;
    while (due && state->acknowledged[due - 1].at + bounds_ms[call->agent] * SK_MS >= call->world->now) due--;
    me->least = due ? state->acknowledged[due - 1].value : 0;
}

static void acknowledge(const sim_role_call *call, int64_t value)
{
    bounded_state *state = call->state;
    if (state->count == WRITES_MAX || (state->count && value <= state->acknowledged[state->count - 1].value)) return;
    state->acknowledged[state->count].at = call->world->now;
    state->acknowledged[state->count++].value = value;
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    bounded_state *state = call->state;
    bounded_reader *me = &state->readers[call->agent];
    if (value->type == SK_RESP_INTEGER) acknowledge(call, value->integer);
    if (call->left || !me->replies) return false;
    if (value->type != SK_RESP_FAILURE) {
        int64_t found = me->writes ? value->integer : sim_number_of(value->text, UINT32_MAX);
        if (found < me->least || found < me->seen)
            sim_world_fail(call->world, SIM_VERDICT_WRONG,
                           "a read bounded by %u ms finds %lld; %lld was acknowledged before that, and its connection "
                           "has seen %lld",
                           bounds_ms[call->agent], (long long)found, (long long)me->least, (long long)me->seen);
        me->seen = found;
        state->answered |= call->world->healed && !me->writes;
    }
    return --me->replies == 0;
}

static const char *missing(const sim_role_call *call)
{
    return ((const bounded_state *)call->state)->answered ? NULL : "no bounded read is answered";
}

const sim_role sim_role_bounded = {sizeof(bounded_state), ask, hear, NULL, missing, false};
