// What an uplink sends again, although no sample has changed. The first two are for one that was made WITH DESCRIPTIONS.
//
//     's', epoch -> the last UPLINK RESEND, as sk_resend
#ifndef SK_SITE_UPLINKS_STATE_RESEND_H
#define SK_SITE_UPLINKS_STATE_RESEND_H

#include "site/series/state/series.h"
#include "site/uplinks/state/spans.h"
#include "site/uplinks/state/table.h"

// Another Skein gets a description only together with a sample, so the newest waits again. The uplinks must be settled.
void sk_uplinks_redescribed(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms);
// After an ACK has passed its batch. What a new series had sent under a former key (former_keys.h) has moved with the old
// copy, so it waits again. The caller puts the uplink.
void sk_uplink_resend_successors(sk_keyspace *keyspace, sk_uplink *uplink);

typedef struct sk_resend {
    sk_time_span period;
    uint64_t said_ms;
    uint64_t whole_from; // Some series can no longer send all that it had of the period before this time.
    uint64_t
        failures; // the uplink's `lost` and `rejected` then. If they grow, some of the period may not have arrived.
} sk_resend;

// Returns `whole_from`. The caller puts the uplink.
uint64_t sk_uplink_resend(sk_keyspace *keyspace, sk_uplink *uplink, sk_time_span period, uint64_t now_ms);
bool sk_uplink_last_resend(const sk_keyspace *keyspace, const sk_uplink *uplink,
                           sk_resend *out); // false: there was none
void sk_uplink_forget_resend(sk_keyspace *keyspace, const sk_uplink *uplink);

#endif
