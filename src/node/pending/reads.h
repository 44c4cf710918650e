// Linearizable reads of this node's clients in one space. All reads of a turn share one round of the protocol.
//
//     gathering --(end of turn: one read event)--> asked --(query)--> run here, answered
//                          ^                         |
//                          +----- refused: again ----+        request-timeout: CLUSTERDOWN
//
// A *bounded* read may miss writes that were acknowledged within its bound. A confirmed round shows that this node has
// all that was acknowledged before the round *began*; having heard the leader shows nothing. So while that moment is
// within the bound, less the clock's drift, the read leaves its group before that is asked. This is judged in the turn,
// whose time is later than the request's arrival. Once a quarter of the bound has passed, the group is asked even if it
// is empty by then, so that a busy node never waits and has three quarters left for an outage.
#ifndef SK_NODE_PENDING_READS_H
#define SK_NODE_PENDING_READS_H

#include "base/arena.h"
#include "node/pending/parking.h"

// Set in the protocol's request number of a read group, to tell it from a submit.
#define SK_READ_REQUEST ((uint64_t)1 << 63)

typedef struct sk_read_group sk_read_group;

typedef struct sk_reads {
    sk_env *env;
    sk_space *space;
    sk_parking *parking;
    sk_list *spare;           // groups for reuse, shared by all spaces
    sk_read_group *gathering; // takes this turn's reads; NULL: there are none yet
    sk_list groups;           // oldest first
    uint64_t next_id;
    size_t count, bytes;   // of all reads in the groups
    sk_ns confirmed_from;  // when the newest confirmed round began; 0: there is none
    uint64_t confirmed_to; // what was applied at its end
} sk_reads;

void sk_reads_init(sk_reads *reads, sk_space *space, sk_parking *parking, sk_list *spare);
void sk_reads_deinit(sk_reads *reads);
void sk_reads_spare_free(sk_list *spare);

void sk_reads_add(sk_reads *reads, const sk_task *read); // copies it
// It also sees this node's proposals up to number `needs`, as a session read does.
void sk_reads_add_bounded(sk_reads *reads, const sk_task *read, uint32_t bound_ms, uint64_t needs);
// Fails the groups that have timed out, and returns the request number of the next one to ask the replica about; 0:
// none.
uint64_t sk_reads_next(sk_reads *reads);
void sk_reads_query(sk_reads *reads, uint64_t id);            // the replica has confirmed the group: run it
void sk_reads_refused(sk_reads *reads, uint64_t id, int why); // ask again soon
void sk_reads_leave(sk_reads *reads);                         // the space has been dropped: parks them all
sk_ns sk_reads_deadline(const sk_reads *reads);

#endif
