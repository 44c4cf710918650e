// While the site's time runs slow (node/members/wall.h), right clocks are behind it, perhaps by more than a query's window.
// So a query whose inputs bring right times is judged at the clocks' time. Beside inputs that the site stamps, they lag,
// and only their replay (backlog.h) sees them. That then counts as the present for a cut-out.
#ifndef SK_SITE_RULES_NODE_STAMPING_H
#define SK_SITE_RULES_NODE_STAMPING_H

#include "node/space/space.h"
#include "site/rules/node/inputs.h"

// The input has got a sample with this time.
void sk_stamping_note(const sk_space *space, sk_watched_input *input, uint64_t time);
// By how much the time of these inputs is behind the site's.
uint64_t sk_stamping_lag_ms(const sk_space *space, const sk_rule_inputs *inputs);
// Whether this step of a replay is the present for the inputs that it replays.
bool sk_stamping_is_present(const sk_space *space, const sk_rule_inputs *inputs, uint64_t time);

#endif
