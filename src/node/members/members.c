#include "node/members/members.h"

#include <stdio.h>
#include "base/assert.h"
#include "protocol/quorum.h"

enum { PEER_BUFFER_KEPT = 256 * 1024 };

static void add_peer(sk_members *members, sk_node_id id)
{
    SK_ASSERT(members->peer_count < SK_NODES_MAX - 1);
    uint32_t used = 0, slot = 1;
    for (size_t i = 0; i < members->peer_count; i++) used |= 1u << members->peers[i].slot;
    while (used >> slot & 1) slot++;
    if (members->slot_end <= slot) members->slot_end = slot + 1;
    sk_peer *peer = &members->peers[members->peer_count++];
    *peer = (sk_peer){.id = id, .slot = slot};
    sk_send_queue_init(&peer->queue, members->env->config.send_chunk, members->env->config.timing.election_min / 3);
    peer->queue.packers = &members->packers;
    sk_unfinished_init(&peer->parts);
}

static void remove_peer(sk_members *members, sk_peer *peer)
{
    sk_send_queue_deinit(&peer->queue);
    sk_unfinished_clear(&peer->parts);
    const sk_peer *last = &members->peers[--members->peer_count];
    if (peer == last) return;
    *peer = *last;
    sk_list_moved(&peer->queue.streams, &last->queue.streams);
    sk_list_moved(&peer->queue.spare, &last->queue.spare);
    sk_list_moved(&peer->parts.unfinished, &last->parts.unfinished);
}

// A member gets another nonce when a machine joins in its place.
static void note_replaced(sk_members *members, const sk_member_table *table)
{
    for (sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        const sk_member_record *now = sk_member_table_find(table, peer->id);
        if (now && now->nonce != sk_member_table_find(&members->table, peer->id)->nonce) peer->displaced = peer->mark;
    }
}

static uint32_t still_voting_in(const sk_members *members, const sk_member_table *table)
{
    uint32_t bits = 0;
    for (uint32_t i = 0; i < table->count; i++) {
        const sk_member_record *was = sk_member_table_find(&members->table, table->list[i].id);
        if (was && table->list[i].state == SK_STATE_LEAVING)
            bits |= (uint32_t)(sk_member_is_voting(was) || sk_members_still_votes(members, was)) << i;
    }
    return bits;
}

static void set_table(sk_members *members, const sk_member_table *table)
{
    members->still_voting = still_voting_in(members, table);
    members->table = *table;
    members->list = members->table.list;
    members->count = table->count;
    members->self = sk_member_table_find(&members->table, members->env->identity.node);
    members->announced = false;
    SK_ASSERT(members->self);
    for (size_t i = members->peer_count; i-- > 0;) {
        if (!sk_member_table_find(table, members->peers[i].id)) remove_peer(members, &members->peers[i]);
    }
    for (const sk_member_record *member = members->list; member < members->list + members->count; member++) {
        if (member == members->self) continue;
        if (!sk_members_peer(members, member->id)) add_peer(members, member->id);
        sk_members_peer(members, member->id)->votes = sk_member_is_voting(member);
    }
}

bool sk_members_init(sk_members *members, sk_env *env)
{
    *members = (sk_members){.env = env, .slot_end = 1, .packers.env = env};
    env->level = SK_LEVEL_FIRST;
    members->pledge.level = env->identity.level ? env->identity.level : SK_LEVEL_FIRST;
    members->pledge.until = env->identity.level ? env->now + env->config.request_timeout : 0;
    members->pledge.look = true;
    sk_member_table table;
    if (!env->identity.joined_size) sk_member_table_of_founders(&table, &env->identity);
    else if (!sk_member_table_decode(&table, sk_slice_make(env->identity.joined, env->identity.joined_size)))
        return false;
    if (!sk_member_table_find(&table, env->identity.node)) return false;
    set_table(members, &table);
    return true;
}

void sk_members_deinit(sk_members *members)
{
    sk_buffer_deinit(&members->pledge.file.bytes);
    sk_packers_deinit(&members->packers);
    while (members->peer_count) remove_peer(members, &members->peers[members->peer_count - 1]);
}

static void log_changes(const sk_members *members, const sk_member_table *table)
{
    for (uint32_t i = 0; i < members->count; i++) {
        if (!sk_member_table_find(table, members->list[i].id))
            sk_log(members->env->sink, SK_LOG_INFO, "msg=\"member removed\" node=%u", members->list[i].id);
    }
    for (const sk_member_record *now = table->list; now < table->list + table->count; now++) {
        const sk_member_record *was = sk_member_table_find(&members->table, now->id);
        if (was && was->role == now->role && was->state == now->state && !strcmp(was->address, now->address)) continue;
        sk_log(members->env->sink, SK_LOG_INFO, "msg=\"member\" node=%u role=%s state=%s address=%s", now->id,
               sk_member_role_name(now->role), sk_member_state_name(now->state), now->address);
    }
}

