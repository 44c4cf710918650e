// The log goes to the followers: probe, pipeline, back off, acknowledge (paper 5.3; thesis 10.2).
#include "base/assert.h"
#include "protocol/raft/raft.h"

enum { RETRY_DOUBLINGS_MAX = 5 };

static sk_raft_entry *append_entry(sk_raft_replica *raft, const sk_raft_sent_entry *sent)
{
    sk_raft_entry *entry = sk_raft_log_append(&raft->log, sent->term, raft->record_last + 1, sent->payload);
    entry->configuration = sent->configuration;
    enum sk_record_kind kind = sent->configuration ? SK_RECORD_CONFIGURATION : SK_RECORD_ENTRY;
    sk_raft_persist(raft, kind, raft->log.last, sent->term, entry->payload);
    if (!raft->memory.within) { // its sync takes all before it along
        raft->memory.barrier = raft->log.last;
        raft->memory.deferred = 0;
    }
    if (sent->configuration) {
        sk_raft_seats_add(&raft->seats, raft->log.last, sent->payload);
        sk_raft_seating_changed(raft);
    }
    return entry;
}

void sk_raft_append(sk_raft_replica *raft, uint64_t request, sk_slice payload)
{
    SK_ASSERT(raft->role == SK_RAFT_LEADER);
    append_entry(raft, &(sk_raft_sent_entry){.term = raft->term, .payload = payload})->request = request;
    raft->flush = true;
    sk_raft_active(raft);
}

void sk_raft_append_first(sk_raft_replica *raft)
{
    static const uint8_t gap = SK_GAP_ENTRY;
    SK_ASSERT(raft->term_start == raft->log.last + 1);
    sk_raft_append(raft, 0, sk_slice_make(&gap, raft->memory.owes_gap ? 1 : 0));
    raft->memory.owes_gap = raft->memory.unsure = false;
}

void sk_raft_memory_append(sk_raft_replica *raft, uint64_t request, sk_slice payload, uint32_t weight)
{
    if (sk_raft_memory_may_defer(raft, weight) && sk_raft_offer_memory(raft)) sk_raft_memory_defer(raft, weight);
    sk_raft_append(raft, request, payload);
    raft->memory.within = 0;
}

void sk_raft_append_seats(sk_raft_replica *raft, sk_slice payload)
{
    SK_ASSERT(raft->role == SK_RAFT_LEADER);
    (void)append_entry(raft, &(sk_raft_sent_entry){.term = raft->term, .configuration = true, .payload = payload});
    raft->flush = true;
    sk_raft_active(raft);
}

void sk_raft_truncate(sk_raft_replica *raft, uint64_t index)
{
    sk_raft_log_truncate(&raft->log, index);
    sk_raft_seats_truncate(&raft->seats, index);
    sk_raft_seating_changed(raft);
}

// ---- Sending ----

// The last append built in this turn, reused for followers at the same index.
typedef struct built {
    uint64_t next;
    uint64_t last;
    uint64_t within_ms;
    sk_slice message;
} built;

// How long the peer's disk may wait with an append that begins at `next`. An empty one asks for the disk's answer.
static uint64_t within_ms(const sk_raft_replica *raft, const sk_raft_peer *to, uint64_t next)
{
    bool deferred = to->progress == SK_RAFT_REPLICATE && next > sk_raft_due(raft) && next <= raft->log.last;
    return deferred ? sk_raft_within_ms(raft) : 0;
}

static sk_raft_message append_header(const sk_raft_replica *raft, const sk_raft_peer *to, uint64_t next)
{
    return (sk_raft_message){.kind = SK_RAFT_APPEND,
                             .term = raft->term,
                             .previous_index = next - 1,
                             .previous_term = sk_raft_log_term(&raft->log, next - 1),
                             .commit = raft->commit,
                             .at_risk = sk_raft_at_risk(raft, raft->commit),
                             .within_ms = within_ms(raft, to, next),
                             .promise_ms = sk_raft_promise_ms(raft, to)};
}

