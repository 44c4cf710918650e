// The will of a connection to a cut-off node (site/broker/node/cut_off.h) is published outside the log, so it can reach
// another node, or the log, after its client has connected again and said so. It therefore names its *source*, and each
// place that it passes asks whether it is *superseded*: its own node, the nodes that get its broadcast, and the log.
//
// It is superseded while the client id has a connection with a will on the same topic, at another node, that the will's
// node had not heard of. Should that connection be the older one after all, it ends with its own will. A new connection
// at the same node supersedes nothing, since its messages follow the will.
#ifndef SK_SITE_BROKER_STATE_LATE_WILL_H
#define SK_SITE_BROKER_STATE_LATE_WILL_H

#include "site/broker/state/table.h"

typedef struct sk_mqtt_will_source {
    sk_slice id;
    uint64_t node;
    uint64_t heard;          // connections up to this generation are known to be older
    uint64_t last_packet_ms; // wall time
} sk_mqtt_will_source;

void sk_mqtt_will_source_write(sk_buffer *out, const sk_mqtt_will_source *source);
// Borrows from the bytes. False if they are empty, as for any message that is no such will.
bool sk_mqtt_will_source_read(sk_slice bytes, sk_mqtt_will_source *out);

// `source` is encoded, or empty. The answer is only as recent as the key space.
bool sk_mqtt_will_is_superseded(const sk_keyspace *keyspace, sk_slice source, sk_slice topic);

#endif
