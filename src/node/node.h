// One node, with no I/O of its own: key spaces, their replicas and machines, the shared log, client sessions,
// forwarding.
// Two hosts run it: src/host (sockets, files, a loop) and sim (one seed). What is tested is what ships.
//
//        clients' bytes ---> [ client: parse, order, sessions ] ---> [ space: replica + machine ] ---> [ wal ] ---> disk
//        peers' frames  --------------------------------------------------^
//
// One turn of the host's loop:
//     sk_node_time(now);  any number of inputs (client bytes, peer frames, links, disk completions);  sk_node_turn()
// Turn runs what is due, lets protocols send what they gathered, flushes the log once, hands each peer one run of
// frames and each client its replies. It returns when it wants the next turn (0: at once, sliced work waits). A node
// never calls its host from within an input, only from turn.
#ifndef SK_NODE_NODE_H
#define SK_NODE_NODE_H

#include "base/log.h"
#include "base/time.h"
#include "node/env/config.h"
#include "node/env/host.h"
#include "node/space/facts.h"
#include "protocol/protocol.h"
#include "store/disk.h"
#include "store/identity.h"
#include "store/wal.h"
#include "wire/frame.h"

typedef struct sk_node sk_node;
typedef struct sk_client sk_client;

// Recovers everything in the directory behind `disk` (synchronously) and is ready to turn. `identity` has been loaded;
// its boot is taken here. 0, or the store's error: then `problem` (size bytes) says in plain words what is wrong and
// what to do.
int sk_node_open(sk_node **node, const sk_node_config *config, const sk_identity *identity, sk_node_host *host,
                 sk_disk *disk, sk_log_sink *sink, sk_ns now, char *problem, size_t problem_size);
// Everything in memory is dropped; clients' handles are forgotten. Requests at the disk must be over (or the disk be
// gone).
void sk_node_close(sk_node *node);
// Clean stop: no new requests; leaders' and clients' work ends where it can. True once nothing waits and the log is
// quiet.
bool sk_node_stopping(sk_node *node);

const sk_identity *sk_node_identity(const sk_node *node); // with this start's boot
// The log's mark of damage is there, or would be after a power cut: then the next start stands aside until its spaces
// are refilled.
bool sk_node_is_marked(const sk_node *node);
// The host could not take a connection for want of descriptors: for INFO and status.
void sk_node_lacks_descriptors(sk_node *node);
bool sk_node_is_log_failing(const sk_node *node); // the log could not be written when it was last tried

void sk_node_time(sk_node *node, sk_ns now); // never less than before
sk_ns sk_node_turn(sk_node *node);

// ---- Peers: the host keeps one connection to each, has exchanged hellos, and gives whole frames ----

// May we talk to who says this? 0, or SK_EFOREIGN / SK_EPROTOCOL (an absurd or older boot), `why` says it.
int sk_node_peer_judge(const sk_node *node, const sk_hello *hello, char *why, size_t why_size);
void sk_node_hello(const sk_node *node, sk_hello *out); // what this node says
void sk_node_peer_up(sk_node *node, const sk_hello *hello);
void sk_node_peer_down(sk_node *node, sk_node_id peer);
void sk_node_peer_absent(sk_node *node, sk_node_id peer, const char *why); // for people: why there is no link
void sk_node_peer_receive(sk_node *node, sk_node_id peer, const sk_frame *frame);

// ---- Clients ----

// NULL: too many; the host writes "-ERR max number of clients reached\r\n" and closes.
sk_client *sk_node_client_open(sk_node *node, void *handle, const char *address);
// All bytes not yet consumed; returns how many now are. Less than all: an unfinished request, or the node has enough
// for now and will call client_resume.
size_t sk_node_client_receive(sk_node *node, sk_client *client, sk_slice input);
// True: it has enough for now and client_resume will be called; what comes meanwhile is best left unread.
bool sk_node_client_stalled(const sk_client *client);
// Clients hold as much memory as they may together: until the next turn has closed one, long requests are best left
// unread.
bool sk_node_clients_crowd(const sk_node *node);
// True: something it asked has no reply yet.
bool sk_node_client_busy(const sk_client *client);
// Its output got empty after client_output had left something.
void sk_node_client_drained(sk_node *node, sk_client *client);
// The other side is gone. What it asked for may still take effect; nobody is told.
void sk_node_client_gone(sk_node *node, sk_client *client);

// ---- For the simulator, status and tests: facts, never ways to change them ----

// The part of the facts that is cheap enough to ask for after every turn.
typedef struct sk_space_progress {
    uint32_t id;
    const sk_protocol *protocol;
    const sk_replica *replica;
    uint64_t applied, snapshot_position, clock_ms;
    uint64_t repeats, fetches, snapshots_installed;
} sk_space_progress;

sk_space_progress sk_node_space_progress(const sk_node *node, size_t index);
size_t sk_node_space_count(const sk_node *node);
sk_space_facts sk_node_space_facts(const sk_node *node, size_t index, bool with_digest);
const sk_replica *sk_node_replica(const sk_node *node, uint32_t space, const sk_protocol **protocol);
// units that the machines of its spaces have done so far (protocol/machine.h)
uint64_t sk_node_work(const sk_node *node);
void sk_node_check(const sk_node *node); // invariants; aborts

#endif
