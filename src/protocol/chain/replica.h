// A chain replica: proof of work among the members of a signed genesis. Work is only the lottery for who writes next.
//
//    1  the best chain is the longest that contains the final block                           tree.c
//    2  a block is final once a majority of the power has each mined one that buries it        block.c, finality.c
//    3  only final blocks are applied, and only once that is on disk                           finality.c
//    4  two final blocks at one height halt the space, and both proofs are kept                finality.c
//    5  mine only while a request is not final, and `power-min` is at most a block behind us   mine.c
//    6  a block is on disk before it is sent or reported                                       output.c
//    7  a bundle names its predecessor, and leaves the pool when it is applied                 pool.c
//    8  after losing records, mine only once level with half of the power                      sync.c
//    9  take a snapshot only if half of the power has signed it, and it contradicts nothing    checkpoint.c
//   10  a conflict that only one member vouches for is reported, and we do without that member finality.c
//
// Rule 2 makes a conflict among honest members improbable, not impossible: one of them would have to go back and forth
// between two branches. Rule 5 means that each branch needs a majority's attention for nearly every block.
//
//    base ... snapshot ... applied ... final ... tip        the best chain, in `log`
//                                            \.. side       branches above the final block
#ifndef SK_PROTOCOL_CHAIN_REPLICA_H
#define SK_PROTOCOL_CHAIN_REPLICA_H

#include "base/ring.h"
#include "protocol/chain/message.h"
#include "protocol/mining.h"

enum {
    SK_CHAIN_SKEW_MS = 2000,              // a block that is further ahead of our clock waits
    SK_CHAIN_POOL_SIZE_MAX = 1024 * 1024, // of each member; one more bundle fits while it is below
    SK_CHAIN_EPOCH = 1,                   // a chain has no terms or views
};

typedef struct sk_chain_block {
    sk_chain_header header;
    sk_chain_state state; // not set in an orphan
    size_t size;
    uint8_t bytes[];
} sk_chain_block;

typedef struct sk_chain_pooled {
    sk_buffer bytes;
    sk_chain_bundle bundle; // points into them
    size_t reads;           // ours: how many reads it ends
} sk_chain_pooled;

typedef struct sk_chain_checkpoint {
    sk_chain_point point; // a snapshot's height and digest; height 0: none
    uint64_t size;
    sk_digest state;
} sk_chain_checkpoint;

typedef struct sk_chain_member {
    sk_ring pool; // sk_chain_pooled, each following the one before, from the applied block on
    size_t pool_size;
    sk_chain_checkpoint checkpoint;

    // Unproven. These decide what is sent and when we mine, never what is final.
    bool linked, reported, recovering; // reported: it has sent a STATUS over this link
    bool disputes;                     // rule 10; until its link changes
    sk_chain_point tip, final;
    uint64_t has;           // the number of our last bundle that it has,
    uint64_t should_have;   // and of our last when we asked
    sk_chain_point fetched; // the last block of its last answer
    sk_ns heard, round_trip;
    sk_ns helped_at, help_at; // when we last sent it something again, and may next
} sk_chain_member;

// This node's requests.
typedef struct sk_chain_pending {
    sk_buffer requests; // sized; not in a bundle yet
    size_t count;
    sk_ring reads;       // request numbers
    size_t reads_sealed; // the first so many belong to bundles
    sk_ns seal_at;
} sk_chain_pending;

typedef struct sk_chain_miner {
    sk_buffer body; // of the next block
    sk_digest digest;
    bool fresh;  // the body fits the tip and the pool
    sk_ns since; // hashes are owed from then; SK_NEVER: it rests
    uint64_t nonce;
} sk_chain_miner;

typedef struct sk_chain_transfer {
    bool needed;                // a member has dropped the blocks that we lack
    sk_chain_checkpoint chosen; // enough members have signed it
    unsigned source, rounds, attempts;
    sk_ns at, until; // of the next round; of the source's turn
} sk_chain_transfer;

