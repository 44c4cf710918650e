#include "site/broker/node/quotas.h"

#include "site/broker/node/cost.h"
#include "site/broker/node/outgoing.h"
#include "site/broker/node/subscriptions.h"

enum { FILTER_BYTES_MAX = 32 * 1024 * 1024 };    // of one connection: a turn must be able to make or free them all
enum { SAVE_TIMEOUTS = 8 };                      // an origin's death, its expulsion and an election
enum { WILL_SMALL = 1024, UNRELEASED_FEW = 20 }; // what ordinary devices need
enum { FILTER_BYTES_FEW = 16 * 1024 };           // likewise: about thirty filters
enum { STATE_SMALL = 4096, GROWTH_SMALL = 64 };  // likewise; a new topic takes more than the latter

// ---- Messages ----

// `coming` may all be this account's.
static bool has_room(const sk_broker *broker, const sk_mqtt_message *message, uint64_t growth, uint64_t coming)
{
    uint64_t used = broker->totals.retained_bytes + broker->overlay.growth + coming;
    uint64_t bound = sk_mqtt_bytes_max(broker->keyspace), share = sk_account_share(bound, used);
    if (used + growth > bound) return false;
    return share == UINT64_MAX || !message->account.size ||
           sk_mqtt_retained_by(broker->keyspace, message->account) + coming <= share;
}

// A reading or a state that has grown by a few digits must not leave its topic with an old value.
static bool is_small_change(const sk_broker *broker, const sk_mqtt_message *message, uint64_t growth)
{
    uint64_t used = broker->totals.retained_bytes + broker->overlay.growth + broker->log.cost.retained;
    return message->account.size && growth <= GROWTH_SMALL && message->payload.size <= STATE_SMALL &&
           used + growth <= sk_mqtt_bytes_max(broker->keyspace) / 8 * 9;
}

// No node sees what the others have under way. Together that must stay within the quarter which shares keep free, or one
// account could fill the quota through several nodes at once.
static uint64_t coming_max(const sk_broker *broker)
{
    return sk_mqtt_bytes_max(broker->keyspace) / 8 / (broker->peers.count + 1);
}

enum sk_mqtt_room sk_mqtt_room_to_retain(const sk_broker *broker, const sk_mqtt_message *message)
{
    uint64_t coming = broker->log.cost.retained;
    uint64_t weight = sk_mqtt_retained_weight(message);
    bool may_add = !coming || coming + weight <= coming_max(broker);
    if (may_add && has_room(broker, message, weight, coming)) return SK_MQTT_ROOM;
    sk_value overlaid;
    uint64_t growth = sk_mqtt_retained_growth(broker->keyspace, message);
    uint64_t counted = sk_tree_get(&broker->local.overlay, message->topic, &overlaid) ? (uint32_t)overlaid.meta : 0;
    if (growth <= counted || is_small_change(broker, message, growth)) return SK_MQTT_ROOM;
    if (!has_room(broker, message, growth - counted, 0)) return SK_MQTT_NO_ROOM;
    return may_add && has_room(broker, message, growth - counted, coming) ? SK_MQTT_ROOM : SK_MQTT_ROOM_UNKNOWN;
}

bool sk_mqtt_groups_have_room(sk_broker *broker, const sk_mqtt_message *message)
{
    if (broker->totals.qos0_routes < 2) return true;
    uint64_t size = sk_mqtt_message_size(message), bound = sk_mqtt_group_bytes_max(broker->keyspace), groups = 0;
    if (size * broker->totals.qos0_routes <= bound) return true;
    sk_mqtt_routes routes = sk_mqtt_routes_recall(broker->keyspace, message->topic, &broker->last_routes);
    for (size_t i = 0; i < routes.count; i++) groups += routes.list[i].kind == SK_MQTT_ROUTE_GROUP;
    return groups < 2 || size * groups <= bound;
}

bool sk_mqtt_may_overlay(const sk_broker *broker, const sk_mqtt_message *message)
{
    sk_mqtt_retained row;
    if (!sk_mqtt_retained_get(broker->keyspace, NULL, message->topic, &row)) return false;
    // The overlay is charged to no account, so it must not be what fills the quota.
    if (message->account.size &&
        broker->totals.retained_bytes + broker->overlay.growth > sk_mqtt_bytes_max(broker->keyspace) / 2 &&
        sk_mqtt_retained_growth(broker->keyspace, message) > GROWTH_SMALL)
        return false;
    if (!row.message.expires_ms || (message->expires_ms && message->expires_ms <= row.message.expires_ms)) return true;
    sk_ns saved_in = broker->config->save_interval + SAVE_TIMEOUTS * broker->env->config.request_timeout;
    return row.message.expires_ms > sk_broker_now_ms(broker) + saved_in / SK_MS;
}

// ---- Sessions ----

static uint64_t session_bytes(const sk_broker *broker)
{
    return sk_mqtt_session_bytes(broker->keyspace, &broker->totals) + broker->log.cost.sessions;
}

bool sk_mqtt_sessions_overflow(const sk_broker *broker)
{
    return session_bytes(broker) > sk_mqtt_bytes_max(broker->keyspace) / 4 * 5;
}

// A client that leaves a session behind under each new id fills the quota. What cannot pile up so has a reserve.
static bool sessions_have_room(const sk_broker *broker, size_t taken, bool has_reserve)
{
    uint64_t bound = sk_mqtt_bytes_max(broker->keyspace), used = session_bytes(broker) + taken;
    return used <= bound || (has_reserve && used - bound <= bound / 4);
}

bool sk_mqtt_connect_has_room(const sk_mqtt_connection *connection, const sk_mqtt_connect *connect, bool has_row)
{
    const sk_broker *broker = connection->broker;
    // A small will without a delay takes room only while its client is connected.
    const sk_mqtt_publish *will = &connect->will;
    bool small = will->topic.size + will->properties.size + will->payload.size <= WILL_SMALL && !connect->will_delay_s;
    bool is_modest = !connect->has_will || small;
    if (!has_row) return sessions_have_room(broker, 0, is_modest && (!connection->stored || connection->credential));
    return is_modest || !sk_mqtt_sessions_overflow(broker);
}

// A repeat cannot show which ids its client has forgotten (forgotten.h), and the client does not count those.
bool sk_mqtt_may_leave_unreleased(const sk_mqtt_connection *connection, bool dup)
{
    const sk_broker *broker = connection->broker;
    bool counts = connection->version == SK_MQTT_5 && !(dup && connection->stored && broker->merged.spaces.size);
    if (counts && connection->unreleased_count >= broker->config->window) return false;
    return !connection->stored || connection->unreleased_count < UNRELEASED_FEW || !sk_mqtt_sessions_overflow(broker);
}

bool sk_mqtt_subscription_takes_room(sk_mqtt_connection *connection, sk_slice text, bool shared, size_t *taken)
{
    const sk_broker *broker = connection->broker;
    bool replicated = shared || connection->stored;
    size_t bytes = shared ? 0 : sk_mqtt_subscription_bytes(text), most = broker->env->config.clients_memory_max / 4;
    size_t own = connection->filter_bytes + connection->subscribing + bytes;
    bool has_reserve = connection->credential && !shared && own <= FILTER_BYTES_FEW;
    if (replicated && !sessions_have_room(broker, *taken, has_reserve)) return false;
    if (own > (most < FILTER_BYTES_MAX ? most : FILTER_BYTES_MAX)) return false;
    connection->subscribing += (uint32_t)bytes;
    *taken += replicated ? sk_mqtt_stored_filter_bytes(text) : 0;
    return true;
}
