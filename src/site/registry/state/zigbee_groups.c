#include "site/registry/state/zigbee_groups.h"

#include "base/json_read.h"
#include "base/level.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/hardware.h"
#include "site/registry/state/store.h"
#include "site/registry/state/output_rows.h"
#include "site/registry/state/zigbee2mqtt.h"

#define SET    "/set"
#define GROUPS "/bridge/groups"

enum { LIST_SIZE_MAX = 256 * 1024, BYTES_PER_UNIT = 256, MEMBERS_MAX = 256, MEMBER_WORK = 16 };

// ---- The gateway's lists ----

static sk_slice field(sk_slice object, const char *name)
{
    return sk_json_member(object, sk_slice_text(name));
}

static bool is_a(sk_slice json, enum sk_json_type type)
{
    return sk_json_type_of(json) == type;
}

// Returns an empty slice if the payload is not a list.
static sk_slice read_list(sk_slice payload, uint64_t *work)
{
    sk_slice list;
    *work += payload.size / BYTES_PER_UNIT;
    return sk_json_read(payload, &list) && is_a(list, SK_JSON_ARRAY) ? list : (sk_slice){0};
}

static sk_slice groups_of_gateway(const sk_keyspace *keyspace, sk_slice id, uint64_t *work)
{
    sk_mqtt_retained list;
    if (!sk_zigbee_find_retained(keyspace, id, GROUPS, &list) || list.message.payload.size > LIST_SIZE_MAX)
        return (sk_slice){0};
    return read_list(list.message.payload, work);
}

static bool next_group(sk_slice *groups, sk_slice *group)
{
    while (groups->size && sk_json_next(groups, NULL, group)) {
        if (is_a(field(*group, "friendly_name"), SK_JSON_STRING) && is_a(field(*group, "members"), SK_JSON_ARRAY))
            return true;
    }
    return false;
}

// As the gateway announces it: the character codes of its base topic, and the group's number.
static void spell_group_id(sk_slice base, sk_slice group, sk_buffer *out)
{
    sk_buffer_set(out, sk_slice_text(SK_ZIGBEE_DEVICE_ID));
    for (size_t i = 0; i < base.size; i++) sk_buffer_printf(out, "%d", base.data[i]);
    sk_buffer_append_byte(out, '_');
    sk_buffer_append_slice(out, field(group, "id"));
}

static bool is_well_formed(sk_slice member)
{
    enum { TEXT_MAX = 32 };
    sk_slice address = field(member, "ieee_address"), endpoint = field(member, "endpoint");
    return is_a(address, SK_JSON_STRING) && is_a(endpoint, SK_JSON_NUMBER) && address.size + endpoint.size <= TEXT_MAX;
}

static void identify_member(const sk_keyspace *keyspace, sk_slice member, sk_buffer *out)
{
    sk_buffer_set(out, sk_slice_text(SK_ZIGBEE_DEVICE_ID));
    sk_json_append_unquoted(out, field(member, "ieee_address"));
    (void)sk_hardware_identify(keyspace, out);
}

// ---- Which load a member is ----

// A device's settings have further levels behind SET.
static bool is_load(const sk_entity *entity)
{
    return sk_text_is_among(entity->fields[SK_ENTITY_COMPONENT], "switch light cover") &&
           sk_text_has_suffix(entity->fields[SK_ENTITY_COMMAND], SET);
}

// The end of the command topic of one gang. Only the list of devices tells an endpoint's name.
static void spell_gang(const sk_keyspace *keyspace, sk_slice id, sk_slice member, sk_buffer *out, uint64_t *work)
{
    sk_mqtt_retained list;
    if (!sk_zigbee_find_retained(keyspace, id, "/bridge/devices", &list)) return;
    for (sk_slice rest = read_list(list.message.payload, work), one; rest.size && sk_json_next(&rest, NULL, &one);) {
        if (!sk_slice_equal(field(one, "ieee_address"), field(member, "ieee_address"))) continue;
        sk_slice name = field(sk_json_member(field(one, "endpoints"), field(member, "endpoint")), "name");
        if (!is_a(name, SK_JSON_STRING)) return;
        sk_buffer_append_byte(out, '/');
        sk_json_append_unquoted(out, name);
        sk_buffer_append_text(out, SET);
        sk_buffer_append_byte(out, 0);
        return;
    }
}

