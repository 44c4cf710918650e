// Whether all is well, as a node has judged it (server/report/verdict.h).
#ifndef SK_CLI_PROMISE_HEALTH_H
#define SK_CLI_PROMISE_HEALTH_H

#include <jansson.h>
#include <stdbool.h>

#include "kit/report.h"

json_t *sk_health_of_site(json_t *report); // as sk_health_in, but it may correct the verdict in `report`

// These take what that returns, NULL too.
bool sk_health_is_well(const json_t *health);
void sk_health_print(const json_t *health); // the verdict, and the promises that are broken

#endif
