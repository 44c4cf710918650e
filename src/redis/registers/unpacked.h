// The large collections that commands have used last, kept as key spaces so that the next command need not build one
// from the register's bytes again. No part of the state: an entry counts only while the register has exactly its bytes.
#ifndef SK_REDIS_REGISTERS_UNPACKED_H
#define SK_REDIS_REGISTERS_UNPACKED_H

#include "base/list.h"
#include "redis/keyspace/keyspace.h"

typedef struct sk_unpacked {
    sk_list link;
    sk_keyspace *keyspace;
    sk_buffer bytes; // what `keyspace` packs to, except within a batch; empty: it is new
    size_t key_size;
    uint8_t key[];
} sk_unpacked;

// `all` has the newest first.
bool sk_unpacked_is_worth(sk_slice bytes);
sk_unpacked *sk_unpacked_open(sk_list *all, sk_slice key, const sk_keyspace_limits *limits); // or finds it
// Its key space now holds these bytes. May close others.
void sk_unpacked_set(sk_list *all, sk_unpacked *entry, sk_slice bytes);
void sk_unpacked_close(sk_unpacked *entry);
void sk_unpacked_close_all(sk_list *all);

#endif
