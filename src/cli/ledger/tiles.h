// skein ledger export: a ledger as static files (c2sp.org/tlog-tiles).
#ifndef SK_CLI_LEDGER_TILES_H
#define SK_CLI_LEDGER_TILES_H

#include "cli/ledger/signers.h"

// Writes the tiles for signers->checkpoint durably, once its entries have led to its root. Those of `old`, an earlier
// export whose size may be 0, stay. Returns an exit code.
int sk_tiles_write(sk_signers *signers, const char *directory, const sk_merkle_head *old);

#endif
