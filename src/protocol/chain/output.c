// Messages, records and batches.
//
//   ENTRY   a block of the best chain
//   STATE   domain, the directory's mark, u8 recovering, u8 conflict, the final point, then sized: its proof, and the
//           two of a conflict
#include "protocol/chain/replica.h"

unsigned sk_chain_others(const sk_chain_replica *r)
{
    return ((1u << r->trust->count) - 1) & ~(1u << r->self);
}

uint32_t sk_chain_power_of(const sk_chain_replica *r, unsigned members)
{
    uint32_t power = 0;
    for (unsigned i = 0; i < r->trust->count; i++) power += members >> i & 1 ? r->trust->terms.power[i] : 0;
    return power;
}

// Half of the power meets every majority. If we have more than half ourselves, all the others must do.
bool sk_chain_are_enough(const sk_chain_replica *r, unsigned others)
{
    return others == sk_chain_others(r) || 2 * sk_chain_power_of(r, others) >= r->trust->terms.power_total;
}

// Rule 6. All messages are of one class, so a STATUS never overtakes the block that it names.
void sk_chain_send(sk_chain_replica *r, unsigned to, const sk_chain_message *message)
{
    sk_buffer bytes = {0};
    sk_chain_message_write(&bytes, message);
    sk_slice kept = sk_arena_copy(&r->out->arena, sk_buffer_slice(&bytes));
    sk_buffer_deinit(&bytes);
    for (unsigned i = 0; i < r->trust->count; i++) {
        if (!(to >> i & 1) || i == r->self || !r->members[i].linked) continue;
        sk_effect *effect = sk_effects_add(r->out, SK_EFFECT_SEND);
        effect->send.to = r->trust->nodes[i];
        effect->send.message = kept;
        effect->send.after = r->records;
        effect->send.class = SK_SEND_BULK;
    }
}

void sk_chain_persist(sk_chain_replica *r, enum sk_record_kind kind, uint64_t height, sk_slice bytes)
{
    sk_effects_add(r->out, SK_EFFECT_PERSIST)->persist.record =
        (sk_record){.kind = kind,
                    .number = ++r->records,
                    .position = height,
                    .epoch = SK_CHAIN_EPOCH,
                    .payload = bytes.size ? sk_arena_copy(&r->out->arena, bytes) : bytes};
}

void sk_chain_save(sk_chain_replica *r)
{
    sk_buffer bytes = {0};
    sk_buffer_append(&bytes, &r->domain, sizeof r->domain);
    sk_write_u64(&bytes, r->mark);
    sk_write_u8(&bytes, r->recovering);
    sk_write_u8(&bytes, r->halted && !strcmp(r->halted, SK_CHAIN_CONFLICT));
    sk_chain_point_write(&bytes, &r->final);
    sk_write_sized(&bytes, sk_buffer_slice(&r->proof));
    for (size_t i = 0; i < 2; i++) sk_write_sized(&bytes, sk_buffer_slice(&r->evidence[i]));
    sk_chain_persist(r, SK_RECORD_STATE, 0, sk_buffer_slice(&bytes));
    sk_buffer_deinit(&bytes);
    r->final_record = r->records;
}

void sk_chain_recover_state(sk_chain_replica *r, sk_slice payload)
{
    sk_reader reader = sk_reader_make(payload);
    sk_slice domain = sk_read_bytes(&reader, sizeof r->domain);
    sk_mark mark = sk_read_u64(&reader);
    bool recovering = sk_read_u8(&reader), conflict = sk_read_u8(&reader);
    sk_chain_point_read(&reader, &r->final);
    sk_buffer *proofs[] = {&r->proof, &r->evidence[0], &r->evidence[1]};
    for (size_t i = 0; i < 3; i++) {
        sk_buffer_set(proofs[i], sk_read_sized(&reader));
    }
    // Another mark: a copy, or a backup that was put back.
    r->recovering = !sk_reader_done(&reader) || recovering || mark != r->mark;
    if (!sk_reader_done(&reader)) return;
    memcpy(&r->domain, domain.data, domain.size);
    if (conflict) r->halted = SK_CHAIN_CONFLICT;
}

// In the form of byzantine.h.
void sk_chain_write_batch(const sk_chain_replica *r, const sk_chain_block *block, bool checkpoint, sk_buffer *out)
{
    sk_buffer state = {0};
    sk_chain_state_write(&state, &block->state);
    sk_chain_trails_write(r, &block->state, &state);
    sk_write_sized(out, sk_buffer_slice(&state));
    sk_buffer_deinit(&state);
    sk_write_varint(out, block->header.time_ms);
    sk_write_u8(out, checkpoint);
    sk_reader reader = sk_reader_make(sk_chain_body(block));
    for (sk_chain_bundle bundle; sk_chain_bundle_read(&reader, &bundle);) {
        sk_write_varint(out, r->trust->nodes[bundle.origin]);
        sk_write_sized(out, bundle.requests);
    }
}