// Entries in memory from `next`, as many as one message holds, at least one if there is one.
static built build(sk_raft_replica *raft, const sk_raft_peer *peer, uint64_t next)
{
    size_t size = 0;
    uint64_t last = next - 1;
    while (last < raft->log.last) {
        size_t more = sk_raft_entry_size(sk_raft_log_entry(&raft->log, last + 1)->payload.size);
        if (size && size + more > raft->limits.message_bytes_max) break;
        size += more;
        last++;
    }
    sk_raft_message header = append_header(raft, peer, next);
    sk_raft_writer writer = sk_raft_writer_begin(&raft->out->arena, &header, size);
    for (uint64_t i = next; i <= last; i++) {
        const sk_raft_entry *entry = sk_raft_log_entry(&raft->log, i);
        sk_raft_writer_add(&writer, entry->term | (entry->configuration ? SK_RAFT_CONFIGURATION : 0), entry->payload);
    }
    return (built){.next = next, .last = last, .within_ms = header.within_ms, .message = sk_raft_writer_end(&writer)};
}

// The majority sets the pace of a full load, and a peer that it has left behind would never gain on it with the same
// window (O27). Unless the link and the peer are known to be quick, more would only wait in our memory.
// The windows of many spaces would overflow a link, so a crowded one gets a message at a time.
static size_t inflight_bytes_max(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    if (raft->crowded >> peer->id % 64 & 1)
        return (size_t)sk_raft_earlier(raft->limits.message_bytes_max, raft->limits.inflight_bytes_max);
    bool catches_up = peer->next <= raft->commit && peer->pace && peer->pace < raft->timing.election_min;
    return raft->limits.inflight_bytes_max * (catches_up ? 2 : 1);
}

static bool has_two_windows(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    return inflight_bytes_max(raft, peer) > raft->limits.inflight_bytes_max;
}

// One message may fill a whole window. A peer that catches up then gets a second, but only in a later turn, which
// knows whether the first has crowded the link.
static bool may_send_second(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    return peer->inflight.count == 1 && peer->sent < raft->now && has_two_windows(raft, peer);
}

static bool may_send(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    if (!sk_raft_is_fed(peer) || peer->witness || peer->seat.witness) return false;
    if (peer->wanted.role == SK_MEMBER_WITNESS && !peer->boot) return false; // its first answer says if it keeps a log
    if (peer->id == raft->resting && peer->next > raft->batch_end) return false;
    if (peer->down || peer->fetching || raft->now < peer->blocked_until) return false;
    if (peer->progress == SK_RAFT_SNAPSHOT) return false;
    if (peer->progress == SK_RAFT_PROBE) return !peer->probing;
    if (may_send_second(raft, peer)) return true;
    size_t count_max = (size_t)raft->limits.inflight_count_max * (has_two_windows(raft, peer) ? 2 : 1);
    return peer->next <= raft->log.last && peer->inflight.count < count_max &&
           peer->inflight_bytes < inflight_bytes_max(raft, peer);
}

// Sent without waiting for our own disk: only our own vote for it waits (thesis 10.2.1).
static void send_append(sk_raft_replica *raft, sk_raft_peer *peer, sk_slice message, uint64_t last)
{
    sk_raft_send_bytes(raft, peer->id, message, 0, SK_SEND_BULK);
    peer->sent = raft->now;
    if (peer->id != raft->resting) peer->heartbeat_due = 0;
    if (peer->progress == SK_RAFT_PROBE) {
        peer->probing = true;
        return;
    }
    sk_raft_inflight *inflight = sk_ring_push(&peer->inflight);
    *inflight = (sk_raft_inflight){.previous = peer->next - 1, .last = last, .bytes = message.size, .sent = raft->now};
    peer->inflight_bytes += message.size;
    peer->next = last + 1;
}

