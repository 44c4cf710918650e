#include "sim/clients/private.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"
#include "base/ring.h"
#include "server/command/command.h"
#include "sim/clients/connection.h"
#include "sim/clients/greedy.h"
#include "sim/history/answer.h"
#include "sim/history/churn.h"
#include "sim/history/request.h"
#include "sim/history/transaction.h"
#include "sim/history/validity.h"
#include "sim/invariants/checks.h"
#include "sim/invariants/copies.h"
#include "sim/invariants/merge_check.h"
#include "sim/invariants/merging.h"
#include "sim/invariants/tokens.h"
#include "sim/workload/sessions.h"
#include "sim/workload/workload.h"
#include "sim/world/computer.h"
#include "sim/world/recorder.h"

enum { UNANSWERED_MAX = 16 }; // times operations_max

static void wake_at(sim_clients *clients, client *one, sk_ns time)
{
    sim_world_push(clients->world, time, SIM_WORLD_CLIENT, one->id, 0, ++one->wake, NULL);
}

sim_clients *sim_clients_open(sim_world *world, sk_prng prng)
{
    sim_clients *clients = sk_alloc_zeroed(sizeof *clients);
    clients->world = world;
    world->history = &clients->history;
    clients->prng = prng;
    clients->count = world->swarm.client_count;
    SK_ASSERT(clients->count <= SIM_SWARM_CLIENTS_MAX);
    sim_connections_init(&clients->connections, world);
    clients->agents = sim_agents_open(&clients->connections, clients->count);
    clients->devices = sim_devices_open(&clients->connections, clients->count);
    clients->sensors = sim_sensors_open(&clients->connections, clients->count);
    sim_keys_init(&clients->keys, world->swarm.keys, world->swarm.mergeable);
    clients->keys.prefixed = world->swarm.protocol->created_only;
    if (world->swarm.own_space || world->swarm.crowd) clients->stage = SIM_CLIENTS_FOUND;
    for (uint32_t i = 0; i <= clients->count; i++) {
        client *one = &clients->list[i];
        one->id = i;
        one->own_key = UINT32_MAX;
        one->preferred = (sk_node_id)sk_prng_between(&clients->prng, 1, world->computer_count);
        sk_ring_init(&one->waiting, sizeof(size_t));
        if (i < clients->count || clients->stage == SIM_CLIENTS_FOUND)
            wake_at(clients, one, sk_prng_below(&clients->prng, SK_S));
    }
    return clients;
}

void sim_clients_close(sim_clients *clients)
{
    sim_agents_close(clients->agents);
    sim_devices_close(clients->devices);
    sim_sensors_close(clients->sensors);
    sim_connections_deinit(&clients->connections);
    for (uint32_t i = 0; i <= clients->count; i++) {
        sk_ring_deinit(&clients->list[i].waiting);
        sim_session_deinit(&clients->list[i].session);
    }
    sim_keys_deinit(&clients->keys);
    sim_history_deinit(&clients->history);
    sk_free(clients);
}

// ---- Asking ----

sk_ns sim_clients_draw_delay(sim_clients *clients)
{
    const sim_swarm *swarm = &clients->world->swarm;
    return 20 * SK_US + sim_swarm_around(&clients->prng, clients->calm ? 100 * SK_US : swarm->delay_mean / 4 + 1024);
}

static sim_request_padding padding_of(const sim_clients *clients)
{
    return (sim_request_padding){.seed = clients->world->swarm.seed, .size_max = clients->world->swarm.value_size_max};
}

static void send_bytes(sim_clients *clients, client *one, sk_slice bytes)
{
    sk_ns delay = sim_clients_draw_delay(clients);
    bool dribble = !clients->calm && clients->world->swarm.fault[SIM_FAULT_CLIENT_DRIBBLE] && bytes.size > 1 &&
                   sk_prng_chance(&clients->prng, 1, 8);
    if (dribble) {
        sim_world_count(clients->world, SIM_FAULT_CLIENT_DRIBBLE);
        size_t cut = (size_t)sk_prng_between(&clients->prng, 1, bytes.size - 1);
        sim_connection_send(&clients->connections, one->connection, true, sk_slice_make(bytes.data, cut), false, delay);
        bytes = sk_slice_make(bytes.data + cut, bytes.size - cut);
        delay += sk_prng_below(&clients->prng, 20 * SK_MS);
    }
    sim_connection_send(&clients->connections, one->connection, true, bytes, false, delay);
}

// Or may have been, for all that the other nodes have heard.
static bool is_a_clock_behind(const sim_world *world)
{
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sim_computer *computer = &world->computers[id];
        if (computer->wall_error_ms < 0 || (computer->wall_set && world->now < computer->wall_set + 10 * SK_S))
            return true;
    }
    return false;
}

// An old directory may take writes for a space that was dropped in its absence (docs/programming/crdt-and-causal.md, Known limits).
static bool may_have_missed_a_drop(const sim_computer *computer)
{
    if (computer->restored) return true;
    uint64_t applied = computer->node ? sk_node_space_progress(computer->node, SK_SPACE_SYSTEM).applied : 0;
    return computer->replaced && computer->returned && applied < computer->held_last[SK_SPACE_SYSTEM];
}

static uint64_t catalogue_version(const sim_computer *computer)
{
    return computer->node ? computer->node->spaces.cache.known.version : 0;
}

