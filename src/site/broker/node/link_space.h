// The space that a link writes to, as this node sees it.
#ifndef SK_SITE_BROKER_NODE_LINK_SPACE_H
#define SK_SITE_BROKER_NODE_LINK_SPACE_H

#include "node/members/wall.h"
#include "site/broker/node/state.h"
#include "site/broker/state/link_options.h"

// The space of a link's key or name, and the size of its prefix. NULL: it is not open.
sk_space *sk_mqtt_link_space(const sk_broker *broker, sk_mqtt_route_name link, size_t *prefix_size);
sk_keyspace *sk_mqtt_link_copy(const sk_space *space); // this node's, of an ordered space; else NULL

// What a blind link's write would do if it has no samples. Most words are of no series, and may be commands, which must
// not wait for a space that is full or out of reach. But one that ends a value is a reading like any other.
enum sk_link_words {
    SK_WORDS_END_NOTHING,
    SK_WORDS_ARE_UNKNOWN, // this node has no copy of the space, and the payload has no null
    SK_WORDS_END_VALUE,
};
enum sk_link_words sk_mqtt_link_words(const sk_space *space, sk_slice payload, sk_slice command);

bool sk_mqtt_takes_link_entries(const sk_space *space);
sk_link_present sk_mqtt_link_present(const sk_broker *broker, sk_wall wall);

#endif
