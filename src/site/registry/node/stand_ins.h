// A device that uses a shared login has a client id which says nothing. Its will names it, as in ID/online or
// tele/ID/LWT. From level 6 on, such a connection *stands in* for the device's own, and so gives it a presence.
//
// The device must have a reading whose topic lies beside or below that will, so the client has the right to write among
// its topics. The device may be added later than the connection. Of several connections to one node, the newest counts.
#ifndef SK_SITE_REGISTRY_NODE_STAND_INS_H
#define SK_SITE_REGISTRY_NODE_STAND_INS_H

#include "site/registry/node/state.h"

typedef struct sk_stand_in {
    const sk_mqtt_connection *connection; // NULL: no will here names the device
    sk_ns accepted;                       // 0: it does not stand in yet
} sk_stand_in;

void sk_stand_in_enter(sk_devices *devices, const sk_mqtt_connection *connection); // it has just opened
void sk_stand_in_leave(sk_devices *devices, const sk_mqtt_connection *connection);
// Copies the id that its will names. False: there is none, or a newer connection names it too.
bool sk_stand_in_names(const sk_devices *devices, const sk_mqtt_connection *connection, sk_buffer *id);
sk_stand_in sk_stand_in_of(const sk_devices *devices, sk_slice id);
bool sk_stand_in_accept(sk_devices *devices, sk_slice id); // true: it stands in from now until it ends

#endif