// Records and sends an operation. The caller has set its kind, key and arguments.
static void ask(sim_clients *clients, client *one, sim_operation op)
{
    op.client = one->id;
    op.connection = one->connection->number;
    if (op.kind != SIM_OPERATION_ADD || !op.value) op.value = clients->history.count + 1;
    op.start = clients->world->now;
    op.end = SK_NEVER;
    op.wall_ms = sim_world_wall_ms(clients->world);
    op.clock_behind = is_a_clock_behind(clients->world);
    op.outcome = SIM_OUTCOME_PENDING;
    op.led = sim_checks_leader(clients->world->checks) == one->connection->to;
    op.node = one->connection->to;
    op.amnesia = clients->world->computers[op.node].amnesia;
    op.quiet = clients->stage == SIM_CLIENTS_AUDIT;
    // A restored node also has an old catalogue.
    op.doubtful = op.kind == SIM_OPERATION_KEEP && may_have_missed_a_drop(&clients->world->computers[op.node]);
    if (op.kind == SIM_OPERATION_KEEP) op.catalogue = catalogue_version(&clients->world->computers[op.node]);
    op.session = one->session.number;
    if (one->retry && op.kind == SIM_OPERATION_APPEND) op = clients->history.list[one->retry - 1];
    size_t index =
        one->retry && op.outcome == SIM_OUTCOME_UNKNOWN ? one->retry - 1 : sim_history_add(&clients->history, op);
    one->retry = 0;
    *(size_t *)sk_ring_push(&one->waiting) = index;
    char name[SIM_KEY_NAME_MAX];
    sk_buffer bytes = {0};
    sim_keys_name(&clients->keys, op.key, name);
    sim_request_padding padding = padding_of(clients);
    if (op.key == one->own_key && one->id == 0) {
        padding.more = clients->long_value;
        clients->long_value = 0;
    }
    if (op.kind == SIM_OPERATION_FOUND) snprintf(name, sizeof name, "%s", clients->world->swarm.protocol->name);
    if (clients->world->plant == SIM_PLANT_FORGED_VALUE && op.kind == SIM_OPERATION_SET) op.value += UINT32_MAX;
    const char *argument = name;
    if (op.kind == SIM_OPERATION_SESSION_USE) {
        sk_buffer_append_byte(&one->session.token, 0);
        one->session.token.size--;
        argument = (const char *)one->session.token.data;
    }
    if (op.kind == SIM_OPERATION_FOUND && clients->keys.prefixed)
        sk_buffer_printf(&bytes, "SPACE CREATE data PREFIX " SIM_DATA_PREFIX " PROTOCOL %s %s\r\n", name,
                         clients->world->swarm.create);
    else if (op.kind == SIM_OPERATION_SPACE && *clients->world->swarm.copies.alters[0])
        sk_buffer_printf(&bytes, "SPACE ALTER data OPTION %s\r\n",
                         clients->world->swarm.copies.alters[op.expect % SIM_SWARM_ALTERS]);
    else sim_request_write(&op, argument, &padding, &bytes);
    sim_trace_mix(&clients->world->trace, SIM_WORLD_CLIENT, one->id, sk_hash64(op.connection, bytes.data, bytes.size));
    SIM_TRACE(&clients->world->trace,
              "client %" PRIu32 " asks %" PRIu32 ": #%zu %s %s (value %" PRIu64 ", expects %" PRIu64 ")", one->id,
              one->connection->to, index + 1, sim_request_verb(op.kind), name, op.value, op.expect);
    if (clients->world->recorder)
        clients->connections.event = sim_recorder_ask(clients->world->recorder, one->id, one->connection->to,
                                                      "#%zu %s %s", index + 1, sim_request_verb(op.kind), name);
    send_bytes(clients, one, sk_buffer_slice(&bytes));
    clients->connections.event = 0;
    sk_buffer_deinit(&bytes);
}

// ---- Connecting, letting go ----

static bool connect(sim_clients *clients, client *one)
{
    sim_world *world = clients->world;
    sk_node_id to = one->preferred;
    if (!sim_computer_up(&world->computers[to]) || world->computers[to].identity.witness) {
        one->preferred = (sk_node_id)sk_prng_between(&clients->prng, 1, world->computer_count);
        return false;
    }
    one->connection = sim_connection_open(&clients->connections, one->id, to);
    sim_session_connected(&one->session, &clients->sessions);
    return true;
}

static void forget(sim_clients *clients, client *one)
{
    for (size_t i = 0; i < one->waiting.count; i++) {
        size_t index = *(size_t *)sk_ring_at(&one->waiting, i);
        sim_operation *op = &clients->history.list[index];
        op->outcome = SIM_OUTCOME_UNKNOWN;
        if (clients->world->plant == SIM_PLANT_BLIND_RETRY && op->kind == SIM_OPERATION_APPEND) one->retry = index + 1;
        one->again = index + 1;
    }
    sk_ring_pop_front(&one->waiting, one->waiting.count);
}

// Closes the connection. Operations in flight get an unknown outcome.
static void leave(sim_clients *clients, client *one, bool tell)
{
    forget(clients, one);
    sim_connection *connection = one->connection;
    if (!connection) return;
    one->connection = NULL;
    connection->client_open = false;
    if (tell)
        sim_connection_send(&clients->connections, connection, true, (sk_slice){0}, true,
                            sim_clients_draw_delay(clients));
    // An end that the node never saw is let go when the packet arrives.
    else sim_connection_let_go(connection);
}

