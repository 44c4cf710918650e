// A link acts with the rights of the user who made it, from level 4 on. While that user could not make it again, it is
// *stopped*: it keeps its rows, but no topic finds its route. An administrator's link has no maker and never stops.
//
//     the router       names the maker behind the filter of MQTT LINK: a zero, and the user's id in digits
//     its ROUTE row    has as bytes whether it is stopped, in one, and the id as a varint
//     the leader       judges it after each change of the users, and says so in the step of revoke.h
#ifndef SK_SITE_BROKER_STATE_LINK_MAKER_H
#define SK_SITE_BROKER_STATE_LINK_MAKER_H

#include "site/broker/state/route.h"

typedef struct sk_link_maker {
    uint32_t user; // 0: it has none
    bool is_stopped;
} sk_link_maker;

void sk_link_filter_append(sk_buffer *out, sk_slice filter, uint32_t user);
// Takes the user off again. Any other word comes back as it is, with user 0.
sk_slice sk_link_filter_split(sk_slice word, uint32_t *user);

void sk_link_maker_write(sk_buffer *out, sk_link_maker maker);
sk_link_maker sk_link_maker_read(sk_slice bytes);

// `link`: its LINK row, or its route.
sk_link_maker sk_link_maker_of(const sk_keyspace *keyspace, sk_mqtt_route_name link);
void sk_link_maker_set(sk_mqtt_change *change, sk_mqtt_route_name link, sk_link_maker maker);
// Stops or restarts the link of this number, unless another user has given it meanwhile.
void sk_link_maker_judge(sk_mqtt_change *change, uint64_t number, sk_link_maker verdict);

#endif
