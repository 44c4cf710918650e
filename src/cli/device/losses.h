// Warns of the rules that an edit of devices takes sensors from. It is only advice, so a node that is too old to tell, or
// a user who may not list rules, changes no outcome. With --json there is no warning.
#ifndef SK_CLI_DEVICE_LOSSES_H
#define SK_CLI_DEVICE_LOSSES_H

#include "cli/device/session.h"

// Runs the edit, and returns its exit code. `id` is the device that it changes, or * if it may change any.
int sk_device_edit_and_warn(sk_device_session *session, const char *id, int (*edit)(sk_device_session *session));

#endif