static void send_table(sk_members *members, sk_node_id to)
{
    sk_buffer bytes = {0};
    sk_member_table_write(&members->table, &bytes);
    sk_peer_queue(members, to, SK_FRAME_MEMBERS, 0, sk_buffer_slice(&bytes), true);
    sk_buffer_deinit(&bytes);
}

void sk_members_take(sk_members *members, const sk_member_table *table)
{
    SK_ASSERT(table->version > members->table.version && !members->removed);
    if (!sk_member_table_find(table, members->env->identity.node)) {
        sk_log(members->env->sink, SK_LOG_WARN,
               "msg=\"this node has been removed from the cluster: to add it again, join with an empty directory\"");
        members->removed = true;
        return;
    }
    log_changes(members, table);
    note_replaced(members, table);
    set_table(members, table);
    for (size_t i = 0; i < members->peer_count; i++) send_table(members, members->peers[i].id);
}

// The table is the last frame on its link. If that is lost, it finds the table in our next hello.
static void announce_removed(sk_members *members, sk_node_id id)
{
    sk_node_host *host = members->env->host;
    sk_buffer table = {0}, frame = {0};
    sk_member_table_write(&members->table, &table);
    sk_frame_write(&frame, &(sk_frame){.kind = SK_FRAME_MEMBERS, .payload = sk_buffer_slice(&table)});
    host->ops->peer_send(host, id, sk_buffer_slice(&frame));
    host->ops->peer_removed(host, id);
    sk_buffer_deinit(&table);
    sk_buffer_deinit(&frame);
}

void sk_members_announce(sk_members *members)
{
    sk_node_host *host = members->env->host;
    if (members->announced || !host->ops->peer_added) return;
    members->announced = true;
    for (sk_node_id id = 1; id <= SK_NODE_ID_MAX; id++) {
        if (sk_member_table_is_removed(&members->table, id) && !(members->dropped[id / 8] >> id % 8 & 1))
            announce_removed(members, id);
    }
    memcpy(members->dropped, members->table.removed, sizeof members->dropped);
    for (const sk_member_record *member = members->list; member < members->list + members->count; member++) {
        if (member != members->self) host->ops->peer_added(host, member->id, member->address, member->seen);
    }
}

sk_peer *sk_members_peer(sk_members *members, sk_node_id id)
{
    for (size_t i = 0; i < members->peer_count; i++) {
        if (members->peers[i].id == id) return &members->peers[i];
    }
    return NULL;
}

uint32_t sk_members_majority(const sk_members *members)
{
    size_t voters = 0;
    for (uint32_t i = 0; i < members->count; i++) voters += sk_member_is_voting(&members->list[i]);
    return (uint32_t)sk_quorum_majority(voters ? voters : 1);
}

static bool wins_tie(const sk_members *members)
{
    size_t lower = 0, higher = 0;
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        lower += peer->votes && peer->id < members->self->id;
        higher += peer->votes && peer->id > members->self->id;
    }
    return members->env->config.tie_break && sk_member_is_voting(members->self) && !lower && higher == 1;
}

bool sk_members_reach_majority(const sk_members *members)
{
    uint32_t reached = sk_member_is_voting(members->self);
    for (size_t i = 0; i < members->peer_count; i++) reached += members->peers[i].linked && members->peers[i].votes;
    if (2 * reached > members->count) return true; // however many of the others vote
    if (reached >= sk_members_majority(members) || wins_tie(members)) return true;
    if (!members->still_voting) return false;
    size_t all = 0;
    for (const sk_member_record *member = members->list; member < members->list + members->count; member++) {
        bool still_votes = sk_members_still_votes(members, member);
        all += still_votes || sk_member_is_voting(member);
        reached += still_votes && (member == members->self || sk_peer_linked(members, member->id));
    }
    return sk_quorum_granted(reached, all);
}

sk_voter_count sk_members_count_voters(const sk_members *members, sk_node_id without, bool with_witnesses)
{
    sk_voter_count voters = {0};
    for (const sk_member_record *member = members->list; member < members->list + members->count; member++) {
        if (member->id == without || !sk_member_is_voting(member)) continue;
        if (member->role == SK_MEMBER_WITNESS && !with_witnesses) continue;
        voters.all++;
        voters.reachable += member->id == members->env->identity.node || sk_peer_linked(members, member->id);
    }
    voters.majority = sk_quorum_granted(voters.reachable, voters.all);
    return voters;
}

bool sk_members_is_voter(const sk_members *members, sk_node_id id)
{
    const sk_member_record *member = sk_member_table_find(&members->table, id);
    return member && sk_member_is_voting(member);
}

uint32_t sk_members_linked(const sk_members *members)
{
    uint32_t linked = 0;
    for (size_t i = 0; i < members->peer_count; i++) linked += members->peers[i].linked;
    return linked;
}

// ---- Links ----

