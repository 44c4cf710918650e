// The spaces of this node: opened at start from the roster, opened and closed while it runs as the catalogue says.
#ifndef SK_NODE_SPACES_H
#define SK_NODE_SPACES_H

#include "node/node.h"

typedef struct sk_space sk_space;
typedef struct sk_space_kind sk_space_kind;

// At start, before anything is recovered: the system and default spaces and those of the roster.
void sk_spaces_at_start(sk_node *node);
// Once a turn, before any space's own: learns the catalogue, writes the roster, opens and closes, takes the driver's
// next step, routes parked requests.
void sk_spaces_turn(sk_node *node);
sk_ns sk_spaces_deadline(const sk_node *node);
void sk_spaces_deinit(sk_node *node); // the disk is gone or at rest
// Something that the driver or parked requests look at has changed.
void sk_spaces_look(sk_node *node);

void sk_spaces_add(sk_node *node, sk_space *space);

// ---- found.c: at start, spaces that the list does not name ----

// A record of such a space. If it was not dropped the list is not to be trusted: the space is opened. Else NULL.
sk_space *sk_spaces_found_in_log(sk_node *node, uint32_t id, const sk_record *record);
// Every record of the system space passes here before any of a space that it created.
void sk_spaces_ordered(sk_node *node, const sk_record *record);
// Snapshots of spaces that are not open: leftovers of dropped ones are removed, the others' spaces are opened. Before
// the log is replayed those whose snapshots say their protocol, then the rest.
void sk_spaces_found_in_snapshots(sk_node *node, bool replayed);

// ---- driver.c: whoever leads the system space takes the steps of the space under way ----

void sk_driver_turn(sk_node *node);
sk_ns sk_driver_deadline(const sk_node *node);

#endif
