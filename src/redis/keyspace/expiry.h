// An index of deadlines, for keys and for the fields of hashes: a tree of
//
//     deadline in eight bytes, most significant first; name -> nothing
//
// so the earliest is the first entry. A deadline of 0 means none.
#ifndef SK_REDIS_KEYSPACE_EXPIRY_H
#define SK_REDIS_KEYSPACE_EXPIRY_H

#include "data/tree.h"

enum { SK_DEADLINE_SIZE = 8 };

static inline bool sk_expired(uint64_t deadline, uint64_t clock_ms)
{
    return deadline && deadline <= clock_ms;
}

// The key of an entry, built in `buffer`.
sk_slice sk_expiry_key(sk_buffer *buffer, uint64_t deadline, sk_slice name);
// A name's deadline changes. `buffer` is scratch memory.
void sk_expiry_move(sk_tree *index, sk_buffer *buffer, sk_slice name, uint64_t from, uint64_t to);
uint64_t sk_expiry_first(const sk_tree *index); // UINT64_MAX: the index is empty
// The deadline and the borrowed name of the entry with this rank; UINT64_MAX: there are not so many.
uint64_t sk_expiry_at(const sk_tree *index, uint64_t rank, sk_slice *name);
// Has the first deadline passed? Then its name is copied to `name`.
bool sk_expiry_due(const sk_tree *index, uint64_t clock_ms, sk_buffer *name);
uint64_t sk_expiry_due_count(const sk_tree *index, uint64_t clock_ms);

#endif
