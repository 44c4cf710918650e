// An upper limit on a temperature takes a loose probe's -127 for good news. Skein cannot know whether the sensor sends
// such codes, or whether the store is really so cold, so this only advises --valid. It says nothing to a script.
#ifndef SK_CLI_RULE_ERROR_CODES_H
#define SK_CLI_RULE_ERROR_CODES_H

#include "kit/ask.h"

void sk_rule_advise_valid_range(const json_t *rule);

#endif
