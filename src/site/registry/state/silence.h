// For how long the site has listened for a device with EVERY without hearing it, from level 6 on.
//
// Signs of life are only in the nodes' memory. If each start began the wait anew, a daily power cut would hide a dead
// sensor. So the nodes save how far the wait has got (node/presence.h says when), as the number of the PRESENCE row. It is
// a duration, so no step of a clock affects it. Each change of presence clears it, unless messages tell the presence.
//
// Those may go on saying "online" for a dead device. So its silence *overrules* them: it is lost, whatever they tell,
// until a node has had a sign of life.
#ifndef SK_SITE_REGISTRY_STATE_SILENCE_H
#define SK_SITE_REGISTRY_STATE_SILENCE_H

#include "site/registry/state/store.h"

uint64_t sk_saved_silence_ms(const sk_keyspace *keyspace, sk_slice id);
void sk_silence_save(sk_mqtt_change *change, sk_slice id, uint64_t silence_ms);

// Whether a device with EVERY is lost if it stays silent. One that connects itself is not while it is online.
bool sk_device_silence_counts(const sk_keyspace *keyspace, sk_slice id, uint64_t level);
void sk_device_silence_expire(sk_mqtt_change *change, sk_slice id); // void unless it counts
void sk_device_silence_end(sk_mqtt_change *change, sk_slice id);    // of a device whose messages tell its presence
// Sets the presence that its availability topics tell, or keeps that for the end of its silence.
void sk_presence_tell(sk_mqtt_change *change, sk_slice id, enum sk_presence_state state);

#endif
