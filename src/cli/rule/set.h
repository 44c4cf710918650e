// skein rule set: changes what is named, and keeps the rest.
#ifndef SK_CLI_RULE_SET_H
#define SK_CLI_RULE_SET_H

#include "kit/request.h"

int sk_rule_set(sk_server *server, const sk_arguments *arguments); // returns an exit code

#endif
