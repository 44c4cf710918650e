// Eviction: a full key space with a policy removes keys instead of refusing writes.
//
// Before each entry, keys are drawn at random and the one that the policy values least goes, until the space is within
// its bound. The draws and the values follow from replicated state alone, so all replicas remove the same keys:
//
//     SK_TABLE_USES    "policy"       -> the policy, and whether more is to be evicted. Absent: no eviction
//                      hash of a key  -> when it was last used, and how often
//
// Time is the key space's count of changes. A write counts as a use when it is applied. Reads are not in the log, so
// each node collects the keys that it has read and reports them in one entry, but only while keys come and go: a cache
// that is only read writes nothing.
//
// Permanent keys, held locks (lock.h) and keys that a transaction has locked are never evicted.
#ifndef SK_REDIS_KEYSPACE_EVICTION_H
#define SK_REDIS_KEYSPACE_EVICTION_H

#include "redis/request.h"

// The numbers are stored.
enum sk_eviction_policy {
    SK_POLICY_NONE,
    SK_POLICY_ALLKEYS_LRU,
    SK_POLICY_ALLKEYS_LFU,
    SK_POLICY_ALLKEYS_RANDOM,
    SK_POLICY_VOLATILE_LRU,
    SK_POLICY_VOLATILE_LFU,
    SK_POLICY_VOLATILE_RANDOM,
    SK_POLICY_VOLATILE_TTL,
    SK_POLICIES
};

#define SK_POLICY_NAMES \
    "volatile-lru, volatile-lfu, volatile-random, volatile-ttl, allkeys-lru, allkeys-lfu, allkeys-random, noeviction"

const char *sk_policy_name(enum sk_eviction_policy policy);
bool sk_policy_parse(sk_slice name, enum sk_eviction_policy *out);

// ---- For the node. These do nothing to a machine that is no key space ----

void sk_eviction_set_policy(sk_machine *machine, enum sk_eviction_policy policy); // at the same entry on all replicas
bool sk_eviction_is_on(const sk_keyspace *keyspace);
bool sk_eviction_report_is_due(const sk_machine *machine);
void sk_eviction_write_report(sk_machine *machine, sk_buffer *out);  // appends the reads, and forgets them
void sk_eviction_apply_report(sk_machine *machine, sk_slice report); // of any node

// ---- For the key space ----

void sk_eviction_run(sk_keyspace *keyspace);                // a bounded amount
bool sk_eviction_is_behind(const sk_keyspace *keyspace);    // it should run again without waiting for a write
bool sk_eviction_makes_room(const sk_keyspace *keyspace);   // there is a policy, and keys that it covers
uint64_t sk_eviction_bytes(const sk_keyspace *keyspace);    // logical
void sk_eviction_used(sk_keyspace *keyspace, sk_slice key); // by an entry
void sk_eviction_read(sk_keyspace *keyspace, const sk_request *request);
void sk_eviction_forget(sk_keyspace *keyspace, sk_slice key);
void sk_eviction_forget_all(sk_keyspace *keyspace);

#endif
