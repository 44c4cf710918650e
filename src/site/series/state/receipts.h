// How far this site has what each uplink of another site has sent. The sender counts a confirmed sample as delivered for
// good, so only this site can tell it that a restore has taken samples back.
//
// A claim (connectors/uplink/ingest.h) brings that in the fields of a stamp:
//
//     run       names the uplink among those of its site
//     time_ms   all that the uplink has from before this time is here
//     forgets   the uplink has been rewound, as the answer to its last claim asked
//
//     RECEIPT   run, the claim's key -> a byte if the space has been restored since; that time
#ifndef SK_SITE_SERIES_STATE_RECEIPTS_H
#define SK_SITE_SERIES_STATE_RECEIPTS_H

#include "redis/keyspace/data.h"
#include "site/series/format/batch.h"

// False: the uplink must first send again from `kept_ms` on. That is 0 for an uplink that this space does not know.
bool sk_receipt_renew(sk_keyspace *keyspace, sk_slice claim, sk_batch_stamp stamp, uint64_t *kept_ms);
void sk_receipts_note_restore(sk_keyspace *keyspace);

#endif
