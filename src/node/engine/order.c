// The leader's side of a write: wraps it in an envelope and submits it to the replica. Scripts run here first
// (space/scripts.h).
#include "node/engine/engine.h"

#include "acl/indirect.h"
#include "acl/user_maker.h"
#include "base/alloc.h"
#include "base/assert.h"
#include "base/numbers.h"
#include "eval/eval.h"
#include "node/catalogue/internal_reply.h"
#include "node/catalogue/protection.h"
#include "node/engine/answers.h"
#include "node/engine/durability.h"
#include "node/engine/give_way.h"
#include "node/engine/hold.h"
#include "node/engine/risk.h"
#include "node/engine/step.h"
#include "node/members/wall.h"
#include "node/space/rights.h"
#include "node/space/other_times.h"
#include "node/space/timekeeper.h"
#include "protocol/byzantine.h"
#include "redis/commit/step.h"
#include "redis/keyspace/ceiling.h"
#include "redis/transaction.h"

// ---- Programs' requests while memory is short (cluster/headroom.h) ----

enum { UNJUDGED_BYTES_MAX = 256 * 1024, UNJUDGED_STRING_MAX = 4 * 1024 * 1024 };

static const sk_user *user_of(const sk_space *space, const sk_envelope *envelope)
{
    uint32_t id = envelope->caller.user;
    return sk_user_by_id(&space->all->users->table, id == SK_USER_ANONYMOUS ? SK_USER_DEFAULT : id);
}

enum writer_kind { EXEMPT, PROGRAM, ADMINISTRATOR };

static enum writer_kind writer_of(const sk_space *space, const sk_envelope *envelope)
{
    if (!envelope->command.size || (envelope->flags & SK_ENVELOPE_CONTROL) || space->id == SK_SPACE_SYSTEM ||
        envelope->caller.user == SK_USER_NODE)
        return EXEMPT;
    const sk_user *user = user_of(space, envelope);
    return sk_acl_is_program(user) ? PROGRAM : user && sk_acl_is_administrator(user) ? ADMINISTRATOR : EXEMPT;
}

static bool is_commit_step(const sk_envelope *envelope)
{
    return sk_commit_step_read(envelope->command, &(sk_commit_step){0});
}

// EXEMPT without a ceiling. An administrator who has spent its account is a program. A step of a commit is not tried, so
// it cannot be charged, and has two margins instead.
static enum writer_kind writer_under_ceiling(const sk_space *space, const sk_envelope *envelope)
{
    const sk_keyspace *keyspace = envelope->caller.user > SK_USER_NODE ? sk_keyspace_of(space->machine) : NULL;
    enum writer_kind writer = keyspace && sk_ceiling_of(keyspace) ? writer_of(space, envelope) : EXEMPT;
    if (writer != ADMINISTRATOR) return writer;
    if (is_commit_step(envelope) && sk_ceiling_is_exceeded(keyspace, 2)) return PROGRAM;
    return sk_ceiling_is_spent(keyspace, sk_ceiling_user_account(user_of(space, envelope)->id)) ? PROGRAM : writer;
}

// 0 while there is plenty of memory.
static uint64_t weight_of(const sk_space *space, const sk_envelope *envelope)
{
    if (!sk_engine_of(space)->all->growth_max || !envelope->command.size || (envelope->flags & SK_ENVELOPE_CONTROL))
        return 0;
    bool is_light = envelope->row && !(envelope->row->flags & SK_COMMAND_RMW) && !sk_is_transaction(envelope->command);
    const sk_keyspace *keyspace = is_light ? NULL : sk_keyspace_of(space->machine);
    return keyspace ? sk_ceiling_growth(keyspace, envelope->command) : 0;
}

// A string is built once. The rest is a margin for members that have less free, and for loading it from a snapshot. The
// host is asked anew: the command before may have taken as much, and an idle node has not looked for long.
static bool has_memory_for_string(const sk_space *space, uint64_t size)
{
    const sk_engines *all = sk_engine_of(space)->all;
    sk_node_host *host = space->env->host;
    if (size <= UNJUDGED_STRING_MAX) return true;
    if (all->is_memory_short && size > 3 * all->growth_max) return false; // the others may have less than this node
    return !host->ops->memory_free || 2 * size + size / 2 + UNJUDGED_STRING_MAX <= host->ops->memory_free(host);
}

