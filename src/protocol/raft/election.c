// Elections: pre-vote, vote and leader stickiness (paper 5.2, 5.4.1; thesis 4.2.3, 9.6).
#include "base/assert.h"
#include "protocol/quorum.h"
#include "protocol/raft/raft.h"

enum { PASSES_MAX = 3 };   // election timeouts that a reluctant node leaves to the others
enum { FAILED_TERMS = 2 }; // without a leader, after which slow disks are a likelier cause than split votes

static void forget_grants(sk_raft_replica *raft)
{
    for (size_t i = 0; i < raft->peer_count; i++) raft->peers[i].granted = false;
}

void sk_raft_set_role(sk_raft_replica *raft, enum sk_raft_role role)
{
    static const uint8_t moves[SK_RAFT_ROLE_COUNT] = {
        [SK_RAFT_FOLLOWER] = 1 << SK_RAFT_FOLLOWER | 1 << SK_RAFT_PRECANDIDATE | 1 << SK_RAFT_HALTED,
        [SK_RAFT_PRECANDIDATE] =
            1 << SK_RAFT_FOLLOWER | 1 << SK_RAFT_PRECANDIDATE | 1 << SK_RAFT_CANDIDATE | 1 << SK_RAFT_HALTED,
        [SK_RAFT_CANDIDATE] =
            1 << SK_RAFT_FOLLOWER | 1 << SK_RAFT_PRECANDIDATE | 1 << SK_RAFT_LEADER | 1 << SK_RAFT_HALTED,
        [SK_RAFT_LEADER] = 1 << SK_RAFT_FOLLOWER | 1 << SK_RAFT_HALTED,
        [SK_RAFT_HALTED] = 0,
    };
    SK_ASSERT(moves[raft->role] >> role & 1);
    raft->role = role;
}

bool sk_raft_sticky(const sk_raft_replica *raft, sk_node_id candidate)
{
    if (raft->role == SK_RAFT_LEADER) return true; // check-quorum bounds it
    if (sk_raft_lease_forbids_vote(raft, candidate)) return true;
    return raft->leader && raft->leader != candidate && raft->now < raft->sticky_until;
}

void sk_raft_become_follower(sk_raft_replica *raft, uint64_t term, sk_node_id leader)
{
    SK_ASSERT(term >= raft->term);
    bool led = raft->role == SK_RAFT_LEADER;
    bool changed = term > raft->term || leader != raft->leader;
    sk_raft_set_role(raft, SK_RAFT_FOLLOWER);
    raft->leader = leader;
    forget_grants(raft);
    if (term > raft->term) { // a vote is forgotten only with its term (R02)
        raft->term = term;
        raft->vote = 0;
        raft->vote_mark = 0;
        raft->founded_by_us = false;
        raft->verified = raft->stable;
        sk_raft_state_changed(raft);
    }
    if (changed) {
        raft->sticky_until = raft->message_due = 0;
        raft->suspect_at = SK_NEVER;
        raft->suspected = false;
        raft->announced = 0;
        sk_raft_reads_abandon(raft);
    }
    if (led) {
        sk_raft_submits_abandon(raft);
        raft->heartbeat_at = raft->quorum_until = SK_NEVER;
        raft->transfer = (sk_raft_transfer){0};
        sk_raft_memory_resign(raft);
        raft->resting = 0;
        raft->batch_end = 0;
    }
    if (led || raft->election_at == SK_NEVER) raft->election_at = raft->now + sk_raft_election_timeout_random(raft);
}

// Our log may be the longest, so we wait until even reluctant nodes have stood. Then we try again, in case the error
// was temporary. We keep the entry and our vote: an earlier leader may have committed it.
void sk_raft_give_way(sk_raft_replica *raft)
{
    SK_ASSERT(raft->role == SK_RAFT_LEADER);
    sk_raft_become_follower(raft, raft->term, 0);
    raft->unreadable = true;
    raft->election_at = raft->now + raft->timing.heartbeat_idle + (PASSES_MAX + 2) * raft->timing.election_max;
}

