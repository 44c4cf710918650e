// A device that uses a shared login has a client id which says nothing. Its will names it, as in ID/online or
// tele/ID/LWT. From level 6 on, such a connection counts as the device's own, and so gives it a presence.
//
// The device must have a reading whose topic begins as that will does, up to ID/. It may be added later than the
// connection. No will counts while the device is disabled, or while its own login has made it online, sleeping or lost.
//
// A device that announces itself has its presence from messages. A will *speaks for* it if it is on the topic of which
// that device is the speaker (state/availability.h). Such a connection is only a sign of life (life_signs.h).
#ifndef SK_SITE_REGISTRY_NODE_WILLS_H
#define SK_SITE_REGISTRY_NODE_WILLS_H

#include "site/registry/node/state.h"

void sk_wills_add(sk_devices *devices, const sk_mqtt_connection *connection); // it has just opened
void sk_wills_remove(sk_devices *devices, const sk_mqtt_connection *connection);
// Copies the id that its will names, or leaves `id` empty. True: it counts as that device's connection.
bool sk_will_counts(const sk_devices *devices, const sk_mqtt_connection *connection, sk_buffer *id);
// One of the connections here that count as the device's, or NULL. `is_named`: some will here names it.
const sk_mqtt_connection *sk_wills_find(const sk_devices *devices, sk_slice id, bool *is_named);

bool sk_will_speaks_for(const sk_mqtt_connection *connection, sk_slice id);
bool sk_wills_speak_for(const sk_devices *devices, sk_slice id); // that of some connection here with a shared login

#endif
