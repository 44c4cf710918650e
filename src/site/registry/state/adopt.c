#include "site/registry/state/adopt.h"

#include "base/level.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "site/registry/state/announcement.h"
#include "site/registry/state/announcers.h"
#include "site/registry/state/availability_level5.h"
#include "site/registry/state/departures.h"
#include "site/registry/state/discovery.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/gateway.h"
#include "site/registry/state/zigbee_groups.h"
#include "site/registry/state/thermostats.h"
#include "site/broker/state/publish.h"

// They decide outcomes. The first bounds what one message can cost.
enum { ANNOUNCEMENTS_MAX = 512, MESSAGE_COST = 64, BYTES_PER_UNIT = 16 };

static sk_slice copy(sk_buffer *into, sk_slice bytes)
{
    sk_buffer_set(into, bytes);
    return sk_buffer_slice(into);
}

// ---- Descriptions ----

// Sets the capabilities and the kind by all its announcements, and returns how many there are.
static size_t sum_up(sk_keyspace *keyspace, sk_slice id, sk_device_draft *draft)
{
    size_t count = 0;
    bool takes_commands = false;
    sk_value row;
    sk_buffer_clear(&draft->fields[SK_DEVICE_ANNOUNCED]);
    for (sk_slice topic = {0}; sk_device_row_after(keyspace, SK_DEVICE_IN(ANNOUNCED, id, topic), &topic, &row);
         count++) {
        bool fits = true;
        takes_commands |= row.meta != 0;
        for (sk_slice item; fits && row.bytes.size && sk_text_next(&row.bytes, '\n', &item); keyspace->machine.work++)
            fits = sk_device_list_put(&draft->fields[SK_DEVICE_ANNOUNCED], item);
    }
    sk_slice kind = sk_buffer_slice(&draft->fields[SK_DEVICE_KIND]);
    if (!kind.size || !draft->fields[SK_DEVICE_KEPT].size)
        sk_device_draft_put(draft, SK_DEVICE_KIND, sk_slice_text(takes_commands ? "actuator" : "sensor"));
    return count;
}

static void load(const sk_keyspace *keyspace, sk_slice id, sk_device_draft *draft)
{
    sk_device device;
    sk_device_get(keyspace, id, &device);
    sk_device_draft_init(draft, &device);
}

static void forget_announcement(sk_mqtt_change *change, sk_slice id, sk_slice topic)
{
    sk_entities_withdraw(change, id, topic, "");
    sk_announcer_forget(change, id, topic);
}

enum withdrawal {
    WITHDRAWN_ONE,
    WITHDRAWN_ALL,        // all its other announcements go too
    WITHDRAWN_BY_GATEWAY, // one, by an empty message
};

static void withdraw(sk_mqtt_change *change, sk_slice topic, enum withdrawal how)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_value row;
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(ANNOUNCER, topic), &row)) return;
    sk_buffer kept = {0}, other = {0};
    sk_slice id = copy(&kept, row.bytes);
    if (change->totals.level >= SK_LEVEL_6) sk_availability_note_gaps(keyspace, id);
    bool is_lost = how == WITHDRAWN_BY_GATEWAY && sk_departure_hear(change, id);
    forget_announcement(change, id, topic);
    while (how == WITHDRAWN_ALL && sk_device_row_from(keyspace, SK_DEVICE_GROUP(ANNOUNCED, id), &topic, NULL))
        forget_announcement(change, id, copy(&other, topic));
    sk_device_draft draft;
    load(keyspace, id, &draft);
    bool gone = !sum_up(keyspace, id, &draft);
    if (gone) {
        sk_device_unwatch(keyspace, id, sk_buffer_slice(&draft.fields[SK_DEVICE_WATCHED]));
        if (draft.fields[SK_DEVICE_TOLD].size)
            sk_presence_set(change, id, is_lost ? SK_PRESENCE_LOST : SK_PRESENCE_OFFLINE, 0);
        for (enum sk_device_field field = SK_DEVICE_ADOPTED; field <= SK_DEVICE_TOLD; field++)
            sk_buffer_clear(&draft.fields[field]);
    }
    if (gone && !is_lost && !draft.fields[SK_DEVICE_KEPT].size) sk_zigbee_group_withdraw(change, id);
    else sk_device_save(change, id, &draft);
    sk_device_draft_deinit(&draft);
    sk_buffer_deinit(&kept);
    sk_buffer_deinit(&other);
}

