#include "server/report/shares.h"

#include "base/text.h"
#include "site/broker/state/publish.h"
#include "site/series/state/share.h"

// For so long after its last note an excess holds, unless the state shows that it is over.
enum { LASTS_MS = 3 * SK_EXCESS_RENEWAL_MS, HISTORY_LASTS_MS = 24 * 3600 * 1000 };

static const struct {
    const char *name, *cause, *remedy;
} resources[SK_RESOURCES] = {
    [SK_RESOURCE_SERIES] = {"series", "has more than its share of series, so its new ones are refused",
                            "Correct its topics or the link, and then see skein series remove; or raise memory-max"},
    [SK_RESOURCE_RETAINED] =
        {"retained", "has no room for more retained messages",
         "See skein device costs, and clear the retained messages that nobody needs; or raise memory-max"},
    [SK_RESOURCE_QUEUED] = {"queued", "publishes more than a stored session takes, so its messages are dropped first",
                            "Make it publish less, or find the subscriber that is behind with MQTT CLIENTS"},
    [SK_RESOURCE_WRITES] = {"writes", "publishes or connects so often that it wears out the disks",
                            "Correct its firmware or disable it; or raise mqtt-write-share"},
    [SK_RESOURCE_HISTORY] = {"history", "has more than half of the full history, so its oldest samples go first",
                             "See skein device costs, and store less of it; or raise history-max"},
};

const char *sk_resource_name(enum sk_resource resource)
{
    return resources[resource].name;
}

static bool holds(const sk_space *space, const sk_keyspace *keyspace, const sk_excess *excess)
{
    if (excess->resource == SK_RESOURCE_SERIES) return sk_series_exceed_share(keyspace, excess->account, 0);
    if (excess->resource == SK_RESOURCE_HISTORY)
        return sk_space_clock_now(&space->clock) < excess->clock_ms + HISTORY_LASTS_MS &&
               keyspace->limits.history_max && keyspace->history.bytes > sk_history_limit(keyspace) / 4 * 3;
    if (sk_space_clock_now(&space->clock) < excess->clock_ms + LASTS_MS) return true;
    return excess->resource == SK_RESOURCE_RETAINED &&
           sk_mqtt_retained_by(keyspace, excess->account) >
               sk_account_share(sk_mqtt_bytes_max(keyspace), sk_mqtt_totals_of(keyspace).retained_bytes);
}

bool sk_shares_next_excess(const sk_node *node, sk_excess_walk *walk)
{
    for (; walk->space < node->spaces.count; walk->space++, walk->row = 0) {
        const sk_space *space = node->spaces.list[walk->space];
        const sk_keyspace *keyspace = space->closing || space->status.remote ? NULL : sk_keyspace_of(space->machine);
        while (keyspace && sk_excess_at(keyspace, walk->row++, &walk->excess)) {
            if (holds(space, keyspace, &walk->excess)) return true;
        }
    }
    return false;
}

// Names and topics are the devices' own bytes, and may have been cut within a character.
static const char *printable(sk_promises *texts, sk_slice text)
{
    char shown[SK_ACCOUNT_SIZE_MAX];
    size_t used = 0;
    if (text.size > sizeof shown) text.size = sizeof shown;
    while (text.size) {
        uint32_t point = 0;
        size_t size = sk_text_read_character(text, &point);
        bool is_plain = size && point >= ' ' && (point < 0x7f || point >= 0xa0);
        memcpy(shown + used, is_plain ? (const char *)text.data : "?", is_plain ? size : 1);
        used += is_plain ? size : 1;
        text = sk_text_after(text, size ? size : 1);
    }
    return used ? sk_promises_print(texts, "%.*s", (int)used, shown) : "";
}

sk_promise sk_shares_alarm(const sk_node *node, const sk_excess_walk *walk, sk_promises *texts)
{
    const sk_excess *excess = &walk->excess;
    const char *kind = sk_account_kind_name(excess->account), *who = printable(texts, sk_account_name(excess->account));
    const char *space = walk->space == SK_SPACE_DEFAULT ? "" : node->spaces.list[walk->space]->name;
    const char *name = sk_promises_print(texts, "share/%s/%s/%s%s%s", kind, who, sk_resource_name(excess->resource),
                                         *space ? "/" : "", space);
    const char *text = sk_promises_print(texts, "The %s %s %s. %s", kind, who, resources[excess->resource].cause,
                                         resources[excess->resource].remedy);
    return (sk_promise){SK_PROMISE_BROKEN, name, "Over its share", text};
}