static bool builds_too_much(const sk_space *space, const sk_envelope *envelope)
{
    if (envelope->row && !sk_ceiling_builds_string(envelope->row) && !sk_is_transaction(envelope->command))
        return false;
    if (!envelope->command.size || (envelope->flags & SK_ENVELOPE_CONTROL) ||
        !sk_site_is_protected(&space->all->cache.known))
        return false;
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    return keyspace && !has_memory_for_string(space, sk_ceiling_longest_string(keyspace, envelope->command));
}

// Memory is judged by what has been applied, so that must not be far behind. The log may even hold a ceiling.
static bool awaits_ceiling(sk_engine *engine, const sk_envelope *envelope)
{
    const sk_space *space = &engine->space;
    const sk_engines *all = engine->all;
    bool replays = sk_space_replays(space) && sk_site_is_protected(&space->all->cache.known);
    uint64_t unjudged_max = UNJUDGED_BYTES_MAX + (all->is_memory_short ? 0 : all->growth_max / 16);
    if ((!replays && (!all->growth_max || engine->ordered < unjudged_max)) || !sk_space_leads(space)) return false;
    if (sk_engine_is_settled(engine)) {
        engine->ordered = 0;
        return false;
    }
    enum writer_kind writer = writer_of(space, envelope);
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    if (writer != ADMINISTRATOR || !keyspace) return writer == PROGRAM;
    return sk_eval_is_needed(envelope->command) || sk_ceiling_concerns(keyspace, envelope->command);
}

// Only the fork shows what a request really adds. And a repeated ONCE must get its first reply, and not a refusal, but
// only the fork knows of a first call that is on its way.
static bool must_be_tried(const sk_space *space, const sk_envelope *envelope)
{
    uint64_t growth_max = sk_engine_of(space)->all->growth_max;
    bool is_heavy = weight_of(space, envelope) > growth_max || builds_too_much(space, envelope);
    if (!growth_max && !is_heavy && !sk_is_transaction(envelope->command)) return false;
    enum writer_kind writer = writer_under_ceiling(space, envelope);
    if (writer == EXEMPT && !is_heavy) return false;
    sk_transaction transaction;
    bool is_wrapped = sk_transaction_read(envelope->command, &transaction) == 0;
    if (is_wrapped && !sk_transaction_is_request(&transaction)) return false;
    if (writer == PROGRAM && is_wrapped && transaction.answer == SK_ANSWER_ONCE) return true;
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    bool is_charged = writer == ADMINISTRATOR && sk_ceiling_is_exceeded(keyspace, 0);
    return keyspace && (is_heavy || is_charged) && sk_ceiling_concerns(keyspace, envelope->command);
}

// A part of a transaction across spaces is not tried, so it is judged by what it may make. It does not know how many
// parts follow, so each gets less than the one before.
static bool prepares_too_much(const sk_space *space, const sk_envelope *envelope, unsigned part)
{
    return builds_too_much(space, envelope) ||
           (weight_of(space, envelope) * 2 * (part + 1) > sk_engine_of(space)->all->growth_max &&
            sk_ceiling_concerns(sk_keyspace_of(space->machine), envelope->command));
}

// True: space->reply has the error.
static bool is_refused_for_memory(sk_space *space, const sk_envelope *envelope)
{
    sk_commit_step step;
    if (sk_is_transaction(envelope->command) && sk_commit_step_read(envelope->command, &step) &&
        step.kind == SK_STEP_PREPARE && prepares_too_much(space, envelope, step.part)) {
        sk_buffer_set(&space->reply, sk_slice_text("-EXECABORT Transaction discarded because of: " SK_ERR_CEILING
                                                   ", or send less at once\r\n"));
        return true;
    }
    if (writer_under_ceiling(space, envelope) != PROGRAM) return false;
    sk_buffer_clear(&space->reply);
    return sk_ceiling_refuses(sk_keyspace_of(space->machine), envelope->command,
                              &(sk_reply){.out = &space->reply, .resp = 2});
}

