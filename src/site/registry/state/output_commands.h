// DEVICE WISH, by which rules tell the registry what they want (outputs.h), and the words of DEVICE DESIRE for outputs.
#ifndef SK_SITE_REGISTRY_STATE_OUTPUT_COMMANDS_H
#define SK_SITE_REGISTRY_STATE_OUTPUT_COMMANDS_H

#include "redis/arguments.h"
#include "site/registry/state/precedence.h"

bool sk_desire_needs_level_6(size_t argc, const sk_slice *argv);
enum sk_order_giver sk_desire_giver(const sk_command_call *call); // the last argument names any giver but a person
bool sk_desire_run_level_6(sk_command_call *call);                // false: the command has neither FOR nor TWIN
// As sk_twin_desire, but what a machine desires waits after a restore.
const char *sk_desire_give(sk_mqtt_change *change, sk_slice id, sk_slice patch, sk_giving giving);

#endif
