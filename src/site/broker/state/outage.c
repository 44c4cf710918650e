#include "site/broker/state/outage.h"

#include "site/broker/state/session.h"
#include "site/broker/state/unknown_age.h"

void sk_mqtt_note_return(sk_keyspace *keyspace)
{
    sk_metadata_put(&keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(SK_MQTT_RETURN_ROW), (sk_slice){0},
                    sk_mqtt_totals_of(keyspace).sequence);
}

// The last return counts even if `outage` is a later loss of the majority, to which a step has been put down.
static uint64_t sequence_at_return(sk_mqtt_change *change, const sk_outage *outage)
{
    if (outage->kind == SK_OUTAGE_GUESSED || (outage->kind == SK_OUTAGE_MEASURED && outage->lost_ms))
        sk_mqtt_note_return(change->keyspace);
    return sk_metadata_counter(&change->keyspace->metadata, SK_MQTT_RETURN_ROW).meta;
}

// Returns false if the message never expires.
static bool shorten(sk_mqtt_message message, const sk_outage *outage, sk_buffer *out)
{
    if (!message.expires_ms) return false;
    message.expires_ms = sk_outage_deadline(outage, 0, message.expires_ms);
    sk_buffer_clear(out);
    sk_mqtt_message_write(out, &message);
    return true;
}

static void shorten_queued(sk_mqtt_change *change, const sk_outage *outage, uint64_t sequence)
{
    sk_buffer bytes = {0};
    sk_mqtt_message message;
    for (sk_mqtt_scan scan = sk_mqtt_rows(change->keyspace, SK_MQTT_KEY(MESSAGE), 0);
         sk_mqtt_scan_next(&scan) && scan.number <= sequence;) {
        if (!sk_mqtt_message_read(scan.value.bytes, &message) || !shorten(message, outage, &bytes)) continue;
        change->totals.queued_bytes = change->totals.queued_bytes + bytes.size - scan.value.bytes.size;
        sk_mqtt_put(change, SK_MQTT_KEY1(MESSAGE, scan.number), sk_buffer_slice(&bytes), 0);
        sk_mqtt_scan_begin(&scan, change->keyspace, SK_MQTT_KEY1(MESSAGE, scan.number + 1), 0);
    }
    sk_buffer_deinit(&bytes);
}

static void shorten_retained(sk_mqtt_change *change, const sk_outage *outage, sk_slice topic, uint64_t sequence)
{
    sk_buffer bytes = {0};
    sk_mqtt_retained old;
    if (sk_mqtt_retained_get(change->keyspace, NULL, topic, &old) && old.stamp.sequence <= sequence &&
        shorten(old.message, outage, &bytes))
        sk_mqtt_retained_rewrite(change, old.stamp, sk_buffer_slice(&bytes));
    sk_buffer_deinit(&bytes);
}

// Deadlines only move to earlier places of the agenda, so each is met once.
static void shorten_agenda(sk_mqtt_change *change, const sk_outage *outage, uint64_t sequence)
{
    sk_buffer name = {0};
    sk_mqtt_key from = {.row = SK_MQTT_ROW_AGENDA, .count = 2, .numbers = {1}};
    for (sk_mqtt_scan scan; sk_mqtt_first(&scan, change->keyspace, &from, 0); from.name = sk_buffer_slice(&name)) {
        uint64_t task = from.numbers[1] = sk_mqtt_key_number(scan.name.data + 8);
        from.numbers[0] = scan.number;
        sk_buffer_set(&name, sk_slice_make(scan.name.data + 16, scan.name.size - 16));
        if (task == SK_MQTT_TASK_RETAINED) shorten_retained(change, outage, sk_buffer_slice(&name), sequence);
        if (task == SK_MQTT_TASK_SESSION || task == SK_MQTT_TASK_WILL)
            sk_mqtt_session_follow_outage(change, sk_buffer_slice(&name), (enum sk_mqtt_task)task, outage);
        sk_buffer_append_byte(&name, 0);
    }
    sk_buffer_deinit(&name);
}

void sk_mqtt_follow_outage(sk_keyspace *keyspace, const sk_outage *outage)
{
    sk_mqtt_change change;
    sk_mqtt_change_begin(&change, keyspace);
    change.totals.wall_offset_ms = (int64_t)outage->now_ms - (int64_t)keyspace->clock_ms;
    uint64_t sequence = sequence_at_return(&change, outage);
    if (outage->lost_ms) {
        shorten_queued(&change, outage, sequence);
        shorten_agenda(&change, outage, sequence);
    }
    sk_mqtt_change_end(&change);
}
