#include "node/space/dedup.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"

enum { REPLY_BYTES_KEPT = 4096 };

void sk_dedup_init(sk_dedup *dedup)
{
    *dedup = (sk_dedup){0};
}

static void session_deinit(sk_dedup_origin *record)
{
    sk_ring_deinit(&record->replies);
    sk_buffer_deinit(&record->bytes);
}

void sk_dedup_deinit(sk_dedup *dedup)
{
    for (size_t i = 0; i < dedup->count; i++) session_deinit(&dedup->list[i]);
    sk_free(dedup->list);
    *dedup = (sk_dedup){0};
}

// Origins are few (nodes of one site) and kept in order of id, so that snapshots are equal everywhere.
static sk_dedup_origin *find(const sk_dedup *dedup, sk_node_id origin)
{
    for (size_t i = 0; i < dedup->count; i++) {
        if (dedup->list[i].origin == origin) return &dedup->list[i];
    }
    return NULL;
}

static sk_dedup_origin *find_or_add(sk_dedup *dedup, sk_node_id origin)
{
    sk_dedup_origin *record = find(dedup, origin);
    if (record) return record;
    dedup->list = sk_realloc(dedup->list, (dedup->count + 1) * sizeof *dedup->list);
    size_t at = dedup->count++;
    while (at > 0 && dedup->list[at - 1].origin > origin) {
        dedup->list[at] = dedup->list[at - 1];
        at--;
    }
    dedup->list[at] = (sk_dedup_origin){.origin = origin};
    sk_ring_init(&dedup->list[at].replies, sizeof(size_t));
    return &dedup->list[at];
}

static size_t reply_size(const sk_dedup_origin *record, size_t index)
{
    return *(size_t *)sk_ring_at(&record->replies, index);
}

static void forget_all(sk_dedup_origin *record)
{
    sk_ring_pop_front(&record->replies, record->replies.count);
    sk_buffer_reset(&record->bytes, REPLY_BYTES_KEPT);
    record->start = 0;
}

static void forget_answered(sk_dedup_origin *record, uint64_t answered)
{
    if (answered > record->last) answered = record->last;
    while (record->answered < answered) {
        record->start += reply_size(record, 0);
        sk_ring_pop_front(&record->replies, 1);
        record->answered++;
    }
    if (record->replies.count == 0) {
        forget_all(record);
    } else if (record->start > REPLY_BYTES_KEPT && record->start > record->bytes.size / 2) {
        sk_buffer_consume(&record->bytes, record->start);
        record->start = 0;
    }
}

static sk_slice kept_reply(const sk_dedup_origin *record, uint64_t number)
{
    SK_ASSERT(number > record->answered && number <= record->last);
    size_t at = record->start;
    size_t index = (size_t)(number - record->answered - 1);
    for (size_t i = 0; i < index; i++) at += reply_size(record, i);
    return sk_buffer_part(&record->bytes, at, reply_size(record, index));
}

static enum sk_dedup_verdict look(const sk_dedup_origin *record, uint64_t boot, uint64_t number, sk_slice *reply)
{
    if (boot < record->boot) return SK_DEDUP_STALE;
    uint64_t last = boot > record->boot ? 0 : record->last;
    if (number > last + 1) return SK_DEDUP_GAP;
    if (number == last + 1) return SK_DEDUP_EXECUTE;
    if (number <= record->answered) return SK_DEDUP_FORGOTTEN;
    *reply = kept_reply(record, number);
    return SK_DEDUP_REPEAT;
}

static void begin_boot(sk_dedup_origin *record, uint64_t boot)
{
    forget_all(record);
    record->boot = boot;
    record->last = record->answered = 0;
}

void sk_dedup_allow_boot(sk_dedup *dedup, sk_node_id origin, uint64_t boot)
{
    sk_dedup_origin *record = find(dedup, origin);
    if (record && boot < record->boot) begin_boot(record, boot);
}

enum sk_dedup_verdict sk_dedup_judge(sk_dedup *dedup, const sk_envelope *envelope, sk_slice *reply)
{
    SK_ASSERT(envelope->flags & SK_ENVELOPE_ORIGIN);
    sk_dedup_origin *record = find_or_add(dedup, envelope->origin);
    if (envelope->boot > record->boot) begin_boot(record, envelope->boot);
    if (envelope->boot == record->boot) forget_answered(record, envelope->answered);
    return look(record, envelope->boot, envelope->number, reply);
}

void sk_dedup_skip_lost(sk_dedup *dedup, const sk_envelope *envelope)
{
    sk_dedup_origin *record = find_or_add(dedup, envelope->origin);
    if (envelope->boot < record->boot || (envelope->boot == record->boot && envelope->answered <= record->last)) return;
    forget_all(record);
    record->boot = envelope->boot;
    record->last = record->answered = envelope->answered;
}

