// Runs a read on a space's machine and answers its client. A long reply (KEYS, SMEMBERS of a large set) is made in
// slices, as a wait of the client. A read that the space turns away is parked.
#ifndef SK_NODE_PENDING_QUERY_H
#define SK_NODE_PENDING_QUERY_H

#include "node/pending/parking.h"

#define SK_REPLY_LOADING "-LOADING this node is taking over the state of another: try again\r\n"
#define SK_SPACE_EVERY   (UINT32_MAX - 1) // as sk_client.space: its sliced reply holds snapshots of several spaces

// Now, or in a later round if the client has used its quota. The client's later writes wait for it.
void sk_query_run(sk_parking *parking, sk_space *space, const sk_task *read);
// Now, whatever the quota: the read must see exactly this state.
void sk_query_run_now(sk_parking *parking, sk_space *space, const sk_task *read);
// Runs the oldest read that the client has queued .
void sk_query_run_queued(sk_parking *parking, const sk_spaces *spaces, sk_client *client);
// The space has been dropped: parks the queued reads, and closes clients that are in the middle of a sliced reply.
void sk_query_leave(sk_parking *parking, const sk_space *space, sk_clients *clients);

#endif
