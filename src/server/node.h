// One node, without I/O of its own. This header is all that a host needs: src/host in the daemon, sim in the simulator.
// docs/internals/architecture.md shows the rooms inside.
//
// One iteration of the host's loop:
//
//     sk_node_time(now);   any inputs: client bytes, peer frames, links, disk completions;   sk_node_turn()
//
// A turn runs what is due, flushes the log, and hands frames and replies to the host. It returns when the next turn is
// wanted (0: at once). A node gives output to its host only during a turn.
#ifndef SK_NODE_NODE_H
#define SK_NODE_NODE_H

#include "base/log.h"
#include "base/time.h"
#include "node/env/config.h"
#include "node/env/host.h"
#include "node/members/table.h"
#include "node/space/facts.h"
#include "protocol/protocol.h"
#include "store/disk.h"
#include "store/identity.h"
#include "store/wal.h"
#include "wire/frame.h"

typedef struct sk_node sk_node;
typedef struct sk_client sk_client;
typedef struct sk_dialect sk_dialect;

// Takes a new boot number and recovers the directory behind `disk`, synchronously. Returns 0, or the store's error with
// an explanation in `problem`.
int sk_node_open(sk_node **node, const sk_node_config *config, const sk_identity *identity, sk_node_host *host,
                 sk_disk *disk, sk_log_sink *sink, sk_ns now, char *problem, size_t problem_size);
// Frees everything and forgets the clients' handles. No disk request may complete afterwards.
void sk_node_close(sk_node *node);
// An input that prepares a clean stop: the node goes on serving while it hands over leadership and sends clients away.
void sk_node_drain(sk_node *node);
bool sk_node_is_draining(const sk_node *node); // sk_node_stopping does nothing meanwhile
// Takes those settings that may change while it runs.
void sk_node_reconfigure(sk_node *node, const sk_node_config *fresh);
// Begins or continues a clean stop. True once all requests have ended and the log is idle.
bool sk_node_stopping(sk_node *node);
uint64_t sk_node_last_batch(const sk_node *node); // of its log, for sk_identity_end_run
// True: the scrub has found that a majority holds other data in this space. Once the node is closed, the host sets the
// snapshot at that position aside (0: there is none), so that the next start rebuilds the space.
bool sk_node_outvoted(const sk_node *node, uint32_t *space, uint64_t *snapshot);

const sk_identity *sk_node_identity(const sk_node *node); // with this start's boot
// The log or the list of spaces is marked as damaged, or would be after a power cut. The next start would not vote
// until it is refilled.
bool sk_node_is_marked(const sk_node *node);
// The host could not take a connection for want of descriptors: for INFO and status.
void sk_node_lacks_descriptors(sk_node *node);
bool sk_node_is_log_failing(const sk_node *node); // the log could not be written when it was last tried

const sk_member_table *sk_node_members(const sk_node *node);
const struct sk_past *sk_node_past(const sk_node *node); // node/catalogue/past.h
unsigned sk_node_level(const sk_node *node);             // base/level.h
// It has applied readings that the cluster has lost, or has learnt that its directory is an outdated copy. The host
// should end it at once, to be started again.
bool sk_node_must_restart(const sk_node *node);
bool sk_node_is_removed(const sk_node *node); // from the cluster: the host should stop it

// Switches tracing on (observe/tracer.h). The node owns the tracer, and the host takes spans from it.
struct sk_tracer *sk_node_trace(sk_node *node, uint64_t seed, uint64_t one_in);

void sk_node_time(sk_node *node, sk_ns now); // never less than before
sk_ns sk_node_turn(sk_node *node);

// ---- Peers: the host keeps one connection to each, has exchanged hellos, and gives whole frames ----

// 0 to accept the link. Else SK_EFOREIGN or SK_EPROTOCOL, with the reason in `why`. This is an input: the node
// first takes a newer member table from the hello, so the host must have authenticated the peer by now.
int sk_node_peer_judge(sk_node *node, const sk_hello *hello, char *why, size_t why_size);
// The part of that by which sites learn of each other, for a host that may refuse a link without asking the node.
void sk_node_meet(sk_node *node, const sk_hello *hello);
void sk_node_hello(const sk_node *node, sk_hello *out); // what this node says
void sk_node_peer_up(sk_node *node, const sk_hello *hello);
void sk_node_peer_up_relayed(sk_node *node, const sk_hello *hello); // over a circuit; never in place of a direct link
void sk_node_peer_down(sk_node *node, sk_node_id peer);
void sk_node_peer_absent(sk_node *node, sk_node_id peer, const char *why);   // for people: why there is no link
void sk_node_peer_seen(sk_node *node, sk_node_id peer, const char *address); // its peer port, going by the link
void sk_node_peer_receive(sk_node *node, sk_node_id peer, const sk_frame *frame);
bool sk_node_peer_shunned(const sk_node *node, sk_node_id peer); // do not dial it now: that link keeps breaking

