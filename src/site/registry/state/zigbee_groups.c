#include "site/registry/state/zigbee_groups.h"

#include "base/json_read.h"
#include "base/level.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "site/registry/format/wish.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/hardware.h"
#include "site/registry/state/output_rows.h"
#include "site/registry/state/zigbee2mqtt.h"

#define SET "/set"

enum { LIST_SIZE_MAX = 256 * 1024, BYTES_PER_UNIT = 256, MEMBERS_MAX = 256, MEMBER_WORK = 16 };

static sk_slice field(sk_slice object, const char *name)
{
    return sk_json_member(object, sk_slice_text(name));
}

typedef struct group_command {
    sk_mqtt_message message;
    const char *word;
    sk_buffer base, members; // copies, since sending changes the tables
    sk_slice attribute;      // what follows SET in the topic
} group_command;

// The group is known by the command's topic, so whoever has announced it may publish there.
static bool find_members(sk_keyspace *keyspace, sk_slice id, group_command *out)
{
    sk_mqtt_retained list;
    sk_slice groups;
    sk_buffer_set(&out->base, sk_zigbee_base(keyspace, id));
    if (!sk_zigbee_find_retained(keyspace, id, "/bridge/groups", &list) || list.message.payload.size > LIST_SIZE_MAX)
        return false;
    keyspace->machine.work += list.message.payload.size / BYTES_PER_UNIT;
    if (!sk_json_read(list.message.payload, &groups) || sk_json_type_of(groups) != SK_JSON_ARRAY) return false;
    sk_buffer topic = {0};
    for (sk_slice group; !out->members.size && sk_json_next(&groups, NULL, &group);) {
        sk_slice name = field(group, "friendly_name"), members = field(group, "members");
        if (sk_json_type_of(name) != SK_JSON_STRING || sk_json_type_of(members) != SK_JSON_ARRAY) continue;
        sk_buffer_set(&topic, sk_buffer_slice(&out->base));
        sk_buffer_append_byte(&topic, '/');
        sk_json_append_unquoted(&topic, name);
        sk_buffer_append_text(&topic, SET);
        if (!sk_text_begins(out->message.topic, sk_buffer_slice(&topic))) continue;
        out->attribute = sk_text_after(out->message.topic, topic.size);
        if (!out->attribute.size || out->attribute.data[0] == '/') sk_buffer_set(&out->members, members);
    }
    sk_buffer_deinit(&topic);
    return out->members.size;
}

// A device's settings have further levels behind SET.
static bool is_load(const sk_entity *entity)
{
    sk_slice topic = entity->fields[SK_ENTITY_COMMAND];
    return sk_text_is_among(entity->fields[SK_ENTITY_COMPONENT], "switch light cover") && topic.size > strlen(SET) &&
           sk_slice_equal(sk_text_after(topic, topic.size - strlen(SET)), sk_slice_text(SET));
}

// A rule at rest wants nothing that an order for the group may not override.
static bool is_stopped(const sk_keyspace *keyspace, sk_slice id, sk_slice key)
{
    sk_device_output output;
    sk_wish wish;
    if (!sk_output_get(keyspace, id, key, &output)) return false;
    if (output.person_ends_ms > keyspace->clock_ms) return sk_word_stops(output.person);
    bool has_cause = *output.latch && !output.latch_has_yielded;
    for (sk_slice rule = {0}; !has_cause && sk_wish_after(keyspace, id, &rule, &wish, NULL);)
        has_cause = (wish.holds || wish.is_blind) && sk_json_member(wish.first, key).size;
    return has_cause && *output.ruled && sk_word_stops(output.ruled);
}

// No announcement says which load an endpoint is, so any load of the device counts.
static bool is_held_off(const sk_keyspace *keyspace, sk_slice id, const char *word)
{
    sk_entity entity;
    for (sk_slice key = {0}; !sk_word_stops(word) && sk_entity_after(keyspace, id, &key, &entity);) {
        if (is_load(&entity) && is_stopped(keyspace, id, key)) return true;
    }
    return false;
}

