// The presence of a device that has announced availability topics, from level 6 on.
//
// The registry keeps the last word of each topic, and one function derives a presence from those. A device is lost while
// any of its topics says so, and otherwise as its own topic says, which is the last of its list.
//
// A gateway that returns under another client id says "online" before the will of its old connection says "offline". So
// a later live reading *outweighs* that word, for all devices behind the gateway, until the topic's next message. It must
// come from the login that wrote there. It does not outweigh what the gateway says of one device, since gateways repeat
// the states of dead ones, unless its stamp shows that it was just *measured*: the gateway's "online" may have been lost.
// So may its "offline". Then a node finds that the gateway has *given up* the device (node/deadlines.h), which stands
// for that word until the topic's next message.
//
// A device that has one topic to itself, and no gateway, is that topic's *speaker*. If it has EVERY, its "offline" only
// means that it sleeps. Whatever the topics say, such a device is lost when it has been silent for too long (silence.h).
#ifndef SK_SITE_REGISTRY_STATE_AVAILABILITY_H
#define SK_SITE_REGISTRY_STATE_AVAILABILITY_H

#include "site/registry/state/announcement.h"
#include "site/registry/state/store.h"

uint64_t sk_watched_hash(sk_slice payload); // the number of a WATCHED row; never 0
sk_slice sk_retained_payload(const sk_keyspace *keyspace, sk_slice topic);

// Takes the topics of an announcement. True: they are new, and the device is to follow them once it is saved.
bool sk_availability_watch(sk_keyspace *keyspace, const sk_announcement *said, sk_device_draft *draft);
void sk_availability_follow(sk_mqtt_change *change, sk_slice id);
// It also finds a Homie device by its $state. `id` is borrowed from the table.
bool sk_availability_find_speaker(const sk_keyspace *keyspace, sk_slice topic, sk_slice *id);
// A device that its gateway does not hear, or whose announcement is withdrawn, may report the end of a danger to nobody.
void sk_availability_note_gaps(sk_keyspace *keyspace, sk_slice id);
void sk_availability_hear(sk_mqtt_change *change, const sk_mqtt_message *message);
// A will whose client has lost the right to it can only make devices lost, and only if no other login has spoken last.
void sk_availability_hear_withheld(sk_mqtt_change *change, const sk_mqtt_message *will);
// Updates those devices of a topic that one entry could not reach. Returns false if the task is unfinished.
bool sk_availability_run_task(sk_mqtt_change *change, sk_slice topic, int64_t *budget);

// For a node: the absent device whose reading this is, if that would outweigh a word. `id` is borrowed from the table.
bool sk_availability_is_belied(const sk_keyspace *keyspace, const sk_mqtt_message *message, uint64_t now_ms,
                               sk_slice *id, bool *is_measured);
void sk_availability_outweigh(sk_mqtt_change *change, sk_slice id, sk_slice account, bool is_measured);
void sk_availability_give_up(sk_mqtt_change *change, sk_slice id, sk_slice account);

// What was last published on a watched topic, retained or not. It is borrowed from the table.
sk_slice sk_availability_last_word(const sk_keyspace *keyspace, sk_slice topic);
// The run of the device's Zigbee2MQTT (site/series/state/stamps.h). It is never 0, and without a gateway it never changes.
uint64_t sk_availability_run(const sk_keyspace *keyspace, sk_slice id);
// Whether that gateway has not said "online" since it was gone. What it sends then was under way in the outage.
bool sk_availability_is_early(const sk_keyspace *keyspace, sk_slice id);
void sk_availability_note_spared_will(sk_keyspace *keyspace, sk_slice topic); // it was gone, though no word says so
// The gateway with this state topic has sent a state on a topic that no entity reads. That is remembered until one does,
// or until the next run, which repeats the state. The result is borrowed from the table, and the arguments are not.
void sk_availability_note_unannounced(sk_keyspace *keyspace, sk_slice topic, sk_slice unannounced);
sk_slice sk_availability_unannounced(const sk_keyspace *keyspace, sk_slice topic);
// Whether the device's Zigbee2MQTT has been online for so long that it has repeated all its states. True without one.
bool sk_availability_has_repeated(const sk_keyspace *keyspace, sk_slice id);
// That gateway has read a state.json which it no longer writes. This is remembered until it has been stopped, and has
// then started without a saved state.
void sk_availability_note_old_file(sk_keyspace *keyspace, sk_slice id);
bool sk_availability_has_noted_old_file(const sk_keyspace *keyspace, sk_slice id); // since its last stop
bool sk_availability_has_old_file(const sk_keyspace *keyspace, sk_slice topic);

#endif
