// Only changes of presence are logged. A node compares what it knows with the replicated presence whenever either
// changes, and logs a notice where they differ (site/registry/state/apply.h). So a notice that is void or overtaken is
// made good.
//
//     a connection opens                      online, at this node's attachment
//     it ends, and none follows for 3 s       offline after a clean disconnect, else lost
//     it breaks within 2 min                  it may be in a boot loop (state/unheard.h), until one lasts
//
// A device with EVERY *sleeps* between short connections. Those are signs of life, which go to the other nodes on the
// direct lane and are never logged. The oldest attached node logs that it is lost after 2.5 periods without one. A
// node that has had one within 2 periods objects.
//
// The same holds for a device whose messages tell its presence, also while they say "online". life_signs.h says which
// of them are signs of life. Its wait pauses while they say that it is away, as when its gateway is.
//
// The wait outlasts restarts (state/silence.h). The oldest node saves it now and then for a device that it has not heard
// since it began to listen, or that has missed a wake. The next sign of life clears it. So a device that keeps its
// schedule costs no write while the site runs.
#ifndef SK_SITE_REGISTRY_NODE_PRESENCE_H
#define SK_SITE_REGISTRY_NODE_PRESENCE_H

#include "site/registry/node/state.h"

void sk_presence_follow_attachment(sk_devices *devices); // forgets all if the broker's attachment is another
void sk_presence_connection(sk_devices *devices, const sk_mqtt_connection *connection, bool connected);
void sk_presence_heard(sk_devices *devices, sk_slice id, bool here);
void sk_presence_changed(sk_devices *devices, sk_slice id); // in the replicated state
void sk_presence_turn(sk_devices *devices);
sk_ns sk_presence_deadline(const sk_devices *devices);

#endif
