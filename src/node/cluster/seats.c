// Decides which data directory holds each node id's seat (protocol.h), and passes that on to all spaces.
//
//     a new directory links, and the    the system space's log     the catalogue     other spaces' logs follow;
//     old one has been silent 10 s   -> gives it the seat       -> records it     -> mergeable replicas begin a new life
//
// At the old one's own address, or with a token that replaces it, 1 s is enough. Only the system space's leader does
// this. It stores nothing: the next step follows from the links, the log and the catalogue.
#include "node/cluster/cluster.h"

#include "base/hash.h"
#include "node/catalogue/catalogue_machine.h"

sk_mark sk_seats_holder(const sk_cluster *cluster, sk_node_id id)
{
    const sk_space *system = cluster->spaces->list[SK_SPACE_SYSTEM];
    return system->protocol->peer_status(system->replica, id).seat;
}

// When the linked directory may take over the seat; SK_NEVER: it holds it, or the seat is vacant. The wait protects a
// holder that is only restarting from a machine that was given its number by mistake. Safety does not depend on it.
static sk_ns due(const sk_cluster *cluster, const sk_peer *peer)
{
    sk_mark seat = peer->linked ? sk_seats_holder(cluster, peer->id) : 0;
    if (!seat || seat == peer->mark) return SK_NEVER;
    return peer->others_until + cluster->env->config.seat_timeout / (seat == peer->displaced ? 10 : 1);
}

// Proposes the log's seat holder to the catalogue. False: the catalogue already has it.
static bool write_down(sk_cluster *cluster, sk_node_id id)
{
    sk_space *system = cluster->spaces->list[SK_SPACE_SYSTEM];
    const sk_seat *known = sk_catalogue_seat(sk_catalogue_machine_get(system->machine, NULL), id);
    sk_mark seat = sk_seats_holder(cluster, id);
    if (!seat || (known && known->mark == seat)) return false;
    sk_buffer what = {0};
    sk_catalogue_write_seat(&what, id, seat);
    sk_engine_submit_encoded(sk_engine_of(system), NULL, 0, 2, sk_buffer_slice(&what));
    sk_buffer_deinit(&what);
    return true;
}

// Transactions across spaces may keep the log busy for ever, so wait for a position, not for an idle log.
static bool seats_are_committed(sk_cluster *cluster)
{
    const sk_space *system = cluster->spaces->list[SK_SPACE_SYSTEM];
    sk_status status = system->protocol->status(system->replica);
    uint64_t hash = status.epoch;
    for (uint32_t i = 0; i < cluster->members->count; i++)
        hash = sk_hash_mix(hash, sk_seats_holder(cluster, cluster->members->list[i].id));
    if (hash != cluster->seats_hash) cluster->seats_position = status.last;
    cluster->seats_hash = hash;
    return status.committed >= cluster->seats_position;
}

sk_ns sk_seats_drive(sk_cluster *cluster)
{
    const sk_ns again = cluster->env->now + SK_S;
    sk_space *system = cluster->spaces->list[SK_SPACE_SYSTEM];
    sk_ns at = SK_NEVER;
    for (size_t i = 0; i < cluster->members->peer_count; i++) {
        const sk_peer *peer = &cluster->members->peers[i];
        sk_ns when = due(cluster, peer);
        if (when <= cluster->env->now) {
            sk_log(cluster->env->sink, SK_LOG_INFO,
                   "msg=\"moving the peer's vote to its new data directory: the old one is silent\" peer=%u", peer->id);
            sk_engine_step(sk_engine_of(system),
                           (sk_event){.kind = SK_EVENT_SEAT, .seat = {.peer = peer->id, .mark = peer->mark}});
            when = again;
        }
        if (when < at) at = when;
    }
    // An uncommitted seat may still change back. The founders' seats do not wait for an idle log, though: a space that
    // is created without them needs every founder to begin.
    bool first = !sk_catalogue_machine_get(system->machine, NULL)->seat_count;
    if (!first && !seats_are_committed(cluster)) return again < at ? again : at;
    for (uint32_t i = 0; i < cluster->members->count; i++) {
        if (write_down(cluster, cluster->members->list[i].id) && again < at) at = again;
    }
    return at;
}