// Empty: the device has none, or several.
static sk_slice topic_of_only_load(const sk_keyspace *keyspace, sk_slice id)
{
    sk_slice topic = {0};
    sk_entity entity;
    for (sk_slice key = {0}; sk_entity_after(keyspace, id, &key, &entity);) {
        if (!is_load(&entity)) continue;
        if (topic.size && !sk_slice_equal(topic, entity.fields[SK_ENTITY_COMMAND])) return (sk_slice){0};
        topic = entity.fields[SK_ENTITY_COMMAND];
    }
    return topic;
}

// An endpoint is named only if it must be: for a plain device the gateway would publish `state_1` in place of `state`.
static void spell_topic(const sk_keyspace *keyspace, const group_command *command, sk_slice id, sk_slice member,
                        sk_buffer *out)
{
    sk_slice base = sk_buffer_slice(&command->base), endpoint = field(member, "endpoint");
    if (sk_slice_equal(sk_zigbee_base(keyspace, id), base)) sk_buffer_set(out, topic_of_only_load(keyspace, id));
    if (!out->size) {
        sk_buffer_set(out, base);
        sk_buffer_append_byte(out, '/');
        sk_json_append_unquoted(out, field(member, "ieee_address"));
        sk_buffer_append_byte(out, '/');
        sk_buffer_append_slice(out, endpoint);
        sk_buffer_append_text(out, SET);
    }
    sk_buffer_append_slice(out, command->attribute);
}

static void send_to_member(sk_mqtt_change *change, const group_command *command, sk_slice member)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_buffer id = {0}, topic = {0}, bytes = {0};
    sk_buffer_append_text(&id, SK_ZIGBEE_DEVICE_ID);
    sk_json_append_unquoted(&id, field(member, "ieee_address"));
    (void)sk_hardware_identify(keyspace, &id);
    keyspace->machine.work += MEMBER_WORK;
    spell_topic(keyspace, command, sk_buffer_slice(&id), member, &topic);
    sk_mqtt_message message = command->message;
    message.topic = sk_buffer_slice(&topic);
    if (sk_mqtt_topic_valid(message.topic) && !is_held_off(keyspace, sk_buffer_slice(&id), command->word)) {
        sk_mqtt_message_write(&bytes, &message);
        sk_mqtt_publish_logged(change, sk_buffer_slice(&bytes), false);
    }
    sk_buffer_deinit(&id);
    sk_buffer_deinit(&topic);
    sk_buffer_deinit(&bytes);
}

static bool is_well_formed(sk_slice member)
{
    enum { TEXT_MAX = 32 };
    sk_slice address = field(member, "ieee_address"), endpoint = field(member, "endpoint");
    return sk_json_type_of(address) == SK_JSON_STRING && sk_json_type_of(endpoint) == SK_JSON_NUMBER &&
           address.size + endpoint.size <= TEXT_MAX;
}

// 0: they cannot all be told, so the multicast has to do.
static size_t count_members(sk_slice members)
{
    size_t count = 0;
    for (sk_slice member; sk_json_next(&members, NULL, &member);) {
        if (!is_well_formed(member) || ++count > MEMBERS_MAX) return 0;
    }
    return count;
}

bool sk_zigbee_group_send(sk_mqtt_change *change, sk_slice id, sk_slice command, const char *word)
{
    group_command group = {.word = word};
    bool is_group = change->totals.level >= SK_LEVEL_6 && sk_mqtt_message_read(command, &group.message) &&
                    find_members(change->keyspace, id, &group) && count_members(sk_buffer_slice(&group.members));
    for (sk_slice rest = sk_buffer_slice(&group.members), member; is_group && sk_json_next(&rest, NULL, &member);)
        send_to_member(change, &group, member);
    sk_buffer_deinit(&group.base);
    sk_buffer_deinit(&group.members);
    return is_group;
}
