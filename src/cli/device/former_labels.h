// A new device takes over the series of a removed one with its id, and gives them its own kind, name and place. Where it
// has none, rules that choose by that label do not get those series back. This is only advice, and changes no outcome.
// With --json there is no warning.
#ifndef SK_CLI_DEVICE_FORMER_LABELS_H
#define SK_CLI_DEVICE_FORMER_LABELS_H

#include "cli/device/session.h"

// Runs `add`, warns of each label that the id's series lose by it, and returns its exit code.
int sk_device_add_and_warn(sk_device_session *session, const char *id, int (*add)(sk_device_session *session));

#endif
