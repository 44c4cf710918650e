// Messages and records.
//
//   ENTRY   a batch
//   STATE   domain, the directory's mark, u8 left, u8 recovering, then view and certificates as in a STATUS message
#include "protocol/pbft/replica.h"

enum { SCRATCH_KEPT = 64 * 1024 };

// Records are synced when a message waits for them, so a batch shares one sync with its lock.
static const sk_ns sync_within = 100 * SK_MS;

sk_slice sk_pbft_take_scratch(sk_pbft_replica *r)
{
    sk_slice bytes = sk_arena_copy(&r->out->arena, sk_buffer_slice(&r->scratch));
    sk_buffer_reset(&r->scratch, SCRATCH_KEPT);
    return bytes;
}

void sk_pbft_send(sk_pbft_replica *r, unsigned to, const sk_pbft_message *message, uint64_t after)
{
    SK_ASSERT(!r->scratch.size && after <= r->records);
    sk_pbft_message_write(&r->scratch, message);
    sk_slice bytes = sk_pbft_take_scratch(r);
    for (unsigned i = 0; i < r->trust->count; i++) {
        if (!(to >> i & 1) || !r->members[i].linked) continue;
        sk_effect *effect = sk_effects_add(r->out, SK_EFFECT_SEND);
        effect->send.to = r->trust->nodes[i];
        effect->send.message = bytes;
        effect->send.after = after;
        effect->send.class = message->bytes.size ? SK_SEND_BULK : SK_SEND_URGENT;
        if (message->bytes.size) r->members[i].bulk_at = r->now;
    }
}

static uint64_t persist(sk_pbft_replica *r, enum sk_record_kind kind, uint64_t view, uint64_t position, sk_slice bytes)
{
    sk_effect *effect = sk_effects_add(r->out, SK_EFFECT_PERSIST);
    effect->persist.record =
        (sk_record){.kind = kind, .number = ++r->records, .position = position, .epoch = view, .payload = bytes};
    effect->persist.within = sync_within;
    return r->records;
}

uint64_t sk_pbft_save(sk_pbft_replica *r)
{
    sk_pbft_message status = {
        .kind = SK_PBFT_STATUS, .number = r->view, .lock = &r->lock, .commit = &r->commit, .timeouts = &r->timeouts};
    sk_buffer_append(&r->scratch, &r->domain, sizeof r->domain);
    sk_write_u64(&r->scratch, r->mark);
    sk_write_u8(&r->scratch, r->left);
    sk_write_u8(&r->scratch, r->recovering);
    sk_pbft_message_write(&r->scratch, &status);
    return r->state_record = persist(r, SK_RECORD_STATE, r->view, 0, sk_pbft_take_scratch(r));
}

void sk_pbft_append(sk_pbft_replica *r, sk_pbft_entry *entry)
{
    uint64_t position = entry->point.position;
    SK_ASSERT(position > sk_pbft_committed(r));
    if (position <= sk_pbft_log_tip(&r->log)->position) {
        sk_pbft_log_truncate(&r->log, position - 1);
        persist(r, SK_RECORD_TRUNCATE, r->view, position, (sk_slice){0});
    }
    persist(r, SK_RECORD_ENTRY, entry->point.view, position, sk_arena_copy(&r->out->arena, entry->bytes));
    entry->at = r->now;
    sk_pbft_log_take(&r->log, entry);
}

// ---- Recovery ----

static void recover_state(sk_pbft_replica *r, sk_slice payload)
{
    sk_reader reader = sk_reader_make(payload);
    sk_slice domain = sk_read_bytes(&reader, sizeof r->domain);
    sk_mark mark = sk_read_u64(&reader);
    bool left = sk_read_u8(&reader), recovering = sk_read_u8(&reader);
    sk_pbft_message status;
    sk_pbft_proofs proofs;
    bool good = sk_pbft_message_read(sk_read_bytes(&reader, sk_reader_left(&reader)), &status, &proofs) &&
                status.kind == SK_PBFT_STATUS && status.number;
    r->recovering = !good || recovering || mark != r->mark; // another mark: a copy, or a backup that was put back
    if (!good) return;
    memcpy(&r->domain, domain.data, domain.size);
    r->restarted = true;
    r->view = status.number;
    r->left = left;
    r->lock = proofs.lock;
    r->commit = proofs.commit;
    r->timeouts = proofs.timeouts;
}

// An entry that does not continue the log belongs to a chain that a snapshot has replaced.
static void recover_entry(sk_pbft_replica *r, sk_slice payload)
{
    sk_pbft_entry entry;
    if (!sk_pbft_entry_init(&entry, payload)) return;
    sk_pbft_point parent = sk_pbft_entry_parent(&entry);
    sk_pbft_log_truncate(&r->log, parent.position);
    if (sk_pbft_log_holds(&r->log, &parent)) sk_pbft_log_take(&r->log, &entry);
    sk_pbft_entry_deinit(&entry);
}

// TRUNCATE needs no handling: an entry at its position follows it.
void sk_pbft_recover(sk_pbft_replica *r, const sk_record *record)
{
    if (record->number > r->records) r->records = r->durable = record->number;
    if (record->kind == SK_RECORD_STATE) recover_state(r, record->payload);
    if (record->kind == SK_RECORD_ENTRY) recover_entry(r, record->payload);
}

// ---- The replicated state ----

void sk_pbft_ordered_write(sk_buffer *out, const sk_pbft_ordered *ordered)
{
    sk_pbft_point_write(out, &ordered->point);
    sk_write_varint(out, ordered->clock_ms);
    sk_write_varint(out, ordered->checkpoints);
    for (unsigned i = 0; i < SK_TRUST_MEMBERS_MAX; i++) {
        sk_write_varint(out, ordered->numbers[i]);
        if (ordered->numbers[i]) sk_write_u64(out, ordered->lives[i]);
    }
}

bool sk_pbft_ordered_read(sk_slice bytes, sk_pbft_ordered *out)
{
    sk_reader reader = sk_reader_make(bytes);
    sk_pbft_point_read(&reader, &out->point);
    out->clock_ms = sk_read_varint(&reader);
    out->checkpoints = sk_read_varint(&reader);
    for (unsigned i = 0; i < SK_TRUST_MEMBERS_MAX; i++) {
        out->numbers[i] = sk_read_varint(&reader);
        out->lives[i] = out->numbers[i] ? sk_read_u64(&reader) : 0;
    }
    return sk_reader_done(&reader);
}
