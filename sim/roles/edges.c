// Requests that meet the locks of transactions across spaces without naming the locked key first, or without ending.
//
//   - One agent flushes a space under IFTOKEN. A transaction whose own token was good at its vote must not find it
//     stale at its commit.
//   - Two agents move elements by BLMOVE to a list that the transactions lock. They must not fill the log meanwhile.
#include "server/command/command.h"
#include "sim/roles/role.h"

enum { FLUSHER = 0, MOVERS = 2, ENTRIES_A_REQUEST = 20 };

typedef struct edge_agent {
    int64_t token; // of its own lock; 0: it has to take one
    unsigned replies;
} edge_agent;

typedef struct edges_state {
    edge_agent agents[SIM_AGENTS];
    bool created, committed;          // the space; a transaction, after all was healed
    uint64_t moves[SK_NODES_MAX + 1]; // asked of each node
} edges_state;

static void ask(const sim_role_call *call, sk_buffer *out)
{
    edges_state *state = call->state;
    edge_agent *me = &state->agents[call->agent];
    size_t from = out->size;
    if (!state->created) {
        sk_buffer_append_text(out, "SPACE CREATE x PREFIX x: PROTOCOL raft NUMBER 70\r\nSPACE INFO x\r\n");
    } else if (call->agent != FLUSHER && call->agent <= MOVERS) {
        sk_buffer_append_text(out, "RPUSH x:from 1\r\nBLMOVE x:from x:to LEFT LEFT 2\r\n");
        state->moves[call->node]++;
    } else if (!me->token) {
        sk_buffer_printf(out, "LOCK x:lock%u 600000 OWNER me\r\n", call->agent);
    } else if (call->agent == FLUSHER) {
        // If SELECT fails, the default space has no such lock.
        sk_buffer_printf(out, "SELECT 70\r\nIFTOKEN lock%u %lld FLUSHDB\r\nSELECT 0\r\n", call->agent,
                         (long long)me->token);
    } else {
        sk_buffer_printf(out, "MULTI\r\nIFTOKEN x:lock%u %lld DEL x:to\r\nSET w:edge%u 1\r\nEXEC\r\n", call->agent,
                         (long long)me->token, call->agent);
    }
    for (me->replies = 0; from < out->size; from++) me->replies += out->data[from] == '\n';
}

static void check_attempts(const sim_role_call *call)
{
    const edges_state *state = call->state;
    const sk_waiters *waiters = &call->world->computers[call->node].node->notifier.waiters;
    if (waiters->attempts > ENTRIES_A_REQUEST * (state->moves[call->node] + 5))
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "node %u has ordered %llu attempts for %llu blocking commands",
                       call->node, (unsigned long long)waiters->attempts, (unsigned long long)state->moves[call->node]);
}

static bool is_active(const sk_resp_value *info)
{
    for (size_t i = 0; i < info->count; i++) {
        if (sk_slice_equal(info->items[i].text, sk_slice_text("active"))) return true;
    }
    return false;
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    edges_state *state = call->state;
    edge_agent *me = &state->agents[call->agent];
    check_attempts(call);
    if (value->count == 2 && sim_is_error(&value->items[0], "STALE"))
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "a transaction has taken effect in one of its spaces only");
    if (call->left || !me->replies) return false;
    if (--me->replies) return false;
    if (value->count > 2) state->created |= is_active(value);
    else if (value->count == 2 || sim_is_error(value, "OOM") || sim_is_error(value, "EXECABORT"))
        state->committed |= call->world->healed;
    me->token = !me->token && value->type == SK_RESP_INTEGER ? value->integer : 0;
    return true;
}

static const char *missing(const sim_role_call *call)
{
    return ((const edges_state *)call->state)->committed ? NULL : "no fenced transaction gets through";
}

const sim_role sim_role_edges = {sizeof(edges_state), ask, hear, NULL, missing, false};
