#include "node/mqtt/refusal.h"

enum { SHOWN_MAX = 160 };

void sk_mqtt_refused(sk_mqtt_connection *connection, enum sk_mqtt_act act, sk_slice object, const char *why)
{
    const sk_client *client = connection->client;
    char id[SHOWN_MAX], shown[SHOWN_MAX];
    if (act == SK_MQTT_ACT_PUBLISH || act == SK_MQTT_ACT_WILL) connection->broker->counts.denied++;
    if (act == SK_MQTT_ACT_LOGIN)
        sk_users_log_refusal(
            client->all->users, sk_log_escape(shown, SK_USER_NAME_MAX + 1, object),
            &(sk_denial){.what = SK_DENIED_LOGIN, .object = sk_slice_text("CONNECT")},
            &(sk_refusal_source){
                .context = "toplevel", .address = client->address, .command = "connect", .client = client->id});
    if (act == SK_MQTT_ACT_WILL) // the client is not told
        sk_log(client->env->sink, SK_LOG_INFO, "msg=\"MQTT will dropped\" id=\"%s\" from=%s topic=\"%s\" why=\"%s\"",
               sk_log_escape(id, sizeof id, connection->id), client->address,
               sk_log_escape(shown, sizeof shown, object), why);
}