// ---- Checks ----

static bool is_script(const sk_space *space, const sk_envelope *envelope)
{
    if ((envelope->flags & SK_ENVELOPE_CONTROL) || !space->machine->ops->fork) return false;
    return (envelope->row ? sk_eval_is_needed_for(envelope->row) : sk_eval_is_needed(envelope->command)) ||
           must_be_tried(space, envelope);
}

// A new leader of the system space may have changes of users in its log that it has not applied yet.
static bool must_catch_up(const sk_space *space, const sk_envelope *envelope)
{
    return space->id == SK_SPACE_SYSTEM && envelope->caller.user != SK_USER_NODE && space->all->users->table.version &&
           space->applied_epoch != space->status.epoch;
}

// The calls of a script must not be checked by older users than the script was.
static bool lacks_users(const sk_space *space, const sk_envelope *envelope)
{
    return envelope->caller.version > space->all->users->table.version && is_script(space, envelope);
}

// The second check of space/rights.h. True: space->reply has the error.
static bool is_denied(sk_space *space, const sk_envelope *envelope)
{
    if (envelope->caller.user == SK_USER_NODE || !envelope->command.size || (envelope->flags & SK_ENVELOPE_CONTROL))
        return false;
    bool lacks = lacks_users(space, envelope);
    if (!lacks && !sk_space_doubts(space, envelope->caller)) return false;
    sk_buffer_clear(&space->reply);
    if (lacks) sk_buffer_append_text(&space->reply, "-" SK_ERR_USERS_UNKNOWN "\r\n");
    return lacks || !sk_space_allows(space, envelope->caller, envelope->origin, envelope->command, &space->reply);
}

// A leaderless space runs requests on this node's replica. It has no forwarding and no control entries.
static void run_here(sk_engine *engine, const sk_envelope *envelope)
{
    sk_space *space = &engine->space;
    SK_ASSERT(envelope->origin == engine->env->identity.node && !(envelope->flags & SK_ENVELOPE_CONTROL));
    if (is_denied(space, envelope)) {
        sk_answers_hold(engine, 0, envelope->number, sk_buffer_slice(&space->reply));
        return;
    }
    uint64_t elsewhere = sk_space_turns_away(space, envelope->routing, envelope->command);
    if (elsewhere) {
        space->turned_away++;
        sk_buffer_reset(&space->reply, SK_SPACE_SCRATCH_KEPT);
        sk_internal_reply_write(&space->reply, &(sk_internal_reply){.kind = SK_INTERNAL_AGAIN, .version = elsewhere});
        sk_answers_hold(engine, 0, envelope->number, sk_buffer_slice(&space->reply));
        return;
    }
    if (space->protocol->mergeable) sk_other_times_note_mergeable_write(space);
    sk_engine_step(engine, (sk_event){.kind = SK_EVENT_SUBMIT,
                                      .submit = {.request = sk_submit_id(envelope),
                                                 .command = envelope->command,
                                                 .seed = sk_prng_next(&engine->env->prng),
                                                 .level = (uint8_t)engine->env->level,
                                                 .deadline = engine->env->now + engine->env->config.request_timeout,
                                                 .resp = envelope->flags & SK_ENVELOPE_RESP3 ? 3 : 2}});
}

// There is nothing to agree on, so the order span is empty.
static void run_here_traced(sk_engine *engine, const sk_envelope *envelope)
{
    sk_write_id write = sk_write_id_of(engine, envelope);
    sk_tracer_order(engine->all->tracer, write, engine->space.name);
    sk_tracer_commit(engine->all->tracer, write);
    run_here(engine, envelope);
    sk_tracer_applied(engine->all->tracer, write);
}

// ---- Scripts ----

