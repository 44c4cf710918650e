#include "site/registry/state/discovery.h"

#include "base/hash.h"
#include "base/json_read.h"
#include "base/text.h"
#include "site/broker/state/entity_link.h"
#include "site/broker/state/link_health.h"
#include "site/broker/state/readers.h"
#include "site/registry/state/announcers.h"
#include "site/registry/state/detector_names.h"
#include "site/registry/state/entity_readings.h"
#include "site/registry/state/home_assistant.h"
#include "site/registry/state/homie.h"
#include "site/registry/state/meter_names.h"
#include "site/registry/state/newcomer.h"
#include "site/registry/state/order_rows.h"
#include "site/registry/state/hardware.h"
#include "site/registry/state/store.h"
#include "site/registry/state/thermostats.h"
#include "site/registry/state/units.h"
#include "site/registry/state/withdrawn.h"
#include "site/series/format/account.h"

enum { IDENTIFIERS_MAX = 8, BYTES_PER_UNIT = 8, ENTITIES_PER_UNIT = 4 }; // they decide outcomes

// ---- Which device ----

// Only a device with a login can have its id as a client id.
static bool is_sender(const sk_keyspace *keyspace, const sk_discovery *heard, sk_slice id)
{
    sk_device device;
    return id.size && heard->message->publisher == sk_mqtt_publisher(id) && sk_device_get(keyspace, id, &device) &&
           sk_device_has_credential(&device);
}

// A gateway announces others too, so the sender must be named: as the device, or as the node in the topic. Gateways that
// give the latter name to all their devices have no MAC address for them, or say that they are reached through another.
static sk_slice find_sender(const sk_keyspace *keyspace, const sk_discovery *heard, sk_entity_drafts *texts,
                            sk_slice device)
{
    sk_slice rest = heard->rest, component, node = {0}, name = sk_drafts_text(texts, sk_drafts_member(device, "name"));
    sk_text_next(&rest, '/', &component);
    sk_text_next(&rest, '/', &node);
    if (sk_drafts_member(device, "via_device").size) return (sk_slice){0};
    if (is_sender(keyspace, heard, name)) return name;
    bool is_alone = !device.size || sk_drafts_member(device, "connections cns").size ||
                    (sk_text_is_among(component, "device") && sk_text_is_among(rest, "config"));
    return is_alone && is_sender(keyspace, heard, node) ? node : (sk_slice){0};
}

void sk_discovery_identify(const sk_keyspace *keyspace, const sk_discovery *heard, sk_buffer *id)
{
    sk_slice config, value;
    if (sk_hardware_identify(keyspace, id)) return;
    if (heard->convention != SK_CONVENTION_HOME_ASSISTANT || !sk_json_read(heard->message->payload, &config)) return;
    sk_entity_drafts texts = {0};
    sk_slice device = sk_drafts_member(config, "device dev"), found = find_sender(keyspace, heard, &texts, device);
    sk_slice list = sk_drafts_member(device, "identifiers ids");
    if (sk_device_get(keyspace, sk_buffer_slice(id), &(sk_device){0})) list.size = 0;
    for (size_t i = 0; !found.size && i < IDENTIFIERS_MAX && sk_json_next(&list, NULL, &value); i++) {
        sk_slice other = sk_drafts_text(&texts, value);
        if (sk_device_get(keyspace, other, &(sk_device){0})) found = other;
    }
    if (found.size) sk_buffer_set(id, found);
    if (found.size) (void)sk_hardware_identify(keyspace, id);
    sk_drafts_deinit(&texts);
}

// ---- Whether it is taken ----

static bool is_orphan(const sk_keyspace *keyspace, const sk_discovery *heard)
{
    return heard->is_vouched && sk_mqtt_sender_is_gone(keyspace, heard->message);
}

static bool sender_may(const sk_keyspace *keyspace, const sk_discovery *heard, enum sk_topic_access access,
                       sk_slice topic)
{
    if (!topic.size || (heard->is_vouched && !sk_mqtt_has_sender(heard->message))) return true;
    return !is_orphan(keyspace, heard) && sk_mqtt_sender_may(keyspace, heard->message, access, topic);
}

static bool decline(sk_mqtt_change *change, enum sk_link_news_kind kind, sk_slice topic, const char *why)
{
    sk_value row;
    if (sk_entity_link_get(change->keyspace, &row))
        sk_link_note(change, (unsigned)change->totals.level, sk_link_id(sk_mqtt_route_parse(row.bytes)),
                     (sk_link_news){kind, topic, .reason = sk_slice_text(why)});
    return false;
}

static bool may_send_readings(const sk_keyspace *keyspace, const sk_discovery *heard, sk_slice id)
{
    sk_buffer topic = {0};
    sk_buffer_printf(&topic, "devices/%.*s/state", (int)id.size, (const char *)id.data);
    bool may = sender_may(keyspace, heard, SK_TOPIC_WRITE, sk_buffer_slice(&topic));
    sk_buffer_deinit(&topic);
    return may;
}