// An empty append. As a probe it would hold back new entries, and so the peer's reads, until its disk answers (O15).
void sk_raft_ask_again(sk_raft_replica *raft, sk_raft_peer *peer)
{
    SK_ASSERT(peer->next == raft->log.last + 1);
    sk_raft_send_bytes(raft, peer->id, build(raft, peer, peer->next).message, 0, SK_SEND_BULK);
    peer->sent = raft->now;
}

// A read waits for the log's current write, so it must bring more than a write adds (O27). Memory will have dropped
// more entries by then, so it goes on into those. It stops before any that we have yet to apply: a copy from disk lacks
// its request.
static void fetch_for(sk_raft_replica *raft, sk_raft_peer *peer)
{
    uint64_t settled = sk_raft_earlier(raft->applied, raft->log.durable);
    peer->fetching = peer->next;
    sk_effect *effect = sk_effects_add(raft->out, SK_EFFECT_FETCH);
    effect->fetch.from = peer->next;
    effect->fetch.to = sk_raft_later(sk_raft_log_window_first(&raft->log) - 1, settled);
    effect->fetch.bytes = inflight_bytes_max(raft, peer);
}

static bool answers(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    sk_ns last = sk_raft_later(peer->answered, peer->unsaved_at);
    return raft->now - last < raft->timing.heartbeat_idle + raft->timing.election_max;
}

static void replicate_to(sk_raft_replica *raft, sk_raft_peer *peer, built *shared)
{
    while (may_send(raft, peer)) {
        if (peer->next <= raft->log.floor.index) {
            if (answers(raft, peer)) sk_raft_snapshot_offer(raft, peer, raft->log.floor.index);
            return;
        }
        if (peer->next <= raft->log.last && !sk_raft_log_entry(&raft->log, peer->next)) {
            // What is read and finds no room in the window has to be read again.
            bool has_room =
                peer->inflight_bytes <= inflight_bytes_max(raft, peer) / 4 * 3 || may_send_second(raft, peer);
            if (has_room && answers(raft, peer)) fetch_for(raft, peer);
            return;
        }
        if (shared->next != peer->next || shared->within_ms != within_ms(raft, peer, peer->next))
            *shared = build(raft, peer, peer->next);
        send_append(raft, peer, shared->message, shared->last);
    }
}

void sk_raft_replicate(sk_raft_replica *raft)
{
    SK_ASSERT(raft->role == SK_RAFT_LEADER);
    built shared = {.next = 0}, lazy = {.next = 0}; // their promises differ
    for (size_t i = 0; i < raft->peer_count; i++) {
        if (i != raft->self_slot)
            replicate_to(raft, &raft->peers[i], raft->peers[i].id == raft->resting ? &lazy : &shared);
    }
}

void sk_raft_peer_restart(sk_raft_replica *raft, sk_raft_peer *peer, uint64_t next)
{
    SK_ASSERT(next > peer->matched || sk_raft_is_self(raft, peer));
    peer->progress = SK_RAFT_PROBE;
    peer->probing = false;
    peer->next = next <= raft->log.last + 1 ? next : raft->log.last + 1;
    peer->fetching = 0;
    peer->inflight_bytes = 0;
    sk_ring_pop_front(&peer->inflight, peer->inflight.count);
    peer->sent = peer->progressed = raft->now;
}

// Sends a peer the entries fetched from disk, as far as its window allows.
static void send_records(sk_raft_replica *raft, sk_raft_peer *peer, const sk_event *event)
{
    size_t at = 0;
    while (at < event->records.count && may_send(raft, peer)) {
        uint64_t next = event->records.from + at;
        if (peer->next != next || next <= raft->log.floor.index) return;
        size_t size = 0, end = at;
        while (end < event->records.count) {
            const sk_record *record = &event->records.list[end];
            uint64_t index = event->records.from + end;
            if (record->position != index || index > raft->log.last) break;
            if (record->epoch != sk_raft_log_term(&raft->log, index)) break; // read before it was replaced
            size_t more = sk_raft_entry_size(record->payload.size);
            if (size && size + more > raft->limits.message_bytes_max) break;
            size += more;
            end++;
        }
        if (end == at) return;
        sk_raft_message header = append_header(raft, peer, next);
        sk_raft_writer writer = sk_raft_writer_begin(&raft->out->arena, &header, size);
        for (; at < end; at++) {
            const sk_record *record = &event->records.list[at];
            uint64_t own = record->kind == SK_RECORD_CONFIGURATION ? SK_RAFT_CONFIGURATION : 0;
            sk_raft_writer_add(&writer, record->epoch | own, record->payload);
        }
        send_append(raft, peer, sk_raft_writer_end(&writer), next + (end - 1 - (next - event->records.from)));
    }
}

