#include "sim/invariants/repairs.h"

#include <inttypes.h>
#include "base/alloc.h"
#include "base/ring.h"
#include "redis/mergespace/data.h"
#include "server/command/command.h"

typedef struct large_key {
    uint64_t place;
    bool is_split, was_split;
    uint64_t whole_at[SK_NODES_MAX + 1]; // by node: the record with its last piece, until that is on disk
} large_key;

// What a node's last turn left.
typedef struct node_memory {
    uint64_t boots; // 0: it does not run
    uint64_t chunks, asks, walks;
    uint64_t receiving; // the place of the key whose next piece it waits for
    uint64_t repairs;   // that its scrub has seen
    bool may_differ;
} node_memory;

struct sim_repairs {
    sim_world *world;
    sk_ring keys; // of large_key: all that a chunk has ended within
    node_memory nodes[SK_NODES_MAX + 1];
    sk_vector split_until; // covers every vector that a replica had while a key was split
};

typedef struct copy {
    sk_mergeable *state; // NULL: the node does not run, or lacks the space
    sk_replica_detail detail;
    uint64_t record; // the last
    bool is_busy;
} copy;

sim_repairs *sim_repairs_open(sim_world *world)
{
    sim_repairs *repairs = sk_alloc_zeroed(sizeof *repairs);
    repairs->world = world;
    sk_ring_init(&repairs->keys, sizeof(large_key));
    return repairs;
}

void sim_repairs_close(sim_repairs *repairs)
{
    sk_ring_deinit(&repairs->keys);
    sk_vector_deinit(&repairs->split_until);
    sk_free(repairs);
}

// Of the space that holds the workload's data.
static copy copy_of(const sim_world *world, sk_node_id id)
{
    const sk_node *node = world->computers[id].node;
    for (size_t i = 0; node && world->merging && i < sk_node_space_count(node); i++) {
        sk_space_progress space = sk_node_space_progress(node, i);
        if (space.protocol != world->swarm.protocol || !space.replica) continue;
        sk_status status = space.protocol->status(space.replica);
        sk_replica_detail detail = space.protocol->detail(space.replica);
        return (copy){.state = &sk_mergespace_of((sk_machine *)(uintptr_t)detail.machine)->state,
                      .detail = detail,
                      .record = status.last,
                      .is_busy = detail.catching_up || status.loading || status.recovering};
    }
    return (copy){0};
}

// ---- Which keys are split ----

static large_key *key_at(sim_repairs *repairs, uint64_t place)
{
    for (size_t i = 0; i < repairs->keys.count; i++) {
        large_key *key = sk_ring_at(&repairs->keys, i);
        if (key->place == place) return key;
    }
    large_key *key = sk_ring_push(&repairs->keys);
    *key = (large_key){.place = place};
    return key;
}

static void note_starts_and_ends(sim_repairs *repairs)
{
    for (sk_node_id id = 1; id <= repairs->world->computer_count; id++) {
        uint64_t boots = copy_of(repairs->world, id).state ? repairs->world->computers[id].boots : 0;
        if (boots == repairs->nodes[id].boots) continue;
        repairs->nodes[id] = (node_memory){.boots = boots};
        for (size_t i = 0; i < repairs->keys.count; i++) {
            large_key *key = sk_ring_at(&repairs->keys, i);
            key->was_split |= key->whole_at[id] != 0;
            key->whole_at[id] = 0;
            key->is_split |= key->was_split;
        }
    }
}

static void note_split(sim_repairs *repairs, uint64_t place)
{
    if (!place) return;
    large_key *key = key_at(repairs, place);
    key->is_split = key->was_split = true;
}

static void note_pieces(sim_repairs *repairs, sk_node_id id, const copy *own)
{
    node_memory *node = &repairs->nodes[id];
    uint64_t was_receiving = node->receiving;
    if (own->detail.partial_merges != node->chunks) node->receiving = own->state->cut_place;
    if (own->detail.walks != node->walks) { // the walk began before or after this turn's chunks
        note_split(repairs, was_receiving);
        note_split(repairs, node->receiving);
    }
    for (size_t i = 0; i < repairs->keys.count; i++) {
        uint64_t *whole_at = &((large_key *)sk_ring_at(&repairs->keys, i))->whole_at[id];
        if (*whole_at == UINT64_MAX && own->detail.recorded) *whole_at = own->record;
        if (*whole_at <= own->detail.durable) *whole_at = 0;
    }
    if (node->receiving) {
        key_at(repairs, node->receiving)->whole_at[id] = UINT64_MAX; // still to come
        if (!own->detail.catching_up || own->detail.asks != node->asks) {
            note_split(repairs, node->receiving);
            node->receiving = 0;
        }
    }
    node->chunks = own->detail.partial_merges;
    node->asks = own->detail.asks;
    node->walks = own->detail.walks;
}

