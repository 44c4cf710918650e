// Moves members through the states of members/table.h. Nothing is remembered: each step follows from the table and the
// spaces' configurations, and is checked again when it is applied.
//
//     the system space's leader   READY     every space has given a joining member its role
//                                 GONE      no space counts a leaving member's vote, and it holds nothing alone
//     every node, for itself      DRAINED   it is leaving, has answered its clients, and peers have its writes
//                                 PROMOTE   it is leaving, and no other voter with data is left in reach
//                                 ADDRESS, REST, WAKE, WITNESS
#include "node/cluster/cluster.h"

#include "node/catalogue/catalogue_machine.h"
#include "node/members/wall.h"

static const sk_ns repeat_pause = 1 * SK_S;   // before the same step is proposed again
static const sk_ns successor_wait = 5 * SK_S; // links come up one by one after a start

void sk_cluster_change_members(sk_cluster *cluster, sk_client *client, uint64_t slot, sk_member_change change)
{
    sk_space *system = cluster->spaces->list[SK_SPACE_SYSTEM];
    change.now_ms = sk_wall_look(cluster->members).now_ms;
    change.founding = system->status.founding;
    change.cluster = cluster->env->identity.cluster;
    sk_buffer request = {0};
    sk_catalogue_write_member(&request, &change, &cluster->members->table);
    sk_engine_submit_encoded(sk_engine_of(system), client, slot, 2, sk_buffer_slice(&request));
    sk_buffer_deinit(&request);
}

// A space without first seats needs the vote of every member to begin. A joiner that never came would block it, and
// could not be removed either. So the first change waits until no such space is left, or can still be created.
static bool is_founded(const sk_cluster *cluster)
{
    const sk_catalogue *known = &cluster->spaces->cache.known;
    for (size_t i = 0; i < known->count; i++) {
        const sk_space_record *record = &known->records[i];
        if (record->first_count == cluster->members->count || record->phase == SK_PHASE_UNHEARD) continue;
        const sk_space *space = sk_spaces_find(cluster->spaces, record->id);
        if (!space) return false;
        if (space->protocol->mergeable || space->protocol->primary_backup) continue;
        if (space->protocol->byzantine) continue; // it has no seats
        if (cluster->env->identity.witness ? !space->status.leader : !space->applied) return false;
    }
    return sk_catalogue_by_id(known, SK_SPACE_DEFAULT) && known->seat_count == cluster->members->count;
}

const char *sk_cluster_members_frozen(const sk_cluster *cluster)
{
    if (!cluster->members->table.version && !is_founded(cluster))
        return "CLUSTERDOWN the cluster is still starting: certainly not applied, try again";
    if (sk_proposals_full(&sk_engine_of(cluster->spaces->list[SK_SPACE_SYSTEM])->pending.proposals))
        return "CLUSTERDOWN too many requests wait for the system space: certainly not applied, try again";
    return NULL;
}

bool sk_cluster_has_mergeable(const sk_cluster *cluster)
{
    for (size_t i = 0; i < cluster->spaces->count; i++) {
        if (cluster->spaces->list[i]->protocol->mergeable) return true;
    }
    return false;
}

// The cache may be ahead of the applied state after a start, and behind it after damage.
const sk_member_table *sk_cluster_member_table(const sk_cluster *cluster)
{
    const sk_catalogue *applied = sk_catalogue_machine_get(cluster->spaces->list[SK_SPACE_SYSTEM]->machine, NULL);
    const sk_catalogue *known = &cluster->spaces->cache.known;
    return applied->members.version > known->members.version ? &applied->members : &known->members;
}

// ---- The leader's steps ----

// Has the space committed the member's wanted role?
static bool has_followed(const sk_space *space, const sk_member_record *member)
{
    if (!space) return false; // not open yet
    if (space->protocol->primary_backup)
        return member->state != SK_STATE_LEAVING || space->protocol->peer_status(space->replica, member->id).remote;
    if (!space->protocol->configuration) return true;
    sk_configuration configuration;
    space->protocol->configuration(space->replica, &configuration);
    if (configuration.version < member->since || configuration.joint) return false;
    enum sk_member_role role = SK_MEMBER_LEAVING;
    for (size_t i = 0; i < configuration.count; i++) {
        if (configuration.list[i].id == member->id) role = configuration.list[i].role;
    }
    if (member->state == SK_STATE_LEAVING) return role == SK_MEMBER_LEARNER || role == SK_MEMBER_LEAVING;
    // In the system space a witness is an ordinary voter.
    return role == member->role || (sk_member_votes(role) && sk_member_votes(member->role));
}

