// A cut-off node follows the links to other spaces itself, and most of those are out of its reach. A publisher sends its
// message again, but nobody repeats a will. So such a will is *owed* to its links: it is spooled as if its node had heard
// of no link, and the log follows them. The node tries too, in case the space works or the cut ends.
//
// The log cannot tell one link from another, so all links to other spaces must be able to take the will late. One that has
// had it would get it twice, and a stream would get it behind the client's newer messages. A series goes by the time.
#ifndef SK_SITE_BROKER_NODE_OWED_WILL_H
#define SK_SITE_BROKER_NODE_OWED_WILL_H

#include "site/broker/node/state.h"

// `copy`: the key #links (merged.h) if this node goes by that, and NULL if it goes by its table.
bool sk_mqtt_will_is_owed(sk_broker *broker, sk_slice topic, const sk_slice *copy);

#endif
