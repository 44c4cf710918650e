// The keys that the workloads use, and what the run remembers of each. Every kind of key has a letter that begins its
// name, a read that an audit uses, and a check of its history.
#ifndef SIM_HISTORY_KEYS_H
#define SIM_HISTORY_KEYS_H

#include "base/bytes.h"
#include "sim/history/history.h"

#define SIM_DATA_PREFIX "d" // of the space of a created_only protocol

enum sim_key_kind {
    SIM_KEY_REGISTER,
    SIM_KEY_COUNTER,
    SIM_KEY_LIST,
    SIM_KEY_SET,
    SIM_KEY_LEASE,
    SIM_KEY_COLLECTIONS, // sim/history/collections.h
    SIM_KEY_LISTS,       // sim/history/transaction.h
    SIM_KEY_BANK,
    SIM_KEY_SPACES,
    SIM_KEY_CHURN,   // under a prefix whose spaces come and go (sim/history/churn.h)
    SIM_KEY_MAILBOX, // a register that is deleted, too
    // Of a mergeable space, in the order of their workloads
    SIM_KEY_MERGE_REGISTER,
    SIM_KEY_MERGE_COUNTER,
    SIM_KEY_MERGE_SET,
    SIM_KEY_MERGE_MAP,
    SIM_KEY_MERGE_LEASE,
    SIM_KEY_MERGE_SESSION,
    SIM_KEY_MERGE_VISITS,
    SIM_KEY_KIND_END
};

enum {
    SIM_KEYS_MAX = 8,               // of a kind in use at a time
    SIM_KEYS_TOKENS_MAX = 100,      // of a list or set: then another key takes its place
    SIM_KEYS_MERGE_WRITES_MAX = 80, // to a key of a mergeable space: then another one takes its place
    SIM_KEYS_LEASES_MAX = 60,       // per run; each is set once
    SIM_KEYS_VISITS_MAX = 12,       // to a set with a deadline
    SIM_KEY_NAME_MAX = 16,
};

typedef struct sim_key {
    enum sim_key_kind kind;
    uint32_t writes;   // asked for
    uint64_t seen;     // register: the value last read or written by anybody; what a compare-and-set expects
    sk_buffer longest; // list, set: the longest read
} sim_key;

typedef struct sim_keys {
    sim_key *list;
    uint32_t count, capacity;
    uint32_t current[SIM_KEY_KIND_END][SIM_KEYS_MAX]; // by slot; leases: not used
    uint32_t leases[SIM_KEYS_LEASES_MAX], lease_count;
    uint32_t spaces; // a key that never exists, used for operations on spaces
    bool prefixed;   // the ordered workloads' keys begin with SIM_DATA_PREFIX
} sim_keys;

// Makes `slots` keys of each basic kind, for a mergeable or an ordered space.
void sim_keys_init(sim_keys *keys, uint32_t slots, bool mergeable);
void sim_keys_deinit(sim_keys *keys);
uint32_t sim_keys_add(sim_keys *keys, enum sim_key_kind kind); // its number
// The key in this slot, replaced by a new one after enough writes.
uint32_t sim_keys_room(sim_keys *keys, enum sim_key_kind kind, uint32_t slot);
void sim_keys_name(const sim_keys *keys, uint32_t index, char out[SIM_KEY_NAME_MAX]);
enum sim_operation_kind sim_keys_read(const sim_keys *keys, uint32_t index); // what reads it

#endif
