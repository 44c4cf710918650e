// Raft (Ongaro 2014, "the thesis"; Ongaro and Ousterhout 2014, "the paper"), private to this folder.
//
// Definitions
//   term        what protocol.h calls the epoch
//   state       the persisted term, vote and recovering flag
//   verified    the index up to which our log, in memory, is known to match the current leader's
//   announced   the index up to which this term's leader has told a follower that its disk has the log (announce.c)
//   round       one heartbeat to all followers; round numbers rise within a term
//   promise     each message of a leader says when the next is due; the election timeout runs from then
//   timeout     the election timeout adapts to measurements, within [election_min, election_max] (timeouts.c)
//   suspicion   a follower whose request gets no response pings the leader with SUSPECT; the timeout then runs from the
//               ping, whatever was promised (timeouts.c)
//   sticky      a follower refuses other candidates while its link to the leader is up and the timeout has not passed
//               (thesis 4.2.3 and 9.6)
//   lease       a follower that granted one helps elect no other node until it expires, even after a broken link, a
//               newer term or a restart (lease.c)
//   life        one run of a peer's process, identified by its boot number
//   seat        a member's number. The log says which directory holds it, and only that one is counted (seats.h)
//   charter     the configuration entry that names the founding directories
//   founding    a replica whose log is empty, ends with a charter, gives its seat to another directory, or is damaged.
//               To lead it needs the votes of all members, all of them founding too (seating.c)
//   joint       a configuration with two sets of voters; a quorum is a majority of each (members.c)
//   witness     a voter without a log. It stores which configuration says who is absent (witness.c)
//   recovering  a replica that lost records it may have acknowledged. It follows, but neither votes nor counts
//   stable      the index up to which disks have committed. Only readings lie between it and `commit` (memory.c)
//   unsure      a replica that may have lost readings for which its memory was counted (unsure.c)
//
// Invariants (check.c)
//   I1   a message leaves only when the state of its term is durable, unless it is flagged UNSAVED
//   I2   base <= applied <= commit <= last; verified <= last; base <= stable <= commit
//   I3   terms never decrease along the log, and none is above the current term
//   I4   a leader commits only an entry of its own term that is durable on a majority, not counting recovering replicas
//        (paper 5.4.2); a follower commits only what it has verified, and its leader has committed or
//        announced. An announced entry must be on its own disk too. A reading may instead be in every voter's memory
//   I5   committed entries are never truncated
//   I6   matched < next <= last + 1 for every peer of a leader; matched never falls within a term and life
//   I7   entries that are not durable, or that a request waits for, are in memory
//   I8   reads are queued in order, confirmed ones first; round and request numbers rise
//   I9   a halted replica neither leads nor votes; nor does a recovering one, except in founding
//   I10  a seat or the voters change only after the previous change and an entry of the leader's term are committed
//
// Transitions (election.c: moves)
//   follower     -> precandidate   election timeout, or the link to the leader broke
//   precandidate -> candidate      a majority would vote for us, or the leader has handed over (transfer.c)
//   candidate    -> leader         a majority did, and our own vote is durable
//   candidate    -> precandidate   no majority in time
//   any of them  -> follower       a newer term, or a message from this term's leader; a leader: check-quorum failed
//   any          -> halted         the disk failed
//
// Quorums are counted in peers.c.
#ifndef SK_PROTOCOL_RAFT_RAFT_H
#define SK_PROTOCOL_RAFT_RAFT_H

#include "protocol/raft/memory.h"
#include "protocol/raft/replica.h"
#include "protocol/raft/unsure.h"

// ---- raft.c ----

void sk_raft_ignore(sk_raft_replica *raft, enum sk_raft_reason reason);
// One record to disk; its payload must stay until the next step.
void sk_raft_persist(sk_raft_replica *raft, enum sk_record_kind kind, uint64_t position, uint64_t epoch,
                     sk_slice payload);
// Term, vote or recovering have changed: one record before anything else leaves this step.
static inline void sk_raft_state_changed(sk_raft_replica *raft)
{
    raft->state_dirty = true;
}
// Held until `after` and the current state are durable (I1).
void sk_raft_send(sk_raft_replica *raft, sk_node_id to, const sk_raft_message *message, uint64_t after,
                  enum sk_send_class class);
