#include "site/registry/state/actuators.h"

#include <math.h>
#include <stdio.h>
#include "base/json_read.h"
#include "base/json_write.h"
#include "site/registry/format/wish.h"
#include "site/registry/state/orders.h"
#include "site/registry/state/twin.h"

static bool is_null(const char *word)
{
    return !strcmp(word, SK_WORD_NULL);
}

// ---- Finding actuators ----

sk_slice sk_actuator_key(sk_slice name, sk_buffer *room)
{
    sk_buffer_clear(room);
    sk_json_append_unquoted(room, name);
    return sk_buffer_slice(room);
}

static bool has_set_points(const sk_keyspace *keyspace, sk_slice id)
{
    sk_value row;
    return sk_device_row_get(keyspace, SK_DEVICE_KEY(DECLARED, id), &row) && row.meta != SK_ORDERS_OF_SWITCHES;
}

bool sk_actuator_is_set_point(const sk_keyspace *keyspace, sk_slice id, sk_slice key)
{
    return key.size && key.size <= SK_ORDER_POINT_MAX && has_set_points(keyspace, id) &&
           sk_device_row_get(keyspace, SK_DEVICE_IN(ORDER, id, key), &(sk_value){0});
}

bool sk_actuator_exists(const sk_keyspace *keyspace, sk_slice id, sk_slice key)
{
    return sk_switch_exists(keyspace, id, key) || sk_actuator_is_set_point(keyspace, id, key);
}

bool sk_actuators_are_unknown(const sk_keyspace *keyspace, sk_slice id)
{
    sk_device device;
    return !sk_device_get(keyspace, id, &device) || (sk_orders_apply_to(&device) && !has_set_points(keyspace, id));
}

static bool names_actuator(const sk_keyspace *keyspace, sk_slice id, sk_slice name, sk_slice value)
{
    sk_buffer room = {0};
    bool exists = sk_actuator_exists(keyspace, id, sk_actuator_key(name, &room));
    (void)value;
    sk_buffer_deinit(&room);
    return exists;
}

bool sk_actuators_are_named(const sk_keyspace *keyspace, sk_slice id, sk_slice patch, sk_buffer *others)
{
    return sk_device_is_word(id) && sk_patch_names(keyspace, id, patch, names_actuator, others);
}

// ---- Words ----

static bool set_point_takes(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *word,
                            char why[SK_ORDER_TEXT_SIZE])
{
    sk_device_order order;
    sk_buffer json = {0};
    sk_order_get(keyspace, id, key, &order);
    sk_word_append_json(&json, word);
    *sk_slice_put((uint8_t *)order.value, sk_order_value(sk_buffer_slice(&json))) = 0;
    sk_buffer_deinit(&json);
    return sk_order_check(&order.terms, order.value, &(double){0}, why);
}

bool sk_actuator_takes(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *word,
                       char why[SK_ORDER_TEXT_SIZE])
{
    if (is_null(word)) return true;
    return (sk_actuator_is_set_point(keyspace, id, key) ? set_point_takes : sk_switch_has_command)(keyspace, id, key,
                                                                                                   word, why);
}

bool sk_actuator_can_order(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *word)
{
    return sk_actuator_is_set_point(keyspace, id, key) ||
           (is_null(word) ? sk_switch_exists(keyspace, id, key) : sk_switch_can_send(keyspace, id, key, word));
}

// ---- Reports ----

// An order that has arrived hears of a change at the device before the twin does.
static sk_switch_report report_of_set_point(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *word)
{
    sk_device_order order;
    double has, wanted;
    sk_order_get(keyspace, id, key, &order);
    if (!sk_order_is_live(&order) || sk_order_is_under_way(&order)) {
        sk_slice reported = sk_json_member(sk_twin_of(keyspace, id).state[SK_TWIN_REPORTED], key);
        *sk_slice_put((uint8_t *)order.value, sk_order_value(reported)) = 0;
    }
    if (!sk_word_number(order.value, &has) || isnan(has)) return (sk_switch_report){0};
    return (sk_switch_report){.mark = sk_switch_mark(has), .shows = sk_word_number(word, &wanted) && wanted == has};
}

sk_switch_report sk_actuator_report_of(const sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word)
{
    sk_switch_report report = sk_actuator_is_set_point(change->keyspace, id, key)
                                  ? report_of_set_point(change->keyspace, id, key, word)
                                  : sk_switch_report_of(change, id, key, word);
    report.shows |= is_null(word);
    return report;
}

// ---- Orders ----

// A full registry does not refuse it, since it may be a cut-out. Returns NULL, or an error reply's text.
static const char *desire(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_buffer text = {0}, desired = {0};
    sk_buffer_append_byte(&text, '{');
    sk_json_append_string(&text, key, SK_JSON_SHORTEST);
    sk_buffer_append_byte(&text, ':');
    sk_word_append_json(&text, word);
    sk_buffer_append_byte(&text, '}');
    sk_slice patch = sk_buffer_slice(&text);
    const char *error = sk_twin_merge(keyspace, id, sk_twin_of(keyspace, id).state[SK_TWIN_DESIRED], patch, &desired);
    keyspace->machine.work += 1 + desired.size / SK_WORK_BYTES;
    if (!error) {
        sk_twin_supersede(keyspace, id, patch);
        sk_orders_follow(change, id, patch, sk_buffer_slice(&desired), true);
        sk_twin_replace(change, id, SK_TWIN_DESIRED, sk_buffer_slice(&desired));
    }
    sk_buffer_deinit(&text);
    sk_buffer_deinit(&desired);
    return error;
}

// A rule's next order does not end the alarm of one that has failed, until it arrives.
static void give_to_set_point(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word, bool is_wished)
{
    sk_device_order old, order;
    sk_order_get(change->keyspace, id, key, &old);
    const char *error = desire(change, id, key, word);
    sk_order_get(change->keyspace, id, key, &order);
    if (error) {
        order.state = SK_ORDER_FAILED;
        snprintf(order.why, sizeof order.why, "%s was not written: the desired state is too large", word);
    }
    order.is_wished = is_wished && order.state;
    order.is_overdue = order.is_wished && sk_order_alarm_of(&old) == SK_ORDER_ALARM_FAILED;
    if (order.is_overdue && !*order.why) memcpy(order.why, old.why, sizeof order.why);
    sk_order_put(change, id, key, &order);
}

void sk_actuator_give(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word, bool is_wished)
{
    if (sk_actuator_is_set_point(change->keyspace, id, key)) give_to_set_point(change, id, key, word, is_wished);
    else if (is_null(word)) sk_order_put(change, id, key, NULL);
    else sk_switch_give(change, id, key, word, is_wished);
}
