// Packets of MQTT 3.1, 3.1.1 and 5, in both directions. Sections are those of MQTT 5.
//
//   bytes -> sk_mqtt_frame_read -> sk_mqtt_decode -> sk_mqtt_packet, whose slices point into the bytes
//
// Decoding allocates nothing, and checks all that one packet can show: flags, lengths, strings, topics, properties and
// who may send it. Left to the caller is what depends on the connection: CONNECT first and once, aliases, windows,
// whether an empty client id is acceptable, and a session expiry in DISCONNECT after none in CONNECT.
#ifndef SK_MQTT_PACKET_H
#define SK_MQTT_PACKET_H

#include "base/bytes.h"
#include "mqtt/property.h"
#include "mqtt/reason.h"

#define SK_MQTT_REMAINING_MAX 268435455U // the greatest variable byte integer
#define SK_MQTT_NEVER         UINT32_MAX // as a session expiry

typedef enum sk_mqtt_version { SK_MQTT_3_1 = 3, SK_MQTT_3_1_1 = 4, SK_MQTT_5 = 5 } sk_mqtt_version;

typedef enum sk_mqtt_direction { SK_MQTT_FROM_CLIENT, SK_MQTT_FROM_SERVER } sk_mqtt_direction;

typedef enum sk_mqtt_type {
    SK_MQTT_CONNECT = 1,
    SK_MQTT_CONNACK,
    SK_MQTT_PUBLISH,
    SK_MQTT_PUBACK,
    SK_MQTT_PUBREC,
    SK_MQTT_PUBREL,
    SK_MQTT_PUBCOMP,
    SK_MQTT_SUBSCRIBE,
    SK_MQTT_SUBACK,
    SK_MQTT_UNSUBSCRIBE,
    SK_MQTT_UNSUBACK,
    SK_MQTT_PINGREQ,
    SK_MQTT_PINGRESP,
    SK_MQTT_DISCONNECT,
    SK_MQTT_AUTH,
} sk_mqtt_type;

// A PUBLISH, or a will.
typedef struct sk_mqtt_publish {
    sk_slice topic; // empty only with an alias
    sk_slice payload;
    // Decoded: all of them. If `present & ~SK_MQTT_FORWARDED`, pass on only what sk_mqtt_properties_copy selects.
    // Encoded as they are, after those that the fields below give.
    sk_slice properties;
    uint64_t present;                 // decoded only
    const uint32_t *subscription_ids; // encoded only
    size_t subscription_id_count;
    uint32_t expiry_s; // if `expires`
    uint16_t id;       // 0 at QoS 0
    uint16_t alias;    // 0: none
    uint8_t qos;
    bool expires;
    bool retain;
    bool dup;
} sk_mqtt_publish;

// The decoder fills in the standard's defaults for absent properties; the encoder leaves out 0 and defaults.
typedef struct sk_mqtt_connect {
    sk_mqtt_version version;
    bool bridge; // Mosquitto's mark on the version: no echo, and retain as published
    bool clean_start;
    bool has_will;
    bool has_user;
    bool has_password;
    bool has_authentication_method; // decoded only, like the next two
    uint16_t keep_alive_s;
    uint16_t receive_max;
    uint16_t alias_max;
    uint32_t packet_size_max;
    uint32_t session_expiry_s; // before version 5: 0 if clean, else SK_MQTT_NEVER
    uint32_t will_delay_s;
    sk_slice client_id;
    sk_slice user;
    sk_slice password;
    sk_mqtt_publish will;
} sk_mqtt_connect;

// A filter of SUBSCRIBE with its options (section 3.8.3.1), or one of UNSUBSCRIBE.
typedef struct sk_mqtt_subscription {
    sk_slice text;   // as sent, with $share/GROUP/
    sk_slice group;  // empty unless shared. Decoded only, like `filter` and `valid`
    sk_slice filter; // without $share/GROUP/
    bool valid;      // false: well-formed, but beyond our limit on levels; answer SK_MQTT_FILTER_INVALID
    uint8_t qos;
    bool no_local;
    bool retain_as_published;
    uint8_t retain_handling; // 0: send retained messages; 1: only if the subscription is new; 2: never
} sk_mqtt_subscription;

