// What --replace has taken from a rule, because its flag was not repeated.
#ifndef SK_CLI_RULE_DROPPED_H
#define SK_CLI_RULE_DROPPED_H

#include "kit/request.h"

// A copy of RULE INFO. It is empty after a refusal, which is no failure here.
sk_resp_value sk_rule_copy_info(sk_server *server, sk_arena *arena, const char *name);
// The flags with the values that they had `before`, as a shell needs them. NULL: there are none.
const char *sk_rule_dropped(sk_server *server, const sk_arguments *arguments, sk_arena *arena,
                            const sk_resp_value *before);

#endif
