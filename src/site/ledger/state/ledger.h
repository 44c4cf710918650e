// Ledgers: entries that are only ever appended, under a Merkle tree (tlog/merkle.h).
//
//     ENTRIES   a list (list.h)
//     LEAVES    their hashes, as a list
//     NODES     the hashes of complete subtrees above the leaves, as a list in the order of their completion
//     INDEXES   leaf hash -> the entry's index
//
// Images hold only the entries, so no image can bring hashes that do not fit them.
//
// Nothing but an append changes a ledger's key. part.c refuses other commands with a reason; the key space leaves a
// permanent key alone whoever asks.
#ifndef SK_SITE_LEDGER_STATE_LEDGER_H
#define SK_SITE_LEDGER_STATE_LEDGER_H

#include "redis/keyspace/collection.h"
#include "tlog/merkle.h"

enum { SK_LEDGER_ENTRIES, SK_LEDGER_LEAVES, SK_LEDGER_NODES, SK_LEDGER_INDEXES, SK_LEDGER_TREES };
enum { SK_LEDGER_ENTRY_SIZE_MAX = 65535 }; // as in the bundles of c2sp.org/tlog-tiles

uint64_t sk_ledger_append(sk_branch *ledger, sk_slice entry); // its index, or that of an equal entry
bool sk_ledger_find(const sk_branch *ledger, const sk_merkle_hash *leaf, uint64_t *index);
sk_merkle_tree sk_ledger_tree(const sk_branch *ledger);
const sk_branch *sk_ledger_at(const sk_keyspace *keyspace, sk_slice key); // NULL: that is no ledger

// For the row in part.c.
bool sk_ledger_valid(uint32_t tree, sk_slice key, const sk_value *value);
void sk_ledger_restore(sk_branch *ledger, sk_slice key, const sk_value *value);

#endif