// Only a device with a login can have its id as a client id, so the publisher tells who it was.
static bool may_announce(const sk_mqtt_change *change, sk_slice id, uint64_t publisher)
{
    sk_device device, gateway;
    if (change->totals.level < SK_LEVEL_4 || !sk_device_get(change->keyspace, id, &device) ||
        !sk_device_has_credential(&device) || publisher == sk_mqtt_publisher(id))
        return true;
    sk_slice via = device.fields[SK_DEVICE_VIA];
    return sk_device_get(change->keyspace, via, &gateway) && sk_device_has_credential(&gateway) &&
           publisher == sk_mqtt_publisher(via);
}

void sk_adoption_review(sk_mqtt_change *change, sk_slice id)
{
    sk_keyspace *keyspace = change->keyspace;
    for (sk_slice topic = {0}; sk_device_row_after(keyspace, SK_DEVICE_IN(ANNOUNCED, id, topic), &topic, NULL);) {
        sk_mqtt_retained said;
        if (may_announce(change, id, sk_mqtt_retained_get(keyspace, NULL, topic, &said) ? said.message.publisher : 0))
            continue;
        sk_buffer kept = {0};
        withdraw(change, copy(&kept, topic), WITHDRAWN_ALL);
        sk_buffer_deinit(&kept);
        return;
    }
}

// A name that the device has given is not the operator's, so it follows a rename.
static void follow_name(sk_keyspace *keyspace, sk_slice id, sk_slice name, sk_device_draft *draft)
{
    sk_value last;
    if (!name.size) return;
    if (sk_device_row_get(keyspace, SK_DEVICE_KEY(NAMED, id), &last) &&
        sk_slice_equal(last.bytes, sk_buffer_slice(&draft->fields[SK_DEVICE_NAME])))
        sk_device_draft_put(draft, SK_DEVICE_NAME, name);
    sk_device_row_put(keyspace, SK_DEVICE_KEY(NAMED, id), name, 0);
}

static void take(sk_mqtt_change *change, const sk_discovery *heard, sk_announcement *said, bool reads)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_slice id = sk_buffer_slice(&said->id), topic = heard->message->topic;
    sk_value row;
    bool known = sk_device_row_get(keyspace, SK_DEVICE_KEY(ANNOUNCER, topic), &row);
    bool same = known && sk_slice_equal(row.bytes, id);
    if (known && !same) withdraw(change, topic, WITHDRAWN_ONE);
    if (same && said->presence) sk_presence_set(change, id, said->presence, 0);
    if ((same && said->presence) ||
        (reads ? !sk_discovery_has_room(change, heard, id) : sk_devices_are_full(keyspace)) ||
        (!same && sk_device_row_count(keyspace, SK_DEVICE_GROUP(ANNOUNCED, id)) >= ANNOUNCEMENTS_MAX))
        return;
    uint64_t before = sk_devices_bytes(keyspace);
    sk_device_draft draft;
    load(keyspace, id, &draft);
    sk_device_row_put(keyspace, SK_DEVICE_KEY(ANNOUNCER, topic), id, same ? row.meta : 0);
    sk_device_row_put(keyspace, SK_DEVICE_IN(ANNOUNCED, id, topic),
                      sk_buffer_slice(&said->says.fields[SK_DEVICE_ANNOUNCED]), said->takes_commands);
    sum_up(keyspace, id, &draft);
    if (change->totals.level >= SK_LEVEL_5)
        follow_name(keyspace, id, sk_buffer_slice(&said->says.fields[SK_DEVICE_NAME]), &draft);
    if (change->totals.level >= SK_LEVEL_5 && said->gateway_id.size)
        sk_gateway_announce(keyspace, id, sk_buffer_slice(&said->gateway_id));
    for (enum sk_device_field field = SK_DEVICE_NAME; field <= SK_DEVICE_PLACE; field++) {
        // What an operator has set stays, except for the firmware, which the device knows better.
        bool stays = draft.fields[SK_DEVICE_KEPT].size && draft.fields[field].size && field != SK_DEVICE_FIRMWARE;
        if (said->says.fields[field].size && !stays && !heard->is_reread)
            sk_device_draft_put(&draft, field, sk_buffer_slice(&said->says.fields[field]));
    }
    sk_device_draft_put(&draft, SK_DEVICE_ADOPTED, sk_slice_text(sk_convention_name(heard->convention)));
    bool is_level_6 = change->totals.level >= SK_LEVEL_6;
    bool watches =
        is_level_6 ? sk_availability_watch(keyspace, said, &draft) : sk_level5_start_watching(change, said, &draft);
    if (watches || said->presence) sk_device_draft_put(&draft, SK_DEVICE_TOLD, sk_slice_text("yes"));
    sk_device_save(change, id, &draft);
    if (said->presence) sk_presence_set(change, id, said->presence, 0);
    if (watches && is_level_6) sk_availability_follow(change, id);
    else if (watches)
        sk_level5_tell_watcher(change, id, sk_buffer_slice(&said->availability),
                               sk_retained_payload(keyspace, sk_buffer_slice(&draft.fields[SK_DEVICE_WATCHED])));
    sk_device_draft_deinit(&draft);
    if (!reads) return;
    sk_discovery_take(change, heard, id);
    sk_announcer_charge(keyspace, heard->message, id, before, sk_devices_bytes(keyspace));
}

