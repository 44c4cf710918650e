// DEVICE ENTITY and DEVICE ENTITIES (docs/programming/bought-devices.md).
#include "base/level.h"
#include "base/words.h"
#include "redis/arguments.h"
#include "redis/table.h"
#include "resp/pairs.h"
#include "site/broker/state/apply.h"
#include "site/registry/format/appliance.h"
#include "site/registry/format/danger.h"
#include "site/registry/state/availability.h"
#include "site/registry/state/entity_readings.h"
#include "site/registry/state/old_wills.h"
#include "site/registry/state/unheard.h"
#include "site/registry/state/query.h"
#include "site/registry/state/store.h"
#include "site/registry/state/unfed_entities.h"
#include "site/series/format/description.h"
#include "site/series/state/series.h"
#include "site/series/state/stamps.h"

enum { ID_AT = 2, KEY_AT = 3, OPTIONS_AT = 4 };
enum { DEVICES_DEFAULT = 1000, PAGE_ENTITIES = 10000 }; // they decide outcomes

// ---- Changing ----

// What the owner has said about a device outlasts its announcements.
static void keep_device(sk_mqtt_change *change, sk_slice id)
{
    sk_device device;
    sk_device_draft draft;
    sk_device_get(change->keyspace, id, &device);
    sk_device_draft_init(&draft, &device);
    sk_device_draft_put(&draft, SK_DEVICE_KEPT, sk_slice_text("yes"));
    sk_device_save(change, id, &draft);
    sk_device_draft_deinit(&draft);
}

static bool read_declaration(sk_command_call *call, const sk_entity *old, sk_buffer *items)
{
    size_t wrong = 0;
    const char *problem = sk_entity_parse(items, call->argv + OPTIONS_AT, call->argc - OPTIONS_AT, &wrong);
    if (problem) {
        sk_reply_errorf(&call->reply, "ERR '%.*s': %s", SK_QUOTED(call->argv[OPTIONS_AT + wrong]), problem);
        return false;
    }
    sk_entity entity = sk_entity_read(sk_buffer_slice(items));
    if (!sk_entity_has_valid_topics(&entity)) return sk_call_fail(call, "ERR MQTT does not allow one of these topics");
    if (!entity.fields[SK_ENTITY_COMMAND].size &&
        !sk_entity_next(&entity.items, SK_ENTITY_FEED, &(sk_slice){0}, &(sk_slice){0}))
        return sk_call_fail(call, "ERR an entity needs a TOPIC or a COMMAND");
    if (!old->items.size &&
        sk_device_row_count(call->keyspace, SK_DEVICE_GROUP(ENTITY, call->argv[ID_AT])) >= SK_ENTITIES_MAX)
        return sk_call_fail(call, "ERR a device has at most 256 entities");
    return items->size <= old->items.size || !sk_devices_are_full(call->keyspace) ||
           sk_call_fail(call, SK_ERR_DEVICES_FULL);
}

// DEVICE ENTITY id key (option value [option value ...] | ON | OFF | DEL)
void sk_run_device_entity(sk_command_call *call)
{
    sk_slice id = call->argv[ID_AT], key = call->argv[KEY_AT];
    bool is_word = call->argc == OPTIONS_AT + 1, removes = is_word && sk_call_is(call, OPTIONS_AT, "del");
    bool enables = sk_call_is(call, OPTIONS_AT, "on"),
         chooses = is_word && (enables || sk_call_is(call, OPTIONS_AT, "off"));
    sk_entity old;
    sk_buffer items = {0};
    if (!sk_device_call_is_home(call)) return;
    if (!sk_device_get(call->keyspace, id, &(sk_device){0})) {
        sk_reply_error(&call->reply, "ERR no such device");
    } else if (!sk_entity_key_is_valid(key)) {
        sk_reply_error(&call->reply,
                       "ERR an entity's key has up to 128 letters, digits and _, and no digit at its start");
    } else if (!sk_entity_get(call->keyspace, id, key, &old) && chooses) {
        sk_reply_error(&call->reply, "ERR the device has no such reading");
    } else if (chooses || removes || read_declaration(call, &old, &items)) {
        sk_mqtt_change change;
        sk_mqtt_change_begin_in(&change, call->keyspace, call->context);
        bool had_feed = sk_device_has_feed(call->keyspace, id);
        if (!(chooses && enables)) sk_entity_plan_unfed(&change, id, key, sk_buffer_slice(&items));
        if (chooses) sk_entity_choose(&change, id, key, enables);
        else sk_entity_save(&change, id, key, sk_buffer_slice(&items));
        if (removes) sk_device_row_remove(call->keyspace, SK_DEVICE_IN(CHOICE, id, key));
        else keep_device(&change, id);
        sk_entity_take_retained(&change, id, key);
        if (!chooses) sk_old_will_take(&change, id, key);
        sk_unheard_follow_entities(&change, id, had_feed);
        sk_mqtt_finish(&change);
        sk_reply_simple(&call->reply, "OK");
    }
    sk_buffer_deinit(&items);
}

// ---- Listing ----

static void reply_pairs(sk_reply *reply, const char *name, sk_slice items, enum sk_entity_option option)
{
    sk_reply_text(reply, name);
    size_t begin = reply->out->size, count = 0;
    for (sk_slice first, second; sk_entity_next(&items, option, &first, &second); count++) {
        sk_reply_array(reply, 2);
        sk_reply_bulk(reply, first);
        sk_reply_bulk(reply, second);
    }
    sk_reply_insert_head(reply, begin, sk_reply_array, count);
}

