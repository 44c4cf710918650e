// A command for a Zigbee group goes to each of its members. From level 6 on; all of it decides outcomes.
//
// Nobody acknowledges a multicast, and Zigbee2MQTT then publishes the wanted state for the group and its members as if
// they had reported it. A member does acknowledge its own command, and the gateway derives the group's state from its
// members'. So a group is off only once all of them are.
#ifndef SK_SITE_REGISTRY_STATE_ZIGBEE_GROUPS_H
#define SK_SITE_REGISTRY_STATE_ZIGBEE_GROUPS_H

#include "site/broker/state/publish.h"

// `command` is an encoded message that tells this device `word`. A member that a repair or a rule holds off is not
// started. False: the device is no group with members, and nothing was sent.
bool sk_zigbee_group_send(sk_mqtt_change *change, sk_slice id, sk_slice command, const char *word);

#endif
