// A replica applies entries that others have made durable, so its snapshot may cover some that still wait for a full
// disk. Behind them may wait the very records that would let old segments go.
#ifndef SK_STORE_WAL_PRUNE_H
#define SK_STORE_WAL_PRUNE_H

#include "store/wal.h"

// The space's waiting entries below its released position are never written, and count as durable in their turn. Only
// for a replica whose recovery takes no notice of entries below its snapshot.
void sk_wal_prune(sk_wal *wal, uint32_t space);

#endif