static bool may_write(const sk_keyspace *keyspace, const void *heard, sk_slice topic)
{
    return sender_may(keyspace, heard, SK_TOPIC_WRITE, topic);
}

// Whoever may send a device's readings gains nothing by its series.
static bool may_continue(const sk_keyspace *keyspace, const sk_discovery *heard, sk_slice id, bool is_registered)
{
    uint8_t room[SK_ACCOUNT_SIZE_MAX];
    sk_slice account = sk_mqtt_sender_as(keyspace, heard->message, SK_ACCOUNT_LOGIN, room);
    const sk_newcomer newcomer = {id, account, is_registered || heard->is_vouched, may_write, heard};
    return sk_newcomer_may_take(keyspace, &newcomer) || may_send_readings(keyspace, heard, id);
}

// A device without a login belongs to those who could replace its announcements, or send its readings.
bool sk_discovery_may_describe(sk_mqtt_change *change, const sk_discovery *heard, sk_slice id)
{
    static const char foreign[] = "it announces a device that belongs to another login";
    const sk_keyspace *keyspace = change->keyspace;
    sk_slice topic = heard->message->topic, first;
    sk_device device, gateway;
    bool is_registered = sk_device_get(keyspace, id, &device);
    if (!sk_mqtt_has_sender(heard->message) || sk_device_has_credential(&device) ||
        sk_device_row_get(keyspace, SK_DEVICE_IN(ANNOUNCED, id, topic), &(sk_value){0}))
        return true;
    if (sk_device_row_from(keyspace, SK_DEVICE_GROUP(ANNOUNCED, id), &first, NULL))
        return sender_may(keyspace, heard, SK_TOPIC_WRITE, first) || decline(change, SK_LINK_UNREAD, topic, foreign);
    if (sk_orders_apply_to(&device) ||
        (sk_device_get(keyspace, device.fields[SK_DEVICE_VIA], &gateway) && sk_device_has_credential(&gateway)))
        return may_send_readings(keyspace, heard, id) || decline(change, SK_LINK_UNREAD, topic, foreign);
    return may_continue(keyspace, heard, id, is_registered) ||
           decline(change, SK_LINK_UNREAD, topic,
                   "the series of this id are another's: remove them, or let the login publish below devices/ID/, and "
                   "then run skein device discover");
}

// A known device has a reserve, or a rename would leave it listening to its old topic.
bool sk_discovery_has_room(sk_mqtt_change *change, const sk_discovery *heard, sk_slice id)
{
    const sk_keyspace *keyspace = change->keyspace;
    sk_slice topic = heard->message->topic, account = heard->message->account;
    bool is_known = sk_device_get(keyspace, id, &(sk_device){0}) || sk_device_is_withdrawn(keyspace, id);
    uint64_t bound = sk_mqtt_bytes_max(keyspace), used = sk_devices_bytes(keyspace);
    if (used >= bound + (is_known ? bound / 8 : 0))
        return decline(change, SK_LINK_FAILED, topic,
                       "the registry is full: remove devices or raise memory-max, and then run skein device discover");
    if (sk_announcer_has_room(keyspace, account, used, is_known)) return true;
    sk_buffer why = {0};
    sk_slice name = sk_account_name(account);
    sk_buffer_printf(&why,
                     "the %s %.*s has more than its share of the registry: remove its devices or raise memory-max, and "
                     "then run skein device discover",
                     sk_account_kind_name(account), (int)name.size, (const char *)name.data);
    sk_buffer_append_byte(&why, 0);
    decline(change, SK_LINK_FAILED, topic, (const char *)why.data);
    sk_buffer_deinit(&why);
    return false;
}

// ---- Which entity ----

typedef struct discovering {
    sk_mqtt_change *change;
    const sk_discovery *heard;
    sk_slice id;
    bool joins, is_apart; // see thermostats.h
    sk_slice former;      // if it is reread: the list of drafts that level 5 makes of it
    sk_buffer key, items;
    sk_buffer taken; // the keys of this announcement so far, with blanks between them, and terminated
} discovering;

static bool may_use(const discovering *in, const sk_entity *entity)
{
    sk_slice items = entity->items, topic = entity->fields[SK_ENTITY_COMMAND];
    do {
        if (!sender_may(in->change->keyspace, in->heard, SK_TOPIC_READ, topic)) return false;
    } while (sk_entity_next(&items, SK_ENTITY_FEED, &topic, &(sk_slice){0}));
    return true;
}

static bool shares(const sk_entity *a, const sk_entity *b, enum sk_entity_option field)
{
    return a->fields[field].size && sk_slice_equal(a->fields[field], b->fields[field]);
}