void sk_raft_peer_records(sk_raft_replica *raft, const sk_event *event)
{
    if (raft->role != SK_RAFT_LEADER) return;
    for (size_t i = 0; i < raft->peer_count; i++) {
        sk_raft_peer *peer = &raft->peers[i];
        if (peer->fetching != event->records.from || !peer->fetching) continue;
        peer->fetching = 0;
        if (event->records.error && event->records.from > raft->commit) {
            sk_raft_give_way(raft);
            return;
        }
        if (event->records.error) {
            uint64_t at_least = sk_raft_later(event->records.from, raft->log.base.index);
            sk_raft_snapshot_offer(raft, peer, at_least);
        } else {
            send_records(raft, peer, event);
        }
        raft->flush = true;
    }
}

// ---- Syncing ----

void sk_raft_sync_own(sk_raft_replica *raft)
{
    if (!raft->memory.holds_back) return;
    raft->memory.holds_back = false;
    if (raft->record_durable == raft->record_last) return;
    sk_raft_measure_record(raft);
    raft->out->sync = true;
}

void sk_raft_sync_all(sk_raft_replica *raft)
{
    sk_raft_message sync = {.kind = SK_RAFT_SYNC, .term = raft->term};
    if (raft->role == SK_RAFT_FOLLOWER && raft->leader) sk_raft_send(raft, raft->leader, &sync, 0, SK_SEND_URGENT);
    if (!raft->memory.deferred) return;
    SK_ASSERT(raft->role == SK_RAFT_LEADER);
    raft->memory.deferred = 0;
    sk_raft_sync_own(raft);
    for (sk_raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++) {
        if (peer->progress != SK_RAFT_REPLICATE || peer->down || peer->matched + 1 == peer->next) continue;
        sk_raft_send(raft, peer->id, &sync, 0, SK_SEND_BULK); // behind the appends
        // Its disk's time counts from now. That of an append does not, or frequent syncs would hide its loss for ever.
        if (peer->received + 1 >= peer->next) peer->sent = raft->now;
    }
    sk_raft_active(raft);
}

void sk_raft_on_sync(sk_raft_replica *raft, sk_raft_peer *from)
{
    if (raft->role == SK_RAFT_LEADER) sk_raft_sync_all(raft);
    else if (raft->leader == from->id && !raft->witness) sk_raft_answer_sync(raft, from);
    else sk_raft_ignore(raft, SK_RAFT_IGNORE_wrong_role);
}

// ---- Follower ----

// Applying cannot be undone. But no snapshot has the entry, so after a restart it is an ordinary uncommitted one.
static void contradicted(sk_raft_replica *raft, uint64_t index)
{
    if (index <= sk_raft_later(raft->stable, raft->verified)) {
        sk_raft_ignore(raft, SK_RAFT_IGNORE_conflict_below_commit);
        return;
    }
    SK_ASSERT(index <= raft->commit);
    raft->contradicted = true;
    sk_raft_halt(raft, "it has applied readings that the others lost in a power cut");
}

// The record that puts this entry on disk, 0 if it is there.
static uint64_t record_of(const sk_raft_replica *raft, uint64_t index)
{
    if (index <= raft->log.durable) return 0;
    return sk_raft_log_entry(&raft->log, index)->record;
}

