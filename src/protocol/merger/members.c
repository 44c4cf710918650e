// Following the wanted members (docs/internals/raft.md).
//
// Every listed node with data is a peer. Reports carry the list's version, and nothing is settled or closed until all
// peers report ours: a peer with another list may be taking changes from a node that we do not wait for.
#include "base/alloc.h"
#include "base/assert.h"
#include "base/phrases.h"
#include "protocol/merger/merger.h"

static const sk_ns fill_wait = 10 * SK_S; // a joiner that reaches no peer serves after this long

static bool is_peer(const sk_merger *merger, const sk_member *member)
{
    return !merger->witness && member->id != merger->self && member->role != SK_MEMBER_WITNESS;
}

bool sk_merger_keeps(const sk_merger *merger, const sk_membership *members, sk_node_id id)
{
    for (size_t i = 0; i < members->count; i++) {
        if (members->list[i].id == id) return is_peer(merger, &members->list[i]);
    }
    return false;
}

void *sk_merger_regroup(sk_merger *merger, const sk_membership *members, void *old, size_t peer_size)
{
    SK_ASSERT(members->count > 0 && members->count <= SK_MEMBERS_MAX);
    uint8_t *array = sk_alloc_zeroed(members->count * peer_size);
    size_t count = 0;
    bool was_leaving = merger->role == SK_MEMBER_LEAVING;
    merger->role = SK_MEMBER_LEAVING;
    for (const sk_member *member = members->list; member < members->list + members->count; member++) {
        if (member->id == merger->self) merger->role = member->role;
        if (!is_peer(merger, member)) continue;
        sk_merger_peer *peer = (void *)(array + count++ * peer_size), *was = sk_merger_find_peer(merger, member->id);
        if (was) {
            memcpy(peer, was, peer_size);
            was->told = (sk_vector){0};
            if (merger->ask.peer == was) merger->ask.peer = peer;
        }
        peer->id = member->id;
        peer->linked = merger->linked[member->id];
    }
    for (size_t i = 0; i < merger->peer_count; i++) sk_vector_deinit(&merger->peers[i]->told);
    for (size_t i = 0; i < count; i++) merger->peers[i] = (void *)(array + i * peer_size);
    if (merger->role == SK_MEMBER_LEAVING && !was_leaving) sk_vector_copy(&merger->parting, sk_merger_seen(merger));
    merger->peer_count = count;
    merger->version = members->version;
    merger->unsaved = members->unsaved;
    if (members->removed) memcpy(merger->removed, members->removed, sizeof merger->removed);
    sk_free(old);
    if (merger->out) sk_effects_add(merger->out, SK_EFFECT_STATUS);
    return array;
}

void *sk_merger_first_peers(sk_merger *merger, const sk_setup *setup, size_t peer_size)
{
    bool joined = setup->wanted.version > 0 && !setup->witness;
    for (size_t i = 0; i < setup->member_count; i++) joined &= setup->members[i].id != setup->self;
    if (joined && !setup->recovery.snapshot_position) merger->filling_until = setup->now + fill_wait;
    sk_membership first = {.list = setup->members, .count = setup->member_count};
    return sk_merger_regroup(merger, setup->wanted.count ? &setup->wanted : &first, NULL, peer_size);
}

bool sk_merger_members_agree(const sk_merger *merger)
{
    for (size_t i = 0; i < merger->peer_count; i++) {
        if (merger->peers[i]->version != merger->version) return false;
    }
    return true;
}

bool sk_merger_on_members(sk_merger *merger, const sk_membership *members)
{
    if (!members->count || members->version < merger->version) return false;
    bool newer = members->version > merger->version;
    if (!members->unsaved && (newer || merger->unsaved)) {
        merger->unsaved = false;
        sk_merger_report_soon(merger);
    }
    return newer;
}

bool sk_merger_is_removed(const sk_merger *merger, sk_node_id id)
{
    return id != merger->self && merger->removed[id / 8] >> id % 8 & 1;
}

static bool all_hold_the_same(const sk_merger *merger)
{
    uint64_t digest = merger->machine->ops->digest(merger->machine);
    for (size_t i = 0; i < merger->peer_count; i++) {
        const sk_merger_peer *peer = merger->peers[i];
        if (!peer->exact || peer->digest != digest) return false;
        if (sk_vector_compare(&peer->told, sk_merger_seen(merger)) != SK_ORDER_EQUAL) return false;
    }
    return true;
}

// No further change of a removed node can turn up once every member has the removal on disk and holds what we hold.
//
// Equal vectors are not enough. Suppose the removed node overwrote v with w, and sent w to A in a walk that broke off.
// A's V does not show w. If B retired that life, each would take the other's value for overwritten, and both would go.
bool sk_merger_removed_lives(const sk_merger *merger, sk_vector *marks)
{
    *marks = (sk_vector){0};
    if (!merger->version || sk_merger_why_idle(merger)) return false;
    if (!sk_merger_members_agree(merger) || !all_hold_the_same(merger)) return false;
    sk_vector shown = {0};
    merger->ops->shown(merger->machine, &shown);
    for (size_t i = 0; i < shown.count; i++) {
        sk_dot life = shown.list[i];
        if (life.counter != SK_RETIRED && sk_merger_is_removed(merger, sk_actor_node(life.actor)))
            sk_vector_retire(marks, life.actor);
    }
    sk_vector_deinit(&shown);
    return marks->count > 0;
}

const char *sk_merger_why_idle(const sk_merger *merger)
{
    if (merger->witness || merger->role == SK_MEMBER_WITNESS) return SK_PHRASE_WITNESS;
    if (merger->role == SK_MEMBER_LEAVING) return "this node is leaving the cluster";
    if (merger->unseated) return "another directory has this node's number";
    return merger->filling_until ? "it is new, and fetches the data from a peer" : NULL;
}

static bool is_filled(sk_merger *merger)
{
    if (merger->ask.peer || merger->loading) {
        merger->filling_until = merger->now + fill_wait;
        return false;
    }
    size_t linked = 0, level = 0;
    for (size_t i = 0; i < merger->peer_count; i++) {
        const sk_merger_peer *peer = merger->peers[i];
        linked += peer->linked;
        level += peer->linked && peer->reported && !sk_merger_is_ahead(merger, peer);
    }
    return (linked && level == linked) || !merger->peer_count || merger->now >= merger->filling_until;
}

void sk_merger_members_step(sk_merger *merger)
{
    if (!merger->filling_until || !is_filled(merger)) return;
    merger->filling_until = 0;
    sk_effects_add(merger->out, SK_EFFECT_STATUS);
}
