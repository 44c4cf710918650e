#include "site/broker/node/accounts.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "base/level.h"
#include "node/client/admission.h"
#include "node/client/rights.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/write_meter.h"

// The meters are a cache that keeps the busiest accounts, so a site's size does not matter.
enum { SETS = 32, WAYS = 4 };

static const sk_ns report_pause = SK_S; // reports are writes too

sk_slice sk_mqtt_account_of(const sk_mqtt_connection *connection)
{
    sk_broker *broker = connection->broker;
    if (broker->env->level < SK_LEVEL_5) return (sk_slice){0};
    if (connection->credential) return sk_account_make(broker->accounts.room, SK_ACCOUNT_DEVICE, connection->id);
    sk_slice login = sk_admission_name(connection->client);
    return login.size ? sk_account_make(broker->accounts.room, SK_ACCOUNT_LOGIN, login)
                      : sk_account_make(broker->accounts.room, SK_ACCOUNT_CLIENT, connection->id);
}

uint32_t sk_mqtt_guest_of(const sk_mqtt_connection *connection)
{
    const sk_client *client = connection->client;
    if (connection->broker->env->level < SK_LEVEL_6 || connection->credential) return 0;
    const sk_user *user = client->anonymous || client->certified ? sk_client_user(client) : NULL;
    if (!user) return 0;
    sk_slice name = sk_admission_name_as(client, user, client->caller.user);
    bool says = name.size ? sk_slice_equal(name, sk_slice_text(user->name)) : user->id == SK_USER_DEFAULT;
    return says ? 0 : user->id;
}

void sk_mqtt_report_excess(sk_broker *broker, enum sk_resource resource, sk_slice account, sk_slice topic)
{
    if (!account.size || !broker->attachment.id || broker->attachment.leaving ||
        broker->env->now < broker->accounts.report_at || sk_mqtt_lane_is_full(broker, &broker->log) ||
        sk_excess_is_fresh(broker->keyspace, resource, account, sk_broker_now_ms(broker)))
        return;
    broker->accounts.report_at = broker->env->now + report_pause;
    if (topic.size > SK_EXCESS_EXAMPLE_MAX) topic.size = SK_EXCESS_EXAMPLE_MAX;
    sk_mqtt_log_add(broker, SK_MQTT_RECORD(STEP_EXCESS, .resource = resource, .name = account, .bytes = topic));
}

// ---- Writes ----

static uint64_t hash_of(const sk_broker *broker, sk_slice account)
{
    return sk_hash64(broker->env->config.seed, account.data, account.size);
}

static uint64_t busyness(const sk_write_meter *meter, sk_ns now)
{
    return now > meter->last + SK_WRITE_PERIOD ? 0 : (uint64_t)meter->periods << 32 | meter->count;
}

// The account's meter, or else the one that it would replace.
static struct sk_mqtt_meter *place_of(const sk_broker *broker, uint64_t hash)
{
    struct sk_mqtt_meter *set = broker->accounts.meters + hash % SETS * WAYS, *idlest = set;
    for (struct sk_mqtt_meter *one = set; one < set + WAYS; one++) {
        if (one->account == hash) return one;
        if (busyness(&one->writes, broker->env->now) < busyness(&idlest->writes, broker->env->now)) idlest = one;
    }
    return idlest;
}

sk_ns sk_mqtt_account_delay(const sk_broker *broker, sk_slice account)
{
    if (!broker->accounts.meters || !sk_account_is(account, SK_ACCOUNT_DEVICE)) return 0;
    uint64_t hash = hash_of(broker, account);
    const struct sk_mqtt_meter *meter = place_of(broker, hash);
    return meter->account == hash ? sk_write_meter_delay(&meter->writes, broker->config->write_share, broker->env->now)
                                  : 0;
}

void sk_mqtt_account_writes(sk_broker *broker, sk_slice account, sk_slice topic)
{
    if (!broker->config->write_share || !account.size || sk_account_is(account, SK_ACCOUNT_CLIENT)) return;
    if (!broker->accounts.meters) broker->accounts.meters = sk_alloc_zeroed(sizeof(struct sk_mqtt_meter) * SETS * WAYS);
    uint64_t hash = hash_of(broker, account);
    struct sk_mqtt_meter *meter = place_of(broker, hash);
    if (meter->account != hash) *meter = (struct sk_mqtt_meter){.account = hash};
    sk_write_meter_count(&meter->writes, broker->config->write_share, broker->env->now);
    if (sk_write_meter_is_over(&meter->writes)) sk_mqtt_report_excess(broker, SK_RESOURCE_WRITES, account, topic);
}
