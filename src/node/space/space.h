// A space on this node: the replicated state, and the table of all spaces. A space is passive. Its engine
// (engine/engine.h) steps the replica and hands committed entries to sk_space_apply, which returns the result.
//
//     entry --> envelope.h --> space_clock.h --> dedup.h --> controls.h --> machine --> reply
//               who sent it    time moves on     seen before?  fenced off?     |
//                                                                              +--> notices, for waiting clients
//
// Clock, dedup table and controls are replicated like the machine: they are the same on every node
// at the same position, and are part of snapshots and of the digest.
#ifndef SK_NODE_SPACE_SPACE_H
#define SK_NODE_SPACE_SPACE_H

#include "node/catalogue/catalogue_cache.h"
#include "node/space/batch.h"
#include "node/space/controls.h"
#include "node/space/scripts.h"
#include "redis/keyspace/long_run.h"
#include "node/space/dedup.h"
#include "node/space/space_clock.h"
#include "node/users/users.h"

enum { SK_SPACES_MAX = 256, SK_SPACE_SCRATCH_KEPT = 64 * 1024 };

typedef struct sk_spaces sk_spaces;

// For tentative.h.
typedef struct sk_tentative {
    sk_machine *fork;
    uint64_t fingerprint; // of the replica
    uint64_t position, clock_ms;
    sk_batch_cursor batch; // the one at `position`
} sk_tentative;

typedef struct sk_space {
    sk_env *env;
    sk_members *members;
    sk_spaces *all;
    size_t index; // in all->list

    // From the catalogue.
    uint32_t id;
    const char *name; // owned
    uint32_t number;  // for SELECT; 0: the system or default space, or not known yet
    sk_buffer prefix; // empty for the default space
    const sk_space_kind *kind;
    const sk_protocol *protocol;
    enum sk_reads_mode read_mode; // for connections that have not chosen one
    bool closing;                 // dropped; only waits for its disk requests to finish
    uint64_t closed_for;          // leaderless: the version of a DROP in progress, during which nothing runs; 0: none

    // Anybody may ask the replica for its status. Only the engine opens, steps and closes it.
    sk_replica *replica;
    sk_status status; // as of the last step

    // The replicated state, as of position `applied`.
    uint64_t applied, applied_epoch;
    sk_machine *machine;
    sk_dedup dedup;
    sk_space_clock clock;
    sk_controls controls;
    sk_rehearsal *rehearsal; // of the entry at `rehearsed`, which is long; else NULL
    uint64_t rehearsed;
    sk_scripts scripts;
    sk_tentative *tentative; // tentative.h; NULL: none
    bool diverged;           // engine/mend.h: the state must not be used
    sk_ns gap_at;            // when this process last applied a gap entry; 0: never
    bool partly_applied;     // the batch at `applied` has requests left

    uint64_t checkpoint, checkpoint_epoch, checkpoint_digest; // the last checkpoint entry, and the digest there

    uint64_t stored, stored_epoch;       // the last entry that has raised machine->stored in this run
    sk_buffer notices;                   // redis/notice.h; taken by a room above in each turn
    uint64_t recovered, recovered_epoch; // the end of the log, and the epoch, when this node started

    sk_buffer reply;                              // scratch
    uint64_t applies, repeats, gaps, turned_away; // for INFO
} sk_space;

struct sk_spaces {
    sk_space *list[SK_SPACES_MAX]; // sorted by id, so the system and default spaces come first
    size_t count;
    // Kept beside the list, so that an idle space costs a turn two comparisons and no cache miss.
    sk_ns wake[SK_SPACES_MAX];    // when it wants its next turn; 0: at once
    bool watched[SK_SPACES_MAX];  // it takes part in every turn, because it has work at the disk
    sk_catalogue_cache cache;     // the catalogue that this node routes by
    const size_t *listeners;      // entries leave no notices while this is 0
    bool overheard;               // unless channels are linked to MQTT topics
    struct sk_audience *audience; // for PUBLISH in scripts

