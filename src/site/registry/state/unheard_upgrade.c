#include "site/registry/state/unheard_upgrade.h"

#include "site/broker/state/publish.h"
#include "site/registry/state/entity_readings.h"
#include "site/registry/state/unfed_entities.h"
#include "site/registry/state/unheard.h"
#include "site/series/state/index.h"

enum { DEVICE_COST = 8, ENTITY_COST = 16 };

// A value that holds until it changes begins with the retained message, which an import has brought without a sender.
// It reads no samples, since their file may be slow, or damaged on one replica.
static bool has_only_import(const sk_keyspace *keyspace, const sk_entity *entity, const sk_series *series)
{
    sk_mqtt_retained retained;
    return series->stored <= 1 &&
           sk_mqtt_retained_get(keyspace, NULL, sk_entity_item(entity, SK_ENTITY_FEED), &retained) &&
           !retained.message.publisher;
}

// False also if none of its readings is stored, since nothing then tells.
static bool shows_no_reading(const sk_keyspace *keyspace, sk_slice id, int64_t *budget)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_buffer name = {0};
    sk_entity entity;
    sk_series series;
    uint64_t named_count = 0;
    bool is_read = false, reads_unnamed = false, has_reading = false;
    for (sk_slice key = {0}; !has_reading && sk_entity_after(keyspace, id, &key, &entity); *budget -= ENTITY_COST) {
        if (!sk_entity_is_read(keyspace, id, key, &entity)) continue;
        is_read = true;
        reads_unnamed |= sk_entity_is_for_unnamed(&entity);
        bool is_own = sk_entity_stored_in(keyspace, id, key, &entity, &name);
        if (!sk_series_get(&store, sk_buffer_slice(&name), &series)) continue;
        named_count += is_own;
        // A series may have lost its samples to its retention or to a deletion, so an empty one counts too.
        has_reading = !has_only_import(keyspace, &entity, &series);
    }
    sk_buffer_deinit(&name);
    // Any further series of the device may be that of an unnamed value.
    if (reads_unnamed && !has_reading)
        has_reading = sk_series_of_device(&store, id, &(sk_slice){0}, 1).total > named_count;
    return is_read && !has_reading;
}

bool sk_unheard_run_task(sk_mqtt_change *change, sk_slice after, int64_t *budget)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_buffer last = {0};
    sk_slice id = after;
    bool more;
    do {
        more = sk_device_row_after(keyspace, SK_DEVICE_KEY(RECORD, id), &id, NULL);
        if (!more) break;
        sk_buffer_set(&last, id);
        id = sk_buffer_slice(&last);
        if (!sk_unheard_get(keyspace, id, &(sk_unheard){0}) && shows_no_reading(keyspace, id, budget))
            sk_unheard_begin(keyspace, id);
        *budget -= DEVICE_COST;
    } while (*budget > 0);
    // The rest waits behind the wills and orders that have come due meanwhile.
    if (more) sk_mqtt_plan(change, SK_MQTT_TASK_UNHEARD, id, 0, keyspace->clock_ms + 1);
    sk_buffer_deinit(&last);
    return true;
}