// The command topic of that load, borrowed from the table. Empty: it is not known.
static sk_slice topic_of_load(const sk_keyspace *keyspace, sk_slice id, sk_slice member, uint64_t *work)
{
    sk_slice topic = {0};
    sk_entity entity;
    bool has_several = false;
    for (sk_slice key = {0}; sk_entity_after(keyspace, id, &key, &entity);) {
        if (!is_load(&entity)) continue;
        has_several |= topic.size && !sk_slice_equal(topic, entity.fields[SK_ENTITY_COMMAND]);
        topic = entity.fields[SK_ENTITY_COMMAND];
    }
    if (!has_several) return topic;
    sk_buffer gang = {0};
    spell_gang(keyspace, id, member, &gang, work);
    topic = (sk_slice){0};
    for (sk_slice key = {0}; gang.size && sk_entity_after(keyspace, id, &key, &entity);) {
        if (is_load(&entity) && sk_text_has_suffix(entity.fields[SK_ENTITY_COMMAND], (const char *)gang.data))
            topic = entity.fields[SK_ENTITY_COMMAND];
    }
    sk_buffer_deinit(&gang);
    return topic;
}

// ---- What is held off ----

// Whether a repair, or a rule of at least this severity, holds the output off. A rule at rest may be overridden.
static bool is_stopped(const sk_keyspace *keyspace, sk_slice id, sk_slice key, uint64_t severity)
{
    sk_device_output output;
    if (!sk_output_get(keyspace, id, key, &output)) return false;
    if (output.person_ends_ms > keyspace->clock_ms) return sk_word_stops(output.person);
    if (*output.person && !sk_word_stops(output.person)) return false;
    sk_wish wish;
    bool has_cause = *output.latch && !output.latch_has_yielded && output.latch_severity >= severity;
    for (sk_slice rule = {0}; !has_cause && sk_wish_after(keyspace, id, &rule, &wish, NULL);)
        has_cause = (wish.holds || (wish.is_blind && wish.safe.size)) && wish.severity >= severity &&
                    sk_json_member(wish.first, key).size;
    return has_cause && *output.ruled && sk_word_stops(output.ruled);
}

// An empty topic stands for all loads.
static bool is_held_off(const sk_keyspace *keyspace, sk_slice id, sk_slice topic, uint64_t severity)
{
    sk_entity entity;
    for (sk_slice key = {0}; sk_entity_after(keyspace, id, &key, &entity);) {
        if (is_load(&entity) && (!topic.size || sk_slice_equal(topic, entity.fields[SK_ENTITY_COMMAND])) &&
            is_stopped(keyspace, id, key, severity))
            return true;
    }
    return false;
}

// A group's lesser rules do not count, since a member's own rule may be the one against frost.
static bool is_held_by_group(const sk_keyspace *keyspace, sk_slice id, sk_slice topic, sk_slice except, uint64_t *work)
{
    sk_buffer other = {0};
    bool is_held = false;
    for (sk_slice groups = groups_of_gateway(keyspace, id, work), group; !is_held && next_group(&groups, &group);) {
        spell_group_id(sk_zigbee_base(keyspace, id), group, &other);
        (void)sk_hardware_identify(keyspace, &other);
        if (!sk_device_is_word(sk_buffer_slice(&other)) || sk_slice_equal(sk_buffer_slice(&other), except) ||
            !is_held_off(keyspace, sk_buffer_slice(&other), (sk_slice){0}, SK_WISH_CRITICAL))
            continue;
        for (sk_slice rest = field(group, "members"), member; !is_held && sk_json_next(&rest, NULL, &member);) {
            if (!is_well_formed(member)) continue;
            identify_member(keyspace, member, &other);
            is_held = sk_slice_equal(sk_buffer_slice(&other), id) &&
                      sk_slice_equal(topic_of_load(keyspace, id, member, work), topic);
        }
    }
    sk_buffer_deinit(&other);
    return is_held;
}

