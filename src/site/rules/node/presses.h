// A button's press is over at once, so a rule that sounds a siren gives it a window. A further press within that window
// may be a new call for help. With UNTILACK it therefore renews the alarm, which takes back an acknowledgement.
#ifndef SK_SITE_RULES_NODE_PRESSES_H
#define SK_SITE_RULES_NODE_PRESSES_H

#include "site/rules/node/inputs.h"
#include "site/series/state/series.h"

// The time of the latest press that the input stands for: a word of a state, and `off` a millisecond later. Presses with
// other words may follow it, as `release` follows `hold`. 0: the series does not end so.
uint64_t sk_last_press_ms(const sk_keyspace *keyspace, const sk_watched_input *input, const sk_series *series,
                          uint64_t wall_ms);

#endif
