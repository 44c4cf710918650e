#include "node/scrub/compare.h"

#include "base/assert.h"
#include "base/version.h"
#include "protocol/quorum.h"

enum { ROUNDS_MAX = 25 };

// Another version may compute its digests in another way.
static uint64_t stamp_of(uint64_t progress)
{
    return sk_hash64(progress, SK_VERSION, sizeof SK_VERSION);
}

// While a peer's state is partly merged, the replica shows more than its version vector says.
static sk_stamped_digest mergeable_now(const sk_machine *machine)
{
    const sk_vector *seen = machine->mergeable->seen(machine);
    sk_vector shown = {0};
    machine->mergeable->shown(machine, &shown);
    bool whole = sk_vector_covers(seen, &shown);
    sk_vector_deinit(&shown);
    uint64_t hash = 0;
    for (size_t i = 0; i < seen->count; i++)
        hash = sk_hash_mix(sk_hash_mix(hash, seen->list[i].actor), seen->list[i].counter);
    return (sk_stamped_digest){whole ? stamp_of(hash) : 0, machine->ops->digest(machine)};
}

// After an asynchronous failover, two copies can be at the same position of different histories.
static uint64_t stamp_at(const sk_space *space, uint64_t position, uint64_t epoch)
{
    return stamp_of(space->protocol->failover_may_lose ? sk_hash_mix(sk_hash_mix(0, epoch), position) : position);
}

static sk_stamped_digest digest_now(const sk_space *space)
{
    if (sk_space_is_loading(space) || space->status.recovering || sk_engine_of(space)->backlog.partial)
        return (sk_stamped_digest){0};
    if (!space->protocol->mergeable)
        return (sk_stamped_digest){stamp_at(space, space->applied, space->applied_epoch), sk_space_digest(space)};
    if (space->protocol->detail(space->replica).catching_up) return (sk_stamped_digest){0};
    return mergeable_now(space->machine);
}

static sk_stamped_digest digest_at_checkpoint(const sk_space *space, uint64_t from)
{
    if (space->checkpoint <= from || space->status.recovering) return (sk_stamped_digest){0};
    return (sk_stamped_digest){stamp_at(space, space->checkpoint, space->checkpoint_epoch), space->checkpoint_digest};
}

static sk_stamped_digest second_digest(const sk_space *space, sk_node_id peer, uint64_t from)
{
    if (!space->protocol->mergeable) return digest_at_checkpoint(space, from);
    return space->protocol->peer_status(space->replica, peer).recovering ? (sk_stamped_digest){0} : digest_now(space);
}

void sk_comparison_begin(sk_comparison *comparison, const sk_space *space)
{
    *comparison = (sk_comparison){.from = space->applied};
    SK_ASSERT(space->members->peer_count <= SK_MEMBERS_MAX);
    if (space->protocol->per_key) return; // its replicas need not be equal
    for (size_t i = 0; i < space->members->peer_count && space->status.role != SK_ROLE_WITNESS; i++) {
        sk_node_id id = space->members->peers[i].id;
        if (space->status.remote || space->protocol->peer_status(space->replica, id).remote) continue;
        if (space->id == SK_SPACE_SYSTEM || !sk_members_is_witness(space->members, id))
            comparison->peers[comparison->count++].id = id;
    }
}

static void order_checkpoint(sk_comparison *comparison, sk_space *space)
{
    sk_engine *engine = sk_engine_of(space);
    if (!space->status.leader || sk_proposals_full(&engine->pending.proposals)) return;
    comparison->checkpoint_ordered = true;
    sk_engine_submit_control(engine, sk_controls_checkpoint());
}

bool sk_comparison_ask(sk_comparison *comparison, sk_space *space)
{
    if (comparison->rounds++ == ROUNDS_MAX) return false;
    bool asked = false;
    for (size_t i = 0; i < comparison->count; i++) {
        const sk_compared_peer *peer = &comparison->peers[i];
        if (peer->compared || !sk_peer_linked(space->members, peer->id)) continue;
        sk_peer_queue(space->members, peer->id, SK_FRAME_DIGEST, space->id, (sk_slice){0}, false);
        asked = true;
    }
    if (asked && comparison->moving && !comparison->checkpoint_ordered && !space->protocol->mergeable)
        order_checkpoint(comparison, space);
    return asked;
}

void sk_comparison_answer(const sk_space *space, sk_node_id to)
{
    const sk_stamped_digest ours[] = {digest_now(space), second_digest(space, to, 0)};
    uint8_t bytes[4 * 8], *at = bytes;
    for (size_t i = 0; i < 2; i++) at = sk_put_u64(sk_put_u64(at, ours[i].stamp), ours[i].digest);
    sk_peer_queue(space->members, to, SK_FRAME_DIGEST, space->id, sk_slice_make(bytes, sizeof bytes), false);
}

void sk_comparison_hear(sk_comparison *comparison, const sk_space *space, sk_node_id from, sk_slice answer)
{
    sk_compared_peer *peer = comparison->peers, *end = peer + comparison->count;
    while (peer < end && peer->id != from) peer++;
    if (peer == end) return;
    const sk_stamped_digest ours[] = {digest_now(space), second_digest(space, from, comparison->from)};
    sk_reader reader = sk_reader_make(answer);
    for (size_t i = 0; i < 2 && !peer->compared; i++) {
        peer->theirs.stamp = sk_read_u64(&reader);
        peer->theirs.digest = sk_read_u64(&reader);
        if (reader.bad || !ours[i].stamp || !peer->theirs.stamp) return;
        peer->compared = peer->theirs.stamp == ours[i].stamp;
        peer->equal = peer->theirs.digest == ours[i].digest;
        comparison->moving |= !peer->compared;
        if (i == 0 && space->protocol->mergeable && peer->compared && !peer->equal) {
            peer->compared = false;
            peer->repairing = true;
        }
    }
}

bool sk_comparison_outvoted(const sk_comparison *comparison, const sk_space *space)
{
    if (space->protocol->leaderless) return false; // it may have taken writes since, which only it has
    const sk_compared_peer *end = comparison->peers + comparison->count;
    for (const sk_compared_peer *peer = comparison->peers; peer < end; peer++) {
        size_t alike = 0;
        for (const sk_compared_peer *other = peer; other < end; other++)
            alike += other->compared && !other->equal && other->theirs.digest == peer->theirs.digest;
        if (sk_quorum_granted(alike, comparison->count + 1)) return true;
    }
    return false;
}

bool sk_comparison_others_suffice(const sk_comparison *comparison, const sk_space *space)
{
    sk_configuration configuration;
    if (!space->protocol->configuration) return true;
    space->protocol->configuration(space->replica, &configuration);
    size_t voters = 0, witnesses = 0, copies = 0;
    for (const sk_member *member = configuration.list; member < configuration.list + configuration.count; member++) {
        voters += sk_member_votes(member->role);
        witnesses += member->role == SK_MEMBER_WITNESS && sk_peer_linked(space->members, member->id);
    }
    for (const sk_compared_peer *peer = comparison->peers; peer < comparison->peers + comparison->count; peer++) {
        sk_peer_status status = space->protocol->peer_status(space->replica, peer->id);
        copies += peer->compared && status.votes && !status.absent;
    }
    return configuration.settled && copies && sk_quorum_granted(copies + witnesses, voters);
}
