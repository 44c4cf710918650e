// What `skein space alter` deletes by lowering a bound, and what a higher one risks.
#ifndef SK_CLI_CLUSTER_BOUNDS_H
#define SK_CLI_CLUSTER_BOUNDS_H

#include "kit/consent.h"

bool sk_consent_to_bounds(sk_server *server, const sk_arguments *arguments, int *code); // as sk_consent_to_delete
// After a command that may have raised the spaces' memory-max: prints the site's advice `memory`, if it has that.
void sk_warn_of_bounds(sk_server *server, const sk_arguments *arguments);

#endif