static sk_ns time_limit(const sim_clients *clients)
{
    if (!clients->calm || clients->stage == SIM_CLIENTS_WORK) return clients->world->swarm.client_timeout;
    return clients->world->swarm.request_timeout + SK_S; // long enough for any answer
}

static bool too_late(sim_clients *clients, client *one)
{
    if (!one->waiting.count) return false;
    const sim_operation *oldest = &clients->history.list[*(size_t *)sk_ring_at(&one->waiting, 0)];
    return clients->world->now >= oldest->start + time_limit(clients);
}

static void misbehave(sim_clients *clients, client *one)
{
    const bool *on = clients->world->swarm.fault;
    sim_world *world = clients->world;
    if (clients->calm) return;
    sim_greedy_act(&clients->connections, clients->count, &clients->prng);
    if (!one->connection) return;
    if (on[SIM_FAULT_CLIENT_SWITCH] && !one->waiting.count && sk_prng_chance(&clients->prng, 1, 16)) {
        sim_world_count(world, SIM_FAULT_CLIENT_SWITCH);
        leave(clients, one, true);
        one->preferred = (sk_node_id)sk_prng_between(&clients->prng, 1, world->computer_count);
    } else if (on[SIM_FAULT_CLIENT_ABANDON] && one->waiting.count && sk_prng_chance(&clients->prng, 1, 32)) {
        sim_world_count(world, SIM_FAULT_CLIENT_ABANDON);
        leave(clients, one, true);
    }
}

// ---- A client's turn ----

// Retries an operation of unknown outcome, or draws a new one.
static sim_operation next_operation(sim_clients *clients, client *one)
{
    const bool *on = clients->world->swarm.fault;
    size_t again = one->again;
    one->again = 0;
    if (!again || !sim_request_repeats(clients->history.list[again - 1].kind) || !on[SIM_FAULT_CLIENT_RETRY])
        return sim_workload_next(&clients->keys, &clients->prng, &clients->world->swarm);
    sim_operation before = clients->history.list[again - 1];
    sim_world_count(clients->world, SIM_FAULT_CLIENT_RETRY);
    // A retried ADD keeps its element. Any other retry is a new write with a new value.
    sim_operation op = {.kind = before.kind,
                        .key = before.key,
                        .expect = before.expect,
                        .length = before.length,
                        .cell = before.cell,
                        .amount = before.amount};
    if (op.kind == SIM_OPERATION_ADD) op.value = before.value;
    if (op.kind == SIM_OPERATION_LEND) op = (sim_operation){.kind = SIM_OPERATION_GET, .key = before.key};
    return op;
}

// Sends the second half of a transfer, if the first succeeded on this connection. False: it has not been answered yet.
static bool finish_transfer(sim_clients *clients, client *one)
{
    const sim_operation *watch = &clients->history.list[one->watch - 1];
    if (watch->outcome == SIM_OUTCOME_PENDING) return false;
    one->watch = 0;
    if (watch->outcome == SIM_OUTCOME_OK && watch->connection == one->connection->number)
        ask(clients, one, sim_transaction_commit(&clients->history, watch));
    return true;
}

static void work(sim_clients *clients, client *one)
{
    sim_world *world = clients->world;
    if (one->watch && !finish_transfer(clients, one)) return;
    uint32_t depth = (uint32_t)sk_prng_between(&clients->prng, 1, world->swarm.pipeline_max);
    if (one->waiting.count >= depth) return;
    sim_operation about;
    bool sessions = world->swarm.weights[SIM_WORKLOADS_SESSION] && !one->waiting.count;
    if (one->session.asked || one->session.moves) return;
    if (sessions && sim_session_next(&one->session, &clients->prng, &clients->keys, &about)) {
        ask(clients, one, about);
        return;
    }
    if (world->swarm.operations_end && clients->history.count >= world->swarm.operations_max) return;
    if (depth > 1) sim_world_count(world, SIM_FAULT_CLIENT_PIPELINE);
    sim_request_padding padding = padding_of(clients);
    while (one->waiting.count < depth && !one->watch) {
        sim_operation op = next_operation(clients, one);
        if (op.kind == SIM_OPERATION_SET && sim_request_padding_of(&padding, clients->history.count + 1) > 1000)
            sim_world_count(world, SIM_FAULT_CLIENT_HUGE);
        if (world->swarm.fault[SIM_FAULT_CLIENT_HOT_KEY] && world->swarm.keys > 1)
            sim_world_count(world, SIM_FAULT_CLIENT_HOT_KEY);
        clients->keys.list[op.key].writes++;
        ask(clients, one, op);
        if (op.kind == SIM_OPERATION_WATCH) one->watch = clients->history.count;
        if (op.kind != SIM_OPERATION_ADD || !world->swarm.fault[SIM_FAULT_CLIENT_DUPLICATE] ||
            !sk_prng_chance(&clients->prng, 1, 4))
            continue;
        if (!op.value) op.value = clients->history.count;
        ask(clients, one, op);
        sim_world_count(world, SIM_FAULT_CLIENT_DUPLICATE);
    }
}

