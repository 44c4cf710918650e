// A switch is *guarded* if a declared rule could cut it out, or the latch of a former one does. Only its command topic
// is held back without a majority (site/broker/node/held_back.h): any other switch is to work then.
#ifndef SK_SITE_REGISTRY_NODE_GUARDED_H
#define SK_SITE_REGISTRY_NODE_GUARDED_H

#include "site/broker/node/state.h"

// The rules stand above the registry, and fill this in.
typedef struct sk_cut_out_finder {
    // Adds a key for each output that a rule could cut out: ID/KEY, /KEY if it may be of any device, or / for all.
    void (*list)(const sk_spaces *spaces, sk_tree *targets);
    uint64_t (*stamp)(const sk_spaces *spaces); // changes when that list does, and with most steps of a rule
} sk_cut_out_finder;

// Adds each guarded switch's command topic in a mergeable space, with the sized stops of all switches on that topic.
void sk_guarded_topics(const sk_broker *broker, const sk_tree *targets, sk_tree *topics);

#endif
