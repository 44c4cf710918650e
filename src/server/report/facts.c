// How one space is doing on this node, and why it cannot serve.
#include "server/command/command.h"

#include "base/assert.h"
#include "base/phrases.h"
#include "node/cluster/voters.h"
#include "server/report/trouble.h"
#include "node/engine/behind.h"
#include "node/engine/byzantine.h"

static const char behind[] = "this node is still catching up with the log";

// Our disk only matters in a space that is leaderless or that we lead.
static const char *why_disk(const sk_node *node, const sk_space *space)
{
    if (!space->protocol->refuses.leader && !sk_space_leads(space)) return NULL;
    if (node->troubles.now & 1ull << SK_TROUBLE_disk_full && sk_wal_is_resting(node->engines.wal))
        return "cannot be written: this node's disk is full";
    if (sk_wal_stats_of(node->engines.wal).no_descriptors)
        return "cannot be written: this node has no file descriptor left";
    if (sk_wal_is_failing(node->engines.wal)) return "cannot be written: this node's disk refuses it";
    if (node->troubles.now & 1ull << SK_TROUBLE_disk_hanging)
        return "cannot be written: this node's disk does not answer";
    return NULL;
}

// The failure detector does not measure a round trip that is so long, so the cause cannot be known for certain.
static bool elections_keep_failing(const sk_node *node, const sk_status *status)
{
    if (status->role != SK_ROLE_CANDIDATE || status->recovering || node->gap.stores) return false;
    // Likelier causes: a disk that cannot store a vote, or a leader that only others reach.
    const sk_health *health = &node->health;
    for (const sk_member_health *one = health->list; one < health->list + health->count; one++) {
        bool is_linked = one == health->list || sk_peer_linked(&node->members, one->id);
        if (one->on_our_side && (one->vitals.disk_fails || !is_linked)) return false;
    }
    return node->env.now >= node->gap.began + 5 * node->env.config.timing.election_max &&
           sk_members_reach_majority(&node->members);
}

static const char *why_no_leader(const sk_node *node, const sk_space *space, const sk_status *status)
{
    for (size_t i = 0; i < node->members.peer_count; i++) {
        if (sk_voter_is_missed(&node->health, space, node->members.peers[i].id))
            return "only another node's disk has the latest writes, so the witness elects nobody else: bring that "
                   "one back, or see skein help recover";
    }
    if (status->unsure && sk_members_reach_majority(&node->members))
        return "after a power cut, the nodes wait up to 30 s for one that may have more readings";
    if (status->last && elections_keep_failing(node, status))
        return "no leader is elected although most nodes are linked: if their round trip is near the setting "
               "election-max or above, raise that on each";
    if (status->last || space->protocol->refuses.leader) return "no leader is known";
    const sk_seat *seat = sk_catalogue_seat(&node->spaces.cache.known, node->env.identity.node);
    if (seat && (seat->times || seat->mark != node->env.identity.mark))
        return "this node has a new data directory, and no node with the data leads: see what those say";
    return "it begins once all nodes of the cluster have been up together";
}

static const char *why_not_serving(const sk_node *node, const sk_space *space, const sk_status *status)
{
    if (sk_members_is_retired(&node->members)) return "this node is retired";
    if (sk_members_is_leaving(&node->members)) return "this node is leaving the cluster";
    if (status->role == SK_ROLE_WITNESS)
        return sk_voter_awaits_seat(&node->health, &node->spaces, node->env.identity.node)
                   ? "this witness replaces an earlier one, and votes once that one has been silent for 10 s"
                   : SK_PHRASE_WITNESS;
    const char *disk = why_disk(node, space);
    if (disk) return disk;
    if (status->why) return status->why;
    if (node->members.self->state == SK_STATE_JOINING && !sk_space_is_seated(space))
        return "this node is joining the cluster";
    if (!status->leader) return why_no_leader(node, space, status);
    if (!sk_space_is_seated(space))
        return "this node replaces an earlier data directory, and votes once that one has been silent for 10 s";
    if (status->leader != node->env.identity.node && !sk_peer_linked(&node->members, status->leader))
        return "the leader is out of reach";
    if (sk_voters_disks_prevent_commit(&node->health, space))
        return "cannot be written: too few voters have a disk that works";
    return sk_engine_is_behind(sk_engine_of(space), status) ? behind : NULL;
}

sk_space_facts sk_facts_of_space(const sk_node *node, size_t index, bool with_digest)
{
    SK_ASSERT(index < node->spaces.count);
    const sk_space *space = node->spaces.list[index];
    const sk_engine *engine = sk_engine_of(space);
    sk_keyspace_facts keys = space->kind->facts(space->machine);
    sk_space_facts facts = {.id = space->id,
                            .name = space->name,
                            .protocol = space->protocol,
                            .number = space->number,
                            .prefix = sk_buffer_slice(&space->prefix),
                            .status = space->protocol->status(space->replica),
                            .applied = space->applied,
                            .snapshot_position = engine->snapshot.position,
                            .clock_ms = space->clock.applied_ms,
                            .keys = keys.keys,
                            .bytes = keys.bytes,
                            .repeats = space->repeats,
                            .fetches = engine->fetched,
                            .snapshots_installed = engine->snapshots_installed,
                            .durability = engine->durability,
                            .durability_ms = engine->durability_ms,
                            .not_synced = engine->marks.count};
    facts.why_not = why_not_serving(node, space, &facts.status);
    facts.outsider = sk_byzantine_is_outsider(engine);
    facts.serving = !facts.why_not;
    facts.only_behind = facts.why_not == behind;
    bool local = space->read_mode == SK_READS_SESSION || space->read_mode == SK_READS_LOCAL;
    if (space->read_mode == SK_READS_SESSION) local = sk_pending_session_ready(&engine->pending);
    facts.readable = facts.serving || (local && !facts.status.remote && facts.status.role != SK_ROLE_WITNESS &&
                                       !sk_space_is_loading(space));
    if (with_digest && !sk_engine_of(space)->backlog.partial && !space->diverged) {
        facts.digest_position = space->applied;
        facts.digest = sk_space_digest(space);
    }
    return facts;
}
