#include "node/lead/elections.h"

#include <inttypes.h>

const char *sk_election_cause_name(enum sk_election_cause cause)
{
    static const char *const names[SK_ELECTION_CAUSES] = {"start", "link_lost", "timeout", "handover"};
    return names[cause];
}

static enum sk_election_cause find_cause(const sk_elections *elections, const sk_health *health, const sk_space *space,
                                         sk_node_id previous)
{
    if (!previous) return SK_ELECTION_START;
    const sk_vitals *vitals = sk_health_vitals(health, previous);
    if (vitals && vitals->successor == space->status.leader) return SK_ELECTION_HANDOVER;
    const sk_peer *peer = sk_members_peer(space->members, previous);
    if (peer && (!peer->linked || peer->down_at >= elections->led_at)) return SK_ELECTION_LINK_LOST;
    // A leader that loses its vote hands over without announcing it.
    return sk_members_is_voter(space->members, previous) ? SK_ELECTION_TIMEOUT : SK_ELECTION_HANDOVER;
}

void sk_elections_count(sk_elections *elections, const sk_health *health, const sk_space *space, sk_node_id previous)
{
    elections->last = find_cause(elections, health, space, previous);
    elections->counts[elections->last]++;
    sk_log(space->env->sink, space->id == SK_SPACE_DEFAULT ? SK_LOG_INFO : SK_LOG_DEBUG,
           "msg=\"new leader\" space=%s node=%u term=%" PRIu64 " cause=%s", space->name, space->status.leader,
           space->status.epoch, sk_election_cause_name(elections->last));
}
