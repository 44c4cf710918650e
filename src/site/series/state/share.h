// Who may still write series while a space's memory runs out. From level 5 on, in ordered spaces.
//
//     used, of memory-max     a new series                 a sample of a series that exists
//     up to 3/4               taken                        taken
//     up to all               within its account's share   taken
//     up to 17/16             refused                      taken
//     up to 18/16             refused                      within its account's share
//
// The last two lines are the *reserve*. In a protected space, programs' keys do not count against it.
//
// A series counts for the device that its label `device` names. Unless that one
// is registered, it also counts for its *maker*, the account whose message or request has made it: a gateway that
// invents a device for each passing address must not get a share for each. A foreign series (foreign.h) counts for no device.
// A maker that is a caller (account.h) is remembered likewise, but the series does not count for it.
#ifndef SK_SITE_SERIES_STATE_SHARE_H
#define SK_SITE_SERIES_STATE_SHARE_H

#include "resp/error_codes.h"
#include "site/series/state/excess.h"
#include "site/series/state/series.h"

// Neither this nor SK_ERR_OVER_SHARE is OOM, which would have the writer send the whole command again, and hold up its
// other series.
#define SK_ERR_RATIONED SK_ERR_NO_ROOM_FOR ": the space is full; remove series, or raise its memory-max"

// The key of a row of the rules' table, from level 6 on. See site/rules/state/room.h.
enum { SK_RULES_ARE_BOUNDED = 'd' };

// Each may be empty. `device` lies in `room`, so the struct must not be copied.
typedef struct sk_series_payers {
    sk_slice device, maker;
    sk_slice caller; // in place of a maker; it does not pay
    uint8_t room[SK_ACCOUNT_SIZE_MAX];
} sk_series_payers;

// On a protected site one login pays for all series that Redis's commands make, and for those without a name, or
// programs could take the room of sensors. Elsewhere it is empty. This decides outcomes.
sk_slice sk_series_programs_account(const sk_keyspace *keyspace);

void sk_series_payers_of(const sk_series *series, sk_series_payers *out);
void sk_series_payers_of_new(const sk_keyspace *keyspace, sk_slice labels, sk_slice writer, sk_series_payers *out);
// Where only one can be charged: a gateway, rather than the device that it has invented. May be empty.
static inline sk_slice sk_series_main_payer(const sk_series_payers *payers)
{
    return payers->maker.size ? payers->maker : payers->device;
}

uint64_t sk_series_count_of(const sk_keyspace *keyspace, sk_slice account); // that it pays for; O(log n)
uint64_t sk_series_weight(const sk_keyspace *keyspace, sk_slice key, const sk_series *series); // of memory-max

// These take O(log n). `coming`: bytes that are on their way to the space, and are counted for the account.
bool sk_series_exceed_share(const sk_keyspace *keyspace, sk_slice account, uint64_t coming);
// The first of the payers that does; or empty.
sk_slice sk_series_payer_over_share(const sk_keyspace *keyspace, const sk_series_payers *payers, uint64_t coming);
// Whether a longer name, labels or description may add `more` bytes to this key. Only programs' series in a protected
// space are ever refused.
bool sk_series_may_grow(const sk_keyspace *keyspace, sk_slice key, uint64_t more);
// Whether a sample for this key is taken even if memory is full. The key's series must not be open for writing.
bool sk_series_reserve_takes(const sk_keyspace *keyspace, sk_slice key, uint64_t coming);
bool sk_series_reserve_takes_all(const sk_keyspace *keyspace, uint64_t coming); // whoever pays for the series

#endif
