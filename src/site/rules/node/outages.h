// Notices when a space has been without a leader, and so has heard no reading, for more than ten seconds. The node that
// ends such an outage by taking the lead tells the space's rules before any of them runs (site/rules/state/unknown.h).
//
// A node cannot know for how long it was off. So one that leads before it has seen another leader commit assumes an outage.
//
// The other leader may also fail after that, and before it has told the rules. So for a node that has seen its election, the
// outage goes on unless it lasts for ten seconds. A node that only joins it has no sign of an outage, and delays no alarm.
#ifndef SK_SITE_RULES_NODE_OUTAGES_H
#define SK_SITE_RULES_NODE_OUTAGES_H

#include "node/engine/engine.h"

// Zeroed, it is ready.
typedef struct sk_outages {
    sk_buffer spaces;
} sk_outages;

void sk_outages_deinit(sk_outages *outages);
void sk_outages_follow(sk_outages *outages, const sk_engines *engines); // in each turn
// The space's clock at the end of an outage of which its rules have not been told. 0: there is none.
uint64_t sk_outage_untold(const sk_outages *outages, uint32_t space);
void sk_outage_told(sk_outages *outages, uint32_t space, uint64_t end_ms);

#endif
