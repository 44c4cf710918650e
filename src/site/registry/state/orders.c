#include "site/registry/state/orders.h"

#include "base/json_read.h"
#include "base/json_write.h"
#include "base/level.h"
#include "base/words.h"
#include "redis/keyspace/site_time.h"
#include "site/registry/state/output_rows.h"
#include "site/registry/state/store.h"
#include "site/registry/state/switches.h"
#include "site/registry/state/wanted.h"

// Publishing raises the broker's sequence, so no two revisions are the same.
static void save(sk_mqtt_change *change, sk_slice id, sk_slice point, sk_device_order *order, bool is_revised)
{
    sk_buffer message = {0};
    if (is_revised) order->revision = change->totals.sequence + 1;
    sk_order_put(change, id, point, order);
    if (is_revised) sk_outputs_wake(change, id);
    sk_buffer_append_byte(&message, '{');
    sk_json_append_string(&message, point, SK_JSON_SHORTEST);
    sk_buffer_append_byte(&message, ':');
    sk_order_write(&message, order);
    sk_buffer_append_byte(&message, '}');
    sk_device_publish(change, id, "orders", sk_buffer_slice(&message), false);
    sk_buffer_deinit(&message);
}

static sk_slice unquoted(sk_buffer *room, sk_slice json)
{
    sk_buffer_clear(room);
    sk_json_append_unquoted(room, json);
    return sk_buffer_slice(room);
}

void sk_orders_follow(sk_mqtt_change *change, sk_slice id, sk_slice patch, sk_slice desired, bool is_new)
{
    sk_keyspace *keyspace = change->keyspace;
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(DECLARED, id), &(sk_value){0}) ||
        sk_orders_are_of_switches(keyspace, id) || !sk_json_read(patch, &patch))
        return;
    sk_buffer room = {0};
    sk_device_order order;
    for (sk_slice name, value; sk_json_next(&patch, &name, &value);) {
        sk_slice point = unquoted(&room, name);
        if (!sk_order_get(keyspace, id, point, &order)) continue;
        keyspace->machine.work += 1 + desired.size / SK_WORK_BYTES;
        if ((is_new ? sk_order_give : sk_order_inherit)(&order, sk_json_member(desired, point), keyspace->clock_ms))
            save(change, id, point, &order, true);
    }
    sk_buffer_deinit(&room);
}

// Whether an edit of the connector must keep the order from being written. It keeps back no stop and no cut-out.
static bool may_start(const sk_keyspace *keyspace, sk_slice id, sk_slice point, const sk_device_order *order)
{
    if (order->state < SK_ORDER_GIVEN || order->state > SK_ORDER_CONFIRMED || sk_word_stops(order->value)) return false;
    sk_device_output output;
    sk_output_get(keyspace, id, point, &output);
    sk_wanted wanted = sk_output_wanted(keyspace, id, point, &output);
    return !wanted.ruled.is_cut_out || !sk_words_agree(wanted.ruled.word, order->value);
}

// An edit has made the point writable. That is no edge (outputs.h, U5), so a start that rules want waits for one.
static void make_output_passive(sk_mqtt_change *change, sk_slice id, sk_slice point)
{
    sk_device_output output;
    sk_output_get(change->keyspace, id, point, &output);
    sk_wanted wanted = sk_output_wanted(change->keyspace, id, point, &output);
    if (*output.person || !*wanted.ruled.word || sk_word_protects(&wanted.ruled)) return;
    memcpy(output.ruled, wanted.ruled.word, sizeof output.ruled);
    output.is_passive = output.is_stopped = true; // so it is told even of a point that cannot be read
    output.is_owed = false;
    sk_output_put(change, id, point, &output);
}

// Every order is published, since a connector that has just started learns them so. `is_edit`: the device's set-points
// were known already, so what is desired of a new one has been a note.
static void declare_point(sk_mqtt_change *change, sk_slice id, sk_slice point, sk_slice json, bool is_edit)
{
    const sk_keyspace *keyspace = change->keyspace;
    sk_device_order order;
    sk_value desired, restored;
    bool is_new = !sk_order_get(keyspace, id, point, &order);
    // One that does not wait for the owner of a restored site has waited for a connector.
    bool is_back = order.is_waiting && !(sk_device_row_get(keyspace, SK_DEVICE_KEY(RESTORED, id), &restored) &&
                                         sk_json_member(restored.bytes, point).size);
    uint64_t former = order.terms.target;
    bool was_written_once = order.terms.mode == SK_ORDER_ONCE && order.state > SK_ORDER_GIVEN;
    order.terms = sk_order_read(json).terms;
    if (change->totals.level < SK_LEVEL_6 || !order.terms.target) order.terms.target = former;
    // A rule's order that has never arrived may have waited for just this correction.
    bool is_awaited = order.is_wished && order.state == SK_ORDER_GIVEN;
    bool is_elsewhere = order.terms.target != former && (former || is_back) && !is_awaited;
    bool is_revived = change->totals.level >= SK_LEVEL_6 && was_written_once && order.terms.mode != SK_ORDER_ONCE;
    bool moves = (is_elsewhere || is_revived) && may_start(keyspace, id, point, &order);
    if (moves) sk_order_move(&order);
    if ((is_new || is_back) && sk_device_row_get(keyspace, SK_DEVICE_KEY(DESIRED, id), &desired))
        sk_order_inherit(&order, sk_json_member(desired.bytes, point), keyspace->clock_ms);
    if (is_new && is_edit) {
        if (may_start(keyspace, id, point, &order)) sk_order_withhold(&order);
        make_output_passive(change, id, point);
    }
    save(change, id, point, &order, is_new || is_back || moves);
}