// The time of day, corrected by the other members' clocks (members/wall.h).
uint64_t sk_node_wall_ms(sk_node *node);

// The link's side of a circuit (env/host.h). Returns how much it took; the rest waits for circuit_resume.
size_t sk_node_circuit_write(sk_node *node, sk_node_id peer, sk_slice bytes);
void sk_node_circuit_end(sk_node *node, sk_node_id peer); // circuit_close follows

// ---- Clients ----

extern const sk_dialect sk_resp_dialect;

// NULL: too many; the host says so in the dialect's words (client/dialect.h) and closes.
sk_client *sk_node_client_open_as(sk_node *node, const sk_dialect *dialect, void *handle, const char *address);
sk_client *sk_node_client_open(sk_node *node, void *handle, const char *address); // as RESP
// The same beyond clients-max, for one HTTP request. NULL: the node is stopping.
sk_client *sk_node_client_open_extra(sk_node *node, void *handle, const char *address);
void sk_node_limit_spare(sk_node *node, uint32_t places); // the host accepts only so many beyond clients-max
// Before its first request: it has TLS. The numbers are those of its certificate (tls/certificate.h), or 0.
void sk_node_client_encrypted(sk_client *client, uint64_t issued_ms, uint64_t machine);
// After that: its verified certificate has this name. Logs it in if such a user is on, and the certificate counts.
void sk_node_client_certified(sk_node *node, sk_client *client, const char *name);
// The host has turned a connection away. For NODE REFUSALS; `action` is a constant. True: it is due for the log.
bool sk_node_note_refusal(sk_node *node, const char *action, const char *address, const char *why);
bool sk_node_client_logged_in(const sk_client *client); // also true if no login is needed
// Appends sk_user_table_list_generations, unless `*stamp` shows that the caller has it. That begins as 0.
void sk_node_take_generations(const sk_node *node, uint64_t *stamp, sk_buffer *out);
bool sk_node_has_users(const sk_node *node); // it knows the users, and they give no access without a login
// Pass all unconsumed input; returns how much it consumed. The rest is an unfinished request, or waits for
// client_resume.
size_t sk_node_client_receive(sk_node *node, sk_client *client, sk_slice input);
// True: stop reading from this client until client_resume.
bool sk_node_client_stalled(const sk_client *client);
// True: more is sent in a turn after sk_node_client_drained: messages, the next part of a reply, or queued reads.
bool sk_node_client_paced(const sk_client *client);
// Clients are over their memory limit. Do not read long requests until the next turn has closed one.
bool sk_node_clients_crowd(const sk_node *node);
// True: a request has no reply yet, or a reply is not written. One made between turns waits for the next.
bool sk_node_client_busy(const sk_client *client);
// The host has written what client_output left over.
void sk_node_client_drained(sk_node *node, sk_client *client);
// It sends no more, and probably reads no more. Its requests are still answered, but a blocking pop closes it,
// and so does a blocking read that finds nothing.
void sk_node_client_hung_up(sk_client *client);
// The connection has ended. Its requests may still take effect.
void sk_node_client_gone(sk_node *node, sk_client *client);

// ---- Read-only facts, for status, tests and the simulator ----

// The part of the facts that is cheap enough to ask for after every turn.
typedef struct sk_space_progress {
    uint32_t id;
    const sk_protocol *protocol;
    const sk_replica *replica;
    uint64_t applied, snapshot_position, clock_ms;
    uint64_t repeats, fetches, relogged, spliced, snapshots_installed;
} sk_space_progress;

sk_space_progress sk_node_space_progress(const sk_node *node, size_t index);
size_t sk_node_space_count(const sk_node *node);
sk_space_facts sk_node_space_facts(const sk_node *node, size_t index, bool with_digest);
const sk_replica *sk_node_replica(const sk_node *node, uint32_t space, const sk_protocol **protocol);
// Units of work that all machines have done so far (protocol/machine.h).
uint64_t sk_node_work(const sk_node *node);
void sk_node_check(sk_node *node); // invariants; aborts

#endif
