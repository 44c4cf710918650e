// `skein series query` reads every space of which the node has a copy, but a rule of the default space sees fewer.
#ifndef SK_CLI_RULE_OTHER_SPACES_H
#define SK_CLI_RULE_OTHER_SPACES_H

#include "kit/ask.h"

// Names each space whose series the rule's condition selects, but the rule does not see. `rule` is as sk_rule_json gives it.
// It also says where the rule lacks guards (server/report/promise_spaces.h).
// A refusal is not reported, since the user may lack the rights for this.
void sk_rule_warn_of_other_spaces(sk_server *server, const json_t *rule, const char *name);

#endif
