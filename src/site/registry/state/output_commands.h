// DEVICE WISH, by which rules tell the registry what they want (outputs.h), and the words of DEVICE DESIRE for outputs.
#ifndef SK_SITE_REGISTRY_STATE_OUTPUT_COMMANDS_H
#define SK_SITE_REGISTRY_STATE_OUTPUT_COMMANDS_H

#include "redis/arguments.h"

bool sk_desire_needs_level_6(size_t argc, const sk_slice *argv); // it has FOR or TWIN
void sk_desire_run_level_6(sk_command_call *call);

#endif
