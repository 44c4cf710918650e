// Keeps the readings that the site stamps in the order of their arrival after it has followed its clocks a little way back
// (sk_time_repeat). Otherwise a door's "closed" from before the step would outlive its "open" from after it.
//
// The stamps from before the step were ahead. So at a series' first reading that would lie among them, its last one moves
// to its true time, and those before it move closer together. No reading is then in the future, and no rule has to wait.
//
//     before   --a---b---c---d---e--       X is the new reading
//     after    --a-b-c-d-e-X--------
//
// Times that writers have brought are left as they are.
#ifndef SK_SITE_SERIES_STATE_ARRIVAL_ORDER_H
#define SK_SITE_SERIES_STATE_ARRIVAL_ORDER_H

#include "site/series/state/write.h"

// For a reading of the open series, which the site has stamped with `time`: the time with which to put it.
uint64_t sk_arrival_order_keep(sk_series_writes *writes, uint64_t time);

#endif
