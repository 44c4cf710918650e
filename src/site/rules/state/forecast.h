// What a forecast changes for the rules that read it. These decide outcomes.
#ifndef SK_SITE_RULES_STATE_FORECAST_H
#define SK_SITE_RULES_STATE_FORECAST_H

#include "site/rules/state/view.h"
#include "site/series/state/events.h"

// No reading outranks a sample of a forecast, even if it came before the declaration.
void sk_forecast_declare(sk_keyspace *keyspace, sk_slice key);
// Whether the write is to a declared forecast. A rule that has followed the series as a clock goes back to the present.
bool sk_forecast_stops_following(const sk_rule_view *view, const sk_series_event *event, uint64_t wall_ms);
// A schedule whose values hold until they change lacks no sample, so the clock closes the windows of its last one too.
// A hold carries no total, so an emptying window may only stop a device.
bool sk_forecast_is_whole(const sk_rule_view *view);
// A forecast that nobody has declared keeps pace too, if it is renewed each day. But it has a hold, and each renewal adds
// several samples. The lead of a clock that is followed already may still grow.
bool sk_may_renew_forecast(const sk_rule_view *view, const sk_series_event *event);

#endif
