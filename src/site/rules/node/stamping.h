// While the site's time runs slow (node/members/wall.h), right clocks are behind it, perhaps by more than a query's window.
// So an input of a polled query has a lag if it brings right times. It is judged at its own time, and its windows end there.
// While the site's time is a guess, an input of any query goes by its device's clock (state/device_clock.h). A clock that
// is right is then ahead, which is a negative lag.
//
// Invariant: the times that an input keeps are its own. Those of a look, an evaluation and a result are the site's.
#ifndef SK_SITE_RULES_NODE_STAMPING_H
#define SK_SITE_RULES_NODE_STAMPING_H

#include "node/space/space.h"
#include "site/rules/node/inputs.h"
#include "site/rules/state/late_runs.h"

// The input has just got a sample with this time.
void sk_stamping_hear(const sk_space *space, sk_watched_input *input, uint64_t time);
// Returns the present late runs of the input's series, which is in `keyspace`.
sk_late_runs sk_stamping_runs(const sk_space *space, const sk_watched_input *input, const sk_keyspace *keyspace);
// Before the input is judged, for the readings of which no journal has told. `keyspace` has its series, or is NULL.
void sk_stamping_follow(const sk_space *space, sk_watched_input *input, const sk_keyspace *keyspace,
                        const sk_series *series, bool is_polled);

#endif