    sk_users *users;
    const void *eval_users; // what a part that runs at the leader may ask about them (eval/eval.h)

    // What has happened, for the rooms above. They reset it.
    bool layout_changed; // the catalogue, the list, or a space's controls
    bool status_changed; // a link, a leader, or the system space's position
};

// ---- The table ----

void sk_spaces_add(sk_spaces *spaces, sk_space *space);
void sk_spaces_remove(sk_spaces *spaces, sk_space *space);
sk_space *sk_spaces_find(const sk_spaces *spaces, uint32_t id); // NULL: not open here

// Makes the space take part in the next turn.
static inline void sk_space_touch(sk_space *space)
{
    space->all->wake[space->index] = 0;
}

// ---- One space ----

void sk_space_init(sk_space *space, sk_members *members, uint32_t id, const sk_protocol *protocol, sk_slice options);
void sk_space_deinit(sk_space *space);
void sk_space_rename(sk_space *space, const char *name); // copies it
bool sk_space_leads(const sk_space *space);
bool sk_space_replays(const sk_space *space);   // it has not yet applied the log with which this node started
sk_ns sk_space_patience(const sk_space *space); // what ordering a request may take here, beyond request-timeout
// Should the next entry be rehearsed before it is applied (redis/keyspace/long_run.h)? `envelope` may be NULL.
bool sk_space_is_long(const sk_space *space, const sk_envelope *envelope);
bool sk_space_rehearse(sk_space *space, const sk_effect *effect, const sk_envelope *envelope); // a slice; false: done
void sk_space_end_rehearsal(sk_space *space);                                        // one that is of no use any more
void sk_space_context(const sk_space *space, uint8_t resp, sk_command_context *out); // for a query that runs now
uint64_t sk_space_digest(const sk_space *space);                                     // of all replicated state

// The routing version that a request for this space carries now. Only the default space has fences, so others need
// none.
uint64_t sk_space_routing(const sk_space *space);
// 0 if the command may run here. Else the routing version by which it must be routed again.
uint64_t sk_space_turns_away(const sk_space *space, uint64_t routing, sk_slice command);

// A node numbers its requests within one *life*: a boot of the data directory that holds its seat (cluster/seats.c).
// Lives ascend.
uint64_t sk_space_life(const sk_space *space, sk_node_id id, uint64_t boot);
uint64_t sk_space_own_life(const sk_space *space);
// False while another directory holds this node's seat. Our requests cannot be ordered then.
bool sk_space_is_seated(const sk_space *space);
// A half-merged state is not shown, nor that of a mergeable space in a directory that still waits for its seat.
bool sk_space_is_loading(const sk_space *space);

// An ordered space gets its memory limit and its closing through its log. A leaderless one takes them from `record`.
void sk_space_follow(sk_space *space, const sk_space_record *record);
uint64_t sk_space_memory_max(const sk_space *space); // 0: no limit
// Whether the space's log is still to be given what this node's catalogue says.
bool sk_space_lacks_protection(const sk_space *space, const sk_space_record *record);
bool sk_space_lacks_limit(const sk_space *space, const sk_space_record *record);

// ---- apply.c ----

typedef struct sk_applied {
    const sk_envelope *envelope;
    bool gap;       // not executed, because an earlier request of its origin is missing
    sk_slice reply; // valid until the next entry is applied
} sk_applied;

// Applies the entry of an SK_EFFECT_APPLY; `envelope` is NULL if that is empty or unreadable. True: `out` has a result
// for the node that sent the request.
bool sk_space_apply(sk_space *space, const sk_effect *effect, const sk_envelope *envelope, sk_applied *out);
// Its last part, for one of several requests at a position: deduplicates and runs out->envelope.
bool sk_space_execute(sk_space *space, const sk_effect *effect, sk_applied *out);
void sk_space_choose_notices(sk_space *space); // before that, if clients may have come since sk_space_apply

#endif
