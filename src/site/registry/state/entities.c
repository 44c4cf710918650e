#include "site/registry/state/entities.h"

#include "base/assert.h"
#include "base/level.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "site/broker/state/entity_link.h"
#include "site/registry/state/output_rows.h"
#include "site/registry/state/withdrawn.h"

bool sk_entity_get(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_entity *out)
{
    sk_value row;
    bool found = sk_device_row_get(keyspace, SK_DEVICE_IN(ENTITY, id, key), &row);
    *out = sk_entity_read(found ? row.bytes : (sk_slice){0});
    return found;
}

bool sk_entity_after(const sk_keyspace *keyspace, sk_slice id, sk_slice *key, sk_entity *out)
{
    sk_value row;
    if (!sk_device_row_after(keyspace, SK_DEVICE_IN(ENTITY, id, *key), key, &row)) return false;
    *out = sk_entity_read(row.bytes);
    return true;
}

bool sk_entity_is_enabled(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity)
{
    sk_value choice;
    return sk_device_row_get(keyspace, SK_DEVICE_IN(CHOICE, id, key), &choice)
               ? choice.meta != 0
               : !entity->fields[SK_ENTITY_DISABLED].size;
}

bool sk_entity_has_valid_topics(const sk_entity *entity)
{
    sk_slice items = entity->items, topic = entity->fields[SK_ENTITY_COMMAND];
    do {
        if (topic.size && !sk_mqtt_topic_valid(topic)) return false;
    } while (sk_entity_next(&items, SK_ENTITY_FEED, &topic, &(sk_slice){0}));
    return true;
}

static uint64_t rows_of(const sk_keyspace *keyspace, enum sk_device_row letter)
{
    return sk_device_row_rank(keyspace, &(sk_device_key){.row = letter + 1}) -
           sk_device_row_rank(keyspace, &(sk_device_key){.row = letter});
}

uint64_t sk_entities_count(const sk_keyspace *keyspace)
{
    return rows_of(keyspace, SK_DEVICE_ROW_ENTITY);
}

bool sk_entities_have_topics(const sk_keyspace *keyspace)
{
    return rows_of(keyspace, SK_DEVICE_ROW_FEED) > 0;
}

// ---- Changing ----

sk_slice sk_entity_path(sk_buffer *out, sk_slice id, sk_slice key)
{
    sk_buffer_set(out, id);
    sk_buffer_append_byte(out, '/');
    sk_buffer_append_slice(out, key);
    return sk_buffer_slice(out);
}

// Adds or removes the rows by which messages find the entity as it is stored.
static void set_feeds(sk_mqtt_change *change, sk_slice id, sk_slice key, bool adds)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_entity entity;
    if (!sk_entity_get(keyspace, id, key, &entity) || entity.fields[SK_ENTITY_PROBLEM].size) return;
    bool is_enabled = sk_entity_is_enabled(keyspace, id, key, &entity);
    sk_buffer copy = {0}, name = {0};
    sk_buffer_set(&copy, entity.items);
    for (sk_slice items = sk_buffer_slice(&copy), topic, template;
         sk_entity_next(&items, SK_ENTITY_FEED, &topic, &template);) {
        const sk_device_key *feed = SK_DEVICE_IN(FEED, topic, sk_entity_path(&name, id, key));
        if (adds) {
            sk_device_row_put(keyspace, feed, (sk_slice){0}, is_enabled);
            sk_entity_link_add_topic(change, topic);
        } else {
            sk_device_row_remove(keyspace, feed);
            if (!sk_device_row_count(keyspace, feed)) sk_entity_link_remove_topic(change, topic);
        }
    }
    sk_buffer_deinit(&copy);
    sk_buffer_deinit(&name);
}

// See last_stop.h. The topic may be borrowed from the table.
static void forget_stop(sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_slice topic)
{
    sk_buffer name = {0};
    const sk_device_key *stop = SK_DEVICE_IN(STOP, topic, sk_entity_path(&name, id, key));
    if (sk_device_row_get(keyspace, stop, &(sk_value){0})) sk_device_row_remove(keyspace, stop);
    sk_buffer_deinit(&name);
}

// See lapses.h. It may be announced again in a moment, so the task decides.
static void plan_lapse(sk_mqtt_change *change, sk_slice id, sk_slice key, const sk_entity *old, sk_slice items)
{
    sk_keyspace *keyspace = change->keyspace;
    if (change->totals.level < SK_LEVEL_6 || !old->items.size || old->fields[SK_ENTITY_PROBLEM].size ||
        !sk_device_row_get(keyspace, SK_DEVICE_IN(ANNOUNCED, id, old->fields[SK_ENTITY_SOURCE]), &(sk_value){0}))
        return;
    sk_entity now = sk_entity_read(items);
    sk_buffer series = {0}, other = {0};
    sk_entity_series(&series, id, key, old);
    if (items.size && !now.fields[SK_ENTITY_PROBLEM].size) sk_entity_series(&other, id, key, &now);
    uint64_t due_ms = sk_withdrawn_due_ms(keyspace);
    if (!sk_slice_equal(sk_buffer_slice(&series), sk_buffer_slice(&other)) &&
        sk_keyspace_look(keyspace, sk_buffer_slice(&series), &(sk_value){0}))
        sk_mqtt_plan(change, SK_MQTT_TASK_RETIRE, sk_entity_path(&other, id, sk_buffer_slice(&series)),
                     due_ms - SK_WITHDRAWN_GRACE_MS, due_ms);
    sk_buffer_deinit(&series);
    sk_buffer_deinit(&other);
}