bool sk_zigbee_group_forbids(const sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_entity entity;
    uint64_t work = 0;
    bool forbids = change->totals.level >= SK_LEVEL_6 && !sk_word_stops(word) &&
                   sk_entity_get(keyspace, id, key, &entity) && is_load(&entity) &&
                   is_held_by_group(keyspace, id, entity.fields[SK_ENTITY_COMMAND], id, &work);
    keyspace->machine.work += work;
    return forbids;
}

// ---- A group's members ----

// Whether each member can get its own command. If not, the multicast has to do.
static bool can_all_be_told(sk_slice members)
{
    size_t count = 0;
    for (sk_slice member; sk_json_next(&members, NULL, &member);) {
        if (!is_well_formed(member) || ++count > MEMBERS_MAX) return false;
    }
    return count;
}

// The group is known by the command's topic, so whoever has announced it may publish there.
bool sk_zigbee_members_begin(sk_zigbee_members *walk, const sk_mqtt_change *change, sk_slice id, sk_slice command,
                             const char *word)
{
    *walk = (sk_zigbee_members){.group = id, .word = word};
    if (change->totals.level < SK_LEVEL_6 || !sk_mqtt_message_read(command, &walk->message)) return false;
    sk_buffer_set(&walk->base, sk_zigbee_base(change->keyspace, id));
    sk_slice groups = groups_of_gateway(change->keyspace, id, &walk->work);
    for (sk_slice group; !walk->list.size && next_group(&groups, &group);) {
        sk_buffer_set(&walk->topic, sk_buffer_slice(&walk->base));
        sk_buffer_append_byte(&walk->topic, '/');
        sk_json_append_unquoted(&walk->topic, field(group, "friendly_name"));
        sk_buffer_append_text(&walk->topic, SET);
        if (!sk_text_begins(walk->message.topic, sk_buffer_slice(&walk->topic))) continue;
        walk->attribute = sk_text_after(walk->message.topic, walk->topic.size);
        if ((!walk->attribute.size || walk->attribute.data[0] == '/') && can_all_be_told(field(group, "members")))
            sk_buffer_set(&walk->list, field(group, "members"));
    }
    walk->rest = sk_buffer_slice(&walk->list);
    return walk->list.size;
}

// An endpoint is named only if it must be: for a plain device the gateway would publish `state_1` in place of `state`.
static void spell_topic(sk_zigbee_members *walk, sk_slice member, sk_slice load)
{
    sk_buffer *out = &walk->topic;
    sk_buffer_set(out, load.size ? load : sk_buffer_slice(&walk->base));
    if (!load.size) {
        sk_buffer_append_byte(out, '/');
        sk_json_append_unquoted(out, field(member, "ieee_address"));
        sk_buffer_append_byte(out, '/');
        sk_buffer_append_slice(out, field(member, "endpoint"));
        sk_buffer_append_text(out, SET);
    }
    sk_buffer_append_slice(out, walk->attribute);
    walk->message.topic = sk_buffer_slice(out);
}

// The entity that would send the same message. A lamp and a plug spell on and off differently, and take either.
static void find_key(sk_zigbee_members *walk, const sk_keyspace *keyspace)
{
    sk_buffer payload = {0};
    sk_entity entity;
    sk_slice word = sk_slice_text(walk->word);
    sk_buffer_clear(&walk->key);
    for (sk_slice key = {0}; sk_entity_after(keyspace, sk_buffer_slice(&walk->id), &key, &entity);) {
        sk_buffer_clear(&payload);
        if (!sk_slice_equal(entity.fields[SK_ENTITY_COMMAND], walk->message.topic) ||
            !sk_entity_command(&entity, word, &payload))
            continue;
        if (sk_slice_equal(sk_buffer_slice(&payload), walk->message.payload) ||
            (!walk->key.size && sk_text_is_among(word, "on off")))
            sk_buffer_set(&walk->key, key);
    }
    sk_buffer_deinit(&payload);
}

