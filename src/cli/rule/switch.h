// A rule's --switch, which the site stores as DESIRE with a patch for each of two words, and as SAFE for the third.
#ifndef SK_CLI_RULE_SWITCH_H
#define SK_CLI_RULE_SWITCH_H

#include <jansson.h>
#include "kit/request.h"

// Appends the words for RULE CREATE, if the flag is given. Returns an exit code.
int sk_rule_switch_spell(sk_server *server, const sk_arguments *arguments, sk_word_list *words);
void sk_rule_switch_remark(sk_server *server,
                           const json_t *rule); // says if it would leave its device running while it is blind
void sk_rule_switch_print(sk_server *server, const json_t *rule); // the lines of `rule show`
// The flag's value for a copy of RULE INFO. NULL: the rule switches nothing, or no flag can say what it does.
const char *sk_rule_switch_flag(sk_server *server, sk_arena *arena, const sk_resp_value *info);

// Removing or changing a rule switches nothing, since a valve that a leak has closed must stay so. Its owner is told.
// Call the first before the change: it gives a copy of RULE INFO, which is empty unless the rule has an alarm.
sk_resp_value sk_rule_switch_before(sk_server *server, sk_arena *arena, const char *name);
void sk_rule_switch_after(sk_server *server, sk_arena *arena, const char *name, const sk_resp_value *before);

#endif
