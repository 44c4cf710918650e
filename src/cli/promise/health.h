// Whether all is well, as a node has judged it (server/report/verdict.h).
#ifndef SK_CLI_PROMISE_HEALTH_H
#define SK_CLI_PROMISE_HEALTH_H

#include <jansson.h>
#include <stdbool.h>

#include "kit/report.h"

// These take what sk_health_in returns, NULL too.
bool sk_health_is_well(const json_t *health);
void sk_health_print(const json_t *health); // the verdict, and the promises that are broken

#endif
