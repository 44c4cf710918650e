// Committing entries and applying them (paper 5.3, 5.4.2).
#include "base/assert.h"
#include "protocol/raft/raft.h"

// One step's applies; the rest follows in the same turn's ticks.
enum { APPLY_COUNT_MAX = 4096, APPLY_BYTES_MAX = 1024 * 1024 };

// The leader counts only what is durable on its own disk (R20).
uint64_t sk_raft_durable_at(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    if (peer->witness) return sk_raft_witness_counts_for(raft, peer);
    if (sk_raft_is_self(raft, peer)) return raft->log.durable;
    return peer->recovering ? 0 : peer->matched;
}

static void stable_advance(sk_raft_replica *raft)
{
    if (raft->witnessed) sk_raft_witness_hurry(raft);
    uint64_t index = sk_raft_earlier(sk_raft_majority(raft, sk_raft_durable_at), sk_raft_tie_limit(raft));
    if (index <= raft->stable) return;
    if (index < raft->term_start) return;      // an earlier term's entries are not counted (paper 5.4.2, R04)
    if (sk_raft_chartering(raft)) {            // all founders have the charter: from now on a majority is enough
        raft->term_start = raft->log.last + 1; // the charter commits only with the next entry
        sk_raft_append_first(raft);
        return;
    }
    SK_ASSERT(sk_raft_log_term(&raft->log, index) == raft->term);
    if (!sk_raft_may_configure(raft) || raft->transfer.until) raft->flush = true; // their next step may be due
    raft->stable = index;
    if (index <= raft->commit) sk_raft_active(raft); // so that followers hear of it
}

// How far memories commit (memory.c); 0: not at all.
static uint64_t memory_committed(sk_raft_replica *raft)
{
    sk_raft_memory *memory = &raft->memory;
    if (sk_raft_memory_settle(raft)) sk_raft_sync_all(raft); // a majority may have synced unasked
    if (!memory->spans.count) return 0;
    if (!sk_raft_memories_can_decide(raft)) {
        sk_raft_sync_all(raft);
        return 0;
    }
    if (memory->barrier > raft->stable) return 0; // M1
    return sk_raft_held_by_all(raft);
}

void sk_raft_commit_advance(sk_raft_replica *raft)
{
    SK_ASSERT(raft->role == SK_RAFT_LEADER);
    stable_advance(raft);
    uint64_t index = sk_raft_later(raft->stable, memory_committed(raft));
    if (index <= raft->commit) return;
    raft->commit = index;
    for (size_t i = 0; i < raft->peer_count; i++) raft->flush |= raft->peers[i].eager;
    sk_raft_active(raft); // so that followers hear of it
    sk_raft_apply(raft);
    sk_raft_reads_settle(raft);
}

void sk_raft_memory_tick(sk_raft_replica *raft)
{
    if (raft->memory.spans.count) sk_raft_commit_advance(raft);
    if (sk_raft_memory_sync_due(raft)) sk_raft_sync_all(raft);
}

void sk_raft_commit_learn(sk_raft_replica *raft, uint64_t commit, uint64_t at_risk)
{
    SK_ASSERT(raft->role == SK_RAFT_FOLLOWER && raft->verified <= raft->log.last);
    if (raft->stable < raft->commit) sk_raft_reads_settle(raft); // they may have waited for `verified`
    raft->told = commit;
    raft->stable = sk_raft_later(raft->stable, sk_raft_earlier(commit - at_risk, raft->verified));
    if (commit > raft->verified) commit = raft->verified;
    if (commit <= raft->commit) return;
    raft->commit = commit;
    sk_raft_apply(raft);
}

// ---- Apply ----

static void apply_one(sk_raft_replica *raft, uint64_t term, uint64_t request, sk_slice payload)
{
    raft->applied++;
    SK_ASSERT(raft->applied <= raft->commit);
    sk_effect *effect = sk_effects_add(raft->out, SK_EFFECT_APPLY);
    effect->apply.position = raft->applied;
    effect->apply.epoch = term;
    effect->apply.request = request;
    effect->apply.payload = payload;
    if (request) {
        SK_ASSERT(raft->submits_pending > 0);
        raft->submits_pending--;
    }
}

static void fetch_to_apply(sk_raft_replica *raft)
{
    raft->apply_fetching = true;
    uint64_t before_window = sk_raft_log_window_first(&raft->log) - 1;
    sk_effect *effect = sk_effects_add(raft->out, SK_EFFECT_FETCH);
    effect->fetch.from = raft->applied + 1;
    effect->fetch.to = sk_raft_earlier(raft->commit, before_window);
}

static void applied_more(sk_raft_replica *raft)
{
    sk_raft_seats_settle(&raft->seats, raft->applied);
    sk_raft_snapshot_want(raft);
    sk_raft_trim_applied(raft);
    sk_raft_reads_settle(raft);
}

void sk_raft_apply(sk_raft_replica *raft)
{
    uint64_t before = raft->applied;
    size_t bytes = 0;
    while (raft->applied < raft->commit && !raft->apply_fetching) {
        sk_raft_entry *entry = sk_raft_log_entry(&raft->log, raft->applied + 1);
        if (!entry) {
            fetch_to_apply(raft);
            break;
        }
        if (raft->applied - before >= APPLY_COUNT_MAX || bytes >= APPLY_BYTES_MAX) {
            raft->flush = true;
            break;
        }
        bytes += entry->payload.size;
        uint64_t request = entry->request;
        entry->request = 0;
        apply_one(raft, entry->term, request, entry->configuration ? sk_slice_make(NULL, 0) : entry->payload);
    }
    if (raft->applied > before) applied_more(raft);
}

void sk_raft_apply_records(sk_raft_replica *raft, const sk_event *event)
{
    if (!raft->apply_fetching || event->records.from != raft->applied + 1) {
        // Answers come in order: an older one for apply was overtaken by an installed snapshot.
        return;
    }
    raft->apply_fetching = false;
    if (event->records.error) {
        sk_raft_halt(raft, "its log cannot be read back"); // entries cannot be skipped
        return;
    }
    uint64_t before = raft->applied;
    for (size_t i = 0; i < event->records.count && raft->applied < raft->commit; i++) {
        const sk_record *record = &event->records.list[i];
        if (record->position != raft->applied + 1) break;
        if (record->epoch != sk_raft_log_term(&raft->log, record->position)) break; // read before it was replaced
        // The event's bytes are borrowed for the step; effects last until the next.
        bool own = record->kind == SK_RECORD_CONFIGURATION;
        apply_one(raft, record->epoch, 0,
                  own ? sk_slice_make(NULL, 0) : sk_arena_copy(&raft->out->arena, record->payload));
    }
    if (raft->applied > before) applied_more(raft);
    raft->flush = true;
}

void sk_raft_submits_abandon(sk_raft_replica *raft)
{
    if (!raft->submits_pending) return;
    uint64_t first = sk_raft_log_window_first(&raft->log);
    for (uint64_t i = sk_raft_later(raft->commit + 1, first); i <= raft->log.last; i++) {
        sk_raft_entry *entry = sk_raft_log_entry(&raft->log, i);
        if (!entry->request) continue;
        sk_raft_refuse(raft, entry->request, SK_EUNKNOWN);
        entry->request = 0;
        raft->submits_pending--;
    }
}
