#include "site/registry/state/lapses.h"

#include "base/text.h"
#include "site/broker/state/unfed.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/withdrawn.h"
#include "site/series/format/description.h"
#include "site/series/state/absences.h"
#include "site/series/state/series.h"

bool sk_lapse_is_due(const sk_keyspace *keyspace, int64_t wall_offset_ms, sk_slice series, uint64_t since_ms)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series found;
    if (!sk_series_get(&store, series, &found) || !found.filled || sk_absence_unread_since(keyspace, series))
        return false;
    sk_description description = sk_description_of(found.description);
    if (sk_description_hold_ms(&description) != SK_HOLD_CHANGE) return false;
    return found.written_ms ? found.written_ms - 1 <= since_ms
                            : found.newest.time <= since_ms + (uint64_t)wall_offset_ms;
}

bool sk_lapse_take(sk_mqtt_change *change, sk_slice series, uint64_t since_ms)
{
    return !sk_lapse_is_due(change->keyspace, change->totals.wall_offset_ms, series, since_ms) ||
           sk_unfed_end_value(change, series);
}

static bool is_fed(sk_keyspace *keyspace, sk_slice id, sk_slice series)
{
    sk_buffer name = {0};
    sk_entity entity;
    bool found = false;
    for (sk_slice key = {0}; !found && sk_entity_after(keyspace, id, &key, &entity); keyspace->machine.work++) {
        sk_entity_series(&name, id, key, &entity);
        found = !entity.fields[SK_ENTITY_PROBLEM].size && sk_slice_equal(sk_buffer_slice(&name), series);
    }
    sk_buffer_deinit(&name);
    return found;
}

// A device that has lost all its announcements is absent as a whole. A series that was written lately has another writer.
bool sk_lapse_run_task(sk_mqtt_change *change, sk_slice name)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_slice id, series = name;
    if (!sk_text_next(&series, '/', &id) || !series.size) return false;
    if (sk_device_row_count(keyspace, SK_DEVICE_GROUP(ANNOUNCED, id)) && !is_fed(keyspace, id, series) &&
        !sk_lapse_take(change, series, keyspace->clock_ms - SK_WITHDRAWN_GRACE_MS / 2))
        sk_mqtt_plan(change, SK_MQTT_TASK_RETIRE, name, 0, sk_withdrawn_due_ms(keyspace));
    return true;
}