void sk_raft_leader_heard(sk_raft_replica *raft, sk_node_id leader, uint64_t promise_ms)
{
    SK_ASSERT(raft->role != SK_RAFT_LEADER && (!raft->leader || raft->leader == leader));
    if (raft->role != SK_RAFT_FOLLOWER || raft->leader != leader) {
        sk_raft_become_follower(raft, raft->term, leader);
    }
    raft->passes = raft->wary_attempts = 0;
    raft->unreadable = raft->witness_refuses = false;
    // Cap the promise by our own idle interval.
    uint64_t bound_ms = 2 * raft->timing.heartbeat_idle / SK_MS + 1;
    sk_ns promise = (promise_ms < bound_ms ? promise_ms : bound_ms) * SK_MS;
    sk_raft_measure_message(raft, promise);
    raft->sticky_until = raft->now + promise + sk_raft_election_timeout(raft);
    raft->election_at = raft->now + promise + sk_raft_election_timeout_random(raft);
}

void sk_raft_leader_link_down(sk_raft_replica *raft)
{
    raft->sticky_until = raft->now;
    // Campaign soon, with jitter.
    sk_ns soon = raft->now + sk_prng_between(&raft->prng, 1, raft->timing.election_min / 4 + 1);
    raft->election_at = sk_raft_earlier(raft->election_at, soon);
}

// ---- Campaigns ----

static void become_leader(sk_raft_replica *raft)
{
    SK_ASSERT(raft->record_durable >= raft->state_record && raft->vote == raft->self);
    SK_ASSERT(!raft->recovering || sk_raft_founding(raft));
    sk_raft_set_role(raft, SK_RAFT_LEADER);
    SK_ASSERT(raft->suspect_at == SK_NEVER);
    raft->leader = raft->self;
    raft->memory.owes_gap = sk_raft_lacks_sure_voter(raft);
    raft->memory.unsure &= raft->memory.owes_gap;
    forget_grants(raft);
    raft->election_at = SK_NEVER;
    sk_raft_reads_abandon(raft);
    for (size_t i = 0; i < raft->peer_count; i++) {
        sk_raft_peer *peer = &raft->peers[i];
        peer->matched = peer->received = peer->round = 0;
        peer->boot = peer->acknowledged = peer->heal_index = 0;
        peer->recovering = peer->lost = false;
        peer->fetching = 0;
        peer->blocked_until = peer->needs = 0;
        peer->snapshot_failures = 0;
        peer->retries = 0;
        peer->answered = raft->now;
        peer->lease_from = 0;
        peer->goal = peer->awaited = peer->told = peer->asked = peer->heartbeat_due = 0;
        peer->took = SK_NEVER;
        peer->outvoted = peer->unsure = false;
        peer->held = 0;
        sk_raft_peer_restart(raft, peer, raft->log.last + 1);
    }
    raft->round = raft->seating_round = 0;
    raft->passes = raft->wary_attempts = 0;
    raft->unreadable = raft->witness_refuses = false;
    sk_raft_term_begin(raft);
    sk_raft_heartbeat_begin(raft);
}

static void count_grants(sk_raft_replica *raft);

static void count_grant(sk_raft_peer *from, uint8_t flags, bool unsure)
{
    from->granted = true; // a flag, so a duplicate counts once (R03)
    from->whole = !(flags & SK_RAFT_RECOVERING);
    from->witness = flags & SK_RAFT_WITNESS;
    from->unsure = unsure;
}

// Founding also needs the consent of every wanted member: our log may end before they were added.
static bool is_asked(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    return peer->seat.votes || (peer->wanted.id && sk_raft_founding(raft));
}

// Nobody can be elected before all founders are linked, so there is no leader to wait for. Only one node hurries,
// because a founding fails with any split vote.
void sk_raft_election_link_up(sk_raft_replica *raft)
{
    if (!raft->first_choice || raft->term || !sk_raft_founding(raft)) return;
    for (const sk_raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++) {
        if (!sk_raft_is_self(raft, peer) && is_asked(raft, peer) && !peer->linked) return;
    }
    raft->election_at = raft->now;
}

static void ask_voters(sk_raft_replica *raft, sk_raft_message *ask, uint64_t after)
{
    sk_raft_witness_ask(raft, ask);
    for (const sk_raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++) {
        if (!sk_raft_is_self(raft, peer) && is_asked(raft, peer))
            sk_raft_send(raft, peer->id, ask, after, SK_SEND_URGENT);
    }
}

