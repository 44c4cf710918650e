#include "site/registry/state/order_rows.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/json_read.h"
#include "base/level.h"
#include "base/words.h"
#include "site/registry/format/wish.h"
#include "site/series/format/samples.h"

#define ALARMING(alarm, name) SK_DEVICE_IN(ALARMING, sk_slice_make(&(uint8_t){(uint8_t)(alarm)}, 1), name)

enum sk_order_alarm sk_order_alarm_of(const sk_device_order *order)
{
    if (order->is_waiting) return SK_ORDER_CALM;
    if (order->state >= SK_ORDER_FAILED || (order->is_overdue && sk_order_is_under_way(order)))
        return SK_ORDER_ALARM_FAILED;
    bool has_yielded = order->state == SK_ORDER_OVERRIDDEN && order->terms.mode != SK_ORDER_ONCE;
    return has_yielded || order->conflict_ends_ms ? SK_ORDER_ALARM_CONFLICT : SK_ORDER_CALM;
}

uint64_t sk_orders_alarming(const sk_keyspace *keyspace, enum sk_order_alarm alarm)
{
    return sk_device_row_count(keyspace, ALARMING(alarm, (sk_slice){0}));
}

bool sk_orders_next_alarming(const sk_keyspace *keyspace, enum sk_order_alarm alarm, sk_slice *name)
{
    return sk_device_row_after(keyspace, ALARMING(alarm, *name), name, NULL);
}

bool sk_orders_apply_to(const sk_device *device)
{
    return sk_text_begins(device->fields[SK_DEVICE_VIA], sk_slice_text("modbus:"));
}

bool sk_orders_are_of_switches(const sk_keyspace *keyspace, sk_slice id)
{
    sk_value row;
    return sk_device_row_get(keyspace, SK_DEVICE_KEY(DECLARED, id), &row) && row.meta == SK_ORDERS_OF_SWITCHES;
}

bool sk_restored_is_held(const sk_keyspace *keyspace)
{
    return sk_device_row_get(keyspace, SK_DEVICE_ROWS(HELD), &(sk_value){0});
}

uint64_t sk_switch_mark(double value)
{
    return 1 + sk_bits_of(value) / 4;
}

uint64_t sk_switch_series_hash(sk_slice series)
{
    return sk_hash64(0, series.data, series.size) | 1;
}

bool sk_order_get(const sk_keyspace *keyspace, sk_slice id, sk_slice point, sk_device_order *out)
{
    sk_value row;
    bool found = sk_device_row_get(keyspace, SK_DEVICE_IN(ORDER, id, point), &row);
    *out = found ? sk_order_read(row.bytes) : (sk_device_order){0};
    return found;
}

bool sk_order_next(const sk_keyspace *keyspace, sk_slice id, sk_buffer *point, sk_device_order *out)
{
    sk_slice name;
    sk_value row;
    if (!sk_device_row_after(keyspace, SK_DEVICE_IN(ORDER, id, sk_buffer_slice(point)), &name, &row)) {
        sk_buffer_deinit(point);
        return false;
    }
    sk_buffer_set(point, name);
    *out = sk_order_read(row.bytes);
    return true;
}

void sk_order_put(sk_mqtt_change *change, sk_slice id, sk_slice point, const sk_device_order *order)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_device_order old;
    sk_buffer text = {0};
    sk_order_get(keyspace, id, point, &old);
    sk_buffer_append_slice(&text, id);
    sk_buffer_append_byte(&text, '/');
    sk_buffer_append_slice(&text, point);
    sk_slice name = sk_buffer_slice(&text);
    sk_mqtt_plan(change, SK_MQTT_TASK_ORDER, name, sk_order_deadline(&old), order ? sk_order_deadline(order) : 0);
    if (sk_order_alarm_of(&old)) sk_device_row_remove(keyspace, ALARMING(sk_order_alarm_of(&old), name));
    if (order && sk_order_alarm_of(order))
        sk_device_row_put(keyspace, ALARMING(sk_order_alarm_of(order), name), (sk_slice){0}, 0);
    sk_buffer_clear(&text);
    if (order) sk_order_write(&text, order);
    if (order) sk_device_row_put(keyspace, SK_DEVICE_IN(ORDER, id, point), sk_buffer_slice(&text), 0);
    else sk_device_row_remove(keyspace, SK_DEVICE_IN(ORDER, id, point));
    sk_buffer_deinit(&text);
}