typedef struct sk_mqtt_packet {
    sk_mqtt_type type;
    uint16_t id;           // where the type has one, else 0
    sk_mqtt_reason reason; // CONNACK, PUBACK to PUBCOMP, DISCONNECT, AUTH; else 0
    sk_slice properties;
    uint64_t present;    // the set of those properties
    const char *problem; // after a failure: what was wrong, a constant text
    union {
        sk_mqtt_connect connect;
        bool session_present; // CONNACK
        sk_mqtt_publish publish;
        struct {
            sk_slice rest;            // for sk_mqtt_subscription_next
            size_t count;             // at least 1
            uint32_t subscription_id; // 0: none
        } filters;                    // SUBSCRIBE, UNSUBSCRIBE
        sk_slice codes;               // SUBACK, UNSUBACK: a reason for each filter; none in UNSUBACK before version 5
    };
} sk_mqtt_packet;

typedef struct sk_mqtt_frame {
    sk_mqtt_type type; // not checked yet; known from the first byte on
    uint8_t flags;
    size_t size; // of the whole packet; 0 until its length has come
    bool whole;  // the input holds all of it
    sk_slice body;
} sk_mqtt_frame;

// Looks at the packet with which `input` begins. Fails with SK_MQTT_MALFORMED_PACKET or SK_MQTT_PACKET_TOO_LARGE as
// soon as the length shows that. Success without `whole` means that more must come.
sk_mqtt_reason sk_mqtt_frame_read(sk_slice input, size_t size_max, sk_mqtt_frame *frame);

// Decodes a whole frame; a CONNECT ignores `version`. A failure is the reason to send before closing. `type` and
// `problem` are then set, and for a CONNECT `connect.version`: in which to answer, or 0 if this is not MQTT at all.
sk_mqtt_reason sk_mqtt_decode(const sk_mqtt_frame *frame, sk_mqtt_version version, sk_mqtt_direction sender,
                              sk_mqtt_packet *packet);

// Takes the next filter off a copy of a decoded packet's `filters.rest`. False at the end.
bool sk_mqtt_subscription_next(sk_slice *rest, sk_mqtt_type type, sk_mqtt_subscription *subscription);

const char *sk_mqtt_type_name(sk_mqtt_type type);

// Encoders append one packet. Before version 5 they leave out properties and translate reasons. Strings must be valid,
// and the packet within SK_MQTT_REMAINING_MAX.

// The size of the whole packet, to compare with the receiver's maximum.
size_t sk_mqtt_publish_size(sk_mqtt_version version, const sk_mqtt_publish *publish);
void sk_mqtt_put_publish(sk_buffer *out, sk_mqtt_version version, const sk_mqtt_publish *publish);
// PUBACK, PUBREC, PUBREL or PUBCOMP.
void sk_mqtt_put_ack(sk_buffer *out, sk_mqtt_version version, sk_mqtt_type type, uint16_t id, sk_mqtt_reason reason);
// PINGREQ or PINGRESP.
void sk_mqtt_put_ping(sk_buffer *out, sk_mqtt_type type);
// Before version 5 only a client sends DISCONNECT, so there a reason other than SK_MQTT_SUCCESS appends nothing.
void sk_mqtt_put_disconnect(sk_buffer *out, sk_mqtt_version version, sk_mqtt_reason reason, sk_slice properties);

// Appends nothing for version 0, nor before version 5 for a fault in the packet, which has no return code there.
void sk_mqtt_put_connack(sk_buffer *out, sk_mqtt_version version, bool session_present, sk_mqtt_reason reason,
                         sk_slice properties);
// SUBACK or UNSUBACK, with one reason for each filter.
void sk_mqtt_put_suback(sk_buffer *out, sk_mqtt_version version, sk_mqtt_type type, uint16_t id, sk_slice codes);

void sk_mqtt_put_connect(sk_buffer *out, const sk_mqtt_connect *connect);
// SUBSCRIBE or UNSUBSCRIBE.
void sk_mqtt_put_subscribe(sk_buffer *out, sk_mqtt_version version, sk_mqtt_type type, uint16_t id, sk_slice properties,
                           const sk_mqtt_subscription *subscriptions, size_t count);

#endif