void sk_raft_send_bytes(sk_raft_replica *raft, sk_node_id to, sk_slice message, uint64_t after,
                        enum sk_send_class class);
// Sends a message that acknowledges nothing without waiting for the disk, flagged UNSAVED if its term is not durable.
void sk_raft_send_unsaved(sk_raft_replica *raft, sk_node_id to, const sk_raft_message *message);
void sk_raft_refuse(sk_raft_replica *raft, uint64_t request, int why);
void sk_raft_halt(sk_raft_replica *raft, const char *why);

// ---- election.c ----

void sk_raft_set_role(sk_raft_replica *raft, enum sk_raft_role role);
// Persists the term if it is newer, and drops all leader and candidate state.
void sk_raft_become_follower(sk_raft_replica *raft, uint64_t term, sk_node_id leader);
// Handles any message from the current leader: restarts the election timeout from its promise.
void sk_raft_leader_heard(sk_raft_replica *raft, sk_node_id leader, uint64_t promise_ms);
// Leader: a peer needs an entry that we cannot read, and no snapshot can replace it because it is not committed.
void sk_raft_give_way(sk_raft_replica *raft);
void sk_raft_election_link_up(sk_raft_replica *raft);
void sk_raft_election_tick(sk_raft_replica *raft);
// Our own vote has become durable.
void sk_raft_election_durable(sk_raft_replica *raft);
bool sk_raft_sticky(const sk_raft_replica *raft, sk_node_id candidate);
void sk_raft_leader_link_down(sk_raft_replica *raft);
void sk_raft_on_prevote(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message);
void sk_raft_on_prevote_answer(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message);
void sk_raft_on_vote(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message);
void sk_raft_on_vote_answer(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message);
void sk_raft_on_timeout_now(sk_raft_replica *raft, const sk_raft_message *message);

// ---- timeouts.c ----

// The current lower and upper bounds of the election timeout.
sk_ns sk_raft_election_timeout(const sk_raft_replica *raft);
sk_ns sk_raft_election_timeout_max(const sk_raft_replica *raft);
sk_ns sk_raft_election_timeout_random(sk_raft_replica *raft); // a fresh random one between them
// Measures how late the leader's message was, and notes when the next is due.
void sk_raft_measure_message(sk_raft_replica *raft, sk_ns promise);
// Takes the round trip that the leader measured from its heartbeat.
void sk_raft_measure_heartbeat(sk_raft_replica *raft, sk_raft_peer *leader, uint64_t trip_us);
void sk_raft_measure_record(sk_raft_replica *raft); // record_last is on its way to the disk
void sk_raft_measure_durable(sk_raft_replica *raft);
// Whether our disk has stalled for long. We then report progress in memory, so that we can keep serving (O15).
bool sk_raft_disk_hangs(const sk_raft_replica *raft);
// When a leader must step down because its disk hangs while the others' work; SK_NEVER if that is not the case.
sk_ns sk_raft_disk_given_up_at(const sk_raft_replica *raft);
// A request now waits for the leader: arms the suspicion timer.
void sk_raft_await_leader(sk_raft_replica *raft);
void sk_raft_suspect_tick(sk_raft_replica *raft);
void sk_raft_on_suspect(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message);

// ---- lease.c ----

// Whether the leader may serve reads without a round. `now` must have been read after they arrived (R08).
bool sk_raft_lease_holds(const sk_raft_replica *raft);
uint64_t sk_raft_lease_ms(const sk_raft_replica *raft); // what a heartbeat asks for
// Follower: grants a lease. The tick restarts it at the end of the turn, with a time read after the message arrived.
void sk_raft_lease_grant(sk_raft_replica *raft, sk_node_id leader, uint64_t lease_ms);
void sk_raft_lease_grant_tick(sk_raft_replica *raft);
void sk_raft_lease_grant_start(sk_raft_replica *raft); // honours a lease granted before the restart
// Whether a lease granted to another node forbids voting for `candidate`.
bool sk_raft_lease_forbids_vote(const sk_raft_replica *raft, sk_node_id candidate);

// ---- heartbeat.c: rounds and check-quorum ----

