// The limits that a listener sets for its connections. limits.h applies them.
#ifndef SK_SITE_BROKER_NODE_PORT_LIMITS_H
#define SK_SITE_BROKER_NODE_PORT_LIMITS_H

#include <stdint.h>

// 0 in a field: only the node's own limit holds.
typedef struct sk_mqtt_limits {
    uint32_t connect_ms;   // until CONNECT has come
    uint32_t packet_size;  // of what the client sends, without the bytes that state a packet's length
    uint32_t payload_size; // of a message or a will
    uint32_t expiry_s;     // of a session
    uint16_t inflight;
} sk_mqtt_limits;

#endif
