// Whether an announcement is withdrawn because the owner has removed the device, or because Zigbee2MQTT has lost it: the
// device has left the network, or an older database was restored. From level 6 on; it decides outcomes.
//
// The gateway withdraws a lost device just after its next start, when it no longer lists it. At a removal it withdraws
// the first announcement while it still does. The number of the device's NAMED row is the space's clock at such a
// withdrawal, since the others may come behind the new list.
#ifndef SK_SITE_REGISTRY_STATE_DEPARTURES_H
#define SK_SITE_REGISTRY_STATE_DEPARTURES_H

#include "site/broker/state/table.h"

// Call it for each withdrawal that a gateway publishes, before it takes effect. True: the gateway has lost the device.
bool sk_departure_hear(sk_mqtt_change *change, sk_slice id);

#endif