static void reply_appliance(sk_reply *reply, sk_slice key, const sk_entity *entity)
{
    sk_appliance appliance = sk_appliance_of(key, entity);
    sk_pair_text(reply, "role", sk_entity_role_name(appliance.role));
    sk_pair_bytes(reply, "appliance", appliance.key);
    sk_pair_bytes(reply, "low", sk_entity_item(entity, SK_ENTITY_LOW));
    sk_pair_bytes(reply, "high", sk_entity_item(entity, SK_ENTITY_HIGH));
    sk_pair_bytes(reply, "step", sk_entity_item(entity, SK_ENTITY_STEP));
}

static void reply_entity(sk_command_call *call, sk_slice id, sk_slice key, sk_entity *entity)
{
    enum { UNITS = 4 };
    sk_reply *reply = &call->reply;
    sk_slice *fields = entity->fields, items = entity->items;
    bool is_enabled = sk_entity_is_enabled(call->keyspace, id, key, entity);
    if (!fields[SK_ENTITY_PROBLEM].size && !sk_entity_next(&items, SK_ENTITY_FEED, &(sk_slice){0}, &(sk_slice){0}))
        fields[SK_ENTITY_PROBLEM] = sk_slice_text("it reports no value");
    if (!fields[SK_ENTITY_PROBLEM].size && !is_enabled) fields[SK_ENTITY_PROBLEM] = sk_slice_text("it is turned off");
    sk_buffer name = {0};
    sk_series series;
    sk_series_store store = sk_series_store_of(call->keyspace);
    if (!fields[SK_ENTITY_PROBLEM].size) sk_entity_stored_in(call->keyspace, id, key, entity, &name);
    bool is_heard = name.size && sk_series_get(&store, sk_buffer_slice(&name), &series);
    sk_description stored = is_heard ? sk_description_of(series.description) : (sk_description){0};
    if (!fields[SK_ENTITY_TYPE].size)
        fields[SK_ENTITY_TYPE] = sk_slice_text(sk_quantity_name(sk_description_type(&stored)));
    if (!fields[SK_ENTITY_NAME].size) fields[SK_ENTITY_NAME] = key;
    // A read in a transaction is applied by every replica, and below level 6 some may run release 0.5.0.
    bool has_appliance = call->keyspace->querying || call->context->level >= SK_LEVEL_6;
    sk_reply_map(reply, 4 + (SK_ENTITY_FIELDS - 1) + 3 + (has_appliance ? 6U : 0U));
    sk_pair_bytes(reply, "device", id);
    sk_pair_bytes(reply, "key", key);
    sk_pair_bytes(reply, "series", sk_buffer_slice(&name));
    sk_pair_integer(reply, "heard", is_heard);
    for (enum sk_entity_option field = 0; field < SK_ENTITY_FIELDS; field++) {
        const char *label = sk_entity_field_name(field);
        if (field == SK_ENTITY_HOUSEKEEPING) sk_pair_integer(reply, label, fields[field].size > 0);
        else if (field == SK_ENTITY_DISABLED) sk_pair_integer(reply, label, !is_enabled);
        else if (field != SK_ENTITY_UNIQUE) sk_pair_bytes(reply, label, fields[field]);
    }
    reply_pairs(reply, "topics", entity->items, SK_ENTITY_FEED);
    reply_pairs(reply, "words", entity->items, SK_ENTITY_WORD);
    reply_pairs(reply, "sends", entity->items, SK_ENTITY_SEND);
    if (has_appliance) {
        reply_appliance(reply, key, entity);
        bool is_on = is_heard && series.filled && series.newest.value != 0 &&
                     sk_text_is_among(fields[SK_ENTITY_CLASS], SK_DANGER_CLASSES);
        sk_pair_integer(reply, "doubted",
                        is_on && sk_stamp_is_doubted(call->keyspace, sk_buffer_slice(&name),
                                                     sk_availability_run(call->keyspace, id)));
    }
    sk_buffer_deinit(&name);
    call->steps += (size_t)UNITS * SK_WORK_STEPS;
    sk_keyspace_pace(call->keyspace, UNITS);
}

static size_t reply_entities(sk_command_call *call, sk_slice id)
{
    size_t count = 0;
    sk_entity entity;
    for (sk_slice key = {0}; !call->reply.over && sk_entity_after(call->keyspace, id, &key, &entity); count++)
        reply_entity(call, id, key, &entity);
    call->steps += SK_WORK_STEPS;
    sk_keyspace_pace(call->keyspace, 1);
    return count;
}

// DEVICE ENTITIES [id | [AFTER id] [COUNT devices]]
void sk_run_device_entities(sk_command_call *call)
{
    bool is_one = call->argc == ID_AT + 1;
    int64_t devices = is_one ? 0 : DEVICES_DEFAULT;
    sk_slice id = {0};
    if (!sk_device_call_is_home(call)) return;
    for (size_t at = ID_AT; !is_one && at < call->argc; at += 2) {
        if (sk_call_option(call, at, "after", 1)) id = call->argv[at + 1];
        else if (!(sk_call_option(call, at, "count", 1) || sk_call_fail(call, SK_ERR_SYNTAX)) ||
                 !sk_call_integer_in(call, at + 1, 1, SK_SEARCH_COUNT_MAX, &devices))
            return;
    }
    size_t begin = call->reply.out->size, count = is_one ? reply_entities(call, call->argv[ID_AT]) : 0;
    while (devices && count < PAGE_ENTITIES &&
           sk_device_row_after(call->keyspace, SK_DEVICE_KEY(RECORD, id), &id, NULL)) {
        size_t more = reply_entities(call, id);
        count += more;
        devices -= more > 0;
    }
    sk_reply_insert_head(&call->reply, begin, sk_reply_array, count);
}