static void take_announcement(sk_mqtt_change *change, const sk_discovery *heard, sk_announcement *said)
{
    sk_keyspace *keyspace = change->keyspace;
    const sk_mqtt_message *message = heard->message;
    bool reads = sk_adoption_reads(keyspace, message->topic, heard->rest);
    if (reads) sk_discovery_identify(keyspace, heard, &said->id);
    sk_slice id = sk_buffer_slice(&said->id);
    if (!may_announce(change, id, message->publisher) || (reads && !sk_discovery_may_describe(change, heard, id)))
        return;
    take(change, heard, said, reads);
}

enum occasion { PUBLISHED, ASKED_FOR, REREAD };

static void hear(sk_mqtt_change *change, const sk_mqtt_message *message, enum occasion occasion)
{
    sk_slice rest, topic = message->topic, payload = message->payload;
    enum sk_convention convention = sk_convention_of(change->keyspace, topic, &rest);
    if (convention && payload.size) {
        sk_announcement said;
        if (sk_announcement_read(convention, topic, rest, payload, &said))
            take_announcement(
                change, &(sk_discovery){convention, rest, message, occasion != PUBLISHED, occasion == REREAD}, &said);
        sk_announcement_deinit(&said);
        change->keyspace->machine.work += payload.size / BYTES_PER_UNIT;
    } else if (convention) { // a Homie device ends with its state
        bool is_state =
            sk_mqtt_matches(sk_slice_text("+/$state"), rest) || sk_mqtt_matches(sk_slice_text("5/+/$state"), rest);
        withdraw(change, topic, is_state ? WITHDRAWN_ALL : WITHDRAWN_BY_GATEWAY);
    }
    if (change->totals.level >= SK_LEVEL_6) sk_zigbee_groups_hear(change, message);
    if (change->totals.level >= SK_LEVEL_6) sk_availability_hear(change, message);
    else sk_level5_tell_watchers(change, topic, payload);
}

void sk_adoption_hear(sk_mqtt_change *change, const sk_mqtt_message *message)
{
    hear(change, message, PUBLISHED);
}

// ---- What was retained before ----

static void hear_retained(sk_mqtt_change *change, sk_slice encoded, enum occasion occasion)
{
    sk_buffer kept = {0};
    sk_mqtt_message message;
    if (sk_mqtt_message_read(copy(&kept, encoded), &message)) hear(change, &message, occasion);
    sk_buffer_deinit(&kept);
}

void sk_adoption_hear_retained(sk_mqtt_change *change, sk_slice encoded)
{
    hear_retained(change, encoded, ASKED_FOR);
}

void sk_adoption_hear_as(sk_mqtt_change *change, sk_slice encoded, sk_slice id, sk_buffer *hardware)
{
    sk_mqtt_message message;
    sk_announcement said;
    sk_discovery heard = {.message = &message, .is_vouched = true};
    sk_buffer_clear(hardware);
    if (!sk_mqtt_message_read(encoded, &message)) return;
    heard.convention = sk_convention_of(change->keyspace, message.topic, &heard.rest);
    if (!heard.convention) return;
    if (sk_announcement_read(heard.convention, message.topic, heard.rest, message.payload, &said)) {
        sk_buffer_set(hardware, sk_buffer_slice(&said.id));
        sk_buffer_set(&said.id, id);
        take(change, &heard, &said, sk_adoption_reads(change->keyspace, message.topic, heard.rest));
    }
    sk_announcement_deinit(&said);
    change->keyspace->machine.work += MESSAGE_COST + message.payload.size / BYTES_PER_UNIT;
}