// A larger ordinary request is not worth running twice: it ends the batch.
enum { BATCHED_SIZE_MAX = 64 * 1024 };

// Lua's steps can take far longer than they count, so a turn is charged at least a unit for so much time.
static const sk_ns unit_time_max = 2 * SK_US;

_Static_assert(SK_EVAL_ENTRY_MAX + 1024 * 1024 <= SK_FRAME_SIZE_MAX, "an entry and its headers travel in one frame");

static bool allows_call(void *owner, const sk_request *call, sk_reply *refusal)
{
    const sk_script_owner *script = owner;
    return sk_space_allows_call(script->space, script->envelope, call, refusal);
}

static uint64_t cpu_ms(void *owner)
{
    const sk_space *space = ((sk_script_owner *)owner)->space;
    sk_cpu_time used = space->env->host->ops->cpu_time(space->env->host);
    return (used.user + used.system) / SK_MS;
}

static bool knows_time(void *owner)
{
    const sk_space *space = ((const sk_script_owner *)owner)->space;
    sk_wall wall = sk_wall_look(space->members);
    return wall.agreed || wall.runs_slow;
}

static bool is_foreign(void *owner, sk_slice command)
{
    return sk_space_turns_away(((sk_script_owner *)owner)->space, 0, command) != 0;
}

static bool may_build(void *owner, uint64_t size)
{
    return has_memory_for_string(((sk_script_owner *)owner)->space, size);
}

static sk_eval_setup setup_of(sk_space *space, sk_script_owner *owner, sk_machine *machine)
{
    const sk_envelope *envelope = owner->envelope;
    sk_eval_setup setup = {.engine = &space->scripts.engine,
                           .fork = machine,
                           .sink = space->env->sink,
                           .owner = owner,
                           .allows = space->all->users->table.version ? allows_call : NULL,
                           .cpu_ms = cpu_ms,
                           .knows_time = knows_time,
                           .is_foreign = is_foreign};
    setup.users = space->all->users->table.version ? space->all->eval_users : NULL;
    setup.prefix = sk_slice_make(space->prefix.data, space->prefix.size);
    setup.may_lose = space->status.may_lose;
    setup.turn_work_max = space->env->config.turn_work_max;
    setup.user = envelope->caller.user == SK_USER_ANONYMOUS ? SK_USER_DEFAULT : envelope->caller.user;
    const sk_user *user = user_of(space, envelope);
    enum writer_kind writer = writer_under_ceiling(space, envelope);
    setup.has_ceiling = writer == PROGRAM;
    setup.is_charged = writer == ADMINISTRATOR;
    setup.growth_max = sk_engine_of(space)->all->growth_max;
    setup.may_build = sk_site_is_protected(&space->all->cache.known) ? may_build : NULL;
    setup.maker = sk_user_as_maker(user);
    setup.sender = sk_user_as_sender(user);
    setup.database = space->id == SK_SPACE_DEFAULT ? 0 : space->number;
    if (space->id >= SK_SPACE_FIRST_ID && !space->prefix.size)
        setup.shared = sk_keyspace_of(space->all->list[SK_SPACE_DEFAULT]->machine);
    sk_space_context(space, envelope->flags & SK_ENVELOPE_RESP3 ? 3 : 2, &setup.context);
    bool ahead = envelope->clock_ms > space->clock.applied_ms;
    setup.context.clock_ms = ahead ? envelope->clock_ms : space->clock.applied_ms;
    setup.context.wall_offset_ms = sk_space_clock_offset_ms(&space->clock, envelope);
    setup.context.lead_ms = envelope->lead_ms;
    setup.context.audience = space->all->audience;
    setup.context.grown_max = envelope->level < SK_LEVEL_3 ? SK_GROWN_MAX : 0;
    return setup;
}

// 0 for a host that cannot tell what a run costs.
static uint64_t wall_us(const sk_space *space)
{
    return space->scripts.runaways.cpu_began ? space->env->host->ops->wall_us(space->env->host) : 0;
}