void sk_peer_up(sk_members *members, sk_peer *peer, const sk_hello *hello)
{
    SK_ASSERT(!peer->linked);
    peer->linked = true;
    peer->why[0] = 0;
    peer->wall.sets = 0; // its next clock reading replaces the old ones
    peer->boot = hello->boot;
    peer->feature_level = hello->feature_level;
    peer->founded = hello->founding != 0;
    peer->pledged = 0;
    if (hello->mark != peer->mark) {
        peer->others_until = peer->mark ? peer->down_at : members->env->started;
        bool same_place = peer->place && peer->place == peer->place_coming;
        peer->displaced = same_place || peer->displaced == peer->mark ? peer->mark : 0;
    } else if (peer->displaced == peer->mark) {
        peer->displaced = 0; // it is alive after all
    }
    peer->place = peer->place_coming;
    peer->place_coming = 0;
    peer->mark = hello->mark;
    snprintf(peer->client_address, sizeof peer->client_address, "%s", hello->client_address);
    if (members->table.version) send_table(members, peer->id); // it may have changed since our hello
}

void sk_peer_down(sk_members *members, sk_peer *peer)
{
    SK_ASSERT(peer->linked);
    peer->linked = false;
    peer->down_at = members->env->now;
    sk_send_queue_clear(&peer->queue);
    sk_unfinished_clear(&peer->parts);
}

const char *sk_peer_why_plain(const sk_peer *peer)
{
    if (!peer->queue.packing.asked) return "";
    if (peer->feature_level < SK_LEVEL_3) return "runs an older program: upgrade it";
    return peer->queue.packing.answer == SK_COMPRESSION_NO ? "lacks the codec's library: its log names the package"
                                                           : "";
}

bool sk_peer_linked(const sk_members *members, sk_node_id id)
{
    for (size_t i = 0; i < members->peer_count; i++) {
        if (members->peers[i].id == id) return members->peers[i].linked;
    }
    return false;
}

// ---- Frames ----

bool sk_peer_flow_control(sk_members *members, sk_peer *peer, const sk_frame *frame)
{
    if (frame->kind == SK_FRAME_MARK) {
        sk_send_queue_add(&peer->queue, &(sk_frame){.kind = SK_FRAME_MARKED, .payload = frame->payload}, true);
        return true;
    }
    if (frame->kind != SK_FRAME_MARKED) return false;
    sk_reader reader = sk_reader_make(frame->payload);
    uint64_t mark = sk_read_varint(&reader);
    if (sk_reader_done(&reader)) sk_send_queue_marked(&peer->queue, members->env->now, mark);
    return true;
}

void sk_peer_queue(sk_members *members, sk_node_id to, enum sk_frame_kind kind, uint32_t space, sk_slice payload,
                   bool urgent)
{
    sk_peer *peer = sk_members_peer(members, to);
    if (!peer || !peer->linked) return;
    sk_send_queue_add(&peer->queue, &(sk_frame){.kind = kind, .space = space, .payload = payload}, urgent);
}

void sk_peers_hurry(sk_members *members)
{
    for (size_t i = 0; members->env->turning && i < members->peer_count; i++) {
        sk_peer *peer = &members->peers[i];
        sk_slice urgent = sk_buffer_slice(&peer->queue.urgent);
        if (!peer->linked || !urgent.size) continue;
        members->env->host->ops->peer_send(members->env->host, peer->id, urgent);
        sk_buffer_reset(&peer->queue.urgent, PEER_BUFFER_KEPT);
    }
}

void sk_peers_forget(sk_members *members, enum sk_frame_kind kind, uint32_t space)
{
    for (size_t i = 0; i < members->peer_count; i++) sk_send_queue_forget(&members->peers[i].queue, kind, space);
}

sk_ns sk_peer_arrived(const sk_members *members, sk_node_id id)
{
    for (size_t i = 0; i < members->peer_count; i++) {
        if (members->peers[i].id == id) return sk_send_queue_arrived(&members->peers[i].queue, members->env->now);
    }
    return members->env->now;
}

static void flush(sk_members *members, sk_peer *peer)
{
    sk_buffer *frames = &members->env->scratch;
    if (peer->queue.packing.broken) {
        members->env->host->ops->peer_cut(members->env->host, peer->id, "a compressed frame cannot be unpacked");
        return;
    }
    for (bool more = true; more;) {
        sk_buffer_reset(frames, PEER_BUFFER_KEPT);
        more = sk_send_queue_take(&peer->queue, members->env->now, frames);
        if (frames->size) members->env->host->ops->peer_send(members->env->host, peer->id, sk_buffer_slice(frames));
    }
    if (peer->queue.waiting <= members->env->config.peer_output_max) return;
    sk_send_queue_clear(&peer->queue);
    members->env->host->ops->peer_cut(members->env->host, peer->id, "more waits for it than peer-output-max");
}

void sk_peers_flush(sk_members *members)
{
    for (size_t i = 0; i < members->peer_count; i++) {
        sk_peer *peer = &members->peers[i];
        if (peer->linked) flush(members, peer);
    }
}

sk_ns sk_peers_deadline(const sk_members *members)
{
    sk_ns at = SK_NEVER;
    for (size_t i = 0; i < members->peer_count; i++) {
        sk_ns mark = sk_send_queue_deadline(&members->peers[i].queue);
        if (mark < at) at = mark;
    }
    return at;
}