typedef struct sk_chain_replica {
    const sk_trust *trust;
    sk_node_id node;
    unsigned self; // our index among the members
    sk_mark mark;
    uint64_t life;
    sk_limits limits;
    bool running;
    const char *halted; // for good, and why

    // On disk.
    sk_digest domain;
    bool recovering;
    sk_chain_point final;
    sk_buffer proof;       // of the final block; empty after a snapshot
    sk_buffer evidence[2]; // rule 4
    sk_chain_state base;
    sk_buffer trails; // of the base
    sk_ring log;      // sk_chain_block *
    size_t log_size;
    uint64_t records, durable; // record numbers

    sk_ring side, orphans; // sk_chain_block *
    uint64_t applied;
    uint64_t saving, saving_record; // this height may be applied once that record is durable
    uint64_t final_record;
    sk_chain_pending pending;
    sk_chain_miner miner;
    sk_chain_transfer transfer;
    uint64_t snapshot;                    // the height of ours
    sk_buffer snapshot_state;             // and its state
    uint64_t unsaved_count, unsaved_size; // of blocks since a snapshot was last asked for
    sk_ns checkpoints_until;              // a member waits for a snapshot

    bool news; // the others have not been told our status
    unsigned source, doublings;
    sk_ns repair_at;
    sk_ns waiting_since; // the last progress, or the last moment without work that could be done
    enum sk_role told;
    enum {
        SK_CHAIN_OWN,
        SK_CHAIN_TAKEN,
        SK_CHAIN_COMPARABLE
    } data;                 // TAKEN: from a snapshot, while some member is away
    unsigned disputes_told; // members
    uint64_t unchecked;     // our final height when we last took a snapshot that could not be traced back to it
    struct {
        uint64_t mined, reorganisations, deepest, refused;
        const char *refused_why;
        sk_node_id refused_from;
    } counts;

    // Of this step.
    sk_ns now;
    uint64_t wall_ms;
    sk_effects *out;

    sk_chain_member members[SK_GENESIS_MEMBERS_MAX];
} sk_chain_replica;

static inline sk_chain_block *sk_chain_block_at(const sk_ring *blocks, size_t index)
{
    return *(sk_chain_block **)sk_ring_at(blocks, index);
}

static inline sk_slice sk_chain_body(const sk_chain_block *block)
{
    return sk_slice_make(block->bytes + SK_CHAIN_HEADER_SIZE, block->size - SK_CHAIN_HEADER_SIZE);
}

// Of the best chain, above the base.
static inline sk_chain_block *sk_chain_logged(const sk_chain_replica *r, uint64_t height)
{
    return sk_chain_block_at(&r->log, (size_t)(height - r->base.point.height - 1));
}

static inline const sk_chain_state *sk_chain_state_at(const sk_chain_replica *r, uint64_t height)
{
    return height == r->base.point.height ? &r->base : &sk_chain_logged(r, height)->state;
}

static inline const sk_chain_state *sk_chain_tip(const sk_chain_replica *r)
{
    return sk_chain_state_at(r, r->base.point.height + r->log.count);
}

// Is it on the best chain, at or above the base?
static inline bool sk_chain_holds(const sk_chain_replica *r, const sk_chain_point *point)
{
    return point->height >= r->base.point.height && point->height - r->base.point.height <= r->log.count &&
           sk_chain_same(&sk_chain_state_at(r, point->height)->point, point);
}

static inline sk_ns sk_chain_block_time(const sk_chain_replica *r)
{
    return (sk_ns)r->trust->terms.block_ms * SK_MS;
}

// Between two turns of mining, and between two of our bundles.
static inline sk_ns sk_chain_beat(const sk_chain_replica *r)
{
    return sk_chain_block_time(r) / 16;
}

// ---- output.c: messages and records. `to` is a set of members, one bit each; we are never among them ----

#define SK_CHAIN_ALL (~0u)
void sk_chain_send(sk_chain_replica *r, unsigned to, const sk_chain_message *message);
void sk_chain_persist(sk_chain_replica *r, enum sk_record_kind kind, uint64_t height, sk_slice bytes);
void sk_chain_save(sk_chain_replica *r); // writes a STATE record
void sk_chain_recover_state(sk_chain_replica *r, sk_slice payload);
void sk_chain_write_batch(const sk_chain_replica *r, const sk_chain_block *block, bool checkpoint, sk_buffer *out);
unsigned sk_chain_others(const sk_chain_replica *r);
uint32_t sk_chain_power_of(const sk_chain_replica *r, unsigned members);
bool sk_chain_are_enough(const sk_chain_replica *r, unsigned others); // for rules 8 and 9

// ---- pool.c: requests that are not applied yet ----

void sk_chain_on_submit(sk_chain_replica *r, uint64_t request, sk_slice command);
void sk_chain_on_read(sk_chain_replica *r, uint64_t request);
void sk_chain_on_bundle(sk_chain_replica *r, sk_slice bytes);
sk_chain_last sk_chain_pool_last(const sk_chain_replica *r, unsigned origin);
const sk_chain_bundle *sk_chain_pool_find(const sk_chain_replica *r, unsigned origin, uint64_t number); // or NULL
size_t sk_chain_pool_send(sk_chain_replica *r, unsigned to, uint64_t above); // ours; returns the bytes sent
void sk_chain_pool_settle(sk_chain_replica *r);                              // after `applied` has moved
void sk_chain_pool_clear(sk_chain_replica *r, unsigned origin);
bool sk_chain_is_open(const sk_chain_replica *r); // we know of a request that is not final
sk_ns sk_chain_seal_at(const sk_chain_replica *r);
void sk_chain_seal(sk_chain_replica *r);