// On a busy machine a run holds up the node for much longer than it uses the processor. If the clock is set meanwhile,
// one run counts as long.
static sk_ns time_held(const sk_space *space, uint64_t began_us, sk_ns cost)
{
    uint64_t now_us = cost ? wall_us(space) : 0;
    sk_ns elapsed = now_us > began_us ? sk_min(now_us - began_us, SK_LONG_SCRIPT_CPU_MAX_MS * 1000ULL) * SK_US : 0;
    return elapsed > cost ? elapsed : cost;
}

// The entry is in space->reply.
static void take_result(sk_space *space, sk_envelope *envelope, sk_ns held, bool was_stopped)
{
    sk_slice entry = sk_buffer_slice(&space->reply);
    bool is_at_fault =
        was_stopped && sk_runaways_note_stop(&space->scripts.runaways, space->env, envelope->caller.user, held, entry);
    sk_give_way_note_run(&space->scripts, space->env, envelope, held, is_at_fault);
    envelope->command = entry;
}

// Replaces the command by what it wrote and replies. One that the dedup table or a fence will keep from being executed
// stays as it is, and so does one for which scripts.first_is_long is set.
static void evaluate(sk_engine *engine, sk_script_batch *batch, sk_envelope *envelope)
{
    sk_space *space = &engine->space;
    if (envelope->origin && !sk_script_batch_takes(batch, &space->dedup, envelope)) return;
    if (envelope->command.size && sk_space_turns_away(space, envelope->routing, envelope->command)) return;
    sk_runaways_begin(&space->scripts.runaways, engine->env);
    sk_script_owner owner = {space, envelope};
    sk_eval_setup setup = setup_of(space, &owner, batch->machine);
    setup.is_throttled = sk_runaways_is_throttled(&space->scripts.runaways, engine->env, envelope->caller.user);
    if (envelope->level >= SK_LEVEL_3) setup.too_large = &space->scripts.first_is_long;
    uint64_t work = batch->machine->work, began_us = wall_us(space);
    bool reusable = sk_eval(&setup, envelope->command, &space->reply);
    sk_ns cost = sk_runaways_cost(&space->scripts.runaways, engine->env), held = time_held(space, began_us, cost);
    uint64_t counted = batch->machine->work - work, timed = held / unit_time_max;
    engine->all->ordered_work += counted > timed ? counted : timed;
    if (!space->scripts.first_is_long) take_result(space, envelope, held, !reusable);
    if (!reusable) sk_script_batch_end(batch);
}

static sk_slice make_entry(sk_engine *engine, const sk_envelope *envelope)
{
    sk_buffer_reset(&engine->envelope, SK_SPACE_SCRATCH_KEPT);
    if (envelope->has_room) return sk_envelope_wrap(envelope);
    sk_envelope_write(&engine->envelope, envelope);
    return sk_buffer_slice(&engine->envelope);
}

static void stamp(sk_engine *engine, sk_envelope *envelope)
{
    if (envelope->origin) envelope->flags |= SK_ENVELOPE_ORIGIN;
    if (envelope->command.size && !(envelope->flags & SK_ENVELOPE_CONTROL))
        envelope->flags |= SK_ENVELOPE_GROWN | SK_ENVELOPE_TYPES;
    envelope->level = envelope->command.size ? engine->env->level : SK_LEVEL_FIRST;
    if (envelope->routing) envelope->flags |= SK_ENVELOPE_ROUTED;
    sk_other_times_hold_offset(&engine->space);
    if (!engine->byzantine && envelope->command.size) sk_other_times_note_write(&engine->space);
    if (!engine->byzantine) sk_space_clock_stamp(&engine->space.clock, envelope);
    // Even an empty entry may show a leap of the clocks.
    if (engine->env->level >= SK_LEVEL_6 && sk_timekeeper_may_leap(&engine->space, envelope))
        envelope->level = engine->env->level;
    bool has_lead = engine->members->wall.runs_slow && envelope->level >= SK_LEVEL_6 && !engine->byzantine;
    envelope->lead_ms = has_lead ? (uint32_t)sk_wall_look(engine->members).lead_ms : 0;
    if (engine->all->tracer) sk_tracer_order(engine->all->tracer, sk_write_id_of(engine, envelope), engine->space.name);
}