static bool all_have_followed(const sk_cluster *cluster, const sk_catalogue *catalogue, const sk_member_record *member)
{
    for (size_t i = 0; i < catalogue->count; i++) {
        const sk_space_record *record = &catalogue->records[i];
        if (record->phase != SK_PHASE_UNHEARD && !has_followed(sk_spaces_find(cluster->spaces, record->id), member))
            return false;
    }
    return has_followed(cluster->spaces->list[SK_SPACE_SYSTEM], member) &&
           has_followed(cluster->spaces->list[SK_SPACE_DEFAULT], member);
}

static bool is_reachable(const sk_cluster *cluster, sk_node_id id)
{
    return id == cluster->env->identity.node || sk_peer_linked(cluster->members, id);
}

// Only mergeable spaces have writes that a single node holds.
static bool may_go(const sk_cluster *cluster, const sk_member_record *member)
{
    return member->released || (!is_reachable(cluster, member->id) && !sk_cluster_has_mergeable(cluster));
}

bool sk_membership_drive(sk_cluster *cluster, const sk_catalogue *catalogue)
{
    const sk_member_table *table = &catalogue->members;
    bool waiting = false;
    for (const sk_member_record *member = table->list; member < table->list + table->count; member++) {
        bool joining = member->state == SK_STATE_JOINING;
        if (!joining && member->state != SK_STATE_LEAVING) continue;
        waiting = true;
        if (joining ? !sk_catalogue_seat(catalogue, member->id) : !may_go(cluster, member)) continue;
        if (!all_have_followed(cluster, catalogue, member) || sk_cluster_members_frozen(cluster)) continue;
        sk_cluster_change_members(
            cluster, NULL, 0,
            (sk_member_change){.verb = joining ? SK_CHANGE_READY : SK_CHANGE_GONE,
                               .node = member->id,
                               .flag = member->replaces && is_reachable(cluster, member->replaces),
                               .since = member->since});
        break;
    }
    return waiting;
}

// ---- This node's own steps ----

// Every linked member that stays must have our writes, and there must be one.
static bool is_handed_over(const sk_cluster *cluster, const sk_space *space)
{
    const sk_members *members = cluster->members;
    bool any = false;
    for (const sk_member_record *member = members->list; member < members->list + members->count; member++) {
        if (member->state == SK_STATE_LEAVING || member->role == SK_MEMBER_WITNESS) continue;
        if (!sk_peer_linked(members, member->id)) continue;
        if (!space->protocol->peer_status(space->replica, member->id).has_ours) return false;
        any = true;
    }
    return any;
}

static bool is_drained(const sk_cluster *cluster, const sk_member_record *self)
{
    const sk_catalogue_cache *cache = &cluster->spaces->cache;
    // Otherwise we would take writes again after a restart.
    if (cache->known.members.version < self->since || !sk_catalogue_cache_current(cache)) return false;
    for (size_t i = SK_SPACE_DEFAULT; i < cluster->spaces->count; i++) {
        const sk_space *space = cluster->spaces->list[i];
        if (!sk_pending_is_empty(&sk_engine_of(space)->pending)) return false;
        if (space->protocol->mergeable && !is_handed_over(cluster, space)) return false;
    }
    return sk_list_empty(&cluster->parking->parked);
}

static uint32_t other_voters(const sk_members *members)
{
    uint32_t count = 0;
    for (const sk_member_record *member = members->list; member < members->list + members->count; member++)
        count += member != members->self && member->role == SK_MEMBER_VOTER && sk_member_is_voting(member);
    return count;
}

// Beside a witness, the log could go on with this node's vote for ever, while no node would serve.
static bool lacks_successor(const sk_members *members)
{
    if (members->self->role != SK_MEMBER_VOTER || !sk_members_still_votes(members, members->self)) return false;
    return !sk_members_count_voters(members, 0, false).reachable;
}

// 0: none.
static enum sk_member_verb own_step(const sk_cluster *cluster, const sk_member_record *self)
{
    const char *address = cluster->env->config.peer_address;
    if (cluster->env->now >= cluster->had_successor_at + successor_wait) return SK_CHANGE_PROMOTE;
    if (self->state == SK_STATE_LEAVING) return !self->released && is_drained(cluster, self) ? SK_CHANGE_DRAINED : 0;
    if (cluster->env->identity.witness && self->role == SK_MEMBER_VOTER) return SK_CHANGE_WITNESS;
    if (self->state == SK_STATE_RESTING && !cluster->resting) return SK_CHANGE_WAKE;
    if (cluster->resting && self->role == SK_MEMBER_VOTER && sk_member_is_voting(self) &&
        other_voters(cluster->members) >= cluster->voters_min)
        return SK_CHANGE_REST;
    bool alone = !cluster->members->peer_count && !cluster->members->table.version;
    return *address && !alone && strcmp(address, self->address) != 0 ? SK_CHANGE_ADDRESS : 0;
}

