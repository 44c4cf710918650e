// Agents ask other nodes which node they are, with NODE QUERY. Odd nodes have the label `odd`.
//
// Every target must be accounted for: by its own answer to this very query, or by an error that names it. Once all is
// healed, all must answer.
#include <stdio.h>
#include "server/command/command.h"
#include "sim/roles/role.h"

typedef struct querier {
    uint64_t targets; // a bit for each that must be accounted for
    uint64_t allowed; // and for each that may be
    bool any, partial, server;
} querier;

typedef struct queries_state {
    querier agents[SIM_AGENTS];
    bool complete; // all have answered one query, after all was healed
} queries_state;

static bool contains(sk_slice text, const char *part)
{
    return text.size && memmem(text.data, text.size, part, strlen(part));
}

static bool names(const sk_resp_value *error, sk_node_id id)
{
    char name[24];
    (void)snprintf(name, sizeof name, " node %u ", id);
    return error->type == SK_RESP_FAILURE && contains(error->text, name);
}

static uint64_t members_of(const sim_role_call *call)
{
    const sk_node *node = call->world->computers[call->node].node;
    uint64_t found = 0;
    for (uint32_t i = 0; node && i < node->members.count; i++) found |= UINT64_C(1) << node->members.list[i].id;
    return found;
}

static void ask(const sim_role_call *call, sk_buffer *out)
{
    querier *me = &((queries_state *)call->state)->agents[call->agent];
    uint64_t kind = sk_prng_below(call->prng, 4), one = sk_prng_between(call->prng, 1, call->world->computer_count);
    *me = (querier){.allowed = UINT64_MAX, .any = kind == 0};
    me->partial = sk_prng_chance(call->prng, 1, 2);
    me->server = sk_prng_chance(call->prng, 1, 2);
    sk_buffer_append_text(out, "NODE QUERY ");
    if (kind == 1) sk_buffer_printf(out, "%u,%u", (unsigned)one, call->node);
    else sk_buffer_append_text(out, me->any ? "ANY" : "ALL");
    if (kind == 1) me->allowed = UINT64_C(1) << one | UINT64_C(1) << call->node;
    me->targets = me->allowed & members_of(call);
    if (kind == 2) me->targets &= UINT64_C(0xAAAAAAAAAAAAAAAA);
    sk_buffer_printf(out, "%s%s TIMEOUT %u INFO %s\r\n", kind == 2 ? " ON odd" : "", me->partial ? " PARTIAL" : "",
                     sk_prng_chance(call->prng, 1, 2) ? 3 : 1000, me->server ? "server" : "clients");
    if (kind == 2) me->allowed = UINT64_C(0xAAAAAAAAAAAAAAAA);
}

// Returns whether it is an answer.
static bool check_entry(const sim_role_call *call, const querier *me, sk_node_id id, const sk_resp_value *entry)
{
    char port[32];
    (void)snprintf(port, sizeof port, "\nprocess_id:%u\r", id);
    const char *wrong = NULL;
    if (entry->type == SK_RESP_FAILURE) {
        if (!names(entry, id) && !contains(entry->text, "this node")) wrong = "an error that does not name it";
        else if (names(entry, id) && !me->partial) wrong = "no answer, and the query has not failed";
    } else if (!contains(entry->text, me->server ? port : "connected_clients")) {
        wrong = "the answer of another node, or to another query";
    } else if (!(me->allowed >> id & 1)) {
        wrong = "an answer, though it is no target";
    }
    if (wrong) sim_world_fail(call->world, SIM_VERDICT_WRONG, "a query has for node %u %s", id, wrong);
    return entry->type != SK_RESP_FAILURE;
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    queries_state *state = call->state;
    const querier *me = &state->agents[call->agent];
    if (call->left) return true;
    if (value->type == SK_RESP_FAILURE) {
        bool named = contains(value->text, "no node fits");
        for (sk_node_id id = 1; id <= call->world->computer_count; id++) named |= names(value, id);
        if (!named || (me->partial && sim_is_error(value, "CLUSTERDOWN")))
            sim_world_fail(call->world, SIM_VERDICT_WRONG, "a query has failed: %.*s", (int)value->text.size,
                           (const char *)value->text.data);
        return true;
    }
    uint64_t listed = 0, answered = 0;
    for (size_t i = 0; i + 1 < value->count; i += 2) {
        sk_node_id id = (sk_node_id)value->items[i].integer;
        if (listed >> id & 1) sim_world_fail(call->world, SIM_VERDICT_WRONG, "a query lists node %u twice", id);
        listed |= UINT64_C(1) << id;
        answered |= (uint64_t)check_entry(call, me, id, &value->items[i + 1]) << id;
    }
    uint64_t wanted = me->targets & members_of(call); // one may have left meanwhile
    if (!(me->any && answered) && (wanted & ~listed))
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "a query does not account for node %d",
                       __builtin_ctzll(wanted & ~listed));
    state->complete |= call->world->healed && answered == members_of(call);
    return true;
}

static const char *missing(const sim_role_call *call)
{
    return ((const queries_state *)call->state)->complete ? NULL : "no query is answered by all nodes";
}

const sim_role sim_role_queries = {sizeof(queries_state), ask, hear, NULL, missing, false};
