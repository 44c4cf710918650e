// What the registry tells later parts, on every replica and within the entry.
#ifndef SK_SITE_REGISTRY_STATE_HOOKS_H
#define SK_SITE_REGISTRY_STATE_HOOKS_H

#include "redis/keyspace/data.h"

typedef struct sk_registry_hooks {
    void (*loss_changes)(sk_keyspace *keyspace,
                         sk_slice id); // a device is lost, or a lost one is back, changed or removed
    // Its kind, name or place is another now, or gone. `former` has those three as they last were, also if it
    // returns from a removal. It is NULL for a removal, for the return of a spare id (hardware.h), and below level 6.
    void (*labels_change)(sk_keyspace *keyspace, sk_slice id, const sk_slice *former);
    // A device is disabled or removed. From level 5 on, and even if the part has no state yet.
    void (*retires)(sk_keyspace *keyspace, sk_slice id, uint64_t wall_ms);
    // It is enabled, and what was retired before `left_ms` stays so. With 0, its removal is undone.
    void (*returns)(sk_keyspace *keyspace, sk_slice id, uint64_t left_ms);
    // After that, if it is the same hardware. From level 6 on.
    void (*restores)(sk_keyspace *keyspace, sk_slice id, uint64_t wall_ms);
} sk_registry_hooks;

#endif