static void prove(sim_clients *clients, client *one)
{
    if (one->waiting.count || one->proved || one->id == clients->count) return;
    bool mergeable = clients->world->swarm.mergeable,
         kept = clients->world->swarm.weights[SIM_WORKLOADS_OPERATOR] && one->id % 3;
    enum sim_key_kind kind = kept ? SIM_KEY_CHURN : mergeable ? SIM_KEY_MERGE_REGISTER : SIM_KEY_REGISTER;
    if (kept || one->own_key == UINT32_MAX) one->own_key = sim_keys_add(&clients->keys, kind);
    ask(clients, one,
        (sim_operation){.kind = kept        ? SIM_OPERATION_KEEP
                                : mergeable ? SIM_OPERATION_MERGE_SET
                                            : SIM_OPERATION_SET,
                        .key = one->own_key});
}

static void found(sim_clients *clients, client *one)
{
    if (one->waiting.count || one->proved || one->id != clients->count) return;
    const sim_swarm *swarm = &clients->world->swarm;
    if (!swarm->own_space) return;
    ask(clients, one,
        (sim_operation){.kind = SIM_OPERATION_FOUND,
                        .key = clients->keys.spaces,
                        .amount = sim_swarm_window(swarm),
                        .expect = swarm->weights[SIM_WORKLOADS_RULE] != 0,
                        .value = swarm->mqtt.on});
}

enum { AUDIT_RUN = 16 }; // keys that are read from one node

static void audit_key(sim_clients *clients, client *one, uint32_t key)
{
    ask(clients, one, (sim_operation){.kind = sim_keys_read(&clients->keys, key), .key = key});
}

static void audit(sim_clients *clients, client *one)
{
    if (one->waiting.count || one->id != clients->count || one->audited >= clients->keys.count) return;
    // Spread the reads over the nodes, since any of them may have lost keys with a dropped space.
    sk_node_id wanted = one->audited / AUDIT_RUN % clients->world->computer_count + 1;
    bool elsewhere = clients->keys.list[one->audited].kind == SIM_KEY_CHURN && one->connection->to != wanted;
    if (elsewhere && !clients->world->computers[wanted].identity.witness &&
        sim_computer_running(&clients->world->computers[wanted])) {
        leave(clients, one, true);
        one->preferred = wanted;
        return;
    }
    // One at a time, thousands of keys would take longer than a stage may, however well the nodes answer.
    if (clients->world->now <= clients->stage_since + clients->world->swarm.heal_max / 4) {
        audit_key(clients, one, one->audited);
        return;
    }
    // A node serves a connection in one space at a time, and churned keys alternate between two.
    uint32_t end = (one->audited / AUDIT_RUN + 1) * AUDIT_RUN;
    for (uint32_t first = one->audited; first < one->audited + 2; first++) {
        for (uint32_t key = first; one->connection && key < end && key < clients->keys.count; key += 2) {
            if (!(one->audited_ahead >> (key - one->audited) & 1)) audit_key(clients, one, key);
        }
    }
}

static void note_audited(client *one, uint32_t key)
{
    if (key >= one->audited && key < one->audited + AUDIT_RUN) one->audited_ahead |= 1u << (key - one->audited);
    for (; one->audited_ahead & 1; one->audited_ahead >>= 1) one->audited++;
}

static sk_ns draw_thought(sim_clients *clients, client *one)
{
    const sim_swarm *swarm = &clients->world->swarm;
    if (clients->history.count >= swarm->operations_max) return sim_swarm_around(&clients->prng, 2 * SK_S);
    if (swarm->fault[SIM_FAULT_CLIENT_BURST] && !clients->calm) {
        if (one->burst) {
            one->burst--;
            return 0;
        }
        if (sk_prng_chance(&clients->prng, 1, 20)) {
            sim_world_count(clients->world, SIM_FAULT_CLIENT_BURST);
            one->burst = (uint32_t)sk_prng_between(&clients->prng, 10, 60);
            return sk_prng_between(&clients->prng, 200 * SK_MS, 3 * SK_S);
        }
    }
    return sim_swarm_around(&clients->prng, swarm->think_mean);
}

static void on_client(sim_clients *clients, client *one)
{
    sim_world *world = clients->world;
    if (world->trials) return; // the next stage wakes it
    if (too_late(clients, one)) {
        SIM_TRACE(&world->trace, "client %" PRIu32 " gives up waiting for %" PRIu32, one->id, one->preferred);
        if (world->recorder)
            sim_recorder_client(world->recorder, one->id, "gives up waiting for n%" PRIu32, one->preferred);
        if (world->swarm.fault[SIM_FAULT_CLIENT_TIMEOUT]) sim_world_count(world, SIM_FAULT_CLIENT_TIMEOUT);
        leave(clients, one, true);
        if (sk_prng_chance(&clients->prng, 1, 2))
            one->preferred = (sk_node_id)sk_prng_between(&clients->prng, 1, world->computer_count);
        // Slow down during a long outage, to bound the history.
        if (clients->stage == SIM_CLIENTS_WORK &&
            clients->history.count / UNANSWERED_MAX >= world->swarm.operations_max) {
            wake_at(clients, one, world->now + draw_thought(clients, one));
            return;
        }
    }
    misbehave(clients, one);
    if (one->session.moves && one->connection && !one->waiting.count) {
        leave(clients, one, true);
        one->preferred = (sk_node_id)sk_prng_between(&clients->prng, 1, world->computer_count);
    }
    if (!one->connection && !connect(clients, one)) {
        wake_at(clients, one, (world->now > world->outage_until ? world->now : world->outage_until) + 20 * SK_MS);
        return;
    }
    switch (clients->stage) {
    case SIM_CLIENTS_WORK: work(clients, one); break;
    case SIM_CLIENTS_PROVE: prove(clients, one); break;
    case SIM_CLIENTS_AUDIT: audit(clients, one); break;
    case SIM_CLIENTS_FOUND: found(clients, one); break;
    }
    wake_at(clients, one, world->now + (one->waiting.count ? time_limit(clients) / 4 : 50 * SK_MS) + 1);
}