// ---- tree.c: the best chain and its side branches ----

sk_chain_block *sk_chain_block_copy(const sk_chain_header *header, sk_slice bytes);
void sk_chain_blocks_clear(sk_ring *blocks);
sk_chain_block *sk_chain_blocks_take(sk_ring *blocks, size_t index);
const sk_chain_state *sk_chain_find(const sk_chain_replica *r, const sk_chain_point *point); // in log or side, or NULL
void sk_chain_tree_add(sk_chain_replica *r, sk_chain_block *block); // takes it; its parent is final or above
void sk_chain_tree_headers(const sk_chain_replica *r, uint64_t from, const sk_chain_point *to, sk_buffer *out);
void sk_chain_tree_choose(sk_chain_replica *r); // rule 1, after blocks were added or the final block has moved
void sk_chain_tree_shorten(sk_chain_replica *r, uint64_t height_max, size_t size_max);
void sk_chain_tree_reset(sk_chain_replica *r, const sk_chain_state *base, sk_slice trails);
void sk_chain_recover_block(sk_chain_replica *r, sk_slice payload);

// ---- trail.c: hashes that outlive their blocks ----

enum sk_chain_descent { SK_CHAIN_CONTINUES, SK_CHAIN_CONTRADICTS, SK_CHAIN_UNCHECKED }; // our final block
enum sk_chain_descent sk_chain_descent_of(const sk_chain_replica *r, const sk_chain_state *later, sk_slice trails);
void sk_chain_trails_write(const sk_chain_replica *r, const sk_chain_state *state, sk_buffer *out); // of the best chain
bool sk_chain_is_ruled_out(const sk_chain_replica *r, const sk_chain_point *point); // another is final at its height

// ---- finality.c ----

void sk_chain_finalise_under(sk_chain_replica *r, const sk_chain_state *tip); // what this branch makes final
void sk_chain_dispute(sk_chain_replica *r, unsigned member);
void sk_chain_on_proof(sk_chain_replica *r, unsigned from, const sk_chain_message *message);
void sk_chain_halt(sk_chain_replica *r, const char *why);
void sk_chain_send_evidence(sk_chain_replica *r, unsigned to);
void sk_chain_apply(sk_chain_replica *r);
#define SK_CHAIN_CONFLICT "two conflicting blocks have become final, so a member has probably cheated: see SPACE CHAIN"

// ---- accept.c: checking blocks, and orphans ----

// False: it was refused. Else `point` names it, whether it was known, added, kept as an orphan or below the final
// block.
bool sk_chain_accept(sk_chain_replica *r, unsigned from, sk_slice bytes, sk_chain_point *point);

// ---- mine.c ----

unsigned sk_chain_reachable(const sk_chain_replica *r); // the members that can mine with us, and we
bool sk_chain_has_power(const sk_chain_replica *r, unsigned members);
bool sk_chain_should_mine(const sk_chain_replica *r);
void sk_chain_mine(sk_chain_replica *r);

// ---- checkpoint.c: snapshots ----

void sk_chain_on_snapshot_taken(sk_chain_replica *r, const sk_event *event);
void sk_chain_on_snapshot_received(sk_chain_replica *r, sk_slice bytes);
void sk_chain_on_need_state(sk_chain_replica *r, unsigned from, const sk_chain_message *message);
void sk_chain_on_checkpoint(sk_chain_replica *r, unsigned from, const sk_chain_message *message);
void sk_chain_on_send_state(sk_chain_replica *r, unsigned from, const sk_chain_message *message);
void sk_chain_transfer_tick(sk_chain_replica *r);

// ---- sync.c: telling where we are, and repairing what the network has lost ----

void sk_chain_on_link(sk_chain_replica *r, unsigned member, bool up);
void sk_chain_on_status(sk_chain_replica *r, unsigned from, const sk_chain_message *message, sk_ns arrived);
void sk_chain_on_ask(sk_chain_replica *r, unsigned from, const sk_chain_message *message, sk_ns arrived);
void sk_chain_on_blocks(sk_chain_replica *r, unsigned from, const sk_chain_message *message);
void sk_chain_sync_advance(sk_chain_replica *r);

#endif
