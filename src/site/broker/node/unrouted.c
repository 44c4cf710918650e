#include "site/broker/node/unrouted.h"

#include "redis/mergespace/mergespace.h"
#include "site/broker/node/spool.h"

enum { KEY_BYTES = 256 }; // about what the space counts for a key besides its message
enum { UNBOUNDED_BYTES = 128 * 1024 * 1024, HELD_KEPT = 4096 };

static void spool_if_room(sk_broker *broker, sk_mqtt_write_spec spec, sk_slice message)
{
    sk_mqtt_unrouted *unrouted = &broker->unrouted;
    sk_mergespace_facts facts = sk_mergespace_facts_of(spec.space->machine);
    uint64_t bound = facts.bytes_max ? facts.bytes_max : UNBOUNDED_BYTES, size = message.size + KEY_BYTES;
    if (unrouted->spooled_bytes + size > bound / 8 || (facts.bytes_max && facts.bytes + size > bound / 2)) return;
    unrouted->spooled_bytes += size;
    sk_mqtt_spool_add(broker, spec, message);
}

void sk_mqtt_unrouted_add(sk_broker *broker, sk_mqtt_write_spec spec, sk_slice message)
{
    sk_mqtt_unrouted *unrouted = &broker->unrouted;
    if (sk_broker_is_alone(broker) && broker->attachment.id) return;
    // A will that was held would lose its source.
    if (!broker->attachment.id || spec.will.size ||
        unrouted->held.size + message.size > broker->env->config.origin_bytes_max) {
        spool_if_room(broker, spec, message);
        return;
    }
    if (!unrouted->held.size) {
        unrouted->attachment = broker->attachment.id;
        unrouted->routes = broker->totals.routes_version;
    }
    sk_write_varint(&unrouted->held, ++unrouted->last);
    sk_write_varint(&unrouted->held, spec.space->id);
    sk_write_sized(&unrouted->held, message);
}

void sk_mqtt_unrouted_sort_out(sk_broker *broker, uint64_t confirmed)
{
    sk_mqtt_unrouted *unrouted = &broker->unrouted;
    bool lost = unrouted->attachment != broker->attachment.id,
         changed = unrouted->routes != broker->totals.routes_version;
    if (!unrouted->held.size || !(lost || changed || confirmed)) return;
    unrouted->routes = broker->totals.routes_version;
    size_t kept = 0;
    for (sk_reader reader = sk_reader_make(sk_buffer_slice(&unrouted->held)); sk_reader_left(&reader);) {
        const uint8_t *from = reader.at;
        uint64_t number = sk_read_varint(&reader);
        sk_mqtt_write_spec spec = {.space = sk_spaces_find(broker->engines->spaces, (uint32_t)sk_read_varint(&reader))};
        sk_slice bytes = sk_read_sized(&reader);
        sk_mqtt_message message;
        if (!spec.space || !sk_mqtt_message_read(bytes, &message)) continue;
        if (changed && sk_mqtt_spool_wants(broker, &message)) {
            sk_mqtt_spool_add(broker, spec, bytes);
        } else if (lost) {
            spool_if_room(broker, spec, bytes);
        } else if (number > confirmed) {
            memmove(unrouted->held.data + kept, from, (size_t)(reader.at - from));
            kept += (size_t)(reader.at - from);
        }
    }
    unrouted->held.size = kept;
    if (!kept) sk_buffer_reset(&unrouted->held, HELD_KEPT);
}

static bool may_ask(const sk_broker *broker)
{
    return broker->home->status.leader && !broker->env->stopping;
}

void sk_mqtt_unrouted_turn(sk_broker *broker)
{
    sk_mqtt_unrouted *unrouted = &broker->unrouted;
    uint64_t confirmed = 0;
    if (unrouted->asked && !sk_list_empty(&unrouted->answered)) {
        confirmed = unrouted->read.reply.size ? 0 : unrouted->asked;
        unrouted->asked = 0;
        sk_buffer_deinit(&unrouted->read.reply);
    }
    sk_mqtt_unrouted_sort_out(broker, confirmed);
    if (confirmed || (broker->attachment.id && !broker->spool.messages.count)) unrouted->spooled_bytes = 0;
    if (!unrouted->held.size || unrouted->asked || !may_ask(broker)) return;
    unrouted->asked = unrouted->last;
    sk_list_init(&unrouted->answered);
    unrouted->read = (sk_future){.resolved = &unrouted->answered};
    sk_reads_add(&sk_engine_of(broker->home)->pending.reads,
                 &(sk_task){.future = &unrouted->read, .command = sk_slice_text("")});
}

sk_ns sk_mqtt_unrouted_deadline(const sk_broker *broker)
{
    const sk_mqtt_unrouted *unrouted = &broker->unrouted;
    if (unrouted->held.size && unrouted->attachment != broker->attachment.id) return 0;
    if (unrouted->asked) return sk_list_empty(&unrouted->answered) ? SK_NEVER : 0;
    return unrouted->held.size && may_ask(broker) ? 0 : SK_NEVER;
}