// False: the replica refused it.
static bool hand_over(sk_engine *engine, const sk_envelope *envelope)
{
    sk_slice entry = make_entry(engine, envelope);
    uint64_t request = sk_submit_id(envelope);
    uint64_t weight = weight_of(&engine->space, envelope);
    engine->refused = 0;
    // Changes to the cluster gain nothing from being applied at their origin before the leader.
    sk_node_id origin = engine->space.id == SK_SPACE_SYSTEM ? 0 : envelope->origin;
    sk_engine_step(engine, (sk_event){.kind = SK_EVENT_SUBMIT,
                                      .submit = {.request = request,
                                                 .command = entry,
                                                 .weight = sk_risk_weigh(engine, envelope),
                                                 .origin = origin}});
    if (engine->refused == request) return false;
    engine->ordered += entry.size + SK_RECORD_COST + weight;
    return true;
}

// False: the replica refused it. With a batch it is the first that waits, and is taken unless it turns out long.
static bool submit(sk_engine *engine, sk_envelope *envelope, sk_script_batch *batch)
{
    sk_scripts *scripts = &engine->space.scripts;
    uint64_t proposed_ms = engine->space.clock.proposed_ms;
    sk_envelope taken = {0};
    stamp(engine, envelope);
    if (batch) evaluate(engine, batch, envelope);
    bool later = batch && scripts->first_is_long;
    if (batch && !later) sk_scripts_take(scripts, &taken);
    bool good = later || hand_over(engine, envelope);
    if (later || !good) engine->space.clock.proposed_ms = proposed_ms; // that time never reached the log
    sk_free((void *)(uintptr_t)taken.command.data);
    return good;
}

// Only then does a script see everything that was ordered before it.
bool sk_engine_is_settled(const sk_engine *engine)
{
    sk_status status = engine->space.protocol->status(engine->space.replica);
    return status.role == SK_ROLE_LEADER && status.last == engine->space.applied && !engine->backlog.waiting.count &&
           !engine->space.diverged;
}

// On low disks, uncommitted entries must leave the log room for an election (log_room.h).
static bool awaits_commits(sk_engine *engine)
{
    const sk_space *space = &engine->space;
    if (!engine->all->is_any_disk_low || space->id == SK_SPACE_SYSTEM || !sk_space_leads(space)) return false;
    if (sk_engine_is_settled(engine)) {
        engine->ordered = 0;
        return false;
    }
    // A new leader does not know how much the earlier ones have left open.
    return space->applied_epoch != space->status.epoch || engine->ordered >= engine->env->config.wal.segment_size / 8;
}

// Orders the error in space->reply in place of the request. If an earlier leader has ordered the request, that counts.
static bool submit_denial(sk_engine *engine, sk_envelope envelope)
{
    sk_buffer entry = {0};
    sk_transaction_begin(&entry);
    sk_transaction_end_given(&entry, 0, sk_buffer_slice(&engine->space.reply));
    envelope.command = sk_buffer_slice(&entry);
    envelope.has_room = false;
    envelope.flags &= (uint8_t)~SK_ENVELOPE_CONTROL;
    bool good = submit(engine, &envelope, NULL);
    sk_buffer_deinit(&entry);
    return good;
}

static bool must_announce_users(sk_engine *engine)
{
    const sk_space *space = &engine->space;
    uint32_t version = space->all->users->table.version;
    if (!version || (version == engine->users_version && space->status.epoch == engine->users_epoch)) return false;
    return space->id != SK_SPACE_SYSTEM && sk_protocol_trusts_leader(space->protocol) && sk_space_leads(space);
}