// The answer is held until `after` is durable. If the disk hangs we also send an UNSAVED copy at once; otherwise the
// leader would stop sending and our clients could not read (O15).
static void send_answer(sk_raft_replica *raft, sk_raft_peer *to, sk_raft_message *answer, uint64_t after)
{
    if (after) sk_raft_sync_own(raft);
    sk_raft_send(raft, to->id, answer, after, SK_SEND_URGENT);
    if (!sk_raft_disk_hangs(raft)) return;
    answer->flags |= SK_RAFT_UNSAVED;
    sk_raft_send_unsaved(raft, to->id, answer);
}

static void answer_append(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message, uint64_t match,
                          bool from_memory)
{
    sk_raft_message answer = {.kind = SK_RAFT_APPEND_ANSWER,
                              .flags = sk_raft_answer_flags(raft),
                              .term = raft->term,
                              .previous_index = message->previous_index,
                              .boot = raft->boot,
                              .recovered = raft->recovered,
                              .match = match};
    if (from_memory) {
        answer.within_ms = message->within_ms;
        sk_raft_send(raft, from->id, &answer, 0, SK_SEND_URGENT);
        return;
    }
    // Repeated entries, too, are acknowledged only once durable (R20).
    send_answer(raft, from, &answer, record_of(raft, match));
}

void sk_raft_answer_sync(sk_raft_replica *raft, sk_raft_peer *leader)
{
    answer_append(raft, leader, &(sk_raft_message){0}, raft->verified, false);
}

// The hint takes the leader back a whole term at once (thesis 3.5, end).
static void reject_append(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message)
{
    sk_raft_message answer = {.kind = SK_RAFT_APPEND_ANSWER,
                              .flags = SK_RAFT_REJECTED | sk_raft_answer_flags(raft),
                              .term = raft->term,
                              .previous_index = message->previous_index,
                              .boot = raft->boot,
                              .recovered = raft->recovered,
                              .conflict_index = raft->log.last + 1};
    if (message->previous_index <= raft->log.last && message->previous_index > raft->log.floor.index) {
        answer.conflict_term = sk_raft_log_term(&raft->log, message->previous_index);
        answer.conflict_index = sk_raft_log_term_first(&raft->log, message->previous_index);
    }
    if (answer.conflict_index <= raft->stable) answer.conflict_index = raft->stable + 1;
    send_answer(raft, from, &answer, 0);
}

// Skips entries that we already have. False if one conflicts with a committed entry or an earlier one from this leader.
static bool skip_equal(const sk_raft_replica *raft, uint64_t *index, sk_slice *entries)
{
    uint64_t settled = sk_raft_later(raft->commit, raft->verified);
    sk_raft_sent_entry entry;
    while (*index < raft->log.last) {
        sk_slice rest = *entries;
        if (!sk_raft_entries_next(&rest, &entry)) return true;
        bool known = *index + 1 > raft->log.floor.index;
        if (known && sk_raft_log_term(&raft->log, *index + 1) != entry.term) return *index + 1 > settled;
        *entries = rest;
        ++*index;
    }
    return true;
}

