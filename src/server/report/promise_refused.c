#include "server/report/promise_refused.h"

#include "node/members/wall.h"
#include "site/broker/node/refused_readings.h"
#include "site/rules/state/retired.h"
#include "site/series/format/account.h"

enum { ROWS_MAX = 100 };       // further senders get theirs as these are dealt with
enum { AHEAD_MS = 60 * 1000 }; // `since_ms` is a little after the change, and the members' clocks differ

// Topics and keys are not for all who may read the promises.
static void add_row(sk_slice holder, sk_promises *out)
{
    sk_slice name = sk_account_name(holder);
    const char *kind = sk_account_is(holder, SK_ACCOUNT_DEVICE) ? "device" : "user";
    const char *who = sk_promises_print(out, "%.*s", (int)name.size, (const char *)name.data);
    const char *text = sk_promises_print(out,
                                         "Readings of the %s %s are refused since a change of rights, so rules see old "
                                         "values: skein refusals names the topics. Give the right back, or see skein "
                                         "series retire",
                                         kind, who);
    const char *group = sk_promises_print(out, "link_failing/%s", kind);
    sk_promise row = {SK_PROMISE_BROKEN, sk_promises_print(out, "%s/%s", group, who), "Readings are refused", text};
    sk_promises_add_private(out, row, group, "Readings are refused since a change of rights, so rules see old values");
}

void sk_promises_judge_refused(sk_node *node, sk_promises *out)
{
    if (!node->broker.keyspace) return;
    sk_refused_series refused;
    sk_slice told = {0};
    size_t count = 0;
    uint64_t now_ms = sk_wall_look(&node->members).now_ms;
    for (sk_mqtt_scan scan = sk_refused_series_rows(node->broker.keyspace);
         count < ROWS_MAX && sk_refused_series_next(&scan, &refused);) {
        const sk_keyspace *copy;
        sk_series series;
        // The clock was ahead at the change, so not even a series that is fed has a later sample.
        if (refused.since_ms > now_ms + AHEAD_MS) continue;
        if (sk_slice_equal(refused.holder, told) ||
            !sk_mqtt_series_is_starved(&node->broker, &refused, &copy, &series) ||
            sk_series_retired_since(copy, refused.key, &series))
            continue;
        add_row(told = refused.holder, out);
        count++;
    }
}
