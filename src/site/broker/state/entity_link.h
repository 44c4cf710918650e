// The one link that stores the readings that devices have declared (extension.h). From level 5 on.
//
// Nobody can publish on its filter. Instead, each topic of such a reading has a route with this link's number. So these
// readings are admitted, gathered and acknowledged like all others, and any number of devices take one of the links.
#ifndef SK_SITE_BROKER_STATE_ENTITY_LINK_H
#define SK_SITE_BROKER_STATE_ENTITY_LINK_H

#include "site/broker/state/route.h"

bool sk_link_is_of_entities(sk_mqtt_route_name link);
// The link's number, and its row. 0: no reading has been declared yet.
uint64_t sk_entity_link_get(const sk_keyspace *keyspace, sk_value *row);
// The first call makes the link. `topic` is not borrowed from the broker's table.
void sk_entity_link_add_topic(sk_mqtt_change *change, sk_slice topic);
void sk_entity_link_remove_topic(sk_mqtt_change *change, sk_slice topic);

#endif
