#include "sim/clients/connection.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "site/broker/node/mqtt.h"
#include "sim/invariants/mqtt.h"
#include "sim/world/computer.h"
#include "sim/world/recorder.h"

void sim_connections_init(sim_connections *connections, sim_world *world)
{
    *connections = (sim_connections){.world = world};
    sk_list_init(&connections->all);
    for (int i = 0; i <= SK_NODES_MAX; i++) sk_list_init(&connections->buffered[i]);
    sk_ring_init(&connections->by_number, sizeof(sim_connection *));
}

static void release(sim_connection *connection)
{
    *(sim_connection **)sk_ring_at(&connection->owner->by_number, (size_t)connection->number - 1) = NULL;
    sk_list_remove(&connection->buffered);
    sk_list_remove(&connection->link);
    sk_buffer_deinit(&connection->input);
    sk_buffer_deinit(&connection->replies);
    sk_free(connection);
}

void sim_connections_deinit(sim_connections *connections)
{
    while (!sk_list_empty(&connections->all)) release(SK_CONTAINER(connections->all.next, sim_connection, link));
    sk_ring_deinit(&connections->by_number);
}

sim_connection *sim_connection_open(sim_connections *connections, uint32_t client, sk_node_id to)
{
    sim_connection *made = sk_alloc_zeroed(sizeof *made);
    made->number = ++connections->count;
    made->client = client;
    made->to = to;
    made->client_open = true;
    sk_list_push_back(&connections->all, &made->link);
    made->owner = connections;
    sk_list_init(&made->buffered);
    *(sim_connection **)sk_ring_push(&connections->by_number) = made;
    return made;
}

sim_connection *sim_connection_find(sim_connections *connections, uint64_t number)
{
    return *(sim_connection **)sk_ring_at(&connections->by_number, (size_t)number - 1);
}

void sim_connection_note_buffered(sim_connection *connection)
{
    if (sk_list_empty(&connection->buffered))
        sk_list_push_back(&connection->owner->buffered[connection->to], &connection->buffered);
}

void sim_connection_let_go(sim_connection *connection)
{
    if (!connection->client_open && !connection->node_open) release(connection);
}

void sim_connection_send(sim_connections *connections, sim_connection *connection, bool to_node, sk_slice bytes,
                         bool end, sk_ns delay)
{
    sim_packet *packet = sk_alloc(sizeof *packet + bytes.size);
    *packet =
        (sim_packet){.connection = connection->number, .end = end, .event = connections->event, .size = bytes.size};
    if (bytes.size) memcpy(packet->bytes, bytes.data, bytes.size);
    sk_ns *last = to_node ? &connection->last_request : &connection->last_reply;
    sk_ns time = connections->world->now + delay;
    if (time <= *last) time = *last + 1;
    *last = time;
    sim_world_push(connections->world, time, to_node ? SIM_WORLD_REQUEST : SIM_WORLD_REPLY, connection->to,
                   connection->client, 0, packet);
}

// The node's end is closed, so the client gets a reset.
static void reset(sim_connections *connections, sim_connection *connection)
{
    connection->refused = true;
    connection->node_open = false;
    connection->side = NULL;
    if (connection->client_open) sim_connection_send(connections, connection, false, (sk_slice){0}, true, 100 * SK_US);
    sim_connection_let_go(connection);
}

static void node_end_gone(sim_connection *connection, sim_computer *computer)
{
    connection->node_open = false;
    sk_client *side = connection->side;
    connection->side = NULL;
    connection->waiting = NULL;
    sk_node_client_gone(computer->node, side);
    sim_connection_let_go(connection);
}

// False: the node takes no more clients, and the connection is gone.
static bool node_end_opens(sim_connections *connections, sim_connection *connection, sim_computer *computer)
{
    char address[32];
    snprintf(address, sizeof address, "10.1.0.%" PRIu32 ":%" PRIu64, connection->client,
             20000 + connection->number % 40000);
    connection->side = connection->device || connection->sensor
                           ? sk_node_client_open_as(computer->node, &sk_mqtt_dialect, connection, address)
                           : sk_node_client_open(computer->node, connection, address);
    connection->node_open = connection->side != NULL;
    bool taken = connection->side != NULL;
    if (!taken) reset(connections, connection);
    return taken;
}

void sim_connection_feed(sim_connections *connections, sim_connection *connection)
{
    sim_computer *computer = &connections->world->computers[connection->to];
    if (connection->refused || !sim_computer_running(computer)) return;
    if (!connection->node_open && !connection->input.size) return;
    sim_computer_input(computer);
    if (!connection->node_open && !node_end_opens(connections, connection, computer)) return;
    if (connection->input.size) {
        size_t used = sk_node_client_receive(computer->node, connection->side, sk_buffer_slice(&connection->input));
        SK_ASSERT(used <= connection->input.size);
        sk_buffer_consume(&connection->input, used);
        if (connection->device) connection->device->bytes_read += used;
    }
    // A host that does not read a stalled client sees its close only if that is a reset.
    bool unseen = (connection->device || connection->sensor) && connection->side->stalled && connection->number % 4;
    if (connection->client_left && !unseen) node_end_gone(connection, computer);
}

void sim_connection_arrive(sim_connections *connections, sim_connection *connection, const sim_packet *packet)
{
    sim_computer *computer = &connections->world->computers[connection->to];
    uint64_t number = connection->number;
    if (packet->end) connection->client_left = true;
    if (!connection->refused && !sim_computer_up(computer)) {
        reset(connections, connection);
    } else if (!connection->refused) {
        sim_recorder *recorder = connections->world->recorder;
        if (recorder) sim_recorder_arrive(recorder, connection->to, connection->client, true, packet->event);
        sk_buffer_append(&connection->input, packet->bytes, packet->size);
        sim_connection_note_buffered(connection);
        sim_connection_feed(connections, connection);
    }
    connection = sim_connection_find(connections, number);
    if (!connection || !connection->client_left) return;
    if (connection->refused || !computer->paused) sim_connection_let_go(connection); // else its input waits
}
