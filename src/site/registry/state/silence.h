// For how long the site has listened for a sleeping device without hearing it, from level 6 on.
//
// Signs of life are only in the nodes' memory. If each start began the wait anew, a daily power cut would hide a dead
// sensor. So the nodes save how far the wait has got (node/presence.h says when), as the number of the PRESENCE row. It is
// a duration, so no step of a clock affects it. Each change of presence clears it.
#ifndef SK_SITE_REGISTRY_STATE_SILENCE_H
#define SK_SITE_REGISTRY_STATE_SILENCE_H

#include "site/registry/state/store.h"

uint64_t sk_saved_silence_ms(const sk_keyspace *keyspace, sk_slice id);
void sk_silence_save(sk_mqtt_change *change, sk_slice id, uint64_t silence_ms); // void unless the device is sleeping

#endif
