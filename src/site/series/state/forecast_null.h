// A null in a declared forecast is a slot that was left out, so it spoils neither the present nor another slot. Only when
// nothing lies ahead does it count as a sensor's does. This decides outcomes.
#ifndef SK_SITE_SERIES_STATE_FORECAST_NULL_H
#define SK_SITE_SERIES_STATE_FORECAST_NULL_H

#include "site/series/format/batch.h"
#include "site/series/format/description.h"
#include "site/series/state/series.h"

static inline bool sk_is_slot_left_out(const sk_series *series, const sk_batch_head *unreadable, uint64_t wall_ms)
{
    bool is_ahead = unreadable->unread_ms > wall_ms || sk_twin_is_far_ahead(unreadable->twin);
    return (is_ahead || series->newest.time > wall_ms) && sk_description_is_forecast(series->description);
}

#endif
