// The nodes' side of client connections: requests arrive, replies leave, processes die.
#include "sim/clients/private.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "sim/clients/greedy.h"
#include "sim/history/request.h"
#include "sim/invariants/merging.h"
#include "sim/world/computer.h"
#include "sim/world/recorder.h"

// Attaches a view of the node to the client's pending operations: before they run, or `after` their replies may have
// left.
static void note_views(sim_clients *clients, const sim_connection *connection, bool after)
{
    const sim_computer *computer = &clients->world->computers[connection->to];
    const client *one = &clients->list[connection->client];
    if (!clients->world->merging || one->connection != connection || !computer->node || !one->waiting.count) return;
    uint32_t view = sim_merging_view(clients->world->merging, computer);
    bool alone = after && sim_merging_alone(clients->world->merging, computer);
    for (size_t i = 0; i < one->waiting.count; i++) {
        sim_operation *op = &clients->history.list[*(size_t *)sk_ring_at(&one->waiting, i)];
        if (after) {
            op->after = op->before || op->unseated ? view : 0;
            op->wall_ms = sim_world_wall_ms(clients->world);
            op->disk_busy |= sim_disk_under_way(computer->drive) > 0;
            op->loading |= sim_disk_under_way(computer->drive) > 0 && sim_merging_is_loading(computer);
            if (alone && !sim_request_reads(op->kind)) sim_world_reach(clients->world, SIM_SOMETIMES_ANSWERED_ALONE);
        } else if (!op->before) {
            // If it arrived before the space was open, it may have run by now.
            op->before = op->arrived && sim_merging_is_seated(computer) ? 0 : view;
            op->arrived = clients->world->now;
            op->unseated |=
                (computer->damaged_boot || computer->identity.joined_size) && !sim_merging_is_seated(computer);
            op->doubtful |= sim_merging_is_bygone(clients->world->merging, computer);
        }
    }
}

void sim_clients_on_request(sim_clients *clients, const sim_packet *packet)
{
    sim_connection *connection = sim_connection_find(&clients->connections, packet->connection);
    if (connection) note_views(clients, connection, false);
    if (connection) sim_connection_arrive(&clients->connections, connection, packet);
}

static void take_output(sim_clients *clients, sim_connection *connection, sk_buffer *out, size_t size)
{
    sim_recorder *recorder = clients->world->recorder;
    if (recorder && size)
        clients->connections.event =
            sim_recorder_reply(recorder, connection->to, connection->client, sk_slice_make(out->data, size));
    sim_connection_send(&clients->connections, connection, false, sk_slice_make(out->data, size), false,
                        sim_clients_draw_delay(clients));
    clients->connections.event = 0;
    sk_buffer_consume(out, size);
}

void sim_clients_output(sim_clients *clients, void *handle, sk_buffer *out)
{
    sim_connection *connection = handle;
    note_views(clients, connection, true);
    if (connection->agent) sim_agents_output(clients->agents, connection, out);
    if (connection->device) sim_devices_output(clients->devices, connection, out);
    if (connection->sensor) sim_sensors_output(clients->sensors, connection, out);
    if (connection->waiting || !out->size) return; // a slow reader has its event scheduled
    if (connection->greedy) {
        sim_greedy_output(connection, out);
        return;
    }
    bool slow = !clients->calm && clients->world->swarm.fault[SIM_FAULT_CLIENT_SLOW_READ] &&
                sk_prng_chance(&clients->prng, 1, 10);
    size_t size = slow ? (size_t)sk_prng_below(&clients->prng, out->size) : out->size;
    take_output(clients, connection, out, size);
    if (!out->size) return;
    sim_world_count(clients->world, SIM_FAULT_CLIENT_SLOW_READ);
    connection->waiting = out;
    sim_connection_note_buffered(connection);
    sim_world_push(clients->world, clients->world->now + sim_swarm_around(&clients->prng, 100 * SK_MS),
                   SIM_WORLD_SLOW_READ, connection->client, 0, connection->number, NULL);
}

void sim_clients_on_slow_read(sim_clients *clients, uint64_t number)
{
    sim_connection *connection = sim_connection_find(&clients->connections, number);
    if (!connection || !connection->node_open || !connection->waiting) return;
    sim_computer *computer = &clients->world->computers[connection->to];
    if (!sim_computer_running(computer)) {
        sim_world_push(clients->world, clients->world->now + 10 * SK_MS, SIM_WORLD_SLOW_READ, connection->client, 0,
                       number, NULL);
        return;
    }
    sk_buffer *out = connection->waiting;
    connection->waiting = NULL;
    sim_computer_input(computer);
    note_views(clients, connection, true);
    if (out->size) take_output(clients, connection, out, out->size);
    sk_node_client_drained(computer->node, connection->side);
}

void sim_clients_node_closes(sim_clients *clients, void *handle, sk_buffer *out)
{
    sim_connection *connection = handle;
    SK_ASSERT(connection->node_open);
    note_views(clients, connection, true);
    if (connection->device) sim_devices_output(clients->devices, connection, out);
    if (connection->sensor) sim_sensors_output(clients->sensors, connection, out);
    connection->node_open = false;
    connection->refused = true;
    connection->side = NULL;
    connection->waiting = NULL;
    sim_connection_send(&clients->connections, connection, false, sk_buffer_slice(out), true,
                        sim_clients_draw_delay(clients));
    sk_buffer_deinit(out);
    sim_connection_let_go(connection);
}

void sim_clients_node_resumes(sim_clients *clients, void *handle)
{
    sim_connection *connection = handle;
    SK_ASSERT(connection->node_open);
    sim_packet *packet = sk_alloc(sizeof *packet);
    *packet = (sim_packet){.connection = connection->number};
    sim_world_push(clients->world, clients->world->now, SIM_WORLD_REQUEST, connection->to, connection->client, 0,
                   packet);
}

void sim_clients_check_memory(sim_clients *clients, const sim_computer *computer)
{
    sim_greedy_check(&clients->connections, computer);
}

void sim_clients_stopped(sim_clients *clients, sk_node_id id)
{
    sim_agents_node_stopped(clients->agents, id);
    for (sk_list *at = clients->connections.all.next, *next; at != &clients->connections.all; at = next) {
        next = at->next;
        sim_connection *connection = SK_CONTAINER(at, sim_connection, link);
        if (connection->to != id || connection->refused) continue;
        connection->refused = true;
        connection->node_open = false;
        connection->side = NULL;
        connection->waiting = NULL;
        if (connection->client_open)
            sim_connection_send(&clients->connections, connection, false, (sk_slice){0}, true,
                                sim_clients_draw_delay(clients));
        sim_connection_let_go(connection);
    }
}

void sim_clients_resumed(sim_clients *clients, sk_node_id id)
{
    for (sk_list *at = clients->connections.all.next, *next; at != &clients->connections.all; at = next) {
        next = at->next;
        sim_connection *connection = SK_CONTAINER(at, sim_connection, link);
        if (connection->to == id) sim_connection_feed(&clients->connections, connection);
    }
}
