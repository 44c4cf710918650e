#include "server/report/promise_orders.h"

#include <inttypes.h>
#include "base/words.h"
#include "site/registry/state/actuators.h"
#include "site/registry/state/called.h"
#include "site/registry/state/output_replies.h"
#include "site/registry/state/restored.h"

enum { ALARMS_MAX = 100 }; // of each kind; with more orders, the row that counts them is an alarm too

static const char *counted(sk_promises *list, uint64_t count, const char *noun, const char *what)
{
    return sk_promises_print(list, "%" PRIu64 " %s%s %s: see skein device orders", count, noun,
                             count == 1 ? " has" : "s have", what);
}

static void judge_outputs(const sk_keyspace *keyspace, sk_promises *out)
{
    static const char *const texts[SK_OUTPUT_TROUBLES][2] = {
        [SK_OUTPUT_AGAINST] = {"A critical rule or a repair is overridden",
                               "been switched against a critical rule or a repair"},
        [SK_OUTPUT_DIFFERS] = {"A switch is not as it is wanted", "another state than is wanted"},
        [SK_OUTPUT_MISSING] = {"A rule's switch is missing", "a rule, but no device that can be switched"},
        [SK_OUTPUT_BLIND] = {"A rule that switches is blind", "a rule that is blind"},
        [SK_OUTPUT_LATCHED] = {"A latch holds a rule back", "a latch that keeps a rule from switching"}};
    for (enum sk_output_trouble i = 0; i < SK_OUTPUT_TROUBLES; i++) {
        uint64_t count = sk_outputs_troubled(keyspace, i);
        if (!count) continue;
        sk_promises_add(out, (sk_promise){count > ALARMS_MAX ? SK_PROMISE_BROKEN : SK_PROMISE_NOTED,
                                          sk_promises_print(out, "outputs/%s", sk_output_trouble_name(i)), texts[i][0],
                                          counted(out, count, "output", texts[i][1])});
    }
}

void sk_promises_judge_orders(const sk_keyspace *keyspace, enum sk_promise_state broken, sk_promises *out)
{
    if (!keyspace || !sk_device_table(keyspace)->count) return;
    judge_outputs(keyspace, out);
    uint64_t failures = sk_orders_alarming(keyspace, SK_ORDER_ALARM_FAILED);
    uint64_t conflicts = sk_orders_alarming(keyspace, SK_ORDER_ALARM_CONFLICT);
    if (sk_restored_is_held(keyspace))
        sk_promises_add(out, (sk_promise){broken, "orders/waiting", "Orders wait since a restore",
                                          "The site was restored, so the backup's desired states, its rollouts and "
                                          "what rules desire wait for you: see skein device orders"});
    if (failures)
        sk_promises_add(out, (sk_promise){failures > ALARMS_MAX ? broken : SK_PROMISE_NOTED, "orders/failed",
                                          "An order has failed", counted(out, failures, "order", "failed or expired")});
    if (conflicts)
        sk_promises_add(out, (sk_promise){conflicts > ALARMS_MAX ? broken : SK_PROMISE_NOTED, "orders/conflict",
                                          "A set-point was changed at its device",
                                          counted(out, conflicts, "held set-point", "been changed at the device")});
}

// What people call it: NAME/KEY.
static const char *called(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_promises *list)
{
    id = sk_device_called_in(keyspace, id);
    return sk_promises_print(list, "%.*s/%.*s", (int)id.size, (const char *)id.data, (int)key.size,
                             (const char *)key.data);
}

static void add_alarms(const sk_keyspace *keyspace, enum sk_order_alarm alarm, const char *kind, sk_promises *out)
{
    sk_slice name = {0};
    for (int i = 0; i < ALARMS_MAX && sk_orders_next_alarming(keyspace, alarm, &name); i++) {
        sk_slice id = {0}, point = name;
        sk_device_order order;
        sk_text_next(&point, '/', &id);
        sk_order_get(keyspace, id, point, &order);
        const char *which = sk_promises_print(out, "%.*s", (int)name.size, (const char *)name.data);
        const char *why = *order.why ? order.why : "it was changed at the device, and is written back";
        const char *noun = sk_orders_are_of_switches(keyspace, id) ? "switch" : "set-point";
        sk_promises_add(
            out, (sk_promise){SK_PROMISE_BROKEN, sk_promises_print(out, "orders/%s/%s", kind, which), "An order",
                              sk_promises_print(out, "The %s %s: %s", noun, called(keyspace, id, point, out), why)});
    }
}

static void add_output_alarms(const sk_keyspace *keyspace, enum sk_output_trouble trouble, sk_promises *out)
{
    sk_slice name = {0};
    sk_buffer text = {0};
    for (int i = 0; i < ALARMS_MAX && sk_outputs_next_troubled(keyspace, trouble, &name); i++) {
        sk_slice id = {0}, key = name;
        sk_text_next(&key, '/', &id);
        sk_buffer_clear(&text);
        sk_output_explain(keyspace, id, key, trouble, &text);
        const char *which = sk_promises_print(out, "%.*s", (int)name.size, (const char *)name.data);
        sk_promises_add(
            out,
            (sk_promise){SK_PROMISE_BROKEN,
                         sk_promises_print(out, "outputs/%s/%s", sk_output_trouble_name(trouble), which), "An output",
                         sk_promises_print(out, "The %s %s: %.*s",
                                           sk_actuator_is_set_point(keyspace, id, key) ? "set-point" : "switch",
                                           called(keyspace, id, key, out), (int)text.size, (const char *)text.data)});
    }
    sk_buffer_deinit(&text);
}

void sk_promises_add_order_alarms(const sk_keyspace *keyspace, sk_promises *out)
{
    if (!keyspace) return;
    add_alarms(keyspace, SK_ORDER_ALARM_FAILED, "failed", out);
    add_alarms(keyspace, SK_ORDER_ALARM_CONFLICT, "conflict", out);
    for (enum sk_output_trouble i = 0; i < SK_OUTPUT_TROUBLES; i++) add_output_alarms(keyspace, i, out);
}
