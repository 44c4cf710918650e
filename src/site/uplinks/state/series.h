// Uplinks of series.
#ifndef SK_SITE_UPLINKS_STATE_SERIES_H
#define SK_SITE_UPLINKS_STATE_SERIES_H

#include "site/series/state/events.h"
#include "site/uplinks/state/spans.h"
#include "site/uplinks/state/table.h"

// Its device has changed.
void sk_uplinks_reselect(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms);
// Lets the samples in these SK_SPANS_MAX spans wait again. The caller puts the uplink.
void sk_uplink_series_again(sk_keyspace *keyspace, sk_uplink *uplink, sk_slice key, const sk_series *series,
                            const sk_time_span *spans);
// Tells the uplink at this index, which is one of series.
void sk_uplink_series_hear(sk_keyspace *keyspace, size_t index, const sk_series_event *event);

#endif