void sk_raft_heartbeat_begin(sk_raft_replica *raft); // at election
void sk_raft_active(sk_raft_replica *raft);          // there is work: heartbeats come fast for a while
void sk_raft_heartbeat_tick(sk_raft_replica *raft);
void sk_raft_heartbeat_to(sk_raft_replica *raft, sk_raft_peer *peer); // an extra one, in its own round
void sk_raft_on_heartbeat(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message);
void sk_raft_on_heartbeat_answer(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message);
// Common handling of a follower's answers in this term. False: it is from an earlier life and must be ignored.
bool sk_raft_heard(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message);
uint64_t sk_raft_promise_ms(const sk_raft_replica *raft, const sk_raft_peer *to);
bool sk_raft_alone(const sk_raft_replica *raft); // there is no other member, nor is one wanted
uint8_t sk_raft_answer_flags(const sk_raft_replica *raft);
bool sk_raft_round_answered(const sk_raft_replica *raft, uint64_t round);

// ---- peers.c: the table of peers, and quorums ----

// These three invalidate pointers to peers when they add or drop one.
sk_raft_peer *sk_raft_peer_ensure(sk_raft_replica *raft, sk_node_id id);
void sk_raft_peers_prune(sk_raft_replica *raft);
void sk_raft_seating_changed(sk_raft_replica *raft); // the configuration or the linked directories changed

typedef uint64_t (*sk_raft_value)(const sk_raft_replica *raft, const sk_raft_peer *peer);
// The greatest value that a quorum of the latest configuration has reached.
uint64_t sk_raft_majority(const sk_raft_replica *raft, sk_raft_value value);
bool sk_raft_picked_suffice(const sk_raft_replica *raft); // the peers with `picked` set are a quorum
bool sk_raft_suffices_with(sk_raft_replica *raft, const sk_raft_peer *other); // we and `other` (or NULL) are one
// The other voter of `set`, if the tie-break lets us go on without it; else NULL.
sk_raft_peer *sk_raft_tie_partner(const sk_raft_replica *raft, uint8_t set);

bool sk_raft_answers(const sk_raft_replica *raft, const sk_raft_peer *peer); // lately, and is not recovering
void sk_raft_measure_lag(const sk_raft_replica *raft, sk_raft_peer *peer);
bool sk_raft_caught_up(const sk_raft_replica *raft, const sk_raft_peer *peer);
// An entry has been waiting for the peer for at least this long.
static inline sk_ns sk_raft_lag(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    return peer->goal ? raft->now - peer->goal_at : 0;
}

// ---- members.c ----

void sk_raft_members_wanted(sk_raft_replica *raft, const sk_membership *wanted);
void sk_raft_members_tick(sk_raft_replica *raft); // leader: appends the next step towards the wanted members
void sk_raft_members_report(const sk_raft_replica *raft, sk_configuration *out);
bool sk_raft_may_stand(const sk_raft_replica *raft);              // for election
bool sk_raft_may_configure(const sk_raft_replica *raft);          // I10
sk_raft_configuration sk_raft_draft(const sk_raft_replica *raft); // a copy of the latest configuration, to change
// Appends the draft. only: the one seat that changed, or 0.
void sk_raft_configure(sk_raft_replica *raft, sk_raft_configuration *draft, sk_node_id only);

// ---- witness.c ----

// On the witness:
bool sk_raft_witness_grants(const sk_raft_replica *raft, const sk_raft_message *ask);
void sk_raft_witness_store(sk_raft_replica *raft, const sk_raft_message *heartbeat, sk_raft_message *answer);
// These two add to a message what a witness needs.
void sk_raft_witness_ask(const sk_raft_replica *raft, sk_raft_message *ask);
void sk_raft_witness_tell(const sk_raft_replica *raft, sk_raft_peer *peer, sk_raft_message *heartbeat);
// On the leader:
void sk_raft_witness_hurry(sk_raft_replica *raft); // tells a new configuration before the next heartbeat is due
void sk_raft_witness_answered(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *answer);
uint64_t sk_raft_witness_counts_for(const sk_raft_replica *raft, const sk_raft_peer *witness);
void sk_raft_witness_review(sk_raft_replica *raft, sk_raft_configuration *draft); // notes witnesses and absent voters
void sk_raft_witness_tick(sk_raft_replica *raft);
uint64_t sk_raft_tie_limit(const sk_raft_replica *raft); // nothing above it commits yet
void sk_raft_tie_tick(sk_raft_replica *raft);

// ---- transfer.c, lazy.c ----