void sk_entity_save(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_slice items)
{
    sk_entity old;
    sk_entity_get(change->keyspace, id, key, &old);
    if (sk_slice_equal(old.items, items)) return;
    plan_lapse(change, id, key, &old, items);
    if (!sk_slice_equal(old.fields[SK_ENTITY_COMMAND], sk_entity_read(items).fields[SK_ENTITY_COMMAND]))
        forget_stop(change->keyspace, id, key, old.fields[SK_ENTITY_COMMAND]);
    sk_outputs_wake(change, id);
    set_feeds(change, id, key, false);
    if (items.size) sk_device_row_put(change->keyspace, SK_DEVICE_IN(ENTITY, id, key), items, 0);
    else sk_device_row_remove(change->keyspace, SK_DEVICE_IN(ENTITY, id, key));
    set_feeds(change, id, key, true);
}

void sk_entity_choose(sk_mqtt_change *change, sk_slice id, sk_slice key, bool enabled)
{
    sk_device_row_put(change->keyspace, SK_DEVICE_IN(CHOICE, id, key), (sk_slice){0}, enabled);
    sk_outputs_wake(change, id);
    set_feeds(change, id, key, true);
}

// Without a topic it removes all.
void sk_entities_withdraw(sk_mqtt_change *change, sk_slice id, sk_slice topic, const char *kept)
{
    sk_buffer copy = {0};
    sk_entity entity;
    for (sk_slice key = {0}; sk_entity_after(change->keyspace, id, &key, &entity); change->keyspace->machine.work++) {
        if ((topic.size && !sk_slice_equal(entity.fields[SK_ENTITY_SOURCE], topic)) || sk_text_is_among(key, kept))
            continue;
        sk_buffer_set(&copy, key);
        key = sk_buffer_slice(&copy);
        sk_entity_save(change, id, key, (sk_slice){0});
    }
    sk_buffer_deinit(&copy);
}

void sk_entities_forget(sk_mqtt_change *change, sk_slice id)
{
    sk_entities_withdraw(change, id, (sk_slice){0}, "");
    for (sk_slice key; sk_device_row_from(change->keyspace, SK_DEVICE_GROUP(CHOICE, id), &key, NULL);)
        sk_device_row_remove(change->keyspace, SK_DEVICE_IN(CHOICE, id, key));
}

// ---- The trash. Each of the two lists ends with an empty key ----

void sk_entities_write(sk_buffer *out, const sk_keyspace *keyspace, sk_slice id)
{
    sk_value choice;
    sk_entity entity;
    for (sk_slice key = {0}; sk_device_row_after(keyspace, SK_DEVICE_IN(CHOICE, id, key), &key, &choice);) {
        sk_write_sized(out, key);
        sk_write_u8(out, choice.meta != 0);
    }
    sk_write_sized(out, (sk_slice){0});
    for (sk_slice key = {0}; sk_entity_after(keyspace, id, &key, &entity);) {
        if (sk_device_row_get(keyspace, SK_DEVICE_IN(ANNOUNCED, id, entity.fields[SK_ENTITY_SOURCE]), &choice))
            continue;
        sk_write_sized(out, key);
        sk_write_sized(out, entity.items);
    }
    sk_write_sized(out, (sk_slice){0});
}

void sk_entities_restore(sk_mqtt_change *change, sk_slice id, sk_reader *in)
{
    bool exists = sk_device_get(change->keyspace, id, &(sk_device){0});
    for (sk_slice key; (key = sk_read_sized(in)).size;) {
        bool enabled = sk_read_u8(in) != 0;
        if (exists) sk_entity_choose(change, id, key, enabled);
    }
    for (sk_slice key; (key = sk_read_sized(in)).size;) {
        sk_slice items = sk_read_sized(in);
        if (exists) sk_entity_save(change, id, key, items);
    }
}

// ---- Invariants ----

// Returns how many different topics it has.
static uint64_t check_feeds(const sk_keyspace *keyspace, sk_slice name, const sk_entity *entity)
{
    uint64_t count = 0;
    for (sk_slice items = entity->items, topic, template; sk_entity_next(&items, SK_ENTITY_FEED, &topic, &template);) {
        SK_ASSERT(sk_device_row_get(keyspace, SK_DEVICE_IN(FEED, topic, name), &(sk_value){0}));
        bool repeats = false;
        for (sk_slice rest = items, later; sk_entity_next(&rest, SK_ENTITY_FEED, &later, &template);)
            repeats |= sk_slice_equal(later, topic);
        count += !repeats;
    }
    return count;
}

void sk_entities_check(const sk_keyspace *keyspace)
{
    uint64_t entities = 0, feeds = 0, expected = rows_of(keyspace, SK_DEVICE_ROW_ENTITY);
    sk_buffer name = {0};
    sk_entity entity;
    for (sk_slice id = {0}; expected && sk_device_row_after(keyspace, SK_DEVICE_KEY(RECORD, id), &id, NULL);) {
        for (sk_slice key = {0}; sk_entity_after(keyspace, id, &key, &entity); entities++) {
            if (!entity.fields[SK_ENTITY_PROBLEM].size)
                feeds += check_feeds(keyspace, sk_entity_path(&name, id, key), &entity);
        }
    }
    SK_ASSERT(entities == expected && feeds == rows_of(keyspace, SK_DEVICE_ROW_FEED));
    SK_ASSERT(!feeds || sk_entity_link_get(keyspace, &(sk_value){0}));
    sk_buffer_deinit(&name);
}