static bool all_agree_on(const sim_world *world, const copy *own, uint64_t place)
{
    uint64_t content = sk_mergeable_content_at(own->state, place);
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        copy other = copy_of(world, id);
        if (other.state && (other.is_busy || sk_mergeable_content_at(other.state, place) != content)) return false;
    }
    return true;
}

static bool any_stays_split(sim_repairs *repairs, const copy *own)
{
    bool any = false;
    for (size_t i = 0; i < repairs->keys.count; i++) {
        large_key *key = sk_ring_at(&repairs->keys, i);
        key->is_split = key->is_split && !all_agree_on(repairs->world, own, key->place);
        any |= key->is_split;
    }
    return any;
}

// ---- Differences ----

// As the scrub decides it.
static bool is_comparable(const copy *one)
{
    sk_vector shown = {0};
    sk_mergeable_shown(one->state, &shown);
    bool is_whole = sk_vector_covers(&one->state->seen, &shown);
    sk_vector_deinit(&shown);
    return is_whole && !one->is_busy;
}

static uint64_t content_without_split_keys(const sim_repairs *repairs, const copy *one)
{
    uint64_t content = one->state->content;
    for (size_t i = 0; i < repairs->keys.count; i++) {
        const large_key *key = sk_ring_at(&repairs->keys, i);
        if (key->is_split) content -= sk_mergeable_content_at(one->state, key->place);
    }
    return content;
}

static void compare_other_keys(sim_repairs *repairs, sk_node_id own_id, const copy *own)
{
    for (sk_node_id id = 1; id <= repairs->world->computer_count; id++) {
        copy other = copy_of(repairs->world, id);
        if (!other.state) continue;
        sk_vector_join(&repairs->split_until, &other.state->seen);
        if (other.state->content == own->state->content) continue;
        if (sk_vector_compare(&other.state->seen, &own->state->seen) != SK_ORDER_EQUAL) continue;
        if (is_comparable(own) && is_comparable(&other) &&
            content_without_split_keys(repairs, own) != content_without_split_keys(repairs, &other))
            sim_world_violate(repairs->world, SIM_AGREEMENT,
                              "nodes %" PRIu32 " and %" PRIu32 " have seen the same and differ in a key that is whole",
                              own_id, id);
    }
}

// Its count has them only when their comparison is over.
static uint64_t repairs_seen(const sk_scrub *scrub)
{
    uint64_t count = scrub->counts.repairing;
    for (size_t i = 0; scrub->comparing && i < scrub->comparison.count; i++)
        count += scrub->comparison.peers[i].repairing;
    return count;
}

void sim_repairs_check(sim_repairs *repairs, const sim_computer *computer)
{
    sim_world *world = repairs->world;
    if (world->faults[SIM_FAULT_OPERATOR_BACKUP] || world->faults[SIM_FAULT_RESTORE]) return;
    node_memory *node = &repairs->nodes[computer->id];
    copy own = copy_of(world, computer->id);
    if (own.state) {
        note_starts_and_ends(repairs);
        note_pieces(repairs, computer->id, &own);
        if (any_stays_split(repairs, &own)) compare_other_keys(repairs, computer->id, &own);
    }
    // A peer's digest may be long on its way, so the time of a split is told by vectors. The scrub may have heard it
    // before or after the merges of this turn.
    bool may_differ =
        own.state && repairs->split_until.count && sk_vector_covers(&repairs->split_until, &own.state->seen);
    uint64_t seen = repairs_seen(&computer->node->scrub);
    if (seen > node->repairs && !may_differ && !node->may_differ)
        sim_world_violate(world, SIM_AGREEMENT, "the scrub of node %" PRIu32 " finds a repair without a reason",
                          computer->id);
    node->repairs = seen;
    node->may_differ = may_differ;
}
