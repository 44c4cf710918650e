// A client's connection to a node: ordered, delayed bytes in both directions. It is freed when both ends have closed.
#ifndef SIM_CLIENTS_CONNECTION_H
#define SIM_CLIENTS_CONNECTION_H

#include "base/list.h"
#include "base/ring.h"
#include "sim/world/world.h"

typedef struct sim_connection {
    sk_list link;
    sk_list buffered; // in its node's list of that name, or in none
    struct sim_connections *owner;
    uint64_t number;
    uint32_t client;
    uint32_t agent;          // sim/clients/agents.h: its number plus 1; 0: it is no agent's
    uint32_t sensor;         // sim/clients/sensors.h: likewise
    struct sim_link *device; // sim/clients/devices.h; NULL: it is no device's
    sk_node_id to;
    bool client_open; // the client still uses it
    bool node_open;   // the node still knows it (side is set)
    sk_client *side;  // the node's end
    bool refused;     // the node's end is closed for good; input is dropped
    bool greedy;      // replies are ignored (sim/clients/greedy.h)
    bool deaf;        // and not taken either
    bool client_left; // the client's close has arrived
    sk_ns last_request, last_reply;
    sk_buffer input;    // received by the computer, not yet read by the node
    sk_buffer *waiting; // the node's output that the client has not taken yet (slow reader); NULL: none
    sk_buffer replies;  // received by the client, not yet parsed
} sim_connection;

// Bytes in flight. `end`: the sender closed after them.
typedef struct sim_packet {
    uint64_t connection;
    bool end;
    uint32_t event; // recorder: its SEND; 0: none
    size_t size;
    uint8_t bytes[];
} sim_packet;

typedef struct sim_connections {
    sim_world *world;
    sk_list all;
    sk_list buffered[SK_NODES_MAX + 1]; // by node: at least those whose `input` or `waiting` is in use
    sk_ring by_number;                  // pointers, the first for number 1; NULL: gone
    uint64_t count;                     // opened so far
    uint32_t event;                     // recorder: the SEND of what is being sent; 0: no message
} sim_connections;

void sim_connections_init(sim_connections *connections, sim_world *world);
void sim_connections_deinit(sim_connections *connections);
sim_connection *sim_connection_open(sim_connections *connections, uint32_t client, sk_node_id to);
sim_connection *sim_connection_find(sim_connections *connections, uint64_t number); // NULL: gone
void sim_connection_let_go(sim_connection *connection);                             // freed if neither end is open

void sim_connection_send(sim_connections *connections, sim_connection *connection, bool to_node, sk_slice bytes,
                         bool end, sk_ns delay);
// A REQUEST packet has arrived, or the node can take more.
void sim_connection_arrive(sim_connections *connections, sim_connection *connection, const sim_packet *packet);
void sim_connection_feed(sim_connections *connections, sim_connection *connection);
// Called when its `input` grows or its `waiting` is set.
void sim_connection_note_buffered(sim_connection *connection);

#endif
