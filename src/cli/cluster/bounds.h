// What `skein space alter` deletes by lowering a bound.
#ifndef SK_CLI_CLUSTER_BOUNDS_H
#define SK_CLI_CLUSTER_BOUNDS_H

#include "kit/consent.h"

bool sk_consent_to_bounds(sk_server *server, const sk_arguments *arguments, int *code); // as sk_consent_to_delete

#endif
