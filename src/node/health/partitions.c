#include "node/health/partitions.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "protocol/quorum.h"

static bool are_linked(const sk_member_health *a, const sk_member_health *b)
{
    return a->known && sk_vitals_hears(&a->vitals, b->id) && (!b->known || sk_vitals_hears(&b->vitals, a->id));
}

static void find_side(sk_member_health *members, size_t count)
{
    size_t queue[SK_MEMBERS_MAX] = {0}, queued = 1;
    for (size_t i = 0; i < count; i++) members[i].on_our_side = i == 0;
    for (size_t next = 0; next < queued; next++) {
        for (size_t i = 1; i < count; i++) {
            if (members[i].on_our_side || !are_linked(&members[queue[next]], &members[i])) continue;
            members[i].on_our_side = true;
            queue[queued++] = i;
        }
    }
}

static bool has_majority(const sk_member_health *member, const sk_member_health *members, size_t count)
{
    size_t voters = 0, linked = 0;
    for (size_t i = 0; i < count; i++) {
        bool votes = members[i].votes || members[i].still_votes;
        voters += votes;
        linked += votes && are_linked(member, &members[i]);
    }
    return member->on_our_side && member->votes && !member->witness && sk_quorum_granted(linked, voters);
}

static sk_ns cut_since(const sk_partitions *partitions, sk_node_id from, sk_node_id to, sk_ns now)
{
    for (size_t i = 0; i < partitions->cut_count; i++) {
        if (partitions->cuts[i].from == from && partitions->cuts[i].to == to) return partitions->cuts[i].since;
    }
    return now;
}

static void list_cuts(sk_partitions *partitions, const sk_member_health *members, size_t count, sk_ns now)
{
    sk_cut *cuts = NULL;
    size_t cut_count = 0;
    for (const sk_member_health *to = members; to < members + count; to++) {
        bool current = to->known && (to->on_our_side || sk_vitals_hears(&members[0].vitals, to->id));
        for (const sk_member_health *from = members; current && from < members + count; from++) {
            if (sk_vitals_hears(&to->vitals, from->id)) continue;
            if (!cuts) cuts = sk_alloc(count * count * sizeof *cuts);
            cuts[cut_count++] = (sk_cut){from->id, to->id, cut_since(partitions, from->id, to->id, now)};
        }
    }
    sk_free(partitions->cuts);
    partitions->cuts = cuts;
    partitions->cut_count = cut_count;
}

void sk_partitions_update(sk_partitions *partitions, sk_member_health *members, size_t count, sk_ns now)
{
    SK_ASSERT(count >= 1 && count <= SK_MEMBERS_MAX && members[0].known);
    find_side(members, count);
    partitions->quorum = false;
    bool all_known = true;
    for (size_t i = 0; i < count; i++) {
        members[i].has_majority = has_majority(&members[i], members, count);
        partitions->quorum |= members[i].has_majority;
        all_known &= members[i].known;
    }
    bool was_cut = partitions->cut_count;
    if (!was_cut && count > partitions->member_count) partitions->was_whole = false; // it has yet to connect
    partitions->member_count = count;
    list_cuts(partitions, members, count, now);
    if (!was_cut) partitions->since = now;
    if (partitions->cut_count) return;
    if (was_cut && partitions->was_whole) {
        partitions->count++;
        partitions->last = now - partitions->since;
        partitions->total += partitions->last;
        if (partitions->last > partitions->longest) partitions->longest = partitions->last;
    }
    partitions->was_whole |= all_known;
}

void sk_partitions_deinit(sk_partitions *partitions)
{
    sk_free(partitions->cuts);
}
