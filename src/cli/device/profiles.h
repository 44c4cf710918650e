// Gives a device a profile (cli/profile/profile.h). The cluster keeps only what follows from it: a user whose topics the
// device borrows, and the device's entities. Functions that return int return an exit code, and have printed the error.
#ifndef SK_CLI_DEVICE_PROFILES_H
#define SK_CLI_DEVICE_PROFILES_H

#include "cli/device/session.h"
#include "cli/profile/profile.h"

// Reads a built-in profile or a file, and makes its user. After an error there is nothing to free.
int sk_device_prepare_profile(sk_device_session *session, const char *wanted, const char *id, sk_device_profile *out);
// Replaces the entities that the device has from any profile.
int sk_device_declare_profile(sk_device_session *session, const char *id, const sk_device_profile *profile);
// To the facts for the firmware, in place of Skein's own topics.
void sk_device_add_setup(json_t *facts, const sk_device_profile *profile);

int sk_device_set_profile(sk_device_session *session); // set ID --profile NAME
int sk_device_import_profile(sk_device_session *session, const char *id,
                             sk_slice device);              // the one that its user names
int sk_device_print_profile(const sk_arguments *arguments); // profile [NAME]

#endif
