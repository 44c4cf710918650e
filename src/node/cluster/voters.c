#include "node/cluster/voters.h"

#include "protocol/quorum.h"

static sk_mark mark_of(const sk_health *health, sk_node_id id)
{
    const sk_peer *peer = sk_members_peer(health->members, id);
    return !peer ? health->env->identity.mark : peer->linked ? peer->mark : 0;
}

static bool is_unseated_in(const sk_space *space, sk_node_id id, sk_mark mark)
{
    if (space->closing || !space->protocol->configuration || !mark) return false;
    sk_peer_status status = space->protocol->peer_status(space->replica, id);
    return status.votes && (status.vacant || (status.seat && status.seat != mark));
}

bool sk_voter_awaits_seat(const sk_health *health, const sk_spaces *spaces, sk_node_id id)
{
    for (size_t i = 0; i < spaces->count; i++) {
        if (is_unseated_in(spaces->list[i], id, mark_of(health, id))) return true;
    }
    return false;
}

static bool disk_fails(const sk_health *health, sk_node_id id)
{
    const sk_vitals *vitals = sk_health_vitals(health, id);
    return vitals && vitals->disk_fails;
}

const char *sk_voter_weakness(const sk_health *health, const sk_spaces *spaces, sk_node_id id)
{
    if (id != health->env->identity.node) {
        if (!sk_peer_linked(health->members, id)) return "is unreachable";
        if (sk_health_verdict(health, id) == SK_DEAD) return "does not answer";
    }
    if (disk_fails(health, id)) return "cannot write to its disk";
    return sk_voter_awaits_seat(health, spaces, id) ? "has a new directory, and no vote yet" : NULL;
}

bool sk_voters_disks_prevent_commit(const sk_health *health, const sk_space *space)
{
    if (!space->protocol->configuration || health->env->config.tie_break) return false;
    const sk_members *members = health->members;
    const sk_vitals *leader = sk_health_vitals(health, space->status.leader);
    size_t voters = 0, failing = 0, unheard = 0;
    for (const sk_member_record *member = members->list; member < members->list + members->count; member++) {
        if (!space->protocol->peer_status(space->replica, member->id).votes) continue;
        voters++;
        if (leader && !sk_vitals_hears(leader, member->id)) unheard++;
        else failing += disk_fails(health, member->id);
    }
    return failing && !sk_quorum_granted(voters - failing - unheard, voters);
}

bool sk_voter_is_missed(const sk_health *health, const sk_space *space, sk_node_id id)
{
    if (id == health->env->identity.node || !space->protocol->status(space->replica).witness_refuses) return false;
    sk_peer_status status = space->protocol->peer_status(space->replica, id);
    return status.votes && !status.witness && mark_of(health, id) != status.seat;
}
