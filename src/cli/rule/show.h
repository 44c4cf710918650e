// Rules for people and for programs, from the replies of RULE INFO and RULE LIST.
#ifndef SK_CLI_RULE_SHOW_H
#define SK_CLI_RULE_SHOW_H

#include "kit/ask.h"

void sk_rule_print_list(const json_t *rules, const json_t *alarms); // `alarms` as ALARM LIST has them
void sk_rule_print(sk_server *server, const json_t *rule, const json_t *alarms);
// RULE INFO, after a wait of a few seconds at most for the leader to find the remarks. NULL: the call has failed.
json_t *sk_rule_read_with_remarks(sk_server *server, const char *name);
void sk_rule_warn_of_remarks(const json_t *rule, const char *name); // on standard error
// Likewise, for the remarks on valid ranges of all rules in the space with this prefix. It never fails.
void sk_rules_warn_of_ranges(sk_server *server, const char *prefix);
bool sk_rule_lacks_unknown(const json_t *rule); // it is from before level 5, and could make alarms of the unknown

#endif
