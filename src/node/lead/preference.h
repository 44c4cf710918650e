// Which of two nodes should lead. The first difference decides: not stopping, energy level, not at risk, priority, fitness.
// docs/programming/leadership.md gives the reasons.
#ifndef SK_NODE_LEAD_PREFERENCE_H
#define SK_NODE_LEAD_PREFERENCE_H

#include "node/health/vitals.h"

// In thousandths. The total is the product of the others.
typedef struct sk_fitness {
    uint32_t energy, processor, disk, links, total;
} sk_fitness;

sk_fitness sk_fitness_of(const sk_vitals *vitals, size_t member_count);
bool sk_ranks_above(const sk_vitals *a, const sk_vitals *b, size_t member_count);
// Why `leader` should hand over to `other`, if it should. Fitness counts only if the other's is a quarter higher.
enum sk_handover sk_handover_reason(const sk_vitals *leader, const sk_vitals *other, size_t member_count);

#endif
