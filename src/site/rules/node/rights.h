// What the user of a rule may know, by this node's copy of the users.
#ifndef SK_SITE_RULES_NODE_RIGHTS_H
#define SK_SITE_RULES_NODE_RIGHTS_H

#include "node/engine/engine.h"

bool sk_rule_user_may_read(const sk_space *space, uint32_t user, uint32_t of_space, sk_slice series);
bool sk_rule_user_may_see(const sk_space *space, uint32_t user, sk_slice device);

#endif