// False: the replica refused it.
static bool announce_users(sk_engine *engine)
{
    const sk_space *space = &engine->space;
    uint32_t version = space->all->users->table.version;
    sk_buffer order = {0};
    uint64_t epoch = space->status.epoch;
    sk_controls_write_users(&order, version, epoch);
    sk_envelope envelope = {.flags = SK_ENVELOPE_CONTROL, .number = 1, .command = sk_buffer_slice(&order)};
    bool good = submit(engine, &envelope, NULL);
    if (good) {
        engine->users_version = version;
        engine->users_epoch = epoch;
    }
    sk_buffer_deinit(&order);
    return good;
}

void sk_engine_order_control_first(sk_engine *engine, sk_slice order)
{
    (void)submit(engine, &(sk_envelope){.flags = SK_ENVELOPE_CONTROL, .number = 1, .command = order}, NULL);
}

void sk_engine_order_first(sk_engine *engine, sk_slice entry)
{
    const sk_space *space = &engine->space;
    if (space->scripts.running || space->clock.keeper.pauses || awaits_commits(engine)) return;
    (void)submit(engine, &(sk_envelope){.number = 1, .command = entry}, NULL);
}

// True: the pause goes on (space/timekeeper.h).
static bool keep_time(sk_engine *engine)
{
    sk_space *space = &engine->space;
    sk_buffer order = {0};
    sk_envelope envelope = {.number = 1};
    // What has expired in an outage that the space's clock has counted must go before anybody reads it.
    if (space->clock.keeper.returns && space->clock.entry_wanted && sk_wall_look(space->members).agreed)
        space->clock.entry_wanted = !submit(engine, &envelope, NULL);
    if (sk_engine_is_settled(engine) && sk_timekeeper_next(space, &order, &envelope) &&
        !submit(engine, &envelope, NULL)) {
        sk_space_clock_refused(&space->clock);
        sk_engine_refuse_waiting(engine, SK_EBUSY);
    }
    sk_buffer_deinit(&order);
    return space->clock.keeper.pauses;
}

// A slice of the long script at the head of the queue. Nothing else is ordered meanwhile.
static void order_long(sk_engine *engine)
{
    sk_space *space = &engine->space;
    sk_scripts *scripts = &space->scripts;
    if (!scripts->running) {
        if (!sk_engine_is_settled(engine)) return;
        scripts->stamped = ((const sk_script_waiting *)sk_ring_at(&scripts->waiting, 0))->envelope;
        stamp(engine, &scripts->stamped);
        sk_runaways_begin(&scripts->runaways, engine->env);
        scripts->owner = (sk_script_owner){space, &scripts->stamped};
        sk_eval_setup setup = setup_of(space, &scripts->owner, space->machine);
        scripts->running =
            sk_long_script_begin(&setup, scripts->stamped.command, engine->env->config.clients_memory_max / 2);
    }
    if (sk_long_script_slice(scripts->running, engine->env->config.turn_work_max)) return;
    sk_envelope envelope = scripts->stamped, taken;
    sk_buffer_clear(&space->reply);
    sk_buffer_append_slice(&space->reply, sk_long_script_entry(scripts->running));
    sk_ns cost = sk_runaways_cost(&scripts->runaways, engine->env);
    take_result(space, &envelope, cost, sk_long_script_was_stopped(scripts->running));
    sk_scripts_take(scripts, &taken);
    sk_free((void *)(uintptr_t)taken.command.data);
    if (hand_over(engine, &envelope)) return;
    sk_engine_refuse_waiting(engine, SK_EBUSY);
    sk_engine_refuse(engine, &envelope, SK_EBUSY);
}

// True: space->reply has what to order in its place. That ends the batch, and the next script waits for a commit. So
// what joins a batch meets the ceiling on its fork, except for a step of a commit, which is ordered as it came.
static bool is_turned_back(sk_space *space, const sk_script_waiting *waiting, bool joins)
{
    const sk_envelope *envelope = &waiting->envelope;
    bool is_judged_later = joins && !is_commit_step(envelope);
    if (!waiting->gives_way)
        return is_denied(space, envelope) || (!is_judged_later && is_refused_for_memory(space, envelope));
    sk_buffer_clear(&space->reply);
    sk_buffer_append_text(&space->reply, SK_REPLY_GAVE_WAY);
    return true;
}