static bool is_taken(const discovering *in, sk_slice key)
{
    return sk_text_is_among(key, (const char *)in->taken.data);
}

static bool is_free(const discovering *in, const sk_entity *entity)
{
    sk_entity old;
    sk_slice key = sk_buffer_slice(&in->key);
    return !is_taken(in, key) && !sk_thermostat_has_series_of(in->change->keyspace, in->id, key, entity) &&
           (!sk_entity_get(in->change->keyspace, in->id, key, &old) || shares(&old, entity, SK_ENTITY_SOURCE));
}

static void make_distinct(discovering *in, sk_slice wanted, const sk_entity *entity, uint64_t place)
{
    enum { SUFFIX_SIZE = 7 };
    sk_buffer_set(&in->key, wanted);
    sk_slice source = entity->fields[SK_ENTITY_SOURCE];
    if (in->key.size > SK_ENTITY_KEY_MAX - SUFFIX_SIZE) in->key.size = SK_ENTITY_KEY_MAX - SUFFIX_SIZE;
    sk_buffer_printf(&in->key, "_%06x", (unsigned)(sk_hash64(place, source.data, source.size) & 0xffffff));
}

// An entity keeps its key for as long as it keeps its unique id, whatever it is called. False: the owner has declared
// this one, or there is no key for it.
static bool choose_key(discovering *in, sk_slice wanted, const sk_entity *entity, uint64_t place)
{
    sk_keyspace *keyspace = in->change->keyspace;
    sk_entity old;
    for (sk_slice key = {0}; sk_entity_after(keyspace, in->id, &key, &old);) {
        if (!shares(&old, entity, SK_ENTITY_UNIQUE) || !shares(&old, entity, SK_ENTITY_COMPONENT) || is_taken(in, key))
            continue;
        sk_buffer_set(&in->key, key);
        if (shares(&old, entity, SK_ENTITY_SOURCE) ||
            (sender_may(keyspace, in->heard, SK_TOPIC_WRITE, old.fields[SK_ENTITY_SOURCE]) && may_use(in, &old) &&
             may_use(in, entity)))
            return true;
    }
    // Of two that want one key, the second has got another. It must find its history again if it comes first next time.
    make_distinct(in, wanted, entity, place);
    sk_entity_series(&in->items, in->id, sk_buffer_slice(&in->key), entity);
    if (sk_keyspace_look(keyspace, sk_buffer_slice(&in->items), &(sk_value){0}) && is_free(in, entity)) return true;
    sk_buffer_set(&in->key, wanted);
    if (is_free(in, entity)) return true;
    if (sk_entity_get(keyspace, in->id, wanted, &old) &&
        !sk_device_row_get(keyspace, SK_DEVICE_IN(ANNOUNCED, in->id, old.fields[SK_ENTITY_SOURCE]), &(sk_value){0}))
        return false;
    make_distinct(in, wanted, entity, place);
    return is_free(in, entity);
}

// Leaves what names it, and nothing that acts.
static void refuse(discovering *in, const sk_entity *entity, const char *why)
{
    sk_buffer_clear(&in->items);
    for (enum sk_entity_option field = 0; field < SK_ENTITY_FIELDS; field++) {
        sk_slice text = field == SK_ENTITY_PROBLEM ? sk_slice_text(why) : entity->fields[field];
        if (field != SK_ENTITY_COMMAND) (void)sk_entity_put(&in->items, field, text, (sk_slice){0});
    }
}

// Of two items for one field, the later counts.
static void drop_command(sk_buffer *items)
{
    sk_write_u8(items, SK_ENTITY_COMMAND);
    sk_write_sized(items, (sk_slice){0});
    sk_write_sized(items, (sk_slice){0});
}

static bool was_taken_before(const discovering *in, sk_slice wanted)
{
    for (sk_reader list = sk_reader_make(in->former); sk_reader_left(&list); (void)sk_read_sized(&list)) {
        if (sk_slice_equal(sk_read_sized(&list), wanted)) return true;
    }
    return false;
}

