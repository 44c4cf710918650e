// Which messages show that a device with EVERY is alive, if it has announced itself. From level 6 on.
//
// Its connection may be a gateway's, and a gateway repeats the states of dead devices. So a message counts if it is a
// reading, or the device's own word on its presence, and is *fresh*:
//
//     it has a stamp                            the stamp is new
//     it comes by the device's own connection   always
//     otherwise                                 unless it may be a retained message that is replayed
//
// The device is also alive for as long as its own connection is open.
#ifndef SK_SITE_REGISTRY_NODE_LIFE_SIGNS_H
#define SK_SITE_REGISTRY_NODE_LIFE_SIGNS_H

#include "site/registry/node/state.h"

// Goes on behind `feed`, which begins empty, to the next such device that the message shows to be alive. Both results
// are borrowed from the table.
bool sk_life_sign_next(sk_devices *devices, const sk_mqtt_connection *connection, const sk_mqtt_message *message,
                       sk_slice *feed, sk_slice *id);
// The same for a device's own word on its presence.
bool sk_life_sign_is_word(sk_devices *devices, const sk_mqtt_connection *connection, const sk_mqtt_message *message,
                          sk_slice *id);
bool sk_life_sign_is_connected(const sk_devices *devices, sk_slice id); // by its own connection, at this node
void sk_life_sign_forget(sk_devices *devices, sk_slice id);

#endif
