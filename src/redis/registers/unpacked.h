// The large collections that commands have used last, kept as key spaces so that the next command need not build one
// from the register's bytes again. No part of the state: an entry counts only while the register has exactly its bytes.
#ifndef SK_REDIS_REGISTERS_UNPACKED_H
#define SK_REDIS_REGISTERS_UNPACKED_H

#include "base/list.h"
#include "redis/registers/value.h"

typedef struct sk_unpacked {
    sk_list link;
    sk_keyspace *keyspace;
    sk_register_packing packing; // what `keyspace` packs to, except within a batch; no bytes: it is new
    size_t key_size;
    uint8_t key[];
} sk_unpacked;

// `all` has the newest first.
bool sk_unpacked_is_worth(sk_slice bytes);
sk_unpacked *sk_unpacked_open(sk_list *all, sk_slice key, const sk_keyspace_limits *limits); // or finds it
// NULL unless `keyspace` is that of the newest entry.
sk_register_packing *sk_unpacked_packing(sk_list *all, const sk_keyspace *keyspace);
void sk_unpacked_trim(sk_list *all); // closes the oldest entries if there are too many, but never the newest
void sk_unpacked_close(sk_unpacked *entry);
void sk_unpacked_close_all(sk_list *all);

#endif
