// Which uplinks of another site send a copy (origin.h), and when each of them was last heard.
//
// A site is there while any of its uplinks is. But one may fail, or be replaced by one that selects less, and a value
// that holds until it changes would then hold for ever. So a copy has a value only while one of its own senders is heard.
// An uplink is known by its epoch (progress.h), which it names in its claims and ahead of each series' samples.
//
//     SENDERS   a copy's key  -> epochs, of eight bytes each
//     HEARD     a site's name -> an epoch and the time of its last claim, for each uplink
//
// A full row gives up the uplink that has been silent longest. A copy without a row goes by its site alone.
#ifndef SK_SITE_SERIES_STATE_SENDERS_H
#define SK_SITE_SERIES_STATE_SENDERS_H

#include "redis/keyspace/data.h"

enum { SK_SITE_PATIENCE_MS = 15 * 60 * 1000 }; // It is three of a sender's periods, and decides outcomes.

// An uplink's claim has come. True: it was overdue.
bool sk_sender_hear(sk_keyspace *keyspace, sk_slice site, uint64_t epoch, uint64_t now_ms);
// An uplink sends that copy. The epoch 0 is of a sender that does not say who it is. True: the copy may have its value back.
bool sk_sender_note(sk_keyspace *keyspace, sk_slice key, sk_slice site, uint64_t epoch, uint64_t now_ms);
void sk_senders_step_back(sk_keyspace *keyspace, uint64_t now_ms); // see sk_absence_step_back_sites
void sk_senders_forget(sk_keyspace *keyspace, sk_slice key);       // Call this when a series leaves.

// When any sender of the copy was last heard, by the default space's table. UINT64_MAX: that is not known.
uint64_t sk_senders_heard_ms(const sk_tree *rows, sk_slice key, sk_slice site);

#endif
