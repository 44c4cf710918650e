// Which members have a direct link, and which of them relay: one row from each member, and the paths that follow.
// It is advice, and never stored. No I/O.
//
// A TOPOLOGY frame holds no rows, as a sign of life, or all that its sender has, each of them sized:
//
//   id u8, flags u8 (1: it relays), version u32, sized: the ids of its direct peers, ascending. Further bytes are ignored.
//
// A link counts only if both ends list it, so the last row of a dead node leads nowhere. A restarted node has forgotten
// its version: when it meets a row of its own that would win, it takes a later one (RFC 2328, section 13.4).
#ifndef SK_NODE_RELAY_TOPOLOGY_H
#define SK_NODE_RELAY_TOPOLOGY_H

#include "node/members/table.h"

typedef struct sk_id_list {
    uint8_t count;
    uint8_t ids[SK_NODES_MAX];
} sk_id_list;

typedef struct sk_topology_row {
    sk_node_id id;
    bool relays;
    uint32_t version; // wraps
    sk_id_list direct;
} sk_topology_row;

typedef struct sk_topology {
    sk_topology_row rows[SK_NODES_MAX]; // this node's first; only members
    size_t count;
} sk_topology;

size_t sk_id_list_find(const sk_id_list *list, sk_node_id id); // its place; `count`: it is not there
bool sk_id_list_read(sk_id_list *out, sk_reader *reader);      // sized. False: too long, or an id is 0 or repeated

void sk_topology_init(sk_topology *topology, sk_node_id self);
// These return whether anything has changed.
bool sk_topology_set_own(sk_topology *topology, bool relays, const sk_id_list *direct);
bool sk_topology_keep(sk_topology *topology, const sk_member_table *members);
bool sk_topology_merge(sk_topology *topology, const sk_member_table *members, sk_slice payload); // skips bad rows
void sk_topology_write(const sk_topology *topology, sk_buffer *out);
bool sk_topology_names_relay(const sk_member_table *members, sk_slice payload); // an outdated row of ours counts too

const sk_topology_row *sk_topology_find(const sk_topology *topology, sk_node_id id); // NULL: none has arrived
bool sk_topology_has_relay(const sk_topology *topology);
bool sk_topology_lists(const sk_topology_row *row, sk_node_id id); // takes NULL
bool sk_topology_linked(const sk_topology *topology, sk_node_id a, sk_node_id b);
// A shortest path from this node, with both ends and only relays between them. Empty: there is none.
sk_id_list sk_topology_path(const sk_topology *topology, sk_node_id to);
// Without this relay, two other members that have a path would have none.
bool sk_topology_is_hub(const sk_topology *topology, sk_node_id id);

#endif