// ---- Answers ----

static void count_answer(sim_clients *clients, const sim_operation *op, const sim_answer *answer)
{
    sim_key *about = &clients->keys.list[op->key];
    if (op->kind == SIM_OPERATION_SET || (op->kind == SIM_OPERATION_CAS && op->result)) about->seen = op->value;
    if (op->kind == SIM_OPERATION_GET && op->result) about->seen = op->result;
    bool sequence = op->kind == SIM_OPERATION_LIST || op->kind == SIM_OPERATION_MEMBERS;
    // After a loss the longest read may be of a history that is gone, so the audit's counts.
    if (sequence &&
        (answer->text.size > about->longest.size || (op->quiet && sim_copies_forked(clients->world->copies)))) {
        sk_buffer_clear(&about->longest);
        sk_buffer_append_slice(&about->longest, answer->text);
    }
}

static void alter_answer(sim_clients *clients, const sim_operation *op, sim_answer *answer)
{
    enum sim_plant plant = clients->world->plant;
    if (plant == SIM_PLANT_PHANTOM_ACK && (answer->kind == SIM_ANSWER_REFUSED || answer->kind == SIM_ANSWER_DOWN) &&
        (op->kind == SIM_OPERATION_SET || op->kind == SIM_OPERATION_MERGE_SET))
        *answer = (sim_answer){.kind = SIM_ANSWER_OK};
    const sim_key *about = &clients->keys.list[op->key];
    if (plant == SIM_PLANT_STALE_READ && op->kind == SIM_OPERATION_LIST && answer->kind == SIM_ANSWER_TEXT &&
        about->longest.size > 2 * SIM_TOKEN_SIZE && sk_prng_chance(&clients->prng, 1, 20))
        answer->text = sk_slice_make(about->longest.data, about->longest.size - 2 * SIM_TOKEN_SIZE);
}

// Records "sometimes" properties.
static void note_reached(sim_clients *clients, const client *one, const sim_operation *op, const sim_answer *answer)
{
    sim_world *world = clients->world;
    if (answer->kind == SIM_ANSWER_UNKNOWN) sim_world_reach(world, SIM_SOMETIMES_UNKNOWN_ANSWERED);
    if (answer->kind == SIM_ANSWER_REFUSED || answer->kind == SIM_ANSWER_DOWN)
        sim_world_reach(world, SIM_SOMETIMES_CLUSTERDOWN_ANSWERED);
    if (answer->kind == SIM_ANSWER_FULL) sim_world_reach(world, SIM_SOMETIMES_SPACE_FULL);
    bool deposed = op->led && one->connection && sim_checks_leader(world->checks) != one->connection->to;
    bool read = sim_request_reads(op->kind);
    if (deposed && read && op->outcome == SIM_OUTCOME_FAILED)
        sim_world_reach(world, SIM_SOMETIMES_DEPOSED_READ_REFUSED);
    if (deposed && op->outcome == SIM_OUTCOME_OK) sim_world_reach(world, SIM_SOMETIMES_SURVIVED_DEPOSITION);
    if (op->kind == SIM_OPERATION_COMMIT && op->outcome == SIM_OUTCOME_OK)
        sim_world_reach(world, SIM_SOMETIMES_WATCH_HELD);
    if (op->kind == SIM_OPERATION_COMMIT && answer->kind == SIM_ANSWER_NULL)
        sim_world_reach(world, SIM_SOMETIMES_WATCH_BROKEN);
    if (op->kind == SIM_OPERATION_CAS && op->outcome == SIM_OUTCOME_OK)
        sim_world_reach(world, op->result ? SIM_SOMETIMES_CAS_TOOK : SIM_SOMETIMES_CAS_LOST);
    if (clients->keys.list[op->key].kind == SIM_KEY_LEASE && read && op->outcome == SIM_OUTCOME_OK)
        sim_world_reach(world, op->result ? SIM_SOMETIMES_LEASE_HELD : SIM_SOMETIMES_LEASE_GONE);
}

static void finished(sim_clients *clients, client *one, const sim_operation *op)
{
    bool fine = op->outcome == SIM_OUTCOME_OK;
    if (clients->stage == SIM_CLIENTS_PROVE && op->key == one->own_key && fine) one->proved = true;
    if (clients->stage == SIM_CLIENTS_FOUND && fine) one->proved = true;
    // A request from before the audit may be answered during it, and is no reading of the key's final value.
    if (clients->stage == SIM_CLIENTS_AUDIT && one->id == clients->count && op->quiet && fine)
        note_audited(one, op->key);
    sim_world *world = clients->world;
    world->findings[SIM_TERMINATION].evidence += fine && world->healed;
    // Exponential backoff. Without it, clients can keep a slow cluster busy with abandoned requests for ever.
    one->failures = fine ? 0 : one->failures < 7 ? one->failures + 1 : 7;
    sk_ns pause = clients->stage == SIM_CLIENTS_WORK ? draw_thought(clients, one)
                  : fine                             ? 0
                                                     : (25 * SK_MS) << one->failures;
    if (!one->waiting.count) wake_at(clients, one, world->now + pause + 1);
}

