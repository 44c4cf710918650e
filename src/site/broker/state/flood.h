// Finds whose messages fill the queues, so that those are dropped before anybody else's (queue.h). From level 5 on.
//
// Nothing is tallied while there is room. When there is none, a *census* weighs the oldest and the newest stored
// messages, which in all but very long queues are all. It goes by client id, which tells apart the devices that share a
// login. If no id stands out it goes by account, which finds a client that takes a new id for each message.
#ifndef SK_SITE_BROKER_STATE_FLOOD_H
#define SK_SITE_BROKER_STATE_FLOOD_H

#include "site/broker/state/table.h"

// These decide outcomes.
enum { SK_MQTT_CENSUS_END = 16 * 1024 }; // messages that are weighed at each end
enum { SK_MQTT_FLOODERS_MAX = 8 };       // since each has more than an eighth

typedef struct sk_mqtt_flood {
    uint64_t sources[SK_MQTT_FLOODERS_MAX]; // hashes of ids, or of accounts
    size_t count;                           // 0: nobody stands out
    bool by_account;
    bool is_most;               // they have more than all others together
    uint64_t gap_from, gap_end; // the sequences between the two ends, which were not weighed
} sk_mqtt_flood;

sk_mqtt_flood sk_mqtt_flood_find(sk_keyspace *keyspace, uint64_t level); // adds to its work
bool sk_mqtt_flood_has(const sk_mqtt_flood *flood, const sk_mqtt_message *message);

#endif