static void campaign(sk_raft_replica *raft, uint8_t flags)
{
    sk_raft_set_role(raft, SK_RAFT_CANDIDATE);
    raft->term++;
    raft->vote = raft->self;
    raft->vote_mark = raft->mark;
    raft->founded_by_us = false;
    raft->verified = raft->stable;
    forget_grants(raft);
    sk_raft_state_changed(raft);
    sk_raft_state_write(raft);
    raft->election_at = raft->now + sk_raft_election_timeout_random(raft);
    sk_raft_message ask = {.kind = SK_RAFT_VOTE,
                           .flags = sk_raft_founding(raft) ? SK_RAFT_EVERYBODY : flags,
                           .term = raft->term,
                           .last_index = raft->log.last,
                           .last_term = sk_raft_log_last_term(&raft->log)};
    // Held until our own vote is durable: elected by others' votes alone, we could be elected twice
    // (docs/internals/raft.md, C1).
    ask_voters(raft, &ask, raft->state_record);
}

static void precampaign(sk_raft_replica *raft)
{
    if (raft->role != SK_RAFT_PRECANDIDATE) sk_raft_set_role(raft, SK_RAFT_PRECANDIDATE);
    raft->leader = 0;
    raft->sticky_until = raft->message_due = 0;
    raft->suspect_at = SK_NEVER;
    raft->suspected = false;
    raft->announced = 0;
    sk_raft_reads_abandon(raft);
    raft->attempt++;
    forget_grants(raft);
    count_grant(&raft->peers[raft->self_slot], sk_raft_answer_flags(raft), raft->memory.unsure);
    raft->election_at = raft->now + sk_raft_election_timeout_random(raft);
    sk_raft_message ask = {.kind = SK_RAFT_PREVOTE,
                           .flags = sk_raft_founding(raft) ? SK_RAFT_EVERYBODY : 0,
                           .term = raft->term,
                           .last_index = raft->log.last,
                           .last_term = sk_raft_log_last_term(&raft->log),
                           .attempt = raft->attempt};
    ask_voters(raft, &ask, 0);
    count_grants(raft);
}

// Whether every majority of the set contains a voter that has lost no data.
static bool enough_are_whole(const sk_raft_replica *raft, uint8_t set)
{
    size_t voters = 0, damaged = 0;
    for (const sk_raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++) {
        if (!(peer->seat.votes & set)) continue;
        voters++;
        damaged += !peer->whole || (peer->witness && raft->recovering); // a witness cannot tell what we have lost
    }
    return !sk_quorum_granted(damaged, voters);
}

// Without marks, a witness could be a new directory in the place of one that had the data.
static uint64_t has_granted(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    return peer->granted && (!peer->witness || sk_raft_seats_now(&raft->seats)->known);
}

// Founding needs voters that are founding too. A witness cannot tell whether it is, but our log can.
static bool is_established_witness(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    return peer->seat.witness && peer->seated && peer->whole && !sk_raft_chartering(raft);
}

static bool enough(const sk_raft_replica *raft)
{
    if (!sk_raft_founding(raft)) return sk_raft_majority(raft, has_granted) != 0;
    for (size_t i = 0; i < raft->peer_count; i++) {
        const sk_raft_peer *peer = &raft->peers[i];
        if (is_asked(raft, peer) && (!peer->granted || is_established_witness(raft, peer))) return false;
    }
    return enough_are_whole(raft, SK_RAFT_NEW) && enough_are_whole(raft, SK_RAFT_OLD);
}

// With a witness or the tie-break we can win without comparing our log with any other. But a disk may have lost its
// last records unnoticed, so after a start we first give the linked voters some attempts to show a longer log.
static bool awaits_comparison(const sk_raft_replica *raft)
{
    if (!raft->wary_attempts || !(raft->witnessed || sk_raft_tie_partner(raft, SK_RAFT_NEW))) return false;
    for (const sk_raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++) {
        if (peer->seat.votes && !peer->seat.witness && peer->seated && peer->linked && !peer->granted) return true;
    }
    return false;
}

static bool awaits_sure_voter(const sk_raft_replica *raft)
{
    if (!sk_raft_lacks_sure_voter(raft) || sk_raft_majority(raft, sk_raft_has_waited)) return false;
    for (const sk_raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++) {
        if (peer->seat.votes && !peer->granted) return true;
    }
    return false;
}

static void count_grants(sk_raft_replica *raft)
{
    if (!enough(raft) || awaits_sure_voter(raft)) return;
    if (raft->role == SK_RAFT_PRECANDIDATE) {
        if (!awaits_comparison(raft)) campaign(raft, 0);
    } else {
        become_leader(raft);
    }
}

