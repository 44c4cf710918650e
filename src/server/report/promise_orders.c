#include "server/report/promise_orders.h"

#include <inttypes.h>
#include "base/words.h"
#include "site/registry/state/order_rows.h"
#include "site/registry/state/restored.h"

enum { ALARMS_MAX = 100 }; // of each kind; with more orders, the row that counts them is an alarm too

static const char *counted(sk_promises *list, uint64_t count, const char *noun, const char *what)
{
    return sk_promises_print(list, "%" PRIu64 " %s%s %s: see skein device orders", count, noun,
                             count == 1 ? " has" : "s have", what);
}

void sk_promises_judge_orders(const sk_keyspace *keyspace, enum sk_promise_state broken, sk_promises *out)
{
    if (!keyspace || !sk_device_table(keyspace)->count) return;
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
        sk_promises_add(out, (sk_promise){SK_PROMISE_BROKEN, sk_promises_print(out, "orders/%s/%s", kind, which),
                                          "An order", sk_promises_print(out, "The %s %s: %s", noun, which, why)});
    }
}

void sk_promises_add_order_alarms(const sk_keyspace *keyspace, sk_promises *out)
{
    if (!keyspace) return;
    add_alarms(keyspace, SK_ORDER_ALARM_FAILED, "failed", out);
    add_alarms(keyspace, SK_ORDER_ALARM_CONFLICT, "conflict", out);
}