bool sk_zigbee_members_next(sk_zigbee_members *walk, const sk_keyspace *keyspace)
{
    for (sk_slice member; walk->rest.size && sk_json_next(&walk->rest, NULL, &member);) {
        identify_member(keyspace, member, &walk->id);
        sk_slice id = sk_buffer_slice(&walk->id), load = {0};
        walk->work += MEMBER_WORK;
        if (sk_slice_equal(sk_zigbee_base(keyspace, id), sk_buffer_slice(&walk->base)))
            load = topic_of_load(keyspace, id, member, &walk->work);
        if (load.size && !sk_word_stops(walk->word) &&
            (is_held_off(keyspace, id, load, 0) || is_held_by_group(keyspace, id, load, walk->group, &walk->work))) {
            walk->held++;
            continue;
        }
        spell_topic(walk, member, load);
        find_key(walk, keyspace);
        if (sk_mqtt_topic_valid(walk->message.topic)) return true;
    }
    return false;
}

void sk_zigbee_members_end(sk_zigbee_members *walk)
{
    sk_buffer_deinit(&walk->id);
    sk_buffer_deinit(&walk->key);
    sk_buffer_deinit(&walk->topic);
    sk_buffer_deinit(&walk->base);
    sk_buffer_deinit(&walk->list);
}

// ---- A number that is used again ----

static bool has_rules(const sk_keyspace *keyspace, sk_slice id)
{
    return sk_device_row_count(keyspace, SK_DEVICE_GROUP(WISH, id));
}

void sk_zigbee_group_withdraw(sk_mqtt_change *change, sk_slice id)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_buffer name = {0};
    sk_value row;
    if (change->totals.level >= SK_LEVEL_6 && sk_text_begins(id, sk_slice_text(SK_ZIGBEE_DEVICE_ID)) &&
        !sk_text_begins(id, sk_slice_text(SK_ZIGBEE_DEVICE_ID "0x")) && has_rules(keyspace, id) &&
        sk_device_row_get(keyspace, SK_DEVICE_KEY(NAMED, id), &row))
        sk_buffer_set(&name, row.bytes);
    sk_device_withdraw(change, id);
    if (name.size) sk_device_row_put(keyspace, SK_DEVICE_KEY(NAMED, id), sk_buffer_slice(&name), 0);
    sk_buffer_deinit(&name);
}

static bool would_inherit(const sk_keyspace *keyspace, sk_slice id, sk_slice group)
{
    sk_value former;
    if (!has_rules(keyspace, id) || sk_device_row_count(keyspace, SK_DEVICE_GROUP(ANNOUNCED, id)) ||
        !sk_device_row_get(keyspace, SK_DEVICE_KEY(NAMED, id), &former))
        return false;
    sk_buffer name = {0};
    sk_json_append_unquoted(&name, field(group, "friendly_name"));
    bool is_other = !sk_slice_equal(sk_buffer_slice(&name), former.bytes);
    sk_buffer_deinit(&name);
    return is_other;
}

// A new group is first listed without members, and one that is being renamed has them.
void sk_zigbee_groups_hear(sk_mqtt_change *change, const sk_mqtt_message *message)
{
    sk_keyspace *keyspace = change->keyspace;
    if (!sk_text_has_suffix(message->topic, GROUPS) || message->payload.size > LIST_SIZE_MAX) return;
    sk_slice base = sk_slice_make(message->topic.data, message->topic.size - strlen(GROUPS));
    sk_buffer announced = {0}, id = {0};
    uint64_t work = 0;
    for (sk_slice groups = read_list(message->payload, &work), group; next_group(&groups, &group);) {
        sk_slice members = field(group, "members");
        spell_group_id(base, group, &announced);
        if (sk_json_next(&members, NULL, &(sk_slice){0}) || !sk_device_is_word(sk_buffer_slice(&announced))) continue;
        sk_buffer_set(&id, sk_buffer_slice(&announced));
        (void)sk_hardware_identify(keyspace, &id);
        if (!would_inherit(keyspace, sk_buffer_slice(&id), group)) continue;
        sk_buffer_append_byte(&id, 'b');
        if (sk_device_is_word(sk_buffer_slice(&id)))
            sk_device_row_put(keyspace, SK_DEVICE_KEY(HARDWARE, sk_buffer_slice(&announced)), sk_buffer_slice(&id), 0);
    }
    keyspace->machine.work += work;
    sk_buffer_deinit(&announced);
    sk_buffer_deinit(&id);
}