void sk_raft_on_append(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message)
{
    SK_ASSERT(raft->leader == from->id && raft->role == SK_RAFT_FOLLOWER);
    sk_raft_log *log = &raft->log;
    uint64_t index = message->previous_index;
    bool known = index <= log->last && index >= log->floor.index;
    if (index > log->last || (known && sk_raft_log_term(log, index) != message->previous_term)) {
        if (index <= raft->commit) {
            contradicted(raft, index);
        } else {
            reject_append(raft, from, message);
        }
        return;
    }
    bool was_new = sk_raft_founding(raft) && log->last == 0;
    sk_slice entries = message->entries;
    if (!skip_equal(raft, &index, &entries)) {
        contradicted(raft, index + 1);
        return;
    }
    bool defers = message->within_ms && sk_raft_offer_memory(raft);
    raft->memory.within = defers ? message->within_ms * SK_MS : 0;
    if (entries.size) {
        if (index < log->last) {
            SK_ASSERT(index >= raft->commit);
            sk_raft_truncate(raft, index + 1); // on disk, the next entry written there implies it
        }
        sk_raft_sent_entry entry;
        sk_slice rest = entries;
        // A sync takes at least one whole message, or a window smaller than that would keep us behind for good (O27).
        bool takes_all = log->durable == log->last;
        while (sk_raft_entries_next(&rest, &entry)) {
            bool has_room = sk_raft_log_admit(log, raft->applied, entry.payload.size, raft->leader);
            if (!has_room && !takes_all) break; // the rest comes again
            append_entry(raft, &entry);
            index++;
        }
        from = sk_raft_peer_find(raft, raft->leader); // a configuration entry may have moved the table
        sk_raft_recovery_begun(raft, was_new);
        bool founds = sk_raft_chartering(raft) && sk_raft_log_last_term(log) == raft->term;
        if (founds && raft->founded_by_us) sk_raft_recovery_chartered(raft);
    }
    raft->memory.within = 0;
    if (index > raft->verified) raft->verified = index;
    answer_append(raft, from, message, index, defers && index == message->previous_index + message->count);
    sk_raft_commit_learn(raft, message->commit, message->at_risk);
}

// ---- Answers ----

// A link or disk may be slow although heartbeats get through. Retries must not add to its load.
static const sk_ns RETRY_AFTER_MAX = 5 * SK_S;

sk_ns sk_raft_retry_after(const sk_raft_replica *raft, const sk_raft_peer *peer, sk_ns pace)
{
    sk_ns after = sk_raft_later(2 * raft->timing.heartbeat_active, 2 * peer->round_trip);
    after = sk_raft_later(after, 3 * pace);
    after <<= peer->retries < RETRY_DOUBLINGS_MAX ? peer->retries : RETRY_DOUBLINGS_MAX;
    // Cap the back-off, because a slow link may recover.
    return sk_raft_earlier(after, sk_raft_later(RETRY_AFTER_MAX, 2 * pace));
}

static void measure_pace(const sk_raft_replica *raft, sk_raft_peer *peer, sk_ns sent)
{
    sk_ns sample = raft->now - sent;
    peer->pace = sample > peer->pace ? sample : (peer->pace * 7 + sample) / 8; // up at once, down slowly
}

static void on_rejected(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message)
{
    bool expected = from->progress == SK_RAFT_PROBE ? from->probing && message->previous_index == from->next - 1
                                                    : message->previous_index < from->next;
    if (from->progress == SK_RAFT_SNAPSHOT || message->previous_index <= from->matched || !expected) {
        sk_raft_ignore(raft, SK_RAFT_IGNORE_stale); // R25
        return;
    }
    if (message->previous_index <= from->acknowledged) sk_raft_peer_lost(from);
    uint64_t next = message->conflict_index;
    if (message->conflict_term) {
        // If we have entries of that term too, they may all match: resume after our last one.
        uint64_t end = sk_raft_log_term_end(&raft->log, message->conflict_term);
        if (end > raft->log.floor.index && sk_raft_log_term(&raft->log, end) == message->conflict_term) {
            next = end + 1;
        }
    }
    if (next > message->previous_index) next = message->previous_index;
    if (next <= from->matched) next = from->matched + 1;
    sk_raft_peer_restart(raft, from, next);
    raft->flush = true;
}

// Whether the follower had room for only part of an append. Later appends would be rejected, so we resend at once.
static bool took_a_part(const sk_raft_peer *peer, uint64_t previous, uint64_t match)
{
    for (size_t i = 0; i < peer->inflight.count; i++) {
        const sk_raft_inflight *inflight = sk_ring_at(&peer->inflight, i);
        if (inflight->previous == previous) return match < inflight->last;
    }
    return false;
}

