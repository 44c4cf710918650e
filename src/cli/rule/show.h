// Rules for people and for programs, from the replies of RULE INFO and RULE LIST.
#ifndef SK_CLI_RULE_SHOW_H
#define SK_CLI_RULE_SHOW_H

#include "kit/ask.h"

void sk_rule_print_list(const json_t *rules, const json_t *alarms); // `alarms` as ALARM LIST has them
void sk_rule_print(sk_server *server, const json_t *rule, const json_t *alarms);
bool sk_rule_lacks_unknown(const json_t *rule); // it is from before level 5, and could make alarms of the unknown

#endif
