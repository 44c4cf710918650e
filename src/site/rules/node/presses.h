// A button's press is over at once, so a rule that sounds a siren gives it a window. A further press within that window
// may be a new call for help. With UNTILACK it therefore renews the alarm, which takes back an acknowledgement.
#ifndef SK_SITE_RULES_NODE_PRESSES_H
#define SK_SITE_RULES_NODE_PRESSES_H

#include "site/rules/node/inputs.h"
#include "site/series/state/series.h"

// The time of the press with which the series ends: a word of a state, and `off` a millisecond later. 0: it ends
// otherwise, or the input stands for another word.
uint64_t sk_last_press_ms(const sk_watched_input *input, const sk_series *series);

#endif
