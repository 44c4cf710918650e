// What the clients of each node listen to: a table of names and numbers that a node copies to its peers. The copies lag
// by a network delay, so they only serve the counts of PUBLISH and PUBSUB and the fairness between blocked clients.
// Delivery never depends on them.
//
// An ADVERTS frame is a run of (sized name, varint number). Number 0 removes the name. A new link gets the whole table.
#ifndef SK_NODE_NOTIFY_ADVERTS_H
#define SK_NODE_NOTIFY_ADVERTS_H

#include "data/tree.h"
#include "node/members/members.h"

// The first byte of a name. The number of a queue is the ticket of its first waiter; the others count subscribers.
// SK_ADVERT_QUEUE alone names the node's latest ticket.
enum sk_advert_kind { SK_ADVERT_CHANNEL, SK_ADVERT_PATTERN, SK_ADVERT_SHARD, SK_ADVERT_QUEUE };

typedef struct sk_adverts {
    sk_members *members;
    sk_tree tables[SK_NODES_MAX]; // name -> meta. This node's first, then the peers' by slot
    sk_tree_garbage garbage;
    sk_buffer changes; // not sent yet
} sk_adverts;

void sk_adverts_init(sk_adverts *adverts, sk_members *members);
void sk_adverts_deinit(sk_adverts *adverts);

uint64_t sk_adverts_get(const sk_adverts *adverts, size_t table, sk_slice name); // 0: absent
void sk_adverts_set(sk_adverts *adverts, sk_slice name, uint64_t number);
// Do so many more names of so many bytes fit? The table has to fit in a link's queue.
bool sk_adverts_have_room(const sk_adverts *adverts, size_t count, size_t bytes);
size_t sk_adverts_bytes_max(const sk_adverts *adverts);
// The next entry of a cursor that was put at `prefix`, while names begin with that.
bool sk_adverts_next(sk_tree_cursor *cursor, sk_slice prefix, sk_slice *name, uint64_t *number);

void sk_adverts_link(sk_adverts *adverts, const sk_peer *peer); // it has come up or gone down
// Takes one change off a frame and stores it. False at the end.
bool sk_adverts_receive(sk_adverts *adverts, const sk_peer *peer, sk_reader *frame, sk_slice *name, uint64_t *number);
void sk_adverts_flush(sk_adverts *adverts);

#endif
