#include "site/registry/node/guarded.h"

#include "site/broker/node/merged.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/late_commands.h"
#include "site/registry/state/output_rows.h"

static bool is_guarded(const sk_keyspace *keyspace, const sk_tree *targets, sk_slice id, sk_slice key, sk_buffer *room)
{
    sk_value row;
    sk_slice path = sk_entity_path(room, id, key);
    if (sk_tree_get(targets, path, &row) || sk_tree_get(targets, sk_text_after(path, id.size), &row) ||
        sk_tree_get(targets, sk_slice_text("/"), &row))
        return true;
    sk_device_output output;
    return sk_output_get(keyspace, id, key, &output) && *output.latch && !output.latch_has_yielded &&
           sk_word_stops(output.latch);
}

// Adds the stops of the guarded switches, or else those of the others that share a topic with one.
static void add_switches(const sk_broker *broker, const sk_tree *targets, bool takes_guarded, sk_tree *topics)
{
    const sk_keyspace *keyspace = broker->keyspace;
    sk_buffer room = {0};
    sk_entity entity;
    for (sk_slice id = {0}; sk_device_row_after(keyspace, SK_DEVICE_KEY(RECORD, id), &id, NULL);) {
        for (sk_slice key = {0}; sk_entity_after(keyspace, id, &key, &entity);) {
            sk_slice topic = entity.fields[SK_ENTITY_COMMAND];
            sk_value row;
            if (!sk_mqtt_merged_space(broker, topic)) continue;
            bool is_listed = sk_tree_get(topics, topic, &row);
            if (!(takes_guarded || is_listed) || is_guarded(keyspace, targets, id, key, &room) != takes_guarded)
                continue;
            sk_buffer_set(&room, is_listed ? row.bytes : (sk_slice){0});
            sk_late_commands_list_stops(keyspace, id, key, &entity, &room);
            if (room.size) sk_tree_put(topics, topic, (sk_value){.bytes = sk_buffer_slice(&room)});
        }
    }
    sk_buffer_deinit(&room);
}

void sk_guarded_topics(const sk_broker *broker, const sk_tree *targets, sk_tree *topics)
{
    add_switches(broker, targets, true, topics);
    if (topics->count) add_switches(broker, targets, false, topics);
}
