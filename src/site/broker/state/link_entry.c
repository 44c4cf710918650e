#include "site/broker/state/link_entry.h"

#include <stdio.h>

#include "base/level.h"
#include "base/text.h"
#include "wire/lz77.h"
#include "redis/transaction.h"

enum { REFUSAL_MAX = 1024 }; // with the outcomes it fits into a reply that is kept for repeats

static void begin(sk_buffer *out, enum sk_link_entry_kind kind)
{
    const uint8_t head[] = {0, 0, SK_ANSWER_PART, 0, 0, (uint8_t)kind};
    sk_buffer_append(out, head, sizeof head);
}

void sk_link_entry_add(sk_buffer *writes, bool admitted, sk_slice command)
{
    sk_write_varint(writes, admitted);
    sk_write_sized(writes, command);
}

void sk_link_entry_write(sk_buffer *out, bool gathered, sk_slice writes)
{
    gathered &= writes.size <= SK_LINK_ENTRY_BYTES;
    begin(out, gathered ? SK_LINK_ENTRY_GATHERED : SK_LINK_ENTRY_FRESH);
    if (gathered) sk_lz77_pack(out, writes);
    else sk_buffer_append_slice(out, writes);
}

void sk_link_entry_write_synced(sk_buffer *out, sk_slice writes)
{
    begin(out, SK_LINK_ENTRY_SYNCED);
    sk_buffer_append_slice(out, writes);
}

bool sk_link_entry_is_gathered(sk_slice entry)
{
    static const uint8_t head[] = {0, 0, SK_ANSWER_PART, 0, 0, SK_LINK_ENTRY_GATHERED};
    return entry.size >= sizeof head && !memcmp(entry.data, head, sizeof head);
}

void sk_link_entry_begin_waiting(sk_buffer *out, uint32_t queue)
{
    begin(out, SK_LINK_ENTRY_WAITING);
    sk_write_varint(out, queue);
}

void sk_link_entry_add_waiting(sk_buffer *out, uint64_t sequence, uint64_t time_ms, sk_slice command)
{
    sk_write_varint(out, sequence);
    sk_write_varint(out, time_ms);
    sk_write_sized(out, command);
}

// ---- Applying ----

typedef struct entry_run {
    sk_keyspace *keyspace;
    sk_command_context context;
    sk_buffer outcomes, refusal, reply;
} entry_run;

static bool goes_on(const entry_run *in, const sk_reader *rest)
{
    return sk_reader_left(rest) && !rest->bad && in->outcomes.size < SK_LINK_ENTRY_WRITES_MAX;
}

static enum sk_link_outcome try_write(entry_run *in, sk_slice command, bool admitted)
{
    if (!command.size) return SK_LINK_WRITTEN;
    in->context.admitted = admitted;
    enum sk_link_outcome outcome = sk_link_write_apply(in->keyspace, &in->context, command, &in->reply);
    if (outcome == SK_LINK_REFUSED && !in->refusal.size && in->reply.size <= REFUSAL_MAX)
        sk_buffer_append_slice(&in->refusal, sk_buffer_slice(&in->reply));
    return outcome;
}

static void apply_fresh(entry_run *in, sk_reader rest)
{
    bool had_room = !sk_keyspace_is_full(in->keyspace, 0), found_full = false;
    while (goes_on(in, &rest)) {
        in->context.within_share = sk_read_varint(&rest);
        bool admitted = in->context.within_share || had_room;
        sk_slice command = sk_read_sized(&rest);
        if (rest.bad) return;
        enum sk_link_outcome outcome = found_full && !admitted ? SK_LINK_FULL : try_write(in, command, admitted);
        found_full |= outcome == SK_LINK_FULL;
        sk_buffer_append_byte(&in->outcomes, (uint8_t)outcome);
    }
}

