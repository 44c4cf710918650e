// Whose the seats are (protocol.h): who decides it, and how all spaces come to agree.
//
//     a new directory is linked, and     the system space's log     the catalogue     every other space's log;
//     the one before silent for 10 s  -> gives it the seat       -> says so        -> mergeable replicas begin another life
//
// Only whoever leads the system space acts on its links. That the others of a majority answer is for the log's protocol
// to judge. Nothing is remembered: what is to be done follows from the links, the log and the catalogue.
#ifndef SK_NODE_SEATS_H
#define SK_NODE_SEATS_H

#include "base/time.h"
#include "protocol/protocol.h"

typedef struct sk_node sk_node;
typedef struct sk_space sk_space;

// For the driver (spaces.h): what is to be asked for now is. When to look again; SK_NEVER: when something changes.
sk_ns sk_seats_drive(sk_node *node);
// What the sessions of a space's log (session.h) know a life of the directory by that has the seat there: greater than
// any of one that had it before.
uint64_t sk_seats_life(const sk_space *space, sk_node_id id, uint64_t boot);
uint64_t sk_seats_own_life(const sk_space *space);
// May this node's clients' requests be ordered there? Not while another directory has its number.
bool sk_seats_may_send(const sk_space *space);
void sk_seats_tell(sk_space *space); // what the catalogue that this node routes by says

#endif
