// The actions of `skein connector`. Each returns an exit code, and has the action and the connector's name in its list.
#ifndef SK_CONNECTORS_RUNNER_ACTIONS_H
#define SK_CONNECTORS_RUNNER_ACTIONS_H

#include "connectors/runner/connector.h"

int sk_connector_add(const sk_arguments *arguments, const sk_connector_kind *kind); // change.c
int sk_connector_change(const sk_arguments *arguments, size_t kind_flag_count);     // set; those flags come first
int sk_connector_remove(const sk_arguments *arguments);
int sk_connector_list(const sk_arguments *arguments); // listing.c
int sk_connector_show(const sk_arguments *arguments);
int sk_connector_probe(const sk_arguments *arguments);
int sk_connector_run(const sk_arguments *arguments); // runner.c; the name's place has the node's login file

// Gives each connector's user a new password, so all connectors start again. False: `admin` has failed.
bool sk_connector_renew_logins(sk_server *admin);

// The runner's children (keeper.c).
int sk_connector_run_keeper(const sk_arguments *arguments);
int sk_connector_run_probe(const sk_arguments *arguments);

#endif
