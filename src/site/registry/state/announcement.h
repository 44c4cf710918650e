// What one message says about a device, by Home Assistant's MQTT discovery (for an entity or a whole device) or by the
// Homie convention (versions 3 to 5). What is missing, too long or of the wrong type is left out.
#ifndef SK_SITE_REGISTRY_STATE_ANNOUNCEMENT_H
#define SK_SITE_REGISTRY_STATE_ANNOUNCEMENT_H

#include "site/registry/state/table.h"

enum { SK_AVAILABILITY_TOPICS_MAX = 8 }; // of a device: the first of its list, and the last. It decides outcomes

// How to read a topic that tells a device's presence.
typedef struct sk_availability {
    sk_slice up, down; // payloads. Without `up` it is the state of a Homie device's root, which only counts when lost
    sk_slice member;   // of a JSON payload, if that is what is compared; for a Homie device its own state's topic
    sk_slice other;    // the device's next topic, in a ring; empty: it has no other
    bool is_gateways;  // of several, this one is not the device's own
    // From level 6 on.
    sk_slice template;
    bool is_enough; // any of the topics can say that the device is up
} sk_availability;

typedef struct sk_announced_topic {
    sk_buffer topic, how, template; // `how` ends behind the member
} sk_announced_topic;

typedef struct sk_announcement {
    sk_buffer id, gateway_id;
    sk_device_draft says; // the description, ANNOUNCED and WATCHED
    bool takes_commands;
    enum sk_presence_state presence;               // unknown: it does not say
    sk_buffer availability;                        // for WATCHED
    sk_buffer gateway_topic, gateway_availability; // below level 6: a second topic that must say that it is up
    // From level 6 on: all its topics, of which WATCHED is the last.
    sk_announced_topic topics[SK_AVAILABILITY_TOPICS_MAX];
    size_t topic_count;
    bool any_is_enough;
} sk_announcement;

// `rest` is from sk_convention_of. False: it announces nothing. Either way `out` needs sk_announcement_deinit.
bool sk_announcement_read(enum sk_convention convention, sk_slice topic, sk_slice rest, sk_slice payload,
                          sk_announcement *out);
void sk_announcement_deinit(sk_announcement *announcement);

sk_availability sk_availability_read(sk_slice bytes);
enum sk_presence_state sk_availability_says(const sk_availability *availability, sk_slice payload);
enum sk_presence_state sk_homie_state(sk_slice payload);

#endif
