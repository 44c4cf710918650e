// Lets a TLS session of a port for MQTT be resumed on any node. Each node seals tickets with a random key of its own, and
// tells its peers the keys that it knows: when it makes one, and when a link comes up. So a node that has restarted gets
// its old ones back. This happens only from level 4, and over links on which both sides have shown a node's certificate.
//
//     SK_RESUMPTION_KEYS, then for each key: name, cipher key, MAC key, group u64, seconds left u32
//
// Keys are never on disk. One seals for 12 hours, and is erased when its last ticket has expired. Its *group* is a hash
// of the members and of the authorities that they trust. When either changes, all keys are erased: a machine that has
// left, or was stolen, knows none that is still used.
#ifndef SK_HOST_RESUMPTION_H
#define SK_HOST_RESUMPTION_H

#include "base/bytes.h"
#include "base/time.h"
#include "tls/session.h"
#include "server/node.h"

typedef struct sk_host sk_host;

enum { SK_RESUMPTION_KEYS = 32 }; // begins a frame of SK_FRAME_CERTIFICATES, beside the messages of renewal.h

typedef struct sk_resumption {
    sk_tickets *tickets; // NULL until a key is needed or has come
    sk_ns seals_until;
    bool told; // the peers have been sent the sealing key
} sk_resumption;

void sk_resumption_offer(sk_host *host, sk_tls_session *session); // before its first input
void sk_resumption_review(sk_host *host); // erases the keys that have expired, or whose group has changed
void sk_resumption_link_up(sk_host *host, sk_node_id peer);
bool sk_resumption_receive(sk_host *host, sk_slice payload); // false: it is another message
void sk_resumption_close(sk_resumption *resumption);         // after all sessions

#endif
