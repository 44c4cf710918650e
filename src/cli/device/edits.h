// What an imported file says otherwise than the registry, of devices that are registered already.
#ifndef SK_CLI_DEVICE_EDITS_H
#define SK_CLI_DEVICE_EDITS_H

#include "cli/device/session.h"

// Names the differences, and with --update makes them. `wanted` has an object for each id, with "options", the checked
// words of DEVICE ADD; "cleared", pairs of options for its empty cells; and "desired" and "reported", two texts.
// Returns an exit code.
int sk_device_compare(sk_device_session *session, const json_t *wanted);

#endif
