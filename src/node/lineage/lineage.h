// Answers one question: is this node the site's present, or its past? The answer is members->standing, which clients,
// the broker and connectors go by. docs/internals/lineage.md has the reasons, and what cannot be detected.
//
//   lineage.c   the record in the log, reports to peers, and the standing
//   meeting.c   what two nodes conclude from each other's hellos
//   format.h    the bytes
//
// Invariants
//   L1  a run and a batch are reported only once they are on this node's disk
//   L2  a node gives up its mark or retires on evidence, never because somebody is silent
//   L3  a succeeded site goes on voting and applying its log, so with a leader it finds out whether it has gone on
//   L4  a peer's progress causes no write, and our own no packet: both go along with others
#ifndef SK_NODE_LINEAGE_LINEAGE_H
#define SK_NODE_LINEAGE_LINEAGE_H

#include "node/engine/engine.h"
#include "node/lineage/format.h"

// The state of the present link to a peer.
typedef struct sk_lineage_link {
    uint64_t told; // the last batch that we reported; 0: a report is due at once
    sk_ns told_at;
    uint64_t heard; // the last batch that the peer reported
    uint64_t aging; // an earlier value of `heard`, which becomes the sighting if the peer outlives it
    sk_ns aging_since;
} sk_lineage_link;

typedef struct sk_lineage {
    sk_env *env;
    sk_members *members;
    sk_engines *engines;
    sk_lineage_record record;
    bool must_save;                 // the record has news that cannot wait for another write
    uint64_t first_save, last_save; // sequences in the log; 0: none in this run
    sk_fork_point saved_unordered;  // as of `last_save`
    size_t linked;                  // how many peers were linked at the last look
    uint64_t lost_at;               // where the default space was when that number last fell
    sk_ns successor_since;
    sk_ns contested_until;
    sk_ns ancestor_ahead_until;          // a retired node of an ancestor has said that it is ahead
    sk_ns unsure_until;                  // SK_NEVER: it has not reached a majority yet; 0: it is sure
    sk_lineage_link links[SK_NODES_MAX]; // by slot
} sk_lineage;

// ---- lineage.c ----

void sk_lineage_init(sk_lineage *lineage, sk_engines *engines); // the replay of the log then fills in the record
bool sk_lineage_needs_new_mark(const sk_lineage *lineage);      // after that replay
void sk_lineage_start(sk_lineage *lineage);                     // once mark and boot are final
void sk_lineage_turn(sk_lineage *lineage);
void sk_lineage_report(sk_lineage *lineage); // before the log and the peers' queues are flushed
sk_ns sk_lineage_deadline(const sk_lineage *lineage);
void sk_lineage_stop(sk_lineage *lineage);               // a clean stop begins
bool sk_lineage_must_restart(const sk_lineage *lineage); // to draw a new mark
// The node is retired, but has entries that the recovery lacks, and no leader to tell whether they count.
bool sk_lineage_is_retired_ahead(const sk_lineage *lineage);

void sk_lineage_link_up(sk_lineage *lineage, const sk_peer *peer);
void sk_lineage_receive(sk_lineage *lineage, const sk_peer *peer, sk_slice payload);
void sk_lineage_learn_successor(sk_lineage *lineage, const sk_successor *heard);
void sk_lineage_learn_replaced(sk_lineage *lineage, const sk_replaced *replaced);
void sk_lineage_append_info(const sk_lineage *lineage, sk_buffer *out);

static inline const sk_past *sk_lineage_past(const sk_lineage *lineage)
{
    return &lineage->engines->spaces->cache.known.past;
}

// ---- meeting.c. `founding` is as in members/handshake.h ----

void sk_lineage_greet(const sk_lineage *lineage, sk_hello *hello); // adds the lineage to our own hello
// Learns from the hello of any authenticated node, of this site or another.
void sk_lineage_meet(sk_lineage *lineage, uint64_t founding, const sk_hello *hello);
// Judges a member's hello. Returns 0 to accept the link, else SK_EPROTOCOL with the reason in `why`.
int sk_lineage_judge(const sk_lineage *lineage, const sk_hello *hello, char *why, size_t why_size);

#endif
