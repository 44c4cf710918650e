// A circuit is a stream of bytes between two members, carried in CIRCUIT frames over the direct links of a path. Its
// ends run TLS and hello over it as over a TCP connection, so the relays between can neither read nor forge a link.
// Nobody dials for a circuit, and only a member with a direct link can ask for one.
//
//   kind u8, first u8, last u8, number u32 (the ends, and what the first has drawn), then by kind:
//     OPEN     sized: the ids of the path        from the first, which has the lower id
//     DATA     varint offset, bytes
//     CREDIT   varint: how much of the opposite direction its end has taken
//     CLOSE
//
// Invariants
//   - a node has at most one circuit for each pair of members; a newer one closes the older
//   - a circuit's path never changes, and it ends with any link on it: bytes arrive once, in order, or never again
//   - at most SK_CIRCUIT_WINDOW bytes are under way in each direction. Every node on the path checks that
//
// Frames are urgent, since they carry the ends' heartbeats. The ends' own send queues hold back their bulk.
#ifndef SK_NODE_RELAY_CIRCUITS_H
#define SK_NODE_RELAY_CIRCUITS_H

#include "node/members/members.h"
#include "node/relay/topology.h"

enum { SK_CIRCUIT_WINDOW = 256 * 1024 };

typedef struct sk_circuit_flow {
    uint64_t sent, credited;
} sk_circuit_flow;

typedef struct sk_circuit {
    sk_list link;
    sk_id_list path;
    size_t place; // of this node in it
    uint32_t number;
    sk_circuit_flow flows[2]; // towards the last, towards the first

    // At an end:
    sk_node_id peer; // the other end; 0 at a relay
    sk_ns since;
    sk_buffer input; // for the host
    bool known;      // to the host
    bool stalled;    // the host has more than the window took
    bool closed;     // only the host is still to be told
} sk_circuit;

typedef struct sk_circuits {
    sk_members *members;
    sk_list list;
    sk_buffer frame;
} sk_circuits;

static inline bool sk_link_carries_circuits(const sk_peer *peer)
{
    return peer->linked && !peer->relayed && peer->feature_level > SK_LEVEL_FIRST;
}

void sk_circuits_init(sk_circuits *circuits, sk_members *members);
void sk_circuits_deinit(sk_circuits *circuits);
void sk_circuits_receive(sk_circuits *circuits, sk_node_id from, sk_slice payload); // from a direct link
void sk_circuits_lose(sk_circuits *circuits, sk_node_id neighbor);                  // its direct link has ended
void sk_circuits_turn(sk_circuits *circuits);                                       // makes the calls to the host

sk_circuit *sk_circuits_to(const sk_circuits *circuits, sk_node_id peer); // ours, and not closed; NULL: there is none
void sk_circuit_open(sk_circuits *circuits, const sk_id_list *path);
void sk_circuit_close(sk_circuits *circuits, sk_circuit *circuit);                   // do not use it afterwards
size_t sk_circuit_write(sk_circuits *circuits, sk_circuit *circuit, sk_slice bytes); // returns how many it took

#endif
