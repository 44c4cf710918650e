#include "node/members/seats.h"

#include "node/catalogue/catalogue_machine.h"
#include "node/state.h"

// Whose seat the system space's log says it is; 0: nobody's, or it says nothing yet.
static sk_mark seat_of(const sk_node *node, sk_node_id id)
{
    const sk_space *system = node->spaces[SK_SPACE_SYSTEM];
    return system->protocol->peer_status(system->replica, id).seat;
}

// When the directory at that link may have the seat; SK_NEVER: it has it, or there is none to be had.
static sk_ns due(const sk_node *node, const sk_peer *peer)
{
    sk_mark seat = peer->linked ? seat_of(node, peer->id) : 0;
    return seat && seat != peer->mark ? peer->others_until + node->config.seat_timeout : SK_NEVER;
}

// The catalogue follows the log. True: it was told to.
static bool write_down(sk_node *node, sk_node_id id)
{
    sk_space *system = node->spaces[SK_SPACE_SYSTEM];
    const sk_seat *known = sk_catalogue_seat(sk_catalogue_machine_get(system->machine, NULL), id);
    sk_mark seat = seat_of(node, id);
    if (!seat || (known && known->mark == seat)) return false;
    sk_buffer what = {0};
    sk_catalogue_write_seat(&what, id, seat);
    sk_origin_submit_encoded(system, NULL, 0, 2, sk_buffer_slice(&what));
    sk_buffer_deinit(&what);
    return true;
}

sk_ns sk_seats_drive(sk_node *node)
{
    const sk_ns again = node->now + SK_S;
    sk_space *system = node->spaces[SK_SPACE_SYSTEM];
    sk_ns at = SK_NEVER;
    for (size_t i = 0; i < node->peer_count; i++) {
        const sk_peer *peer = &node->peers[i];
        sk_ns when = due(node, peer);
        if (when <= node->now) {
            sk_log(node->sink, SK_LOG_INFO,
                   "msg=\"its number is to be another directory's: the one before is silent\" peer=%u", peer->id);
            sk_space_step(system, (sk_event){.kind = SK_EVENT_SEAT, .seat = {.peer = peer->id, .mark = peer->mark}});
            when = again;
        }
        if (when < at) at = when;
    }
    if (system->status.committed != system->status.last) return again < at ? again : at; // a seat may still change back
    for (uint32_t i = 0; i < node->identity.founder_count; i++) {
        if (write_down(node, node->identity.founders[i].id) && again < at) at = again;
    }
    return at;
}

uint64_t sk_seats_life(const sk_space *space, sk_node_id id, uint64_t boot)
{
    return space->protocol->peer_status(space->replica, id).times * (SK_BOOT_MAX + 1) + boot;
}

uint64_t sk_seats_own_life(const sk_space *space)
{
    const sk_identity *identity = &space->node->identity;
    return sk_seats_life(space, identity->node, identity->boot);
}

bool sk_seats_may_send(const sk_space *space)
{
    return space->protocol->mergeable || !space->protocol->seats || space->node->identity.founder_count == 1 ||
           space->status.seated;
}

void sk_seats_tell(sk_space *space)
{
    const sk_catalogue *known = &space->node->roster.known;
    if (space->id == SK_SPACE_SYSTEM) return;
    for (size_t i = 0; i < known->seat_count; i++) {
        const sk_seat *seat = &known->seats[i];
        sk_space_step(space, (sk_event){.kind = SK_EVENT_SEAT,
                                        .seat = {.peer = seat->node, .mark = seat->mark, .times = seat->times}});
    }
}
