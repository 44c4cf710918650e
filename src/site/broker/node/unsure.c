#include "site/broker/node/unsure.h"

#include "site/broker/node/spool.h"
#include "redis/mergespace/mergespace.h"

enum { KEY_BYTES = 256 }; // about what the space counts for a key besides its message
enum { UNBOUNDED_BYTES = 128 * 1024 * 1024, HELD_KEPT = 4096 };

static void spool_if_room(sk_broker *broker, sk_mqtt_order order, sk_slice message)
{
    sk_mqtt_unsure *unsure = &broker->merged.unsure;
    sk_mergespace_facts facts = sk_mergespace_facts_of(order.space->machine);
    uint64_t bound = facts.bytes_max ? facts.bytes_max : UNBOUNDED_BYTES, size = message.size + KEY_BYTES;
    if (unsure->spooled_bytes + size > bound / 8 || (facts.bytes_max && facts.bytes + size > bound / 2)) return;
    unsure->spooled_bytes += size;
    sk_mqtt_spool_add(broker, order, message);
}

void sk_mqtt_unsure_add(sk_broker *broker, sk_mqtt_order order, sk_slice message)
{
    sk_mqtt_unsure *unsure = &broker->merged.unsure;
    if (sk_broker_is_alone(broker) && broker->life) return;
    if (!broker->life || unsure->held.size + message.size > broker->env->config.origin_bytes_max) {
        spool_if_room(broker, order, message);
        return;
    }
    if (!unsure->held.size) {
        unsure->life = broker->life;
        unsure->routes = broker->totals.routes_version;
    }
    sk_write_varint(&unsure->held, ++unsure->last);
    sk_write_varint(&unsure->held, order.space->id);
    sk_write_sized(&unsure->held, message);
}

// Spools those that are wanted, or all after a lost life. Drops those up to `confirmed`.
static void sort_out(sk_broker *broker, uint64_t confirmed)
{
    sk_mqtt_unsure *unsure = &broker->merged.unsure;
    bool lost = unsure->life != broker->life, changed = unsure->routes != broker->totals.routes_version;
    if (!unsure->held.size || !(lost || changed || confirmed)) return;
    unsure->routes = broker->totals.routes_version;
    size_t kept = 0;
    for (sk_reader reader = sk_reader_make(sk_buffer_slice(&unsure->held)); sk_reader_left(&reader);) {
        const uint8_t *from = reader.at;
        uint64_t number = sk_read_varint(&reader);
        sk_mqtt_order order = {.space = sk_spaces_find(broker->engines->spaces, (uint32_t)sk_read_varint(&reader))};
        sk_slice bytes = sk_read_sized(&reader);
        sk_mqtt_message message;
        if (!order.space || !sk_mqtt_message_read(bytes, &message)) continue;
        if (changed && sk_mqtt_spool_wants(broker, &message)) {
            sk_mqtt_spool_add(broker, order, bytes);
        } else if (lost) {
            spool_if_room(broker, order, bytes);
        } else if (number > confirmed) {
            memmove(unsure->held.data + kept, from, (size_t)(reader.at - from));
            kept += (size_t)(reader.at - from);
        }
    }
    unsure->held.size = kept;
    if (!kept) sk_buffer_reset(&unsure->held, HELD_KEPT);
}

void sk_mqtt_unsure_follow(sk_broker *broker)
{
    sort_out(broker, 0);
}

static bool may_ask(const sk_broker *broker)
{
    return broker->home->status.leader && !broker->env->stopping;
}

void sk_mqtt_unsure_turn(sk_broker *broker)
{
    sk_mqtt_unsure *unsure = &broker->merged.unsure;
    uint64_t confirmed = 0;
    if (unsure->asked && !sk_list_empty(&unsure->answered)) {
        confirmed = unsure->read.reply.size ? 0 : unsure->asked;
        unsure->asked = 0;
        sk_buffer_deinit(&unsure->read.reply);
    }
    sort_out(broker, confirmed);
    if (confirmed || (broker->life && !broker->merged.spool.count)) unsure->spooled_bytes = 0;
    if (!unsure->held.size || unsure->asked || !may_ask(broker)) return;
    unsure->asked = unsure->last;
    sk_list_init(&unsure->answered);
    unsure->read = (sk_future){.resolved = &unsure->answered};
    sk_reads_add(&sk_engine_of(broker->home)->pending.reads,
                 &(sk_task){.future = &unsure->read, .command = sk_slice_text("")});
}

sk_ns sk_mqtt_unsure_deadline(const sk_broker *broker)
{
    const sk_mqtt_unsure *unsure = &broker->merged.unsure;
    if (unsure->held.size && unsure->life != broker->life) return 0;
    if (unsure->asked) return sk_list_empty(&unsure->answered) ? SK_NEVER : 0;
    return unsure->held.size && may_ask(broker) ? 0 : SK_NEVER;
}