void sk_adoption_withdraw(sk_mqtt_change *change, sk_slice id)
{
    sk_buffer kept = {0};
    sk_slice topic;
    if (sk_device_row_from(change->keyspace, SK_DEVICE_GROUP(ANNOUNCED, id), &topic, NULL))
        withdraw(change, copy(&kept, topic), WITHDRAWN_ALL);
    sk_buffer_deinit(&kept);
}

void sk_adoption_set(sk_mqtt_change *change, sk_slice prefix, enum sk_convention convention, bool joins)
{
    sk_value old;
    if (!convention) {
        sk_device_row_remove(change->keyspace, SK_DEVICE_KEY(ADOPTION, prefix));
        return;
    }
    uint64_t reads = change->totals.level >= SK_LEVEL_5 ? SK_ADOPTION_READS : 0;
    joins |=
        sk_device_row_get(change->keyspace, SK_DEVICE_KEY(ADOPTION, prefix), &old) && (old.meta & SK_ADOPTION_JOINS);
    if (joins && convention == SK_CONVENTION_HOME_ASSISTANT) reads += SK_ADOPTION_JOINS;
    sk_device_row_put(change->keyspace, SK_DEVICE_KEY(ADOPTION, prefix), (sk_slice){0}, convention + reads);
    sk_mqtt_plan(change, SK_MQTT_TASK_ADOPT, prefix, 0, 1);
}

// Nobody has asked for this, so it brings back no removed device, and vouches for no sender. What is left goes to a task
// whose name has the last topic.
static void read_known_again(sk_mqtt_change *change, sk_slice after, int64_t *budget)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_buffer last = {0}, task = {0};
    sk_slice topic = copy(&last, after);
    while (*budget > 0 && sk_device_row_after(keyspace, SK_DEVICE_KEY(ANNOUNCER, topic), &topic, NULL)) {
        sk_mqtt_retained said;
        uint64_t before = keyspace->machine.work;
        topic = copy(&last, topic);
        if (sk_convention_of(keyspace, topic, &(sk_slice){0}) == SK_CONVENTION_HOME_ASSISTANT &&
            sk_mqtt_retained_get(keyspace, NULL, topic, &said) && sk_mqtt_has_sender(&said.message))
            hear_retained(change, said.bytes, REREAD);
        *budget -= MESSAGE_COST + (int64_t)(keyspace->machine.work - before);
    }
    if (*budget <= 0) {
        sk_buffer_append_byte(&task, '#');
        sk_buffer_append_slice(&task, sk_buffer_slice(&last));
        sk_mqtt_plan(change, SK_MQTT_TASK_ADOPT, sk_buffer_slice(&task), 0, 1);
    }
    sk_buffer_deinit(&last);
    sk_buffer_deinit(&task);
}

bool sk_adoption_walk(sk_mqtt_change *change, sk_slice prefix, int64_t *budget)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_value row;
    if (sk_text_take(&prefix, "#")) {
        read_known_again(change, prefix, budget);
        return true;
    }
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(ADOPTION, prefix), &row)) return true;
    sk_buffer filter = {0}, from = {0};
    copy(&from, row.bytes);
    copy(&filter, prefix);
    sk_buffer_append_text(&filter, "/#");
    enum sk_mqtt_walked walked = SK_MQTT_WALK_PASSED;
    for (; *budget > 0 && walked != SK_MQTT_WALK_ENDED; --*budget) {
        sk_mqtt_retained found;
        walked = sk_mqtt_retained_next(keyspace, NULL, sk_buffer_slice(&filter), &from, &found);
        if (walked != SK_MQTT_WALK_FOUND || !sk_convention_of(keyspace, found.message.topic, &(sk_slice){0})) continue;
        uint64_t before = keyspace->machine.work;
        sk_adoption_hear_retained(change, found.bytes);
        *budget -= MESSAGE_COST + (int64_t)(keyspace->machine.work - before);
    }
    if (walked == SK_MQTT_WALK_ENDED) sk_buffer_clear(&from);
    sk_device_row_put(keyspace, SK_DEVICE_KEY(ADOPTION, prefix), sk_buffer_slice(&from), row.meta);
    sk_buffer_deinit(&filter);
    sk_buffer_deinit(&from);
    return walked == SK_MQTT_WALK_ENDED;
}