// The next connector takes any desired value without an order for one that was given for it. So each note that could
// start something gets an order that has ended.
static void withhold_notes(sk_mqtt_change *change, sk_slice id)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_buffer desired = {0}, point = {0};
    sk_value row;
    if (sk_device_row_get(keyspace, SK_DEVICE_KEY(DESIRED, id), &row)) sk_buffer_set(&desired, row.bytes);
    for (sk_slice rest = sk_buffer_slice(&desired), name, value;
         sk_device_row_count(keyspace, SK_DEVICE_GROUP(ORDER, id)) < SK_ORDER_POINTS_MAX &&
         sk_json_next(&rest, &name, &value);
         keyspace->machine.work++) {
        sk_device_order order;
        sk_buffer_clear(&point);
        sk_json_append_unquoted(&point, name);
        if (!point.size || point.size > SK_ORDER_POINT_MAX ||
            sk_order_get(keyspace, id, sk_buffer_slice(&point), &order))
            continue;
        sk_order_give(&order, value, keyspace->clock_ms);
        if (!order.state || *order.value == '?' || sk_word_stops(order.value)) continue;
        sk_order_withhold(&order);
        order.is_waiting = true;
        sk_order_put(change, id, sk_buffer_slice(&point), &order);
    }
    sk_buffer_deinit(&desired);
    sk_buffer_deinit(&point);
}

void sk_orders_suspend(sk_mqtt_change *change, sk_slice id)
{
    sk_device_order order;
    if (sk_orders_are_of_switches(change->keyspace, id)) return;
    if (!sk_device_row_get(change->keyspace, SK_DEVICE_KEY(DECLARED, id), &(sk_value){0})) return;
    for (sk_buffer point = {0}; sk_order_next(change->keyspace, id, &point, &order);) {
        order.is_waiting = order.state != SK_ORDER_NONE;
        sk_order_put(change, id, sk_buffer_slice(&point), order.is_waiting ? &order : NULL);
    }
    if (change->totals.level >= SK_LEVEL_6) withhold_notes(change, id);
    sk_device_row_remove(change->keyspace, SK_DEVICE_KEY(DECLARED, id));
}

void sk_orders_forget(sk_mqtt_change *change, sk_slice id)
{
    sk_device_order order;
    for (sk_buffer point = {0}; sk_order_next(change->keyspace, id, &point, &order);)
        sk_order_put(change, id, sk_buffer_slice(&point), NULL);
    sk_device_row_remove(change->keyspace, SK_DEVICE_KEY(DECLARED, id));
}

void sk_orders_check(const sk_keyspace *keyspace)
{
    uint64_t conflicts = 0, failures = 0;
    sk_device_order order;
    sk_device device;
    for (sk_slice id = {0}; sk_device_row_after(keyspace, SK_DEVICE_KEY(DECLARED, id), &id, NULL);) {
        SK_ASSERT(sk_device_get(keyspace, id, &device) &&
                  sk_orders_apply_to(&device) != sk_orders_are_of_switches(keyspace, id));
        for (sk_buffer point = {0}; sk_order_next(keyspace, id, &point, &order);) {
            conflicts += sk_order_alarm_of(&order) == SK_ORDER_ALARM_CONFLICT;
            failures += sk_order_alarm_of(&order) == SK_ORDER_ALARM_FAILED;
        }
    }
    SK_ASSERT(conflicts == sk_orders_alarming(keyspace, SK_ORDER_ALARM_CONFLICT));
    SK_ASSERT(failures == sk_orders_alarming(keyspace, SK_ORDER_ALARM_FAILED));
}
