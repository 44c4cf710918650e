// What the MQTT broker has been asked by the devices of sim/clients/devices.h, and whether its packets are right.
//
//  1. An acknowledged message reaches every stored subscription that was acknowledged before it was sent, unless it
//     expires or is counted as dropped; and somebody in a group that has a stored member.
//  2. It reaches every such clean subscription whose connection lasts.
//  3. QoS 2 arrives once. QoS 1 repeats only on a new connection, with its id and DUP, or if its publisher repeats it.
//     What a group's member has not acknowledged at QoS 1 may also reach another member.
//  4. A publisher's messages keep their order, without a gap.
//  5. A retained topic is a linearizable register at QoS 1, and all nodes agree in the end.
//  6. A connection that has been replaced hears nothing of its successor.
//  7. A will comes once if it is due, between its connection's messages and its successor's. It does not come after a
//     DISCONNECT was read, unless the takeover was forced or the node expelled.
//  8. Windows hold, an id is not reused while it is open, and nothing stays stored in the end.
//  9. Traffic that nobody stores is not logged as such.
//
// The topics of a mergeable space are promised less: 1 for subscriptions that the publisher's node knew, while no disk
// loses anything; 2 on that node; 4 within a connection, for what is not retained. A node that is cut off refuses
// nobody, and the filters that it grants to a stored session come into effect after it has attached. That may undo an
// UNSUBSCRIBE (handovers.h). In the end all nodes retain the same, and a clean subscriber has heard that last. For that,
// a retained message may repeat behind another of its topic once clocks have been wrong.
//
// It looks into the nodes only for their clocks, attachments, forced takeovers, those filters and the final state.
#ifndef SIM_INVARIANTS_MQTT_H
#define SIM_INVARIANTS_MQTT_H

#include "mqtt/packet.h"
#include "sim/world/world.h"

enum { SIM_DEVICES = 6, SIM_MQTT_MESSAGES_MAX = 1024, SIM_MQTT_WINDOW_MAX = 16 };
enum { SIM_MQTT_SOON_S = 1, SIM_MQTT_NEVER_S = 1000000 }; // as expiries and delays

enum sim_device_kind {
    SIM_DEVICE_CLEAN,
    SIM_DEVICE_STORED, // always resumes its session, which never expires
    SIM_DEVICE_FICKLE, // draws Clean Start and a short expiry each time; it is owed nothing beyond a connection
};

enum sim_mqtt_topic {
    SIM_MQTT_TOPIC_PLAIN_A, // no stored session subscribes to these two
    SIM_MQTT_TOPIC_PLAIN_B,
    SIM_MQTT_TOPIC_QUEUED_A,
    SIM_MQTT_TOPIC_QUEUED_B,
    SIM_MQTT_TOPIC_RETAINED,
    SIM_MQTT_TOPIC_REMOVED, // retained, and sometimes removed
    SIM_MQTT_TOPIC_SHARED,
    SIM_MQTT_TOPIC_WILL,
    SIM_MQTT_TOPICS
};

enum sim_filter {
    SIM_FILTER_PLAIN,
    SIM_FILTER_PLAIN_A,
    SIM_FILTER_QUEUED_A,
    SIM_FILTER_QUEUED_B,
    SIM_FILTER_QUEUED,
    SIM_FILTER_RETAINED,
    SIM_FILTER_SHARED,
    SIM_FILTER_WILL,
    SIM_FILTERS
};

extern const char *const sim_topic_names[SIM_MQTT_TOPICS], *const sim_filter_names[SIM_FILTERS];
unsigned sim_filters_of(enum sim_mqtt_topic topic); // a bit for each that matches

typedef uint64_t sim_moment; // orders what is noted here; 0: never

