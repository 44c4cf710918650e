// How long a silent leader is waited for: learnt from what was measured, and cut short by doubt.
//
//   patience   eight round trips, four times the lateness of promised messages, or an election's own time (a round trip and two
//              disks, twice), whichever is longest; within [election_min, election_max / 2]. A timeout is drawn between once
//              and twice that
//   the disk   a leader whose own disk hangs goes on with the others' (R31), until its memory is full of what it may not forget. So it gives up
//              its office when a majority has on disk what its own has not taken for longer than any stall that it has shown
//   doubt      something asked of the leader (a read, a forwarded request) has seen no word from it for some round trips: all are told.
//              A live leader answers at once; the others ask it themselves, so that whoever it can reach stays loyal (R13).
//              Silence counts from there: an idle leader's long promise holds nobody who has work for it
#include "base/assert.h"
#include "protocol/raft/raft.h"

static const sk_ns SUSPECT_AFTER_MIN = 20 * SK_MS; // a live leader may be busy for so long
static const uint64_t TRIP_US_MAX = 60 * 1000 * 1000;

// ---- Measuring ----

// Up at once, down by a part. Nothing above election_max changes what follows from it, and it would take long to
// forget.
static void learn(const sk_raft_replica *raft, sk_ns *value, sk_ns sample, sk_ns part)
{
    sample = sk_raft_earlier(sample, raft->timing.election_max);
    *value = sample >= *value ? sample : *value - (*value - sample) / part;
}

void sk_raft_measure_message(sk_raft_replica *raft, sk_ns promise)
{
    if (raft->message_due && raft->now > raft->message_due + raft->lateness)
        learn(raft, &raft->lateness, raft->now - raft->message_due, 1);
    raft->leader_heard_at = raft->now;
    raft->message_due = raft->now + promise;
    raft->suspected = false;
}

void sk_raft_measure_heartbeat(sk_raft_replica *raft, sk_raft_peer *leader, uint64_t trip_us)
{
    learn(raft, &raft->lateness, 0, 16); // what was late has just been learnt
    if (trip_us) leader->round_trip = sk_raft_earlier(trip_us, TRIP_US_MAX) * SK_US;
}

void sk_raft_measure_record(sk_raft_replica *raft)
{
    if (raft->disk_record) return;
    raft->disk_record = raft->record_last;
    raft->disk_since = raft->now;
}

void sk_raft_measure_durable(sk_raft_replica *raft)
{
    if (!raft->disk_record || raft->record_durable < raft->disk_record) return;
    raft->disk_record = 0;
    learn(raft, &raft->disk, raft->now - raft->disk_since, 8);
}

// Longer than any stall that it has shown: no election for a disk that is only slow (R31).
static sk_ns disk_timeout(const sk_raft_replica *raft)
{
    return sk_raft_later(4 * raft->timing.election_max, 6 * raft->disk);
}

bool sk_raft_disk_hangs(const sk_raft_replica *raft)
{
    return raft->disk_record &&
           raft->now >= raft->disk_since + sk_raft_later(raft->timing.election_max, 2 * raft->disk);
}

sk_ns sk_raft_disk_given_up_at(const sk_raft_replica *raft)
{
    bool others_have_more = raft->commit > raft->log.durable;
    return raft->disk_record && others_have_more ? raft->disk_since + disk_timeout(raft) : SK_NEVER;
}

// ---- Patience ----

// To the leader; or, leading or without one, to the farthest peer that is there.
static sk_ns round_trip(const sk_raft_replica *raft)
{
    sk_ns trip = 0;
    bool follows = raft->leader && raft->leader != raft->self;
    for (size_t i = 0; i < raft->peer_count; i++) {
        const sk_raft_peer *peer = &raft->peers[i];
        if (follows ? peer->id == raft->leader : !peer->down) trip = sk_raft_later(trip, peer->round_trip);
    }
    return trip;
}

sk_ns sk_raft_election_timeout(const sk_raft_replica *raft)
{
    sk_ns trip = round_trip(raft);
    sk_ns election = 2 * (trip + 2 * raft->disk);
    sk_ns learnt = sk_raft_later(election, sk_raft_later(8 * trip, 4 * raft->lateness));
    learnt = sk_raft_earlier(learnt, raft->timing.election_max / 2);
    return sk_raft_later(learnt, raft->timing.election_min);
}

sk_ns sk_raft_election_timeout_max(const sk_raft_replica *raft)
{
    return sk_raft_earlier(2 * sk_raft_election_timeout(raft), raft->timing.election_max);
}

sk_ns sk_raft_election_timeout_random(sk_raft_replica *raft)
{
    return sk_prng_between(&raft->prng, sk_raft_election_timeout(raft), sk_raft_election_timeout_max(raft));
}

// ---- Doubt ----

static sk_ns suspect_after(const sk_raft_replica *raft)
{
    sk_ns after = sk_raft_later(SUSPECT_AFTER_MIN, 4 * round_trip(raft));
    return sk_raft_earlier(after, raft->timing.heartbeat_active);
}

// The deadline stays where it is while answers come: one look a while, not a timer set anew for every request.
void sk_raft_await_leader(sk_raft_replica *raft)
{
    if (raft->role != SK_RAFT_FOLLOWER || !raft->leader || raft->suspected) return;
    bool armed = raft->suspect_at != SK_NEVER;
    if (!armed || raft->leader_heard_at > raft->asked_at) raft->asked_at = raft->now;
    if (!armed) raft->suspect_at = raft->now + suspect_after(raft);
}

static void send_suspect(sk_raft_replica *raft, sk_node_id to)
{
    sk_raft_message suspicion = {.kind = SK_RAFT_SUSPECT, .term = raft->term};
    sk_raft_send_unsaved(raft, to, &suspicion);
}

static void suspect(sk_raft_replica *raft)
{
    raft->suspected = true;
    raft->suspect_at = SK_NEVER;
    raft->sticky_until = sk_raft_earlier(raft->sticky_until, raft->now + sk_raft_election_timeout(raft));
    raft->election_at = sk_raft_earlier(raft->election_at, raft->now + sk_raft_election_timeout_random(raft));
}

void sk_raft_suspect_tick(sk_raft_replica *raft)
{
    if (raft->now < raft->suspect_at) return;
    SK_ASSERT(raft->role == SK_RAFT_FOLLOWER && raft->leader && !raft->suspected);
    raft->suspect_at = SK_NEVER;
    if (raft->leader_heard_at > raft->asked_at) return;
    sk_ns due = raft->asked_at + suspect_after(raft);
    if (raft->now < due) { // asked again since it last spoke
        raft->suspect_at = due;
        return;
    }
    suspect(raft);
    for (size_t i = 0; i < raft->peer_count; i++) {
        if (i != raft->self_slot) send_suspect(raft, raft->peers[i].id);
    }
}

void sk_raft_on_suspect(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message)
{
    SK_ASSERT(message->term == raft->term);
    if (raft->role == SK_RAFT_LEADER) {
        sk_raft_heartbeat_to(raft, from);
        return;
    }
    if (raft->role != SK_RAFT_FOLLOWER || !raft->leader || raft->leader == from->id || raft->suspected) {
        sk_raft_ignore(raft, SK_RAFT_IGNORE_wrong_role);
        return;
    }
    suspect(raft);
    send_suspect(raft, raft->leader);
}
