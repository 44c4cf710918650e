// A Zigbee group stands for its members. From level 6 on; all of it decides outcomes.
//
// Nobody acknowledges a multicast, and Zigbee2MQTT then publishes the wanted state for the group and its members as if
// they had reported it. A member does acknowledge its own command. The group's state proves little even so: one member
// makes it on, and a member without a state counts as off.
#ifndef SK_SITE_REGISTRY_STATE_ZIGBEE_GROUPS_H
#define SK_SITE_REGISTRY_STATE_ZIGBEE_GROUPS_H

#include "site/broker/state/publish.h"

// A walk over the members that a group's command is for. It holds copies, since sending changes the tables.
typedef struct sk_zigbee_members {
    sk_buffer id, key, topic; // the current member; the key is empty if its entity is not known
    sk_mqtt_message message;  // the command for that member
    const char *word;
    size_t held; // how many members the walk has left out so far
    uint64_t work;
    // Private.
    sk_slice group, attribute, rest;
    sk_buffer base, list;
} sk_zigbee_members;

// `command` is an encoded message that tells this device `word`. A device that is no group has no members, and the
// result is then false. End the walk either way.
bool sk_zigbee_members_begin(sk_zigbee_members *walk, const sk_mqtt_change *change, sk_slice id, sk_slice command,
                             const char *word);
// A start is not for a member that is held off, by itself or by another group.
bool sk_zigbee_members_next(sk_zigbee_members *walk, const sk_keyspace *keyspace);
void sk_zigbee_members_end(sk_zigbee_members *walk);

// Whether the word would start a member of a group that a repair or a critical rule holds off.
bool sk_zigbee_group_forbids(const sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word);

// A group's id is its number, which the gateway gives to the next group once it is free. That one gets another id here
// if it has another name, or it would inherit the rules.
void sk_zigbee_group_withdraw(sk_mqtt_change *change, sk_slice id); // sk_device_withdraw, but a group's name is kept
void sk_zigbee_groups_hear(sk_mqtt_change *change, const sk_mqtt_message *message);

#endif