static void record_answer(const sim_clients *clients, const client *one, const sim_operation *op)
{
    static const char *const outcomes[] = {"odd", "ok", "refused", "unknown"};
    char name[SIM_KEY_NAME_MAX];
    sim_keys_name(&clients->keys, op->key, name);
    sim_recorder_client(clients->world->recorder, one->id, "#%zu of %s: %s %" PRIu64,
                        (size_t)(op - clients->history.list) + 1, name, outcomes[op->outcome], op->result);
}

// Valid reasons for an error in a mergeable space: the disk is busy, the node has more requests than it takes at a
// time, or it was restored from a backup and its peers know later writes of it.
static bool is_excused(const sim_swarm *swarm, const sim_computer *computer, const sim_operation *op,
                       const sim_answer *answer)
{
    bool unknown = answer->kind == SIM_ANSWER_UNKNOWN;
    bool crowded = swarm->client_count * swarm->pipeline_max > swarm->limits.pending_max;
    return op->unseated || (op->disk_busy && (unknown || answer->late || (answer->loading && op->loading))) ||
           (crowded && answer->late) || (computer->restored && unknown);
}

// A mergeable space needs no peers, so a healthy node must answer.
static void check_available(sim_clients *clients, size_t index, const sim_answer *answer)
{
    const sim_operation *op = &clients->history.list[index];
    const sim_computer *computer = &clients->world->computers[op->node];
    if (!sim_request_merges(op->kind) || (answer->kind != SIM_ANSWER_DOWN && answer->kind != SIM_ANSWER_UNKNOWN))
        return;
    bool steady =
        sim_computer_running(computer) && op->start > computer->steady_since && op->start > computer->trouble_until;
    if (!steady || is_excused(&clients->world->swarm, computer, op, answer)) return;
    sim_world_fail(clients->world, SIM_VERDICT_WRONG,
                   "node %" PRIu32 " could answer operation #%zu by itself, and said %.*s", op->node, index + 1,
                   (int)(answer->text.size < 80 ? answer->text.size : 80), (const char *)answer->text.data);
}

static void on_answer(sim_clients *clients, client *one, sim_answer answer)
{
    sim_world *world = clients->world;
    if (!one->waiting.count) {
        // "Too many clients" may come before any request.
        if (answer.kind == SIM_ANSWER_REFUSED || answer.kind == SIM_ANSWER_DOWN) return;
        sim_world_fail(world, SIM_VERDICT_WRONG, "client %" PRIu32 " got an answer that it did not ask for: %.*s",
                       one->id, (int)(answer.text.size < 120 ? answer.text.size : 120), (const char *)answer.text.data);
        return;
    }
    size_t index = *(size_t *)sk_ring_at(&one->waiting, 0);
    sk_ring_pop_front(&one->waiting, 1);
    sim_operation *op = &clients->history.list[index];
    alter_answer(clients, op, &answer);
    char problem[160];
    bool settled = sim_is_transaction(op->kind)
                       ? sim_transaction_settle(&clients->history, &answer, op, problem, sizeof problem)
                       : sim_answer_settle(&answer, op, problem, sizeof problem);
    if (world->recorder) record_answer(clients, one, op);
    if (!settled) {
        sim_world_fail(world, SIM_VERDICT_WRONG, "client %" PRIu32 ", operation #%zu: %s", one->id, index + 1, problem);
        return;
    }
    op->clock_behind |= is_a_clock_behind(world);
    for (sk_node_id id = 1; op->kind == SIM_OPERATION_OPERATE && id <= world->computer_count; id++) {
        uint64_t version = catalogue_version(&world->computers[id]);
        if (version > op->catalogue) op->catalogue = version;
    }
    op->end = op->outcome == SIM_OUTCOME_UNKNOWN ? SK_NEVER : world->now;
    SIM_TRACE(&world->trace, "client %" PRIu32 " #%zu: %s %" PRIu64, one->id, index + 1,
              op->outcome == SIM_OUTCOME_OK       ? "ok"
              : op->outcome == SIM_OUTCOME_FAILED ? "refused"
                                                  : "unknown",
              op->result);
    if (op->outcome == SIM_OUTCOME_OK) count_answer(clients, op, &answer);
    clients->answers[op->outcome]++;
    if (op->outcome == SIM_OUTCOME_UNKNOWN) one->again = index + 1;
    if (op->kind == SIM_OPERATION_SESSION_TOKEN && op->outcome == SIM_OUTCOME_OK)
        sim_tokens_check(world, op, answer.text);
    sim_tokens_check_read(world, op);
    if (sim_session_answered(&one->session, op, answer.text, &clients->sessions))
        sim_world_reach(world, SIM_SOMETIMES_SESSION_MOVED);
    note_reached(clients, one, op, &answer);
    check_available(clients, index, &answer);
    if (op->outcome == SIM_OUTCOME_FAILED && answer.kind == SIM_ANSWER_FULL && op->key == one->own_key)
        one->proved = true; // a full space has answered correctly
    finished(clients, one, op);
}

