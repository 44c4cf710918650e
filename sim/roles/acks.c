// Agents write a key of a primary space, and then ask WAIT on the same connection, also long after.
//
// A write may be confirmed and still be lost, if its copies fail together. But a node that knows of a new primary must
// not confirm what that one lacks.
#include "server/command/command.h"
#include "redis/keyspace/data.h"
#include "sim/history/keys.h"
#include "sim/roles/role.h"

typedef struct writer {
    uint32_t number; // of its key
    bool waits;      // the write was acknowledged on this connection
} writer;

typedef struct acks_state {
    writer writers[SIM_AGENTS];
    uint32_t count;
    bool answered; // a WAIT for a write, after all was healed
} acks_state;

static void ask(const sim_role_call *call, sk_buffer *out)
{
    acks_state *state = call->state;
    writer *me = &state->writers[call->agent];
    if (call->fresh) me->waits = false;
    if (me->waits) sk_buffer_append_text(out, "WAIT 1 20\r\n");
    else sk_buffer_printf(out, "SET " SIM_DATA_PREFIX ":w%u 1\r\n", me->number = ++state->count);
}

static bool primary_lacks(const sim_world *world, const sk_space *here, uint32_t number)
{
    uint64_t epoch = here->status.epoch;
    char key[16];
    snprintf(key, sizeof key, ":w%u", number);
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sk_node *node = world->computers[id].node;
        const sk_space *space = node ? sk_spaces_find(&node->spaces, world->swarm.data_space) : NULL;
        if (!space || !sk_space_leads(space) || space->status.epoch != epoch || space->applied_epoch != epoch) continue;
        // A backup may have applied more of the primary's log than the primary has.
        if (here->applied_epoch == epoch && here->applied > space->applied) space = here;
        return !sk_tree_get(&sk_keyspace_of(space->machine)->keys, sk_slice_text(key), &(sk_value){0});
    }
    return false;
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    acks_state *state = call->state;
    writer *me = &state->writers[call->agent];
    if (call->left) return true;
    if (!me->waits || value->type != SK_RESP_INTEGER) {
        me->waits = value->type == SK_RESP_SIMPLE;
        state->answered |= call->world->healed && sim_is_error(value, "OOM");
        return true;
    }
    const sk_space *here =
        sk_spaces_find(&call->world->computers[call->node].node->spaces, call->world->swarm.data_space);
    if (value->integer && here && primary_lacks(call->world, here, me->number))
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "WAIT confirms write %u, which is lost", me->number);
    if (value->integer && call->agent % 2) me->waits = false; // the others go on asking
    state->answered |= call->world->healed;
    return true;
}

static const char *missing(const sim_role_call *call)
{
    return ((const acks_state *)call->state)->answered ? NULL : "no write and WAIT get through";
}

const sim_role sim_role_acks = {sizeof(acks_state), ask, hear, NULL, missing, false};
