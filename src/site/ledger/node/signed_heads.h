// The largest tree that this node has signed of each ledger, in the file `ledgers`:
//
//     magic, then for each: SHA-256 of its origin, size u64, root;  CRC-32C
//
// Invariant: no signature leaves before the file has that tree or a larger one that extends it. Heads are never forgotten,
// not even those of dropped spaces: the list of spaces is another node's word too.
#ifndef SK_SITE_LEDGER_NODE_SIGNED_HEADS_H
#define SK_SITE_LEDGER_NODE_SIGNED_HEADS_H

#include "node/client/future.h"
#include "store/replace.h"
#include "tlog/merkle.h"

enum { SK_SIGNED_HEADS_MAX = 16384 };

typedef struct sk_signed_heads {
    sk_replacement file;
    sk_buffer records;
    int unreadable;                     // why the file could not be read; then nothing may be signed
    int error;                          // of the last write
    uint64_t version, writing, durable; // counts of changes; `writing` is 0 between writes
    sk_list waiting;                    // of sk_future
} sk_signed_heads;

// Reads the file, synchronously. NULL is closed too.
sk_signed_heads *sk_signed_heads_open(sk_disk *disk);
void sk_signed_heads_close(sk_signed_heads *heads);

bool sk_signed_heads_find(const sk_signed_heads *heads, sk_slice origin, sk_merkle_head *out);
bool sk_signed_heads_raise(sk_signed_heads *heads, sk_slice origin, const sk_merkle_head *head); // false: too many
void sk_signed_heads_encode(const sk_signed_heads *heads, sk_buffer *out); // replaces `out` by the file's bytes
// Begins a write unless one is under way. The future is resolved when that has ended.
void sk_signed_heads_write(sk_signed_heads *heads, sk_future *future);

#endif
