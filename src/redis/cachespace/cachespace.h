// The machine of a cache space (sk_cache_ops in machine.h): a key space with this node's share of the keys, which
// evicts by itself. Commands run on it in place, so they mean exactly what they mean elsewhere.
#ifndef SK_REDIS_CACHESPACE_H
#define SK_REDIS_CACHESPACE_H

#include "redis/keyspace/eviction.h"
#include "redis/keyspace/keyspace.h"

sk_machine *sk_cachespace_open(void); // closed through its ops
sk_keyspace_facts sk_cachespace_facts(const sk_machine *machine);
void sk_cachespace_set_memory_max(sk_machine *machine, uint64_t bytes);
// SK_POLICY_NONE stands for allkeys-lru. `splits`: a transaction of several keys runs key by key.
void sk_cachespace_set_options(sk_machine *machine, enum sk_eviction_policy policy, bool splits);

#endif