static void take_entity(discovering *in, sk_slice wanted, sk_slice items, uint64_t place)
{
    sk_keyspace *keyspace = in->change->keyspace;
    sk_entity entity = sk_entity_read(items), old;
    uint64_t others = sk_device_row_count(keyspace, SK_DEVICE_GROUP(ENTITY, in->id));
    keyspace->machine.work += 1 + others / ENTITIES_PER_UNIT;
    if (!choose_key(in, wanted, &entity, place)) return;
    sk_slice key = sk_buffer_slice(&in->key);
    bool exists = sk_entity_get(keyspace, in->id, key, &old);
    others -= exists;
    if (others > SK_ENTITIES_MAX || (!exists && was_taken_before(in, wanted))) return;
    sk_buffer_set(&in->items, items);
    if (!sender_may(keyspace, in->heard, SK_TOPIC_WRITE, entity.fields[SK_ENTITY_COMMAND])) drop_command(&in->items);
    if (exists && is_orphan(keyspace, in->heard)) sk_buffer_set(&in->items, old.items); // as it was judged then
    else if (!sk_entity_has_valid_topics(&entity)) refuse(in, &entity, "MQTT does not allow one of its topics");
    else if (!may_use(in, &entity))
        refuse(in, &entity,
               sk_mqtt_has_sender(in->heard->message) ? "the login that has announced it may not read its topics"
                                                      : "its announcer is not known: skein device discover accepts it");
    else if (others == SK_ENTITIES_MAX && (!exists || old.fields[SK_ENTITY_PROBLEM].size))
        refuse(in, &entity, "a device has at most 256 readings, and any further ones are not listed");
    if (in->joins && !in->is_apart) sk_thermostat_join(keyspace, in->id, key, &in->items);
    if (in->joins) sk_thermostat_drop_doubles(in->change, in->id, key, &in->items);
    bool is_level_6 = in->change->totals.level >= SK_LEVEL_6;
    if (is_level_6) sk_meter_name_choose(keyspace, in->id, key, &in->items);
    if (is_level_6) sk_detector_name_choose(keyspace, in->id, key, &in->items);
    if (is_level_6) sk_unit_keep(keyspace, in->id, key, &in->items);
    sk_entity_save(in->change, in->id, key, sk_buffer_slice(&in->items));
    if (is_level_6) sk_meter_name_parts(in->change, in->id, key);
    sk_entity_take_retained(in->change, in->id, key);
    in->taken.data[in->taken.size - 1] = ' ';
    sk_buffer_append_slice(&in->taken, key);
    sk_buffer_append_byte(&in->taken, 0);
}

static void take_with_copy(discovering *in, sk_slice wanted, sk_slice items, uint64_t place)
{
    size_t taken_size = in->taken.size;
    take_entity(in, wanted, items, place);
    if (in->taken.size == taken_size || in->change->totals.level < SK_LEVEL_6) return;
    sk_buffer key = {0};
    sk_buffer_set(&key, sk_buffer_slice(&in->key));
    if (sk_detector_copy_key(in->change->keyspace, in->id, items, &key))
        take_entity(in, sk_buffer_slice(&key), items, place);
    sk_buffer_deinit(&key);
}

static bool has_thermostat_apart(const discovering *in, const sk_entity_drafts *drafts)
{
    for (sk_reader list = sk_reader_make(sk_buffer_slice(&drafts->list)); sk_reader_left(&list);) {
        sk_slice key = sk_read_sized(&list);
        sk_entity entity = sk_entity_read(sk_read_sized(&list));
        if (sk_thermostat_is_apart(in->change->keyspace, in->id, key, &entity)) return true;
    }
    return false;
}

void sk_discovery_take(sk_mqtt_change *change, const sk_discovery *heard, sk_slice id)
{
    sk_slice payload = heard->message->payload;
    sk_entity_drafts drafts = {.source = heard->message->topic, .is_level_6 = change->totals.level >= SK_LEVEL_6};
    change->keyspace->machine.work += payload.size / BYTES_PER_UNIT;
    if (heard->convention == SK_CONVENTION_HOMIE) sk_homie_read(&drafts, change->keyspace, heard->rest, payload);
    else if (sk_json_read(payload, &payload)) sk_home_assistant_read(&drafts, heard->rest, payload);
    sk_entity_drafts former = {.source = drafts.source};
    if (heard->is_reread && drafts.count) sk_home_assistant_read(&former, heard->rest, payload);
    discovering in = {change, heard, .id = id, .former = sk_buffer_slice(&former.list)};
    in.joins = sk_adoption_joins(change->keyspace, heard->message->topic, heard->rest);
    in.is_apart = in.joins && has_thermostat_apart(&in, &drafts);
    sk_buffer_append_byte(&in.taken, 0);
    sk_reader list = sk_reader_make(sk_buffer_slice(&drafts.list));
    // Only the withdrawal of an announcement that was taken would remove them again.
    bool is_known = sk_device_row_get(change->keyspace, SK_DEVICE_IN(ANNOUNCED, id, drafts.source), &(sk_value){0});
    for (size_t i = 0; is_known && i < drafts.count; i++) {
        sk_slice key = sk_read_sized(&list);
        take_with_copy(&in, key, sk_read_sized(&list), i);
    }
    sk_entities_withdraw(change, id, drafts.source, (const char *)in.taken.data);
    sk_buffer *buffers[] = {&in.key, &in.items, &in.taken};
    for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++) sk_buffer_deinit(buffers[i]);
    sk_drafts_deinit(&drafts);
    sk_drafts_deinit(&former);
}
