#include "redis/commit/step.h"

#include "redis/pack.h"

enum { ID_AT = 3, FIXED_SIZE = ID_AT + SK_COMMIT_ID_SIZE };

sk_commit_id sk_commit_id_make(uint32_t cluster, uint32_t node, uint64_t life, uint64_t number)
{
    const uint64_t words[] = {(uint64_t)cluster << 32 | node, life, number};
    sk_commit_id id;
    for (size_t i = 0; i < sizeof id.bytes; i++) id.bytes[i] = (uint8_t)(words[i / 8] >> (56 - i % 8 * 8));
    return id;
}

uint32_t sk_commit_id_node(const sk_commit_id *id)
{
    uint32_t node = 0;
    for (size_t i = SK_COORDINATOR_SIZE - sizeof node; i < SK_COORDINATOR_SIZE; i++) node = node << 8 | id->bytes[i];
    return node;
}

void sk_commit_step_write(sk_buffer *out, const sk_commit_step *step)
{
    sk_buffer header = {0};
    sk_buffer_append_byte(&header, (uint8_t)step->kind);
    sk_buffer_append_byte(&header, step->one_key);
    sk_buffer_append_byte(&header, step->part);
    sk_buffer_append_slice(&header, sk_commit_id_slice(&step->id));
    sk_pack_append(&header, step->age_ms);
    sk_pack_append(&header, step->lease_ms);
    sk_buffer_append_slice(&header, step->data);
    sk_transaction_begin(out);
    sk_buffer_append_slice(out, step->commands);
    sk_transaction_end_step(out, sk_buffer_slice(&header));
    sk_buffer_append_slice(out, step->tickets);
    sk_buffer_deinit(&header);
}

bool sk_commit_step_read(sk_slice bytes, sk_commit_step *out)
{
    sk_transaction transaction;
    if (sk_transaction_read(bytes, &transaction) < 0 || transaction.step.size < FIXED_SIZE) return false;
    const uint8_t *header = transaction.step.data;
    if (header[0] < SK_STEP_PREPARE || header[0] > SK_STEP_HOLD || header[1] > 1) return false;
    *out = (sk_commit_step){.kind = (enum sk_commit_step_kind)header[0],
                            .one_key = header[1],
                            .part = header[2],
                            .data = sk_slice_make(header + FIXED_SIZE, transaction.step.size - FIXED_SIZE),
                            .commands = sk_slice_make(transaction.commands.data, transaction.commands.size - 1),
                            .tickets = transaction.tickets};
    memcpy(out->id.bytes, header + ID_AT, SK_COMMIT_ID_SIZE);
    return sk_unpack(&out->data, &out->age_ms) == 1 && sk_unpack(&out->data, &out->lease_ms) == 1 &&
           out->lease_ms <= SK_STEP_LEASE_MS_MAX;
}
