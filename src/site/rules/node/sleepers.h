// When a sleeping device is overdue, for a node that has not heard it since it began to listen.
//
// Signs of life are not logged, so a restart forgets them. If each start began the wait anew, a daily power cut would
// hide a dead sensor. So the wait runs from the device's last stored trace, while the site listens (state/unknown.h).
// A device may wake without leaving one. Unless its series show otherwise, the node must itself have missed a wake.
#ifndef SK_SITE_RULES_NODE_SLEEPERS_H
#define SK_SITE_RULES_NODE_SLEEPERS_H

#include "site/broker/node/state.h"

// How much longer to wait, after this node has listened for `listened_ms`. It writes nothing.
uint64_t sk_sleeper_wait_left_ms(sk_broker *broker, sk_slice id, uint64_t every_ms, uint64_t listened_ms);

#endif
