// Two agents push numbers to a list and a sorted set, four take them with blocking pops and often hang up meanwhile.
//
// No number may be handed out twice, nor one whose push was refused. In the end every acknowledged number must have
// been handed out. One is excused for each pop that was unanswered when its node died, and each that a node counts as
// lost. In runs of a primary space the keys are in that one, and nobody may stay blocked where its copy has gone.
#include "server/command/command.h"
#include "sim/history/keys.h"
#include "sim/roles/role.h"

enum { PRODUCERS = 2, NUMBERS_MAX = 4000 };
enum { ACKNOWLEDGED = 1, REFUSED = 2, POPPED = 4 };

typedef struct queue_state {
    uint8_t fate[NUMBERS_MAX + 1];
    uint32_t count, pushing[PRODUCERS];
    uint32_t unanswered[SK_NODES_MAX + 1], excused;
    uint32_t last[PRODUCERS]; // acknowledged after all was healed
} queue_state;

static bool has_copies(const sim_role_call *call)
{
    return call->world->copies != NULL;
}

static void ask(const sim_role_call *call, sk_buffer *out)
{
    static const char *const pops[2][3] = {
        {"BLPOP w:list %s\r\n", "BRPOP w:none w:list %s\r\n", "BLMPOP %s 1 w:list LEFT\r\n"},
        {"BZPOPMIN w:set %s\r\n", "BZPOPMAX w:none w:set %s\r\n", "BZMPOP %s 1 w:set MIN\r\n"}};
    queue_state *state = call->state;
    bool healed = call->world->healed;
    size_t from = out->size;
    if (call->agent >= PRODUCERS) {
        const char *timeout = healed || sk_prng_chance(call->prng, 1, 2) ? "0" : "0.02";
        sk_buffer_printf(out, pops[call->agent % 2][sk_prng_below(call->prng, 3)], timeout);
        state->unanswered[call->node]++;
    } else if (!state->last[call->agent] && state->count < (healed ? NUMBERS_MAX : NUMBERS_MAX / 2)) {
        state->pushing[call->agent] = ++state->count;
        sk_buffer_printf(out, call->agent ? "ZADD w:set 1.5 %u\r\n" : "RPUSH w:list %u\r\n", state->count);
    }
    for (; has_copies(call) && from + 1 < out->size; from++) {
        if (!memcmp(out->data + from, "w:", 2)) out->data[from] = (uint8_t)SIM_DATA_PREFIX[0];
    }
}

static void add_fate(const sim_role_call *call, uint32_t number, uint8_t fate)
{
    uint8_t *known = &((queue_state *)call->state)->fate[number];
    if (*known & fate) sim_world_fail(call->world, SIM_VERDICT_WRONG, "number %u was popped twice", number);
    *known |= fate;
    if (!number || *known == (REFUSED | POPPED))
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "number %u was popped, but never pushed", number);
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    queue_state *state = call->state;
    if (sim_is_error(value, "UNKNOWN") || sim_is_error(value, "ERR clients")) return true;
    if (call->agent >= PRODUCERS) {
        state->unanswered[call->node]--;
        *call->moves = sim_is_error(value, "ERR this node has no copy");
        if (value->count < 2) return true;
        for (value = &value->items[1]; value->count;) value = &value->items[0];
        add_fate(call, sim_number_of(value->text, state->count), POPPED);
    } else if (!call->left) {
        bool pushed = value->type == SK_RESP_INTEGER;
        add_fate(call, state->pushing[call->agent], pushed ? ACKNOWLEDGED : REFUSED);
        if (call->world->healed && (pushed || sim_is_error(value, "OOM")))
            state->last[call->agent] = state->pushing[call->agent];
    }
    return true;
}

static void node_stopped(const sim_role_call *call)
{
    queue_state *state = call->state;
    state->excused += state->unanswered[call->node];
    state->unanswered[call->node] = 0;
}

static const char *missing(const sim_role_call *call)
{
    const queue_state *state = call->state;
    uint64_t excused = state->excused, lost = 0;
    for (sk_node_id id = 1; id <= call->world->computer_count; id++) {
        const sk_node *node = call->world->computers[id].node;
        if (!node) continue;
        excused += node->notifier.waiters.lost;
        const sk_space *data = has_copies(call) ? sk_spaces_find(&node->spaces, call->world->swarm.data_space) : NULL;
        if (data && data->status.remote && !sk_list_empty(&node->notifier.waiters.list))
            return "a client is blocked at a node without a copy";
    }
    for (uint32_t i = 1; i <= state->count; i++) lost += state->fate[i] == ACKNOWLEDGED;
    if (!state->last[0] || !state->last[1]) return "an agent gets no push through";
    return lost > excused ? "an acknowledged number has reached no blocked client" : NULL;
}

const sim_role sim_role_queue = {sizeof(queue_state), ask, hear, node_stopped, missing, false};
