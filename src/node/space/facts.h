// A summary of one space on this node, for status commands and the simulator.
#ifndef SK_NODE_SPACE_FACTS_H
#define SK_NODE_SPACE_FACTS_H

#include "node/catalogue/catalogue.h"

typedef struct sk_space_facts {
    uint32_t id;
    const char *name;
    const sk_protocol *protocol;
    uint32_t number; // for SELECT; 0: none (the system space)
    sk_slice prefix; // borrowed
    sk_status status;
    uint64_t applied;                 // by the machine
    uint64_t digest_position, digest; // of the machine at its last applied position (O(n): only when asked)
    uint64_t snapshot_position;
    uint64_t clock_ms;
    uint64_t keys, bytes;
    uint64_t repeats;             // retries answered from the dedup table
    uint64_t fetches;             // runs of entries read back from the log
    uint64_t snapshots_installed; // from a peer
    bool serving;                 // it should be able to take writes, and reads in every mode
    bool only_behind;             // it does not serve, but only because it has yet to catch up
    bool readable;                // in its default read mode
    bool outsider;                // its genesis does not list this node, so it will never run here
    const char *why_not;          // static text when not serving
    enum sk_durability durability;
    uint32_t durability_ms;
    uint64_t not_synced; // records that a power cut would lose
} sk_space_facts;

#endif
