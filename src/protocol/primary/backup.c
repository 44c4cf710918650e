// A backup takes the entries of its epoch's primary, and reports what it has.
#include "protocol/primary/primary.h"
#include "wire/codec.h"

// A report promises to ignore earlier epochs, so the epoch must be durable first. So must the version that it names (V8).
static void send_report(sk_primary_replica *replica, uint64_t rejected, uint64_t at)
{
    bool saving = replica->record_durable < replica->barrier;
    if (!replica->primary || (saving && !replica->stored_version)) return;
    replica->report_due = false;
    if (rejected >= replica->dropped_round) replica->dropped_round = 0;
    sk_primary_send(replica, replica->primary,
                    (sk_primary_message){.kind = SK_PRIMARY_REPORT,
                                         .round = replica->round,
                                         .commit = saving ? replica->stored_version : replica->version,
                                         .at = sk_primary_position(replica, at),
                                         .id = replica->copy,
                                         .verified = replica->verified,
                                         .durable = sk_primary_min(replica->verified, replica->log.durable),
                                         .applied = sk_primary_position(replica, replica->applied),
                                         .rejected = rejected,
                                         .needs = replica->snapshot_ahead,
                                         .reluctant = replica->reluctant});
}

static void reject(sk_primary_replica *replica, const sk_primary_message *append)
{
    const sk_raft_log *log = &replica->log;
    uint64_t at = sk_primary_min(append->at.index - 1, sk_raft_log_term_end(log, append->at.term));
    send_report(replica, append->round, sk_primary_max(at, replica->applied));
}

static void on_append(sk_primary_replica *replica, const sk_primary_message *append)
{
    sk_raft_log *log = &replica->log;
    // The snapshot may be of an earlier primary's history, and would replace whatever we acknowledged meanwhile.
    if (replica->snapshot_ahead) return;
    if (!sk_primary_has(replica, append->at)) {
        reject(replica, append);
        return;
    }
    uint64_t index = append->at.index;
    replica->report_due |= index > replica->verified;
    // A sync takes at least one whole message, even if our window is smaller than the primary's messages (O27).
    bool takes_all = log->durable == log->last;
    for (sk_reader reader = sk_reader_make(append->entries); sk_reader_left(&reader); index++) {
        sk_raft_position next = {index + 1, sk_read_varint(&reader)};
        sk_slice payload = sk_read_sized(&reader);
        if (sk_primary_has(replica, next)) {
            replica->report_due = true;
            continue;
        }
        if (next.index <= replica->applied) break; // V5: our report shows the primary that we have diverged
        if (next.index <= log->last) sk_primary_truncate(replica, next.index);
        if (!sk_raft_log_admit(log, replica->applied, payload.size, replica->primary) && !takes_all) {
            replica->dropped_round = append->round;
            break;
        }
        sk_primary_append(replica, next.term, 0, payload);
    }
    replica->verified = sk_primary_max(replica->verified, index);
}

void sk_primary_on_primary(sk_primary_replica *replica, sk_node_id from, const sk_primary_message *message)
{
    replica->primary = from;
    sk_primary_wait_for_primary(replica);
    if (message->kind == SK_PRIMARY_DURABLE) {
        sk_primary_on_durable(replica, message);
        return;
    }
    if (message->kind == SK_PRIMARY_READ_AT) {
        sk_primary_on_read_at(replica, message);
    } else if (message->round > replica->round) {
        replica->round = message->round;
        replica->report_due = true;
    }
    if (message->kind == SK_PRIMARY_TAKE_OVER) replica->invited = true;
    if (message->kind == SK_PRIMARY_APPEND) on_append(replica, message);
    replica->told = message->commit;
    replica->commit = sk_primary_max(replica->commit, sk_primary_min(message->commit, replica->verified));
    if (sk_raft_log_term(&replica->log, replica->commit) == replica->epoch && replica->commit == message->commit)
        replica->proven = true;
}

void sk_primary_backup_tick(sk_primary_replica *replica)
{
    sk_primary_commit_announced(replica);
    // The primary takes dropped entries to be under way, so we ask for them again once our disk has made room.
    uint64_t rejected = replica->log.durable == replica->log.last ? replica->dropped_round : 0;
    if (replica->report_due) send_report(replica, rejected, replica->log.last);
    bool in_sync = sk_primary_view_copy(&replica->view, replica->self) == replica->copy;
    if (replica->filling && in_sync && replica->applied == replica->commit) replica->filling = false;
}