static bool leaves_it_to_others(sk_raft_replica *raft)
{
    if (!sk_raft_may_stand(raft) || raft->policy.campaign == SK_CAMPAIGN_NEVER) return true;
    bool reluctant = raft->standby || raft->policy.campaign == SK_CAMPAIGN_LAST;
    if (!reluctant || raft->passes >= PASSES_MAX || sk_raft_alone(raft)) return false;
    raft->passes++;
    return true;
}

void sk_raft_on_timeout_now(sk_raft_replica *raft, const sk_raft_message *message)
{
    SK_ASSERT(message->term == raft->term);
    if (raft->role != SK_RAFT_FOLLOWER) {
        sk_raft_ignore(raft, SK_RAFT_IGNORE_wrong_role);
        return;
    }
    sk_raft_commit_learn(raft, message->commit, message->at_risk);
    sk_raft_become_follower(raft, raft->term, 0);
    if (raft->recovering || sk_raft_founding(raft) || !sk_raft_may_stand(raft)) return;
    if (raft->policy.campaign == SK_CAMPAIGN_NEVER) return;
    raft->lease_granted_until = raft->lease_fresh_ms = 0; // its holder has given it up
    sk_raft_set_role(raft, SK_RAFT_PRECANDIDATE);
    campaign(raft, SK_RAFT_HANDED_OVER);
}

static bool elections_fail(const sk_raft_replica *raft)
{
    return !raft->leader && raft->vote && raft->term > sk_raft_log_last_term(&raft->log) + FAILED_TERMS;
}

// Two syncs do not fit into the longest timeout. So it starts anew when our vote leaves, after time for the others'
// disks. That time is bounded, because ours may have stalled only once. If their votes came too late in the last term,
// our own disk is no measure, and they get all of it.
static void allow_for_slow_disks(sk_raft_replica *raft)
{
    sk_ns took = raft->now - raft->disk_since, longest = raft->timing.election_max;
    bool were_late = raft->role == SK_RAFT_CANDIDATE && raft->late_vote_term && raft->late_vote_term + 1 == raft->term;
    sk_ns wait = were_late ? 4 * longest : sk_raft_earlier(2 * took, 4 * longest);
    if (!elections_fail(raft) || wait <= longest) return;
    raft->election_at = sk_raft_later(raft->election_at, raft->now + wait + sk_raft_election_timeout_random(raft));
}

void sk_raft_election_tick(sk_raft_replica *raft)
{
    if (raft->now < raft->election_at) return;
    SK_ASSERT(raft->role != SK_RAFT_LEADER);
    if (elections_fail(raft) && raft->record_durable < raft->state_record) { // nobody has seen our vote yet
        raft->election_at = raft->now + sk_raft_election_timeout_random(raft);
        return;
    }
    if (raft->role == SK_RAFT_PRECANDIDATE && awaits_comparison(raft)) raft->wary_attempts--;
    if (leaves_it_to_others(raft)) {
        sk_raft_become_follower(raft, raft->term, 0);
        raft->election_at = raft->now + sk_raft_election_timeout_random(raft);
        return;
    }
    if (!raft->recovering || sk_raft_founding(raft)) {
        if (!sk_raft_lease_forbids_vote(raft, raft->self)) {
            precampaign(raft);
        } else { // campaign when the lease expires, with jitter
            raft->election_at =
                raft->lease_granted_until + sk_prng_between(&raft->prng, 1, raft->timing.election_min / 4 + 1);
        }
        return;
    }
    // We may not campaign: forget the silent leader and wait for another.
    if (raft->leader) sk_raft_become_follower(raft, raft->term, 0);
    raft->election_at = SK_NEVER;
}

void sk_raft_election_durable(sk_raft_replica *raft)
{
    if (raft->record_durable == raft->state_record) allow_for_slow_disks(raft);
    if (raft->role != SK_RAFT_CANDIDATE || raft->record_durable < raft->state_record) return;
    sk_raft_peer *own = &raft->peers[raft->self_slot];
    if (own->granted) return;
    count_grant(own, sk_raft_answer_flags(raft), raft->memory.unsure);
    count_grants(raft);
}

// ---- Voting ----

// Is a log that ends there at least as good as ours (paper 5.4.1)?
static bool up_to_date(const sk_raft_replica *raft, const sk_raft_peer *from, const sk_raft_message *message)
{
    sk_raft_position end = sk_raft_end_for(raft, from);
    if (message->last_term != end.term) return message->last_term > end.term;
    return message->last_index >= end.index;
}