// Scripts, and what came behind them. Ordinary writes run on the same fork, so that a script behind one of them need
// not wait for another commit.
void sk_engine_order_waiting(sk_engine *engine)
{
    sk_space *space = &engine->space;
    if (space->scripts.first_is_long) {
        order_long(engine);
        return;
    }
    if (space->clock.keeper.pauses && keep_time(engine)) return;
    if (must_announce_users(engine) && !announce_users(engine)) {
        sk_engine_refuse_waiting(engine, SK_EBUSY);
        return;
    }
    if (!space->scripts.waiting.count || sk_engine_holds_until(engine)) return;
    sk_script_batch batch = {0};
    sk_envelope next;
    bool good = true;
    while (good && space->scripts.waiting.count && !space->scripts.first_is_long && !awaits_commits(engine)) {
        if (sk_script_batch_is_full(&batch)) sk_script_batch_end(&batch);
        const sk_script_waiting *waiting = sk_ring_at(&space->scripts.waiting, 0);
        const sk_envelope *first = &waiting->envelope;
        bool joins = batch.machine && !(first->flags & SK_ENVELOPE_CONTROL) && first->command.size <= BATCHED_SIZE_MAX;
        if ((must_catch_up(space, first) && !sk_engine_is_settled(engine)) || awaits_ceiling(engine, first)) break;
        bool denied = is_turned_back(space, waiting, joins);
        bool runs = !denied && (joins || is_script(space, first));
        if (runs && !batch.machine && !sk_engine_is_settled(engine)) break;
        if (runs && !sk_engines_have_time(engine->all)) break;
        if (runs && !batch.machine) batch.machine = space->machine->ops->fork(space->machine);
        if (runs) {
            next = *first;
            good = submit(engine, &next, &batch);
            continue;
        }
        sk_script_batch_end(&batch);
        sk_scripts_take(&space->scripts, &next);
        sk_slice command = next.command;
        good = denied ? submit_denial(engine, next) : submit(engine, &next, NULL);
        sk_free((void *)(uintptr_t)command.data);
    }
    sk_script_batch_end(&batch);
    if (good) return;
    sk_engine_refuse_waiting(engine, SK_EBUSY); // later requests would be out of order
    sk_engine_refuse(engine, &next, SK_EBUSY);
}

// Nothing runs before it is ordered (byzantine.h).
static void order_untried(sk_engine *engine, sk_envelope *envelope)
{
    sk_space *space = &engine->space;
    bool too_large = envelope->command.size > SK_BUNDLE_COMMAND_MAX;
    sk_buffer_clear(&space->reply);
    if (too_large) sk_buffer_append_text(&space->reply, "-ERR a request to this space has about 1 MiB at most\r\n");
    if (too_large || is_denied(space, envelope)) submit_denial(engine, *envelope);
    else submit(engine, envelope, NULL);
}

void sk_engine_order(sk_engine *engine, sk_envelope *envelope)
{
    sk_space *space = &engine->space;
    if (space->protocol->leaderless) {
        if (engine->all->tracer) run_here_traced(engine, envelope);
        else run_here(engine, envelope);
    } else if (engine->byzantine) {
        order_untried(engine, envelope);
    } else if (space->scripts.waiting.count >= engine->env->config.limits.pending_max && awaits_commits(engine)) {
        sk_engine_refuse(engine, envelope, SK_EBUSY); // as the replica would
    } else if (space->scripts.waiting.count || is_script(space, envelope) || must_announce_users(engine) ||
               space->clock.keeper.pauses || must_catch_up(space, envelope) || awaits_commits(engine) ||
               awaits_ceiling(engine, envelope) || sk_engine_begins_hold(engine, envelope)) {
        envelope->has_room = false; // what waits is a copy
        sk_scripts_wait(&space->scripts, envelope);
        sk_space_touch(space);
    } else if (is_denied(space, envelope) || is_refused_for_memory(space, envelope)) {
        submit_denial(engine, *envelope);
    } else {
        submit(engine, envelope, NULL);
    }
}
