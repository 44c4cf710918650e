#include "site/broker/state/weight.h"

#include "base/text.h"
#include "redis/keyspace/gap.h"
#include "redis/transaction.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/link_entry.h"
#include "site/broker/state/waiting.h"

enum { FOR_DISKS = SK_GAP_SKIP }; // no reading weighs so much
enum { OF_REGISTRY = 4 };         // the messages by which the registry tells of a change

typedef struct scales {
    const sk_keyspace *keyspace;
    bool has_copies; // there are groups or links
    sk_slice actor;
    sk_buffer found, key;
} scales;

static scales scales_for(const sk_keyspace *keyspace)
{
    return (scales){keyspace, .has_copies = sk_mqtt_totals_of(keyspace).qos0_routes > 0};
}

static uint32_t result(scales *on, uint64_t weight)
{
    sk_buffer_deinit(&on->found);
    sk_buffer_deinit(&on->key);
    return weight < FOR_DISKS ? (uint32_t)weight : 0;
}

// A group's copy takes a sequence when it is queued and one when it is dealt. A linked write takes one if it waits.
static uint64_t of_topic(scales *on, sk_slice topic)
{
    uint64_t weight = sk_mqtt_extension_wants(on->keyspace, topic) ? 1 + OF_REGISTRY : 1;
    if (!on->has_copies) return weight;
    sk_mqtt_routes routes = sk_mqtt_routes_of(on->keyspace, topic, &on->found, &on->key);
    for (size_t i = 0; i < routes.count; i++)
        weight += routes.list[i].kind == SK_MQTT_ROUTE_GROUP ? 2 : sk_link_writes(routes.list[i].kind);
    return weight;
}

static uint64_t of_message(scales *on, sk_slice bytes)
{
    sk_mqtt_message message;
    if (!sk_mqtt_message_read(bytes, &message) || message.qos == 2) return FOR_DISKS;
    const sk_mqtt_extension *extension = sk_mqtt_extension_in(on->keyspace);
    return extension && extension->needs_disks(message.topic, message.payload) ? FOR_DISKS
                                                                               : of_topic(on, message.topic);
}

static uint64_t of_fallback(scales *on, sk_slice bytes)
{
    uint64_t weight = 1;
    sk_reader records = sk_reader_make(bytes);
    for (sk_mqtt_record record; sk_mqtt_record_next(&records, &record);) {
        if (record.kind == SK_MQTT_DIRECT_MESSAGE) weight += of_message(on, record.bytes);
    }
    return weight;
}

static uint64_t of_progress(sk_slice bytes)
{
    sk_mqtt_progress progress;
    if (!sk_mqtt_progress_read(bytes, &progress)) return FOR_DISKS;
    for (sk_mqtt_open open = {0}; sk_mqtt_open_next(&progress, &open);) {
        if (open.await == SK_MQTT_AWAIT_PUBREC || open.await == SK_MQTT_AWAIT_PUBCOMP) return FOR_DISKS;
    }
    return 0;
}

// A connection begins or ends. That is no reading if it discards subscriptions, or may deal out a group's backlog.
static uint64_t of_session(scales *on, sk_slice id, bool discards)
{
    sk_mqtt_session session;
    if (!sk_mqtt_session_get(on->keyspace, id, &session)) return 1;
    sk_slice prefix = sk_slice_text(discards ? "" : "$share/");
    sk_mqtt_scan first;
    if (sk_mqtt_first(&first, on->keyspace, SK_MQTT_NAME1(SUBSCRIPTION, session.number, prefix), 1) &&
        sk_text_begins(first.name, prefix))
        return FOR_DISKS;
    sk_mqtt_message will;
    return 1 + (session.will.size && sk_mqtt_message_read(session.will, &will) ? of_topic(on, will.topic) : 0);
}

static uint64_t of_step(scales *on, const sk_mqtt_record *step)
{
    switch (step->kind) {
    case SK_MQTT_STEP_AS: on->actor = step->name; return 0;
    case SK_MQTT_STEP_SAVE:
    case SK_MQTT_STEP_SAVED:
    case SK_MQTT_STEP_LINK_NEWS: return 0;
    case SK_MQTT_STEP_PUBLISH: return of_message(on, step->bytes);
    case SK_MQTT_STEP_FALLBACK: return of_fallback(on, step->bytes);
    case SK_MQTT_STEP_PROGRESS: return of_progress(step->bytes);
    case SK_MQTT_STEP_CONNECT: return of_session(on, step->name, step->flags & SK_MQTT_CONNECT_CLEAN);
    case SK_MQTT_STEP_END: return of_session(on, on->actor, !step->expiry_s);
    case SK_MQTT_STEP_PRESENCE: return OF_REGISTRY;
    default: return FOR_DISKS;
    }
}

uint32_t sk_mqtt_weigh_entry(const sk_keyspace *keyspace, sk_slice entry)
{
    static const uint8_t head[] = {0, 0, SK_ANSWER_PART};
    if (!sk_text_begins(entry, sk_slice_make(head, sizeof head))) return 0;
    sk_reader reader = sk_reader_make(sk_text_after(entry, sizeof head));
    uint64_t attachment = sk_read_varint(&reader), weight = 1;
    sk_read_varint(&reader);
    if (reader.bad || !sk_reader_left(&reader)) return 0;
    if (!attachment && *reader.at >= SK_LINK_ENTRY_FRESH)
        return *reader.at == SK_LINK_ENTRY_FRESH || *reader.at == SK_LINK_ENTRY_GATHERED;
    scales on = scales_for(keyspace);
    for (sk_mqtt_record step; weight < FOR_DISKS && sk_mqtt_record_next(&reader, &step);) weight += of_step(&on, &step);
    return result(&on, weight);
}

uint32_t sk_mqtt_weigh_command(const sk_keyspace *keyspace, const sk_request *request)
{
    if (strcmp(request->command->name, "mqtt|publish") != 0 || request->argc < 4) return 0;
    for (size_t i = 4; i + 1 < request->argc; i++) {
        if (sk_slice_equal_nocase(request->argv[i], "qos") && sk_slice_equal_nocase(request->argv[i + 1], "2"))
            return 0;
    }
    scales on = scales_for(keyspace);
    return result(&on, of_topic(&on, request->argv[2]));
}

// Any entry does the tasks that are due. One that is overdue was too long for an entry, and may be so again.
uint32_t sk_mqtt_weigh_due(const sk_keyspace *keyspace, uint64_t clock_ms)
{
    // A waiting row would outlive the loss of its write, and be written again under another ID. A lock counts because
    // the entry that ends it may be in the log already. Other obstacles can last for weeks, which would wear out a card.
    if (sk_mqtt_waiting_is_due(keyspace) || sk_mqtt_waiting_is_locked(keyspace)) return FOR_DISKS;
    sk_mqtt_scan first;
    if (!sk_mqtt_first(&first, keyspace, SK_MQTT_KEY(AGENDA), 0) || first.number > clock_ms) return 0;
    uint64_t weight = sk_mqtt_rank(keyspace, SK_MQTT_KEY1(AGENDA, clock_ms + 1)) * OF_REGISTRY;
    return first.number > keyspace->clock_ms && weight < FOR_DISKS ? (uint32_t)weight : FOR_DISKS;
}