static int parse_answer(const sim_clients *clients, const client *one, sim_answer *answer, size_t *used)
{
    sk_slice input = sk_buffer_slice(&one->connection->replies);
    const sim_operation *op =
        one->waiting.count ? &clients->history.list[*(size_t *)sk_ring_at(&one->waiting, 0)] : NULL;
    if (op && sim_is_transaction(op->kind)) return sim_transaction_parse(op, input, answer, used);
    return sim_answer_parse(input, answer, used);
}

static void on_reply(sim_clients *clients, const sim_packet *packet)
{
    sim_connection *connection = sim_connection_find(&clients->connections, packet->connection);
    if (!connection || !connection->client_open) return;
    if (connection->agent) {
        if (packet->end) sim_agents_closed(clients->agents, connection);
        return;
    }
    if (connection->device) {
        if (packet->end) sim_devices_closed(clients->devices, connection);
        return;
    }
    if (connection->sensor) {
        if (packet->end) sim_sensors_closed(clients->sensors, connection);
        return;
    }
    if (connection->greedy) {
        if (packet->end) sim_greedy_closed(connection);
        return;
    }
    client *one = &clients->list[connection->client];
    SK_ASSERT(one->connection == connection);
    sim_recorder *recorder = clients->world->recorder;
    if (recorder) sim_recorder_arrive(recorder, connection->to, one->id, false, packet->event);
    sk_buffer_append(&connection->replies, packet->bytes, packet->size);
    for (;;) {
        sim_answer answer;
        size_t used;
        int complete = parse_answer(clients, one, &answer, &used);
        if (complete < 0) {
            sim_world_fail(clients->world, SIM_VERDICT_WRONG, "client %" PRIu32 " got bytes that are no reply",
                           one->id);
            return;
        }
        if (!complete || clients->world->over) break;
        on_answer(clients, one, answer);
        sk_buffer_consume(&connection->replies, used);
    }
    if (!packet->end) return;
    leave(clients, one, false);
    wake_at(clients, one, clients->world->now + 10 * SK_MS + sk_prng_below(&clients->prng, 50 * SK_MS));
    one->preferred = (sk_node_id)sk_prng_between(&clients->prng, 1, clients->world->computer_count);
}

// ---- For the world ----

void sim_clients_event(sim_clients *clients, const sim_event *event)
{
    switch ((enum sim_world_event)event->kind) {
    case SIM_WORLD_CLIENT:
        if (event->b == SIM_DEVICES_WAKE)
            sim_devices_wake(clients->devices, event, clients->stage != SIM_CLIENTS_FOUND);
        else if (event->b == SIM_SENSORS_WAKE) sim_sensors_wake(clients->sensors, event);
        else if (event->b) sim_agents_wake(clients->agents, event, clients->stage != SIM_CLIENTS_FOUND);
        else if (clients->list[event->a].wake == event->c) on_client(clients, &clients->list[event->a]);
        break;
    case SIM_WORLD_REQUEST:
        sim_clients_on_request(clients, event->pointer);
        sk_free(event->pointer);
        break;
    case SIM_WORLD_REPLY:
        on_reply(clients, event->pointer);
        sk_free(event->pointer);
        break;
    case SIM_WORLD_SLOW_READ: sim_clients_on_slow_read(clients, event->c); break;
    default: SK_UNREACHABLE();
    }
}

void sim_clients_calm(sim_clients *clients, bool calm)
{
    clients->calm = calm;
    if (calm) sim_greedy_leave(&clients->connections);
}

void sim_clients_stage_set(sim_clients *clients, enum sim_clients_stage stage)
{
    bool spread = clients->stage == SIM_CLIENTS_FOUND && clients->world->swarm.crowd;
    if (clients->sensors && stage == SIM_CLIENTS_PROVE && clients->stage == SIM_CLIENTS_AUDIT)
        sim_agents_call_back(clients->agents);
    clients->stage = stage;
    clients->stage_since = clients->world->now;
    for (uint32_t i = 0; i <= clients->count; i++) {
        client *one = &clients->list[i];
        if (spread) {
            leave(clients, one, true);
            one->preferred = i % clients->world->computer_count + 1;
        }
        one->proved = false;
        one->audited = one->audited_ahead = 0;
        one->retry = one->again = 0;
        if (stage == SIM_CLIENTS_AUDIT && i < clients->count) continue;
        if (stage == SIM_CLIENTS_WORK && (spread || clients->world->swarm.own_space || clients->sensors) &&
            i == clients->count)
            continue;
        wake_at(clients, one, clients->world->now + 1 + i);
    }
}

void sim_clients_write_long(sim_clients *clients, size_t size)
{
    clients->long_value = size;
}

bool sim_clients_stage_done(const sim_clients *clients, sk_node_id hung)
{
    if (clients->stage == SIM_CLIENTS_AUDIT) return clients->list[clients->count].audited >= clients->keys.count;
    if (clients->stage == SIM_CLIENTS_WORK) return true;
    if (clients->stage == SIM_CLIENTS_FOUND) return true; // see sim_merging_founded
    for (uint32_t i = 0; i < clients->count; i++) {
        if (!clients->list[i].proved && clients->list[i].preferred != hung) return false;
    }
    return !sim_agents_missing(clients->agents) && !sim_devices_missing(clients->devices);
}

