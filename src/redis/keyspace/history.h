// What a node does to a key space for its history. While a space has history-max, its chunks count against that and
// hardly against memory-max (history_sums.h), and each node may keep them in files (stub.h).
#ifndef SK_REDIS_KEYSPACE_HISTORY_H
#define SK_REDIS_KEYSPACE_HISTORY_H

#include "redis/keyspace/data.h"
#include "redis/keyspace/stub.h"

// As all replicas are told at the same entry. Machines of other kinds ignore it.
void sk_history_set_limits(sk_machine *machine, uint64_t history_max, bool refuses);
void sk_history_set_disk_bound(sk_machine *machine, sk_disk_bound bound);
// Dropping is deferred work, which has no entry to tell it the level. So from level 6 on, a bound brings it along.
void sk_history_set_level(sk_machine *machine, unsigned level);
unsigned sk_history_level(const sk_keyspace *keyspace); // 0: no bound has

// Puts a stub in place of the elements that it stands for. False: the key has others now. No logical change.
bool sk_history_page(sk_keyspace *keyspace, sk_slice key, const sk_stub *stub);

#endif
