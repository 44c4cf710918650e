// Packed records. Readings that have waited in memory for seconds are much alike, so together they take a fraction of
// their bytes. Just before such a batch is written, its records are replaced by one, of the kind SK_WAL_RECORD_PACKED.
// Its payload is those records in LZ77 (wire/lz77.h), and its number is their size. From level 5 on.
//
// Invariants
//   P1  A packed record holds no state and no other packed record, and at most SK_WAL_UNPACKED_MAX bytes.
//   P2  Snapshots come by the unpacked size of the log, so that packing does not make a restart replay more entries.
#ifndef SK_STORE_WAL_PACK_H
#define SK_STORE_WAL_PACK_H

#include "store/wal.h"

// The batch that has the last append will be packed, if that saves a block. Older programs cannot read it then.
void sk_wal_allow_packing(sk_wal *wal);
// The bytes of all segments from this one on, and what packing has saved in them.
uint64_t sk_wal_unpacked_size(const sk_wal *wal, uint64_t from_segment);

#endif