static const char not_kept[] =
    "-UNKNOWN it was applied, but its reply was too large to be kept for a second answer\r\n";

sk_slice sk_dedup_not_kept(void)
{
    return sk_slice_text(not_kept);
}

bool sk_dedup_reply_kept(sk_slice reply)
{
    return !sk_slice_equal(reply, sk_slice_text(not_kept));
}

void sk_dedup_executed(sk_dedup *dedup, const sk_envelope *envelope, sk_slice reply)
{
    sk_dedup_origin *record = find(dedup, envelope->origin);
    SK_ASSERT(record && record->boot == envelope->boot && record->last + 1 == envelope->number);
    SK_ASSERT(record->replies.count == record->last - record->answered);
    sk_slice kept = reply.size > SK_DEDUP_REPLY_MAX ? sk_slice_text(not_kept) : reply;
    *(size_t *)sk_ring_push(&record->replies) = kept.size;
    sk_buffer_append_slice(&record->bytes, kept);
    record->last = envelope->number;
    while (record->bytes.size - record->start > SK_DEDUP_KEPT_BYTES_MAX ||
           record->replies.count > SK_DEDUP_KEPT_COUNT_MAX)
        forget_answered(record, record->answered + 1);
}

enum sk_dedup_verdict sk_dedup_look(const sk_dedup *dedup, sk_node_id origin, uint64_t boot, uint64_t number,
                                    sk_slice *reply)
{
    const sk_dedup_origin *record = find(dedup, origin);
    if (!record) return number == 1 ? SK_DEDUP_EXECUTE : SK_DEDUP_GAP;
    return look(record, boot, number, reply);
}

uint64_t sk_dedup_last(const sk_dedup *dedup, sk_node_id origin, uint64_t boot)
{
    const sk_dedup_origin *record = find(dedup, origin);
    return record && record->boot == boot ? record->last : 0;
}

void sk_dedup_write(const sk_dedup *dedup, sk_buffer *out)
{
    sk_write_varint(out, dedup->count);
    for (size_t i = 0; i < dedup->count; i++) {
        const sk_dedup_origin *record = &dedup->list[i];
        sk_write_varint(out, record->origin);
        sk_write_varint(out, record->boot);
        sk_write_varint(out, record->last);
        sk_write_varint(out, record->answered);
        size_t at = record->start;
        for (size_t r = 0; r < record->replies.count; r++) {
            sk_write_sized(out, sk_buffer_part(&record->bytes, at, reply_size(record, r)));
            at += reply_size(record, r);
        }
    }
}

static int read_one(sk_dedup *dedup, sk_reader *reader)
{
    uint64_t origin = sk_read_varint(reader);
    if (origin == 0 || origin > SK_NODE_ID_MAX || find(dedup, (sk_node_id)origin)) return SK_ECORRUPT;
    sk_dedup_origin *record = find_or_add(dedup, (sk_node_id)origin);
    record->boot = sk_read_varint(reader);
    uint64_t last = sk_read_varint(reader);
    uint64_t answered = sk_read_varint(reader);
    if (reader->bad || answered > last || last - answered > sk_reader_left(reader)) return SK_ECORRUPT;
    record->answered = answered;
    for (record->last = answered; record->last < last; record->last++) {
        sk_slice reply = sk_read_sized(reader);
        *(size_t *)sk_ring_push(&record->replies) = reply.size;
        sk_buffer_append_slice(&record->bytes, reply);
    }
    return reader->bad ? SK_ECORRUPT : 0;
}

int sk_dedup_read(sk_dedup *dedup, sk_reader *reader)
{
    sk_dedup fresh;
    sk_dedup_init(&fresh);
    uint64_t count = sk_read_varint(reader);
    int error = reader->bad || count > SK_NODE_ID_MAX ? SK_ECORRUPT : 0;
    for (uint64_t i = 0; i < count && !error; i++) error = read_one(&fresh, reader);
    if (error) {
        sk_dedup_deinit(&fresh);
        return error;
    }
    sk_dedup_deinit(dedup);
    *dedup = fresh;
    return 0;
}

uint64_t sk_dedup_digest(const sk_dedup *dedup)
{
    sk_buffer bytes = {0};
    sk_dedup_write(dedup, &bytes);
    uint64_t digest = sk_hash64(0, bytes.data, bytes.size);
    sk_buffer_deinit(&bytes);
    return digest;
}

size_t sk_dedup_memory(const sk_dedup *dedup)
{
    size_t size = dedup->count * sizeof *dedup->list;
    for (size_t i = 0; i < dedup->count; i++) {
        size += dedup->list[i].bytes.capacity + dedup->list[i].replies.capacity * sizeof(size_t);
    }
    return size;
}