void sk_raft_transfer_begin(sk_raft_replica *raft, sk_node_id to, sk_ns within);
void sk_raft_transfer_tick(sk_raft_replica *raft); // may step down
void sk_raft_lazy_tick(sk_raft_replica *raft);
void sk_raft_lazy_wake(sk_raft_replica *raft, sk_raft_peer *peer); // its clients wait for us

// ---- seating.c: who is counted, and who gets a seat ----

// Whether our log ends with a charter. A charter is final only once all founders have it and another entry follows.
static inline bool sk_raft_chartering(const sk_raft_replica *raft)
{
    const sk_raft_configuration *now = sk_raft_seats_now(&raft->seats);
    return now->charter && now->index == raft->log.last;
}
bool sk_raft_founding(const sk_raft_replica *raft);
// The number that the first charter drew; 0 while that charter may still be replaced.
uint64_t sk_raft_cluster_number(const sk_raft_replica *raft);
// A different directory is now linked under the peer's id: forgets what was known about the old one.
void sk_raft_peer_replaced(sk_raft_replica *raft, sk_raft_peer *peer, sk_mark mark);
// The end of our log for comparing with `candidate`'s. Ignores a trailing charter that names the candidate but that it
// lacks, since that charter cannot be final, and a learner's uncommitted entries.
sk_raft_position sk_raft_end_for(const sk_raft_replica *raft, const sk_raft_peer *candidate);
void sk_raft_term_begin(sk_raft_replica *raft);   // leader: the entry that begins its term, or a charter
void sk_raft_seating_tick(sk_raft_replica *raft); // leader: advances pending seat changes

// ---- replication.c ----

void sk_raft_append(sk_raft_replica *raft, uint64_t request, sk_slice payload); // leader: one more entry
void sk_raft_append_seats(sk_raft_replica *raft, sk_slice payload);             // leader: a configuration entry
void sk_raft_truncate(sk_raft_replica *raft, uint64_t index);                   // removes the entries from `index` on
void sk_raft_replicate(sk_raft_replica *raft);                     // sends each peer what its window allows
void sk_raft_ask_again(sk_raft_replica *raft, sk_raft_peer *peer); // it has been sent everything, and has it
void sk_raft_peer_restart(sk_raft_replica *raft, sk_raft_peer *peer, uint64_t next);
void sk_raft_peer_records(sk_raft_replica *raft, const sk_event *event);
void sk_raft_on_append(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message);
void sk_raft_on_append_answer(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message);
void sk_raft_answer_sync(sk_raft_replica *raft, sk_raft_peer *leader); // acknowledges all we have, once it is durable
// How long what was sent may stay unacknowledged before it is sent again.
sk_ns sk_raft_retry_after(const sk_raft_replica *raft, const sk_raft_peer *peer, sk_ns pace);
void sk_raft_append_first(sk_raft_replica *raft); // the term's first ordinary entry: empty, or a gap entry
// Leader: appends a submit. It is deferred if it has a weight, and memories can commit it.
void sk_raft_memory_append(sk_raft_replica *raft, uint64_t request, sk_slice payload, uint32_t weight);
void sk_raft_sync_own(sk_raft_replica *raft); // ends the wait of our own records
void sk_raft_sync_all(sk_raft_replica *raft); // and of everybody's
void sk_raft_on_sync(sk_raft_replica *raft, sk_raft_peer *from);

// ---- commit.c ----

uint64_t sk_raft_durable_at(const sk_raft_replica *raft, const sk_raft_peer *peer);  // the last index it counts for
void sk_raft_commit_advance(sk_raft_replica *raft);                                  // leader
void sk_raft_commit_learn(sk_raft_replica *raft, uint64_t commit, uint64_t at_risk); // follower
void sk_raft_memory_tick(sk_raft_replica *raft);                                     // leader
void sk_raft_apply(sk_raft_replica *raft);
void sk_raft_apply_records(sk_raft_replica *raft, const sk_event *event);
// Refuses all uncommitted submits: their outcome is unknown.
void sk_raft_submits_abandon(sk_raft_replica *raft);

// ---- announce.c ----

