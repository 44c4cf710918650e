// Takes this node's own proposals to the leader: its own replica, or a peer.
#include "node/engine/engine.h"

#include "node/engine/step.h"

// A leaderless replica runs each command as it is submitted, so fetch the next few keys into the cache together.
static void prefetch(sk_engine *engine)
{
    sk_slice commands[SK_MACHINE_TOGETHER];
    size_t count = 0;
    const sk_proposal *next;
    while (count < SK_MACHINE_TOGETHER && (next = sk_proposals_undelivered(&engine->pending.proposals, count)))
        commands[count++] = next->task.command;
    sk_machine *machine = engine->space.machine;
    if (count > 1 && machine->ops->prefetch) machine->ops->prefetch(machine, commands, count);
}

// False: the replica refused one.
static bool deliver_leaderless(sk_engine *engine)
{
    sk_proposals *proposals = &engine->pending.proposals;
    const sk_machine *machine = engine->space.machine;
    for (size_t i = 0; sk_proposals_undelivered(proposals, 0) && sk_engines_have_time(engine->all); i++) {
        if (i % SK_MACHINE_TOGETHER == 0) prefetch(engine);
        sk_envelope envelope;
        if (sk_proposals_next(proposals, &envelope)) {
            uint64_t work = machine->work;
            sk_engine_order(engine, &envelope);
            engine->all->ordered_work += machine->work - work;
        }
        if (proposals->paused) return false;
    }
    return true;
}

static void send_due_heartbeats(sk_engine *engine)
{
    const sk_space *space = &engine->space;
    if (space->protocol->deadline(space->replica) <= engine->env->now)
        sk_engine_step(engine, (sk_event){.kind = SK_EVENT_TICK});
    sk_peers_hurry(engine->members);
}

// At most one large command per turn. False: the replica refused one.
static bool deliver_ordered(sk_engine *engine)
{
    sk_proposals *proposals = &engine->pending.proposals;
    bool large = false;
    for (const sk_proposal *next; !large && (next = sk_proposals_undelivered(proposals, 0));) {
        large = next->task.command.size >= SK_ENGINE_LARGE_MIN;
        if (large) {
            send_due_heartbeats(engine);
            if (!sk_proposals_undelivered(proposals, 0)) break; // the tick applied an earlier copy of it
        }
        sk_envelope envelope;
        if (sk_proposals_next(proposals, &envelope)) sk_engine_order(engine, &envelope);
        if (proposals->paused) return false;
    }
    return true;
}

void sk_engine_deliver(sk_engine *engine)
{
    sk_proposals *proposals = &engine->pending.proposals;
    sk_proposals_number(proposals);
    if (!sk_proposals_undelivered(proposals, 0)) return;
    bool taken = true;
    if (proposals->leader == engine->env->identity.node) {
        taken = engine->space.protocol->leaderless ? deliver_leaderless(engine) : deliver_ordered(engine);
    } else {
        sk_proposals_forward(proposals);
        sk_engine_step(engine, (sk_event){.kind = SK_EVENT_WAITING});
    }
    if (taken) sk_proposals_delivered(proposals);
}

// Positions in a leaderless space mean nothing to another node. So for the lineage, a write there counts as the next
// entry of the default space. A cache promises to keep nothing.
static void date_write(sk_engine *engine, const sk_proposal *proposal)
{
    sk_space *space = &engine->space;
    if (proposal->read || proposal->control || space->protocol->kind == SK_KIND_CACHE ||
        (proposal->row && !(proposal->row->flags & SK_COMMAND_WRITE)))
        return;
    const sk_space *dating = space->all->list[SK_SPACE_DEFAULT];
    bool replays = dating->applied < dating->recovered; // its log may be committed further than it knows yet
    space->stored = (replays ? dating->recovered : dating->applied) + 1;
    space->stored_epoch = dating->applied_epoch;
}

// A leader orders it at once. Leaderless spaces wait for the turn, so that they can prefetch.
static void submit(sk_engine *engine, const sk_proposal *proposal, const sk_request *request)
{
    sk_proposals *proposals = &engine->pending.proposals;
    size_t size = sk_proposals_add(proposals, proposal, request);
    if (engine->space.protocol->leaderless) date_write(engine, proposal);
    else if (size < SK_ENGINE_LARGE_MIN && sk_proposals_can_hurry(proposals)) sk_engine_deliver(engine);
}

void sk_engine_submit_request(sk_engine *engine, sk_client *client, uint64_t slot, const sk_request *request)
{
    sk_task task = {.client = client, .slot = slot, .resp = client->resp};
    bool read = !(request->command->flags & SK_COMMAND_WRITE) && !engine->space.protocol->per_key;
    submit(engine, &(sk_proposal){.task = task, .row = request->command, .read = read}, request);
}

void sk_engine_submit(sk_engine *engine, sk_client *client, uint64_t slot, uint8_t resp, bool read, size_t argc,
                      const sk_slice *argv)
{
    sk_task task = {.client = client, .slot = slot, .resp = resp};
    submit(engine, &(sk_proposal){.task = task, .read = read}, &(sk_request){.argc = argc, .argv = argv});
}

void sk_engine_submit_encoded(sk_engine *engine, sk_client *client, uint64_t slot, uint8_t resp, sk_slice command)
{
    sk_task task = {.client = client, .slot = slot, .command = command, .resp = resp};
    submit(engine, &(sk_proposal){.task = task}, NULL);
}

void sk_engine_submit_future(sk_engine *engine, sk_future *future, uint8_t resp, sk_slice command)
{
    sk_task task = {.future = future, .command = command, .resp = resp};
    submit(engine, &(sk_proposal){.task = task}, NULL);
}

void sk_engine_submit_control(sk_engine *engine, sk_slice order)
{
    sk_task task = {.command = order, .resp = 2};
    submit(engine, &(sk_proposal){.task = task, .control = true}, NULL);
}