static void declare(sk_mqtt_change *change, sk_slice id, sk_slice points)
{
    sk_tree_garbage garbage = {0};
    sk_tree named;
    sk_buffer room = {0};
    sk_device_order order;
    bool is_edit = change->totals.level >= SK_LEVEL_6 &&
                   sk_device_row_get(change->keyspace, SK_DEVICE_KEY(DECLARED, id), &(sk_value){0});
    sk_tree_init(&named, &garbage);
    sk_device_row_put(change->keyspace, SK_DEVICE_KEY(DECLARED, id), (sk_slice){0}, 0);
    for (sk_slice name, value; named.count < SK_ORDER_POINTS_MAX && sk_json_next(&points, &name, &value);) {
        sk_slice point = unquoted(&room, name);
        if (!point.size || point.size > SK_ORDER_POINT_MAX || sk_tree_get(&named, point, &(sk_value){0})) continue;
        sk_tree_put(&named, point, (sk_value){0});
        declare_point(change, id, point, value, is_edit);
    }
    for (sk_buffer point = {0}; sk_order_next(change->keyspace, id, &point, &order);) {
        if (!sk_tree_get(&named, sk_buffer_slice(&point), &(sk_value){0}))
            sk_order_put(change, id, sk_buffer_slice(&point), NULL);
    }
    sk_outputs_wake(change, id);
    sk_tree_drop(&named);
    sk_tree_garbage_deinit(&garbage);
    sk_buffer_deinit(&room);
}

// An event that does not count is answered too, so that its sender catches up. One about another target is not. Its
// sender is about to be replaced, or else declares its set-points again when it misses the answer.
static void hear(sk_mqtt_change *change, sk_slice id, sk_slice json)
{
    sk_buffer room = {0};
    sk_device_order order;
    sk_order_event event = sk_order_event_read(json);
    sk_slice point = unquoted(&room, sk_json_member(json, sk_slice_text("point")));
    if (sk_order_get(change->keyspace, id, point, &order) &&
        (!event.target || !order.terms.target || event.target == order.terms.target))
        save(change, id, point, &order, sk_order_hear(&order, &event, change->keyspace->clock_ms));
    sk_buffer_deinit(&room);
}

bool sk_orders_need_disks(sk_slice topic, sk_slice payload)
{
    return sk_text_begins(payload, sk_slice_text(SK_ORDERS_REPORT)) &&
           sk_device_topic_of(topic, &(sk_slice){0}) == SK_DEVICE_TOPIC_REPORT;
}

bool sk_orders_take_report(sk_mqtt_change *change, sk_slice id, sk_slice report)
{
    sk_device device;
    sk_slice body;
    if (change->totals.level < SK_LEVEL_5 || !sk_text_begins(report, sk_slice_text(SK_ORDERS_REPORT)) ||
        !sk_device_get(change->keyspace, id, &device) || !sk_orders_apply_to(&device) ||
        !sk_json_read(report, &report) || !sk_json_next(&report, NULL, &body))
        return false;
    sk_slice points = sk_json_member(body, sk_slice_text("points"));
    if (sk_json_type_of(points) == SK_JSON_OBJECT) declare(change, id, points);
    else if (!device.fields[SK_DEVICE_DISABLED].size) hear(change, id, body);
    return true;
}

void sk_orders_run_task(sk_mqtt_change *change, sk_slice task)
{
    sk_slice id;
    sk_device_order order;
    if (!sk_text_next(&task, '/', &id) || !sk_order_get(change->keyspace, id, task, &order)) return;
    if (order.look_ms) sk_switch_look(change, id, task, &order);
    else save(change, id, task, &order, sk_order_advance(&order, change->keyspace->clock_ms));
}

// False: it stays as it is.
static bool shorten(sk_device_order *order, const sk_outage *told, uint64_t now_ms)
{
    // A step that is put down to the last outage may instead have ended a pause just now.
    sk_outage own = *told, *outage = &own;
    if (own.kind == SK_OUTAGE_CONFIRMED && own.may_be_pause) own.back_clock_ms = now_ms;
    if (!order->expires_ms || order->state > SK_ORDER_WRITING || (order->is_wished && order->look_ms) ||
        order->given_ms >= outage->back_clock_ms)
        return false;
    order->expires_ms = outage->kind == SK_OUTAGE_GUESSED
                            ? order->given_ms + 1
                            : sk_outage_deadline(outage, order->given_ms, order->expires_ms);
    order->is_spent |= order->look_ms && order->expires_ms <= now_ms; // a switch's command that is out is not repeated
    return true;
}

// A switch's report that gets its true time must not pass for a new one. False: it stays as it is.
static bool follow_move(sk_device_order *order, const sk_outage *outage)
{
    uint64_t guess_end_ms = outage->now_ms - (uint64_t)outage->step_ms + SK_STEP_MIN_MS;
    if (!outage->moves_readings || order->seen_ms < outage->dark.from_ms || order->seen_ms > guess_end_ms) return false;
    order->seen_ms += (uint64_t)outage->step_ms;
    return true;
}

void sk_orders_follow_outage(sk_mqtt_change *change, const sk_outage *outage)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_buffer id = {0};
    sk_device_order order;
    for (sk_slice next; sk_device_row_after(keyspace, SK_DEVICE_KEY(DECLARED, sk_buffer_slice(&id)), &next, NULL);) {
        sk_buffer_set(&id, next);
        for (sk_buffer point = {0}; sk_order_next(keyspace, sk_buffer_slice(&id), &point, &order);
             keyspace->machine.work++) {
            bool has_moved = follow_move(&order, outage);
            if (shorten(&order, outage, keyspace->clock_ms) || has_moved)
                sk_order_put(change, sk_buffer_slice(&id), sk_buffer_slice(&point), &order);
        }
    }
    sk_buffer_deinit(&id);
}
