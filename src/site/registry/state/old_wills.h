// A device with a shared login is known by its will (node/wills.h). One that is away when it is added has no connection
// to be known by, but has left that will behind as a retained message. From level 6 on, that makes it lost, or sleeping
// if it has a period. Otherwise it would stay unknown, and its retained readings would hold for ever.
#ifndef SK_SITE_REGISTRY_STATE_OLD_WILLS_H
#define SK_SITE_REGISTRY_STATE_OLD_WILLS_H

#include "site/broker/state/apply.h"

// Looks beside the topics of this entity, which has just been declared. A device that has been seen stays as it is.
void sk_old_will_take(sk_mqtt_change *change, sk_slice id, sk_slice key);

#endif