static void on_accepted(sk_raft_replica *raft, sk_raft_peer *from, uint64_t previous, uint64_t match)
{
    bool further = match > from->matched;
    if (further) {
        from->matched = match; // only ever up (R25)
        from->progressed = raft->now;
        from->retries = 0;
        if (from->probing) measure_pace(raft, from, from->sent);
    }
    if (match > from->received) from->received = match;
    while (from->inflight.count) {
        const sk_raft_inflight *inflight = sk_ring_at(&from->inflight, 0);
        if (inflight->last > match) break;
        from->inflight_bytes -= inflight->bytes;
        measure_pace(raft, from, inflight->sent);
        sk_ring_pop_front(&from->inflight, 1);
    }
    bool fits = from->progress == SK_RAFT_PROBE && match + 1 >= from->next;
    bool refilled = from->progress == SK_RAFT_SNAPSHOT && match >= raft->log.floor.index && match > 0;
    if (fits || refilled) {
        sk_raft_peer_restart(raft, from, from->matched + 1);
        from->progress = SK_RAFT_REPLICATE;
        from->snapshot_failures = 0;
    }
    // If it took nothing, it has room now that what came before is durable (O27). That counts as a retry, so a follower
    // that stays full is not sent the same at every round trip.
    if (match == from->matched && !from->retries && took_a_part(from, previous, match)) {
        if (!further) from->retries++;
        sk_raft_peer_restart(raft, from, match + 1);
    }
    if (from->next <= from->matched) from->next = from->matched + 1;
    if (from->next <= raft->log.last) raft->flush = true;
}

// The follower has the entries in memory only: send more, but count nothing.
static void on_unsaved(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message)
{
    bool other_life = from->boot && message->boot != from->boot;
    if (other_life || from->progress == SK_RAFT_SNAPSHOT) {
        sk_raft_ignore(raft, SK_RAFT_IGNORE_old_life);
        return;
    }
    if (message->flags & SK_RAFT_REJECTED) {
        on_rejected(raft, from, message);
        return;
    }
    if (message->match > from->received) {
        from->received = message->match;
        from->progressed = raft->now;
        from->retries = 0;
    }
    while (from->inflight.count) {
        const sk_raft_inflight *inflight = sk_ring_at(&from->inflight, 0);
        if (inflight->last > message->match) break;
        from->inflight_bytes -= inflight->bytes;
        sk_ring_pop_front(&from->inflight, 1);
    }
    // A follower that took nothing is out of memory: keep probing instead of sending more.
    bool took = message->match >= from->next || from->next > raft->log.last;
    if (from->probing && took && message->match + 1 >= from->next) {
        sk_raft_peer_restart(raft, from, message->match + 1);
        from->progress = SK_RAFT_REPLICATE;
    }
    if (from->next <= raft->log.last) raft->flush = true;
}

void sk_raft_on_append_answer(sk_raft_replica *raft, sk_raft_peer *from, const sk_raft_message *message)
{
    if (raft->role != SK_RAFT_LEADER) {
        sk_raft_ignore(raft, SK_RAFT_IGNORE_wrong_role);
        return;
    }
    if (message->match > raft->log.last || message->previous_index > raft->log.last) {
        sk_raft_ignore(raft, SK_RAFT_IGNORE_impossible_index);
        return;
    }
    if (message->flags & SK_RAFT_UNSAVED) {
        from->unsaved_at = raft->now;
        on_unsaved(raft, from, message);
        return;
    }
    if (!sk_raft_heard(raft, from, message)) return;
    if (message->flags & SK_RAFT_REJECTED) {
        on_rejected(raft, from, message);
    } else if (message->within_ms) {
        on_unsaved(raft, from, message);
        from->held = sk_raft_later(from->held, message->match);
        sk_raft_commit_advance(raft);
    } else {
        on_accepted(raft, from, message->previous_index, message->match);
        sk_raft_measure_lag(raft, from);
        sk_raft_commit_advance(raft);
    }
    if (from->matched < sk_raft_due(raft)) sk_raft_active(raft);
}
