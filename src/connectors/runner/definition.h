// A connector's definition as the cluster stores it (wire/connectors.h), and an sk_connector made from it.
#ifndef SK_CONNECTORS_RUNNER_DEFINITION_H
#define SK_CONNECTORS_RUNNER_DEFINITION_H

#include "connectors/runner/connector.h"
#include "wire/connectors.h"

#define SK_CONNECTOR_LOCAL_FILES "/etc/skein/connectors"

typedef struct sk_connector_field {
    const char *name;
    sk_slice value; // a zero byte follows it
} sk_connector_field;

void sk_connector_init(sk_connector *connector);
void sk_connector_deinit(sk_connector *connector);
void sk_connector_set(sk_connector *connector, sk_slice name, sk_slice value); // adds or replaces a field
bool sk_connector_decode(sk_connector *connector, sk_slice bytes);             // false: they are no definition
bool sk_connector_is_known(sk_connector *connector);                           // its kind and flags. False: see `said`
// Runs the check of its kind, which the caller has set. False: see `said`.
bool sk_connector_check(sk_connector *connector);

#endif
