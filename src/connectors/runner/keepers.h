// The keepers of one machine: one for each definition that may run there.
#ifndef SK_CONNECTORS_RUNNER_KEEPERS_H
#define SK_CONNECTORS_RUNNER_KEEPERS_H

#include "connectors/runner/handover.h"
#include "connectors/runner/known.h"

enum { SK_KEEPER_STATE_WORDS = 8 };

typedef struct sk_keeper_slot {
    sk_buffer definition;
    char name[SK_CONNECTOR_NAME_MAX + 1], kind[SK_CONNECTOR_NAME_MAX + 1];
    bool is_for_here;
    bool rests; // It would be for here, but for `successor_runs`.
    sk_connector_child child;
    sk_ns start_at, pause; // when it was started, or is to be
} sk_keeper_slot;

typedef struct sk_keepers {
    const char *address; // of the node
    sk_connector_machine machine;
    sk_keeper_slot *slots;
    size_t count;
    uint64_t leaving;    // the slots whose keepers leave the work to other machines
    bool is_replaced;    // as in sk_connector_handover
    bool successor_runs; // Call sk_keepers_follow when it changes.
} sk_keepers;

// Stops those that are gone or have changed, which may take some seconds. NULL: all of them.
void sk_keepers_follow(sk_keepers *keepers, const sk_known *known);
void sk_keepers_tend(sk_keepers *keepers); // starts those that are due, also after a crash, and passes `leaving` on
void sk_keepers_tell_dashboard(sk_keepers *keepers, sk_slice url);
const sk_keeper_slot *sk_keepers_find(const sk_keepers *keepers, sk_slice name);
// One connector's words in CONNECTOR SYNC.
void sk_keeper_describe(const sk_keeper_slot *slot, sk_arena *arena, sk_slice out[SK_KEEPER_STATE_WORDS]);

#endif
