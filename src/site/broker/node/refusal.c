#include "site/broker/node/refusal.h"

#include <inttypes.h>
#include <stdio.h>
#include "node/client/rights.h"
#include "node/env/audit.h"

enum { SHOWN_MAX = 160 };

static const struct {
    const char *action, *message;
    const char *event, *outcome; // of the audit record; NULL: it has none
} acts[] = {
    [SK_MQTT_ACT_LOGIN] = {"login", "MQTT login refused", "login", "WRONGPASS"},
    [SK_MQTT_ACT_DEVICE] = {"login", "device refused", "login", "WRONGPASS"},
    [SK_MQTT_ACT_CLIENT_ID] = {"client-id", "MQTT client id refused", "denied", "NOPERM"},
    [SK_MQTT_ACT_WILL] = {"will", "MQTT will dropped", "denied", "NOPERM"},
    [SK_MQTT_ACT_PUBLISH] = {"publish", "MQTT message denied", "denied", "NOPERM"},
    [SK_MQTT_ACT_SUBSCRIBE] = {"subscribe", "MQTT subscription denied", "denied", "NOPERM"},
    [SK_MQTT_ACT_DELIVERY] = {"delivery", "MQTT message not delivered", NULL, NULL},
    [SK_MQTT_ACT_MESSAGE] = {"publish", "MQTT message refused", NULL, NULL},
    [SK_MQTT_ACT_FILTER] = {"subscribe", "MQTT subscription refused", NULL, NULL},
    [SK_MQTT_ACT_CONNECTION] = {"connection", "MQTT client closed", NULL, NULL},
    [SK_MQTT_ACT_READING] = {"reading", "MQTT message not stored", NULL, NULL},
};

static bool is_login(enum sk_mqtt_act act)
{
    return act == SK_MQTT_ACT_LOGIN || act == SK_MQTT_ACT_DEVICE;
}

static sk_refused describe(const sk_mqtt_connection *connection, enum sk_mqtt_act act, sk_slice object, const char *why)
{
    const sk_client *client = connection->client;
    sk_refused refused = {.action = acts[act].action,
                          .address = client->address,
                          .why = why,
                          .unproven = is_login(act),
                          .incidental = act == SK_MQTT_ACT_DELIVERY || act == SK_MQTT_ACT_READING};
    // An assigned id is new each time, so it would keep repeats from being counted.
    if (!connection->assigned || connection->credential) refused.id = connection->id;
    if (is_login(act)) refused.user = object;
    else if (connection->credential) refused.user = connection->id;
    else if (client->caller.user != SK_USER_ANONYMOUS)
        refused.user = sk_slice_text(sk_users_name(client->all->users, client->caller.user));
    if (!is_login(act)) refused.object = object;
    return refused;
}

static void add_to_acl_log(const sk_client *client, enum sk_mqtt_act act, const sk_refused *refused)
{
    char user[SK_USER_NAME_MAX + 1];
    bool login = act == SK_MQTT_ACT_LOGIN;
    if (!login && act != SK_MQTT_ACT_PUBLISH && act != SK_MQTT_ACT_WILL && act != SK_MQTT_ACT_SUBSCRIBE) return;
    sk_users_add_to_acl_log(client->all->users,
                            login || refused->user.size ? sk_log_escape(user, sizeof user, refused->user) : "default",
                            &(sk_denial){.what = login ? SK_DENIED_LOGIN : SK_DENIED_CHANNEL,
                                         .object = login ? sk_slice_text("CONNECT") : refused->object},
                            &(sk_refusal_source){.context = "toplevel",
                                                 .address = client->address,
                                                 .command = login ? "connect" : refused->action,
                                                 .client = client->id});
}

static void write_logs(const sk_client *client, enum sk_mqtt_act act, const sk_refused *refused, uint64_t count)
{
    char id[SHOWN_MAX], user[SHOWN_MAX], object[SHOWN_MAX], what[4 * SHOWN_MAX];
    sk_log_escape(id, sizeof id, refused->id);
    sk_log_escape(user, sizeof user, refused->user);
    sk_log_escape(object, sizeof object, refused->object);
    const char *field = act == SK_MQTT_ACT_CONNECTION                   ? "reason"
                        : is_login(act) || act == SK_MQTT_ACT_CLIENT_ID ? NULL
                                                                        : "topic";
    sk_log(client->env->sink, SK_LOG_INFO, "msg=\"%s\" id=\"%s\" from=%s %s=\"%s\" why=\"%s\" count=%" PRIu64,
           acts[act].message, id, client->address, field ? field : "user", field ? object : user, refused->why, count);
    if (!acts[act].event) return;
    snprintf(what, sizeof what, "%s%s%s: %s (client %s, count %" PRIu64 ")",
             is_login(act) ? "connect" : refused->action, *object ? " " : "", object, refused->why,
             *id ? id : "without id", count);
    sk_audit(client->env, &(sk_audit_event){.event = acts[act].event,
                                            .user = *user || is_login(act) ? user : "default",
                                            .from = client->address,
                                            .what = what,
                                            .outcome = acts[act].outcome,
                                            .position = *client->all->users->position,
                                            .routine = true});
}

void sk_mqtt_refused(sk_mqtt_connection *connection, enum sk_mqtt_act act, sk_slice object, const char *why)
{
    const sk_client *client = connection->client;
    if (act == SK_MQTT_ACT_PUBLISH || act == SK_MQTT_ACT_WILL) connection->broker->counts.denied++;
    sk_refused refused = describe(connection, act, object, why);
    add_to_acl_log(client, act, &refused);
    if (connection->device_refused) return; // that has said more exactly why
    connection->device_refused = act == SK_MQTT_ACT_DEVICE;
    uint64_t count = sk_refused_add(&client->all->users->refused_table, client->env->now, &refused);
    if (count) write_logs(client, act, &refused, count);
}

void sk_mqtt_admitted(sk_mqtt_connection *connection, uint32_t user)
{
    sk_client *client = connection->client;
    char id[SHOWN_MAX] = "", what[2 * SHOWN_MAX];
    if (connection->credential) sk_log_escape(id, sizeof id, connection->id);
    if (connection->credential && connection->enrolled && client->caller.user != user) {
        snprintf(what, sizeof what, "device|add %s (by invitation)", id);
        sk_audit(client->env, &(sk_audit_event){.event = "command",
                                                .user = id,
                                                .from = client->address,
                                                .what = what,
                                                .outcome = "ok",
                                                .position = *client->all->users->position});
    }
    snprintf(what, sizeof what, "mqtt%s%s", *id ? " device " : "", id);
    sk_client_log_in(client, user, what);
}