// A founding candidate gets votes only from founding voters. An empty replica has no vote in an established cluster.
static bool may_lead(const sk_raft_replica *raft, const sk_raft_peer *from, const sk_raft_message *message)
{
    if (raft->witness) return sk_raft_witness_grants(raft, message);
    bool founding = sk_raft_founding(raft);
    if (message->flags & SK_RAFT_EVERYBODY) {
        if (!founding || !from->mark) return false;
    } else if (raft->recovering || (founding && raft->log.last == 0)) {
        return false;
    }
    return up_to_date(raft, from, message);
}

// Granting a pre-vote changes neither our term, our timer nor our leader (R11).
void sk_raft_on_prevote(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message)
{
    bool grant = message->term + 1 > raft->term && may_lead(raft, from, message) && !sk_raft_sticky(raft, from->id);
    sk_raft_message answer = {.kind = SK_RAFT_PREVOTE_ANSWER,
                              .unsure = raft->memory.unsure,
                              .flags = (grant ? SK_RAFT_GRANTED : SK_RAFT_REJECTED) | sk_raft_answer_flags(raft),
                              .term = raft->term,
                              .attempt = message->attempt};
    sk_raft_send(raft, from->id, &answer, 0, SK_SEND_URGENT);
    if (raft->role == SK_RAFT_LEADER) sk_raft_heartbeat_to(raft, from); // it has missed our heartbeats
}

// A grant has come after we gave up waiting for it. This doubles the timeout, within its bounds.
static void wait_longer(sk_raft_replica *raft)
{
    raft->lateness = sk_raft_later(raft->lateness, sk_raft_election_timeout(raft) / 2);
}

// A newer term in the answer has already made us a follower of it: so a replica left behind catches up (R11).
// An older one is fine: the voter may know less than we do.
void sk_raft_on_prevote_answer(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message)
{
    if (raft->role != SK_RAFT_PRECANDIDATE || message->attempt != raft->attempt) {
        // Only a leader measures round trips, so nothing else tells us that the link is slower than our timeout.
        if (raft->role == SK_RAFT_PRECANDIDATE && message->flags & SK_RAFT_GRANTED) wait_longer(raft);
        sk_raft_ignore(raft, SK_RAFT_IGNORE_wrong_role);
        return;
    }
    if (message->flags & SK_RAFT_WITNESS)
        raft->witness_refuses = !(message->flags & (SK_RAFT_GRANTED | SK_RAFT_RECOVERING));
    if (!(message->flags & SK_RAFT_GRANTED)) return;
    count_grant(from, message->flags, message->unsure);
    count_grants(raft);
}

void sk_raft_on_vote(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message)
{
    SK_ASSERT(message->term == raft->term);
    bool grant = raft->role != SK_RAFT_LEADER && !raft->leader &&
                 (raft->vote == 0 || (raft->vote == from->id && raft->vote_mark == from->mark)) &&
                 may_lead(raft, from, message);
    if (grant && raft->vote == 0) {
        raft->vote = from->id;
        raft->vote_mark = from->mark;
        raft->founded_by_us = message->flags & SK_RAFT_EVERYBODY;
        sk_raft_state_changed(raft);
    }
    if (grant) raft->election_at = raft->now + sk_raft_election_timeout_random(raft);
    sk_raft_message answer = {.kind = SK_RAFT_VOTE_ANSWER,
                              .unsure = raft->memory.unsure,
                              .flags = (grant ? SK_RAFT_GRANTED : SK_RAFT_REJECTED) | sk_raft_answer_flags(raft),
                              .term = raft->term};
    sk_raft_send(raft, from->id, &answer, 0, SK_SEND_URGENT); // held until the state is durable (R01)
}

void sk_raft_on_vote_answer(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message)
{
    SK_ASSERT(message->term == raft->term);
    if (raft->role != SK_RAFT_CANDIDATE) {
        // We gave up too early, on a disk that is slower than ours.
        if (elections_fail(raft) && message->flags & SK_RAFT_GRANTED) raft->late_vote_term = raft->term;
        sk_raft_ignore(raft, SK_RAFT_IGNORE_wrong_role);
        return;
    }
    if (!(message->flags & SK_RAFT_GRANTED)) return;
    count_grant(from, message->flags, message->unsure);
    count_grants(raft);
}
