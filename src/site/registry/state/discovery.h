// Keeps a device's entities in step with its announcements, from level 5 on.
//
// An announcement has the rights of its sender. It cannot have a topic stored that the sender may not read, nor put a
// switch before the owner that publishes where the sender may not, nor change a device that another has described.
#ifndef SK_SITE_REGISTRY_STATE_DISCOVERY_H
#define SK_SITE_REGISTRY_STATE_DISCOVERY_H

#include "site/broker/state/table.h"
#include "site/registry/state/table.h"

typedef struct sk_discovery {
    enum sk_convention convention;
    sk_slice rest;                  // from sk_convention_of
    const sk_mqtt_message *message; // not borrowed from a table
    bool is_vouched; // an administrator has asked for what is retained, so it counts even if its sender is not known
    bool is_reread;  // for what level 6 adds to it; what the owner has taken away since stays away
} sk_discovery;

// Replaces the id that the announcement gives, if the registry has that device under another: as the login that has
// sent it, or by one of its further identifiers.
void sk_discovery_identify(const sk_keyspace *keyspace, const sk_discovery *heard, sk_buffer *id);
// These two tell the entities' link why they say no.
bool sk_discovery_may_describe(sk_mqtt_change *change, const sk_discovery *heard, sk_slice id);
bool sk_discovery_has_room(sk_mqtt_change *change, const sk_discovery *heard, sk_slice id);
void sk_discovery_take(sk_mqtt_change *change, const sk_discovery *heard, sk_slice id); // the device exists

#endif
