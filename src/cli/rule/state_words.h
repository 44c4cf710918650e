// Each state numbers its words in its own way, and 1 is always `on`. So `button == 1` misses a press called `single`.
#ifndef SK_CLI_RULE_STATE_WORDS_H
#define SK_CLI_RULE_STATE_WORDS_H

#include "kit/ask.h"

// Warns if the condition equates a number with a state that has other words than on and off. It never fails.
void sk_rule_warn_of_state_words(sk_server *server, const json_t *rule);

#endif
