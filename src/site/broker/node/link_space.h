// The space that a link writes to, as this node sees it.
#ifndef SK_SITE_BROKER_NODE_LINK_SPACE_H
#define SK_SITE_BROKER_NODE_LINK_SPACE_H

#include "node/members/wall.h"
#include "site/broker/node/state.h"
#include "site/broker/state/link_options.h"

// The space of a link's key or name, and the size of its prefix. NULL: it is not open.
sk_space *sk_mqtt_link_space(const sk_broker *broker, sk_mqtt_route_name link, size_t *prefix_size);
sk_keyspace *sk_mqtt_link_copy(const sk_space *space); // this node's, of an ordered space; else NULL

// What a blind link's write would do if it has no samples. Words may be commands, which must not wait for a space that is
// full or out of reach, even on a topic that has had numbers. But a mere null is no command, and a value that holds until
// it changes would hold for ever. These are readings like any other.
enum sk_link_words {
    SK_WORDS_END_NOTHING,
    SK_WORDS_ARE_UNKNOWN, // a command, or a sensor's error: this node has no copy, or the value runs out by itself
    SK_WORDS_END_VALUE,
};
enum sk_link_words sk_mqtt_link_words(const sk_space *space, bool is_null, sk_slice command);

bool sk_mqtt_takes_link_entries(const sk_space *space);
sk_link_present sk_mqtt_link_present(const sk_broker *broker, sk_wall wall);

#endif
