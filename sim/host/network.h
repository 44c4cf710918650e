// The network between computers: for each pair one connection that carries whole frames, in order, until it
// breaks. A fault may delay, drop, repeat, swap, damage or replay frames, stall a direction, break the
// connection with both ends told, or with neither.
//
// A broken connection loses what was under way. Frames stalled in one direction by a partition or a clog
// arrive late, in order, when it is lifted and the connection still stands.
#ifndef SIM_HOST_NETWORK_H
#define SIM_HOST_NETWORK_H

#include "sim/world/world.h"

// Extra conditions on one direction between two computers. Zeros: none.
typedef struct sim_network_way {
    sk_ns extra;        // added to every delay
    uint64_t bandwidth; // bytes a second
    uint32_t capacity;  // messages under way at a time; the others wait
    size_t mtu;         // a longer message blocks the direction until it is reset or repaired
    uint32_t lost;      // bits (see kind_bit) of the kinds of frames that never arrive
    uint32_t cut_space; // nor do those of the space with this id; 0: none
} sim_network_way;

enum { SIM_FRAME_KINDS = 13 };   // later frame kinds share their faults with a protocol's message kinds
enum { SIM_NETWORK_KINDS = 28 }; // frame kinds, then the protocols' own message kinds

sim_network *sim_network_open(sim_world *world, sk_prng prng);
void sim_network_close(sim_network *network);

void sim_network_send(sim_network *network, sk_node_id from, sk_node_id to, sk_slice frames);
void sim_network_event(sim_network *network, const sim_event *event); // DELIVER, DRAIN, DIAL, NOTICE

// A computer's process began or ended.
void sim_network_started(sim_network *network, sk_node_id id);
void sim_network_stopped(sim_network *network, sk_node_id id);
void sim_network_resumed(sim_network *network, sk_node_id id);

// Break the connection; each side notices after up to `notice` (SK_NEVER: not before something replaces it).
void sim_network_break(sim_network *network, sk_node_id a, sk_node_id b, sk_ns notice);
void sim_network_block(sim_network *network, sk_node_id from, sk_node_id to,
                       bool blocked); // partition: one direction
void sim_network_clog(sim_network *network, sk_node_id from, sk_node_id to, bool clogged);
void sim_network_refuse(sim_network *network, sk_node_id a, sk_node_id b, sk_ns until);    // no new connection
sim_network_way *sim_network_way_of(sim_network *network, sk_node_id from, sk_node_id to); // may be changed at any time
// Call after improving a direction. Stalled messages go on; a backlog of more than 200 ms breaks the connection.
void sim_network_way_mended(sim_network *network, sk_node_id from, sk_node_id to);
void sim_network_narrow(sim_network *network, uint64_t bandwidth); // limits every direction; 0: no limit
void sim_network_calm(sim_network *network, bool calm);            // calm: no frame faults, short delays
void sim_network_heal(sim_network *network);                       // nothing is blocked or clogged any more

#endif