// Leader: whether our disk and this follower's are enough to commit, so that it may do so by itself.
bool sk_raft_may_announce(sk_raft_replica *raft, const sk_raft_peer *to);
void sk_raft_announce(sk_raft_replica *raft);         // leader: our disk has more entries
void sk_raft_commit_announced(sk_raft_replica *raft); // follower: likewise
void sk_raft_announcement_learn(sk_raft_replica *raft, uint64_t index);
void sk_raft_on_durable(sk_raft_replica *raft, const sk_raft_peer *from, const sk_raft_message *message);

// ---- read.c ----

void sk_raft_read_add(sk_raft_replica *raft, uint64_t request);
void sk_raft_reads_tick(sk_raft_replica *raft); // follower: ask; retry; give up
void sk_raft_reads_begin_round(sk_raft_replica *raft);
void sk_raft_reads_by_lease(sk_raft_replica *raft);      // leader: serve all that wait, if the lease holds
bool sk_raft_reads_waiting(const sk_raft_replica *raft); // leader: some need a round answered
bool sk_raft_reads_new(const sk_raft_replica *raft);     // leader: some need a new round
void sk_raft_reads_settle(sk_raft_replica *raft);        // serve what can be served
void sk_raft_reads_abandon(sk_raft_replica *raft);       // our role or the leader changed: refuses unconfirmed reads
void sk_raft_reads_refuse(sk_raft_replica *raft);        // all
// Drops a peer's read requests, so that its replacement does not take the answers for its own.
void sk_raft_reads_forget(sk_raft_replica *raft, sk_node_id peer);
sk_ns sk_raft_reads_deadline(const sk_raft_replica *raft);
void sk_raft_on_read(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message);
void sk_raft_on_read_answer(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message);

// ---- snapshot.c ----

void sk_raft_snapshot_offer(sk_raft_replica *raft, sk_raft_peer *peer, uint64_t at_least);
void sk_raft_snapshot_taken(sk_raft_replica *raft, sk_raft_position position);
void sk_raft_snapshot_received(sk_raft_replica *raft, sk_raft_position position, sk_slice seats);
void sk_raft_snapshot_sent(sk_raft_replica *raft, sk_raft_peer *peer, sk_raft_position position, bool ok);
void sk_raft_snapshot_want(sk_raft_replica *raft); // if the log is long
void sk_raft_base_show(sk_raft_replica *raft);
void sk_raft_keep_for_peers(sk_raft_replica *raft); // keeps the log for peers that were sent a snapshot
void sk_raft_trim_applied(sk_raft_replica *raft);   // plans the next trim, if the window is large
void sk_raft_trim_tick(sk_raft_replica *raft);
void sk_raft_trim_to_share(sk_raft_replica *raft); // before a step has effects, since they refer to payloads

// ---- recover.c ----

void sk_raft_state_write(sk_raft_replica *raft); // if it has changed
void sk_raft_recover(sk_raft_replica *raft, const sk_record *record);
void sk_raft_start(sk_raft_replica *raft, bool damaged);
// Leader: the peer has lost entries that it acknowledged in an earlier life, so it must not be counted.
void sk_raft_peer_lost(sk_raft_peer *peer);
// Leader: handles the RECOVERING flag of a peer's answer.
void sk_raft_peer_recovering(sk_raft_replica *raft, sk_raft_peer *peer, bool says);
// The index that `peer` must reach to be healed, when it may be told; else 0.
uint64_t sk_raft_heal_of(const sk_raft_replica *raft, const sk_raft_peer *peer);
// Follower: a log that had been empty and without seats has its first entries.
void sk_raft_recovery_begun(sk_raft_replica *raft, bool was_new);
// Ends recovery, because a charter shows that every member voted for this term's leader.
void sk_raft_recovery_chartered(sk_raft_replica *raft);
// Follower: told to refill, or to be healed at `heal`.
void sk_raft_recovery_told(sk_raft_replica *raft, bool refill, uint64_t heal);
void sk_raft_recovery_durable(sk_raft_replica *raft);
// Whether our memory may count now. If only the flag is missing, this writes it.
bool sk_raft_offer_memory(sk_raft_replica *raft);
void sk_raft_uncount_tick(sk_raft_replica *raft);

// ---- check.c ----

void sk_raft_check(const sk_raft_replica *raft, bool whole);
uint64_t sk_raft_fingerprint(const sk_raft_replica *raft);

// ---- describe.c ----

sk_message_facts sk_raft_message_describe(sk_slice bytes, sk_buffer *text);

extern const sk_protocol sk_raft;

#endif