// Proposed once per link, so that nodes which see a peer at different addresses do not overwrite each other for ever.
static void record_seen(sk_cluster *cluster)
{
    sk_members *members = cluster->members;
    for (sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        if (!*peer->seen || sk_cluster_members_frozen(cluster)) continue;
        const sk_member_record *member = sk_member_table_find(&members->table, peer->id);
        sk_member_change change = {.verb = SK_CHANGE_SEEN, .node = peer->id};
        memcpy(change.address, peer->seen, sizeof change.address);
        if (strcmp(peer->seen, member->address) != 0 && strcmp(peer->seen, member->seen) != 0)
            sk_cluster_change_members(cluster, NULL, 0, change);
        peer->seen[0] = 0;
    }
}

static bool is_catching_up(const sk_spaces *spaces, sk_node_id id)
{
    for (size_t i = 0; i < spaces->count; i++) {
        const sk_space *space = spaces->list[i];
        if (space->closing || !space->protocol->configuration || space->protocol->primary_backup) continue;
        if (i <= SK_SPACE_DEFAULT && !space->status.leader) return true; // this node has only just started
        if (space->protocol->peer_status(space->replica, id).catching_up) return true;
    }
    return false;
}

static void release_votes(sk_cluster *cluster)
{
    sk_members *members = cluster->members;
    bool any_waits = false, any_released = false;
    for (const sk_member_record *member = members->list; member < members->list + members->count; member++) {
        if (!sk_engine_vote_waits(members, member)) continue;
        any_waits = true;
        if (is_catching_up(cluster->spaces, member->id)) continue;
        sk_members_peer(members, member->id)->caught_up = member->since;
        any_released = true;
    }
    if (any_waits && !any_released) return;
    cluster->engines->votes_wait = false;
    for (size_t i = 0; i < cluster->spaces->count; i++) sk_engine_tell_members(sk_engine_of(cluster->spaces->list[i]));
}

// A voter can die just as another begins to leave. The log then goes on with the old voters, and so must the site.
static void note_leaving_voters(sk_cluster *cluster, const sk_space *system)
{
    sk_members *members = cluster->members;
    members->still_voting = 0;
    for (uint32_t i = 0; i < members->count; i++) {
        const sk_member_record *member = &members->list[i];
        if (member->state == SK_STATE_LEAVING && system->protocol->peer_status(system->replica, member->id).votes)
            members->still_voting |= 1u << i;
    }
}

void sk_membership_turn(sk_cluster *cluster)
{
    const sk_space *system = cluster->spaces->list[SK_SPACE_SYSTEM];
    const sk_member_record *self = cluster->members->self;
    note_leaving_voters(cluster, system);
    if (!system->status.leader || !lacks_successor(cluster->members)) cluster->had_successor_at = cluster->env->now;
    if (cluster->own_step_at <= cluster->env->now) cluster->own_step_at = SK_NEVER;
    if (!system->status.leader || !sk_space_is_seated(system) || cluster->members->removed || cluster->env->stopping)
        return;
    if (cluster->engines->votes_wait) release_votes(cluster);
    record_seen(cluster);
    enum sk_member_verb verb = own_step(cluster, self);
    if (!verb || (verb == cluster->own_step && cluster->own_step_at != SK_NEVER)) return;
    if (sk_cluster_members_frozen(cluster)) return;
    cluster->own_step = verb;
    cluster->own_step_at = cluster->env->now + repeat_pause;
    sk_member_change change = {.verb = verb, .node = self->id, .since = self->since, .number = cluster->voters_min};
    memcpy(change.address, cluster->env->config.peer_address, sizeof change.address);
    sk_cluster_change_members(cluster, NULL, 0, change);
}

void sk_cluster_rest(sk_cluster *cluster, bool resting, uint32_t voters_min)
{
    if (resting != cluster->resting) cluster->own_step_at = cluster->env->now;
    cluster->resting = resting;
    cluster->voters_min = voters_min ? voters_min : 1;
}