static void apply_gathered(entry_run *in, sk_reader rest)
{
    sk_buffer writes = {0};
    if (sk_lz77_unpack(&writes, sk_read_bytes(&rest, sk_reader_left(&rest)), SK_LINK_ENTRY_BYTES))
        apply_fresh(in, sk_reader_make(sk_buffer_slice(&writes)));
    sk_buffer_deinit(&writes);
}

static void apply_waiting(entry_run *in, sk_reader rest)
{
    char name[32];
    snprintf(name, sizeof name, "linked-%08x", (unsigned)(uint32_t)sk_read_varint(&rest));
    sk_value done = sk_metadata_counter(&in->keyspace->metadata, name);
    uint64_t done_to = done.meta, latest_ms = sk_mqtt_value_number(&done);
    bool moved = false;
    for (enum sk_link_outcome outcome = SK_LINK_WRITTEN; !sk_link_is_obstacle(outcome) && goes_on(in, &rest);) {
        uint64_t sequence = sk_read_varint(&rest), time_ms = sk_read_varint(&rest);
        sk_slice command = sk_read_sized(&rest);
        if (rest.bad) break;
        bool repeat = sequence <= done_to && time_ms <= latest_ms;
        outcome = repeat ? SK_LINK_WRITTEN : try_write(in, command, false);
        sk_buffer_append_byte(&in->outcomes, (uint8_t)outcome);
        if (repeat || sk_link_is_obstacle(outcome)) continue;
        moved = true;
        done_to = sequence;
        if (time_ms > latest_ms) latest_ms = time_ms;
    }
    uint8_t bytes[SK_VARINT_SIZE_MAX];
    if (moved)
        sk_metadata_put(&in->keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(name),
                        sk_slice_make(bytes, (size_t)(sk_put_varint(bytes, latest_ms) - bytes)), done_to);
}

bool sk_link_entry_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_reader rest, sk_reply *reply)
{
    uint8_t kind = sk_read_u8(&rest);
    if (kind < SK_LINK_ENTRY_FRESH || kind > SK_LINK_ENTRY_SYNCED) return false;
    entry_run in = {keyspace, .context = *context};
    // Its origin may have heard of the level before the leader has.
    if (in.context.level < SK_LEVEL_4) in.context.level = SK_LEVEL_4;
    if (kind == SK_LINK_ENTRY_WAITING) apply_waiting(&in, rest);
    else if (kind == SK_LINK_ENTRY_GATHERED) apply_gathered(&in, rest);
    else apply_fresh(&in, rest);
    sk_buffer_append_byte(&in.outcomes, 0);
    sk_buffer_append_slice(&in.outcomes, sk_buffer_slice(&in.refusal));
    sk_reply_bulk(reply, sk_buffer_slice(&in.outcomes));
    sk_buffer_deinit(&in.outcomes);
    sk_buffer_deinit(&in.refusal);
    sk_buffer_deinit(&in.reply);
    return true;
}

// ---- Replies ----

bool sk_link_results_read(sk_slice reply, sk_link_results *out)
{
    sk_slice length;
    if (!sk_text_begins(reply, sk_slice_text("$")) || !sk_text_next(&reply, '\n', &length) || reply.size < 3)
        return false;
    const uint8_t *end = memchr(reply.data, 0, reply.size - 2);
    if (!end) return false;
    out->outcomes = sk_slice_make(reply.data, (size_t)(end - reply.data));
    out->refusal = sk_slice_make(end + 1, reply.size - 3 - out->outcomes.size);
    return true;
}

sk_slice sk_link_results_reply(const sk_link_results *results, size_t index)
{
    enum sk_link_outcome outcome = index < results->outcomes.size ? results->outcomes.data[index] : SK_LINK_UNAVAILABLE;
    if (outcome == SK_LINK_WRITTEN) return sk_slice_text("*1\r\n:1\r\n");
    if (outcome != SK_LINK_REFUSED) return sk_link_obstacle_reply(outcome);
    bool fits = results->refusal.size && sk_link_outcome_of(results->refusal) == SK_LINK_REFUSED;
    return fits ? results->refusal : sk_slice_text("-ERR its space has refused it\r\n");
}
