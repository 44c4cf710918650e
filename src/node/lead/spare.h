// Decides how to take work off nodes with a weak battery or a slow flash card.
#ifndef SK_NODE_LEAD_SPARE_H
#define SK_NODE_LEAD_SPARE_H

#include "node/health/health.h"

// The peer to feed lazily; 0: none. `current` keeps the part while it needs it, unless another is clearly weaker and
// `may_change`.
sk_node_id sk_spare_lazy(const sk_health *health, sk_node_id current, bool may_change);
// Should this node be a learner? It gives up its vote when its battery is critical and enough voters are better off,
// and wants it back when the battery has recovered.
bool sk_spare_should_rest(const sk_health *health);

#endif