// One connection of a device. It is kept until the run ends.
typedef struct sim_link {
    uint32_t number, device;
    sk_node_id node;
    uint64_t connection; // its number
    sk_mqtt_version version;
    uint16_t window;
    bool stored;
    bool left; // its device does not listen any more
    bool clean_disconnect;
    bool holds;   // the node may have held packets back for a commit
    bool buffers; // or behind a stored session's retained message, which may then follow an UNSUBACK (MQTT 5, 3.10.4)
    uint64_t bytes_sent, bytes_read;
    uint64_t attachment; // of its node; 0: that was cut off
    uint64_t waited_in;  // the node's history of attachments when it was opened, if that should serve it alone; else 0
    sim_moment opened, accepted, asked_retained;
    struct sim_message *will;
    uint32_t will_delay_s;
    uint16_t open_ids[SIM_MQTT_WINDOW_MAX], open_count;
    sk_buffer deliveries;
    uint32_t heard_last[SIM_MQTT_TOPICS]; // a message's number; 0: none, or an empty one
} sim_link;

// What one device has to do with one message.
typedef struct sim_receipt {
    uint8_t owed, allowed; // filters by which it must come; by which it may
    uint8_t qos;           // of its first arrival; as the next two
    uint16_t id;
    bool heard;
} sim_receipt;

typedef struct sim_message {
    uint32_t number;
    sim_link *link; // on which it was first sent
    enum sim_mqtt_topic topic;
    uint8_t qos;
    bool expires, removes;
    // By node: the attachment that it had lost unawares when a group got this at QoS 2.
    uint64_t expelled[SK_NODES_MAX + 1];
    bool in_order; // a will: its connection's own node has logged the end
    uint32_t sends;
    sim_moment sent, acknowledged;
    sim_moment visible;  // retained: from then on it is known to have been applied
    uint64_t expired_ms; // by the space's clock, at the latest; 0: not known yet
    sim_receipt receipts[SIM_DEVICES];
} sim_message;

sim_mqtt *sim_mqtt_open(sim_world *world, const enum sim_device_kind *kinds);
void sim_mqtt_close(sim_mqtt *mqtt);

// ---- What a device does ----

sim_link *sim_mqtt_link(sim_mqtt *mqtt, sim_link link);
void sim_mqtt_leave(sim_mqtt *mqtt, sim_link *link);
// NULL: there are enough.
sim_message *sim_mqtt_message(sim_mqtt *mqtt, sim_link *link, enum sim_mqtt_topic topic, uint8_t qos);
void sim_mqtt_subscribe(sim_mqtt *mqtt, sim_link *link, enum sim_filter filter, uint8_t qos);
void sim_mqtt_unsubscribe(sim_mqtt *mqtt, const sim_link *link, enum sim_filter filter);
bool sim_mqtt_is_subscribed(const sim_mqtt *mqtt, uint32_t device, enum sim_filter filter);
void sim_mqtt_finish(sim_link *link, uint16_t id); // PUBACK or PUBCOMP
void sim_mqtt_stays_away(sim_mqtt *mqtt, const sim_link *link);
void sim_mqtt_end_sessions(sim_mqtt *mqtt);

// ---- What a node sends ----

bool sim_mqtt_may_refuse(const sim_mqtt *mqtt, const sim_link *link);
void sim_mqtt_on_connack(sim_mqtt *mqtt, sim_link *link, bool present);
void sim_mqtt_on_suback(sim_mqtt *mqtt, const sim_link *link, enum sim_filter filter, bool subscribed);
void sim_mqtt_on_acknowledged(sim_mqtt *mqtt, const sim_link *link, sim_message *message);
void sim_mqtt_on_publish(sim_mqtt *mqtt, sim_link *link, const sk_mqtt_publish *publish);
void sim_mqtt_on_release(sim_mqtt *mqtt, sim_link *link, uint16_t id);

void sim_mqtt_turned(sim_mqtt *mqtt, const sim_computer *computer);

// ---- Once all is healed. False: `why` says what is still missing ----

bool sim_mqtt_is_delivered(const sim_mqtt *mqtt, char *why, size_t size);
bool sim_mqtt_is_settled(const sim_mqtt *mqtt, char *why, size_t size); // queues are empty, retained messages agree
bool sim_mqtt_is_empty(const sim_mqtt *mqtt, char *why, size_t size);

#endif