void sim_clients_describe(const sim_clients *clients, char *out, size_t size)
{
    const char *missing =
        clients->devices ? sim_devices_missing(clients->devices) : sim_agents_missing(clients->agents);
    snprintf(out, size, "%s", missing ? missing : "");
    if (clients->stage == SIM_CLIENTS_AUDIT) {
        snprintf(out, size, "the audit has read %" PRIu32 " of %" PRIu32 " keys", clients->list[clients->count].audited,
                 clients->keys.count);
        return;
    }
    if (clients->stage == SIM_CLIENTS_FOUND) {
        snprintf(out, size, "nobody creates the space");
        return;
    }
    for (uint32_t i = 0; i < clients->count; i++) {
        if (clients->list[i].proved) continue;
        snprintf(out, size, "client %" PRIu32 " (at node %" PRIu32 ") gets no write through", i,
                 clients->list[i].preferred);
        return;
    }
}

size_t sim_clients_operations(const sim_clients *clients)
{
    return clients->history.count;
}

uint64_t sim_clients_acknowledged(const sim_clients *clients)
{
    return clients->answers[SIM_OUTCOME_OK];
}

bool sim_clients_acknowledged_since(const sim_clients *clients, sk_ns start)
{
    for (size_t i = clients->history.count; i-- > 0 && clients->history.list[i].start >= start;) {
        if (clients->history.list[i].outcome == SIM_OUTCOME_OK) return true;
    }
    return false;
}

const sim_judge_counts *sim_clients_judged(const sim_clients *clients)
{
    return &clients->judged;
}

void sim_clients_tokens_lost(sim_clients *clients)
{
    for (uint32_t i = 0; i <= clients->count; i++) sim_session_lost(&clients->list[i].session, &clients->sessions);
}

void sim_clients_doubt_churn(sim_clients *clients, sk_node_id id, sk_ns since)
{
    for (sim_operation *op = clients->history.list; op < clients->history.list + clients->history.count; op++)
        op->doubtful |= op->kind == SIM_OPERATION_KEEP && op->node == id && op->end >= since;
}

// Whether a disk that is still in the run has this change.
static bool survives(const sim_world *world, sk_dot dot)
{
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        if (!world->computers[id].gone && sim_merging_is_synced(world->merging, id, dot)) return true;
    }
    return false;
}

void sim_clients_doubt(sim_clients *clients, sk_node_id id, sk_ns since)
{
    const sim_world *world = clients->world;
    sim_clients_doubt_churn(clients, id, since);
    sim_clients_tokens_lost(clients);
    for (size_t i = 0; i < clients->history.count; i++) {
        sim_operation *op = &clients->history.list[i];
        // or the answer is on its way
        bool answered = op->outcome == SIM_OUTCOME_OK || op->outcome == SIM_OUTCOME_PENDING;
        if (!answered || op->end < since || !sim_request_merges(op->kind) || !op->after) continue;
        if (op->node != id && !(world->computers[id].gone && world->computers[op->node].gone)) continue;
        const sim_view *after = sim_merging_view_at(clients->world->merging, op->after);
        sk_dot last = {.actor = after->self, .counter = sk_vector_get(&after->seen, after->self)};
        if (op->node != id) op->doubtful |= !survives(world, last);
        else op->doubtful |= !last.counter || !sim_merging_is_elsewhere(world->merging, id, last);
    }
}

static bool is_used(const sim_history *history, uint32_t key)
{
    for (size_t i = 0; i < history->count; i++) {
        if (history->list[i].key == key && !sim_request_reads(history->list[i].kind)) return true;
    }
    return false;
}

void sim_clients_check(sim_clients *clients)
{
    char problem[240] = "";
    sim_finding *findings = clients->world->findings;
    if (!sim_validity_check(&clients->history, &clients->keys, &findings[SIM_VALIDITY].evidence, problem,
                            sizeof problem)) {
        sim_world_violate(clients->world, SIM_VALIDITY, "%s", problem);
        return;
    }
    if (sim_copies_forked(clients->world->copies)) {
        sim_copies_judge(clients->world->copies, &clients->keys);
        return;
    }
    for (uint32_t i = 0; i < clients->keys.count; i++) {
        enum sim_key_kind kind = clients->keys.list[i].kind;
        bool fine = kind == SIM_KEY_CHURN ? sim_churn_check(&clients->history, i, problem, sizeof problem)
                    : kind >= SIM_KEY_MERGE_REGISTER
                        ? sim_merge_check(&clients->history, &clients->keys, i, clients->world->merging,
                                          &clients->judged, problem, sizeof problem)
                        : sim_judge(&clients->history, &clients->keys, i, &clients->world->swarm, &clients->judged,
                                    problem, sizeof problem);
        // The checks of the later kinds of key are also about time, or about other spaces.
        bool shows_agreement = clients->world->swarm.protocol->kind == SK_KIND_REGISTERS && kind <= SIM_KEY_SET &&
                               is_used(&clients->history, i);
        findings[SIM_AGREEMENT].evidence += shows_agreement;
        if (!fine && shows_agreement) sim_world_violate(clients->world, SIM_AGREEMENT, "%s", problem);
        else if (!fine) sim_world_fail(clients->world, SIM_VERDICT_WRONG, "%s", problem);
    }
    if (!sim_sessions_check(&clients->history, &clients->keys, &clients->world->swarm, problem, sizeof problem))
        sim_world_fail(clients->world, SIM_VERDICT_WRONG, "%s", problem);
}
