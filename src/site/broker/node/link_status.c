#include "site/broker/node/link_status.h"

#include <inttypes.h>

#include "node/members/wall.h"
#include "node/observe/metric.h"
#include "site/broker/state/link_health.h"
#include "site/broker/state/link_maker.h"

typedef struct link_walk {
    uint64_t next, number;
    sk_link_health health;
} link_walk;

// From a zeroed walk on.
static bool next_link(const sk_broker *broker, link_walk *walk)
{
    const sk_keyspace *keyspace = broker->keyspace;
    sk_mqtt_scan scan;
    if (!keyspace || !sk_mqtt_first(&scan, keyspace, SK_MQTT_KEY1(LINK, walk->next), 0)) return false;
    sk_mqtt_route_name link = sk_mqtt_route_parse(scan.value.bytes);
    *walk = (link_walk){scan.number + 1, scan.number, sk_link_health_of(keyspace, sk_link_id(link))};
    walk->health.is_failing |= sk_link_maker_of(keyspace, link).is_stopped;
    return true;
}

#define COUNT_OF(kind) walk.health.tallies[SK_LINK_##kind].count

// Name, value for `walk`, help. Filters and keys are not for all who may read metrics, so links go by their numbers.
#define LINK_METRICS(X)                                                                              \
    X("failing", walk.health.is_failing, "Whether the link cannot store its messages.")              \
    X("failed_total", COUNT_OF(FAILED), "Writes of the link that its stream or series refused.")     \
    X("unread_total", COUNT_OF(UNREAD), "Messages that gave the link no sample, or not all.")        \
    X("commas_total", COUNT_OF(COMMAS), "Messages with a decimal comma, which gave no sample.")      \
    X("words_total", COUNT_OF(WORDS), "Messages with a word that no DESCRIBE makes a state.")        \
    X("untimed_total", COUNT_OF(UNTIMED), "Messages whose own time was not usable, or is in doubt.") \
    X("zoneless_total", COUNT_OF(ZONELESS), "Messages whose own time was not used for want of a ZONE.")

void sk_links_append_metrics(const sk_broker *broker, sk_buffer *out)
{
    if (!next_link(broker, &(link_walk){0})) return;
    sk_metric metric;
#define X(suffix, value, help)                                      \
    metric = sk_metric_begin(out, "skein_mqtt_link_" suffix, help); \
    for (link_walk walk = {0}; next_link(broker, &walk);)           \
        sk_metric_sample(&metric, (value), "link=\"%" PRIu64 "\"", walk.number);
    LINK_METRICS(X)
#undef X
}

bool sk_links_are_failing(const sk_broker *broker)
{
    for (link_walk walk = {0}; next_link(broker, &walk);) {
        if (walk.health.is_failing) return true;
    }
    return false;
}

static bool had_lately(const sk_broker *broker, enum sk_link_news_kind kind)
{
    for (link_walk walk = {0}; next_link(broker, &walk);) {
        if (sk_link_had_lately(&walk.health, kind, sk_wall_look(broker->members).now_ms)) return true;
    }
    return false;
}

bool sk_links_lack_zone(const sk_broker *broker)
{
    return had_lately(broker, SK_LINK_ZONELESS);
}

bool sk_links_meet_commas(const sk_broker *broker)
{
    return had_lately(broker, SK_LINK_COMMAS);
}

bool sk_links_lose_readings(const sk_broker *broker, const char *reason)
{
    for (link_walk walk = {0}; next_link(broker, &walk);) {
        if (sk_slice_equal(walk.health.tallies[SK_LINK_UNREAD].reason, sk_slice_text(reason)) &&
            sk_link_had_lately(&walk.health, SK_LINK_UNREAD, sk_wall_look(broker->members).now_ms))
            return true;
    }
    return false;
}

bool sk_links_were_refused(const sk_broker *broker)
{
    for (link_walk walk = {0}; next_link(broker, &walk);) {
        if (sk_link_was_refused_lately(&walk.health, sk_wall_look(broker->members).now_ms)) return true;
    }
    return false;
}

bool sk_links_write_below(const sk_broker *broker, sk_slice prefix)
{
    const sk_keyspace *keyspace = broker->keyspace;
    if (!keyspace || !prefix.size) return false;
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_KEY(LINK), 0); sk_mqtt_scan_next(&scan);) {
        sk_mqtt_route_name link = sk_mqtt_route_parse(scan.value.bytes);
        if (link.kind != SK_MQTT_ROUTE_STREAM && link.kind != SK_MQTT_ROUTE_SERIES) continue;
        if (sk_text_begins(link.name, prefix)) return true;
    }
    return false;
}

bool sk_links_are_hidden(const sk_broker *broker)
{
    const sk_keyspace *keyspace = broker->keyspace;
    if (!keyspace) return false;
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_KEY(LINK), 0); sk_mqtt_scan_next(&scan);) {
        sk_mqtt_route_name link = sk_mqtt_route_parse(scan.value.bytes);
        if (link.kind != SK_MQTT_ROUTE_STREAM && link.kind != SK_MQTT_ROUTE_SERIES) continue;
        if (sk_catalogue_owner(&broker->engines->spaces->cache.known, link.name)) return true;
    }
    return false;
}
