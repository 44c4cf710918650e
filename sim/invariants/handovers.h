// When a filter of a stored device may be in effect after its UNSUBSCRIBE. A node that was asked for the filter while it
// was cut off hands it over later, by an entry (site/broker/node/added_subscriptions.h). That brings the filter back until the next
// UNSUBSCRIBE, unless the clocks show that the device has unsubscribed more than 5 s after the grant.
#ifndef SIM_INVARIANTS_HANDOVERS_H
#define SIM_INVARIANTS_HANDOVERS_H

#include "site/broker/node/state.h"
#include "site/broker/state/addition.h"

enum { SIM_CLOCKS_CLOSE_MS = 500 }; // clocks that are further apart prove nothing

// The last entry in which a node has handed the filter over.
typedef struct sim_handover {
    bool asked; // the device has asked this node while it was cut off
    uint64_t attachment, entry;
    bool is_open; // it may count, and may do so after the device's last UNSUBSCRIBE
} sim_handover;

// Of one filter of one device. It begins zeroed.
typedef struct sim_handovers {
    sim_handover by_node[SK_NODES_MAX + 1];
    uint64_t sent_ms;      // the wall time of the last UNSUBSCRIBE
    uint64_t withdrawn_ms; // of the last that was answered
    uint64_t withdrawn_by; // that connection's generation; 0: there is none
} sim_handovers;

void sim_handovers_on_unsubscribe(sim_handovers *all, const sk_broker *to); // NULL: the node is down
// True: the filter is gone, since no handover was under way. `generation`: the connection's, or 0.
bool sim_handovers_on_unsuback(sim_handovers *all, uint64_t generation);
// For an entry in the broker's log lane, however often it is seen there. True: the filter may come back now.
bool sim_handovers_on_entry(sim_handovers *all, const sk_broker *broker, uint64_t entry,
                            const sk_mqtt_addition *addition, int64_t clocks_apart_ms);

#endif
