// Uplinks of series.
#ifndef SK_SITE_UPLINKS_STATE_SERIES_H
#define SK_SITE_UPLINKS_STATE_SERIES_H

#include "site/series/state/events.h"
#include "site/uplinks/state/table.h"

const char *sk_uplink_filter_error(const sk_uplink *uplink); // NULL: its source is a good filter
void sk_uplinks_series_event(sk_keyspace *keyspace, const sk_series_event *event);

#endif
