// One client in the reply of MQTT CLIENTS.
#ifndef SK_SITE_BROKER_STATE_COMMANDS_H
#define SK_SITE_BROKER_STATE_COMMANDS_H

#include "resp/resp.h"

typedef struct sk_mqtt_client_facts {
    sk_slice id, address;
    uint64_t node; // 0: it is not connected
    uint64_t expiry_s, subscriptions, backlog;
    bool has_will;
    bool is_here; // connected to this node, which alone knows `dropped`
    uint64_t dropped;
    sk_slice user; // empty: not known
    bool omits_user;
} sk_mqtt_client_facts;

void sk_mqtt_reply_client(sk_reply *reply, const sk_mqtt_client_facts *client);

#endif
