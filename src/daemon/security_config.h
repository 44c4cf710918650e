// From the settings to the host's TLS and budgets.
#ifndef SK_DAEMON_SECURITY_CONFIG_H
#define SK_DAEMON_SECURITY_CONFIG_H

#include "daemon/settings.h"
#include "host/security.h"

#define SK_DEVICE_PATIENCE (60 * SK_S) // for each step before the login, on the ports for MQTT

// Where the certificates are, or would go. Returns whether TLS is on: tls-dir is set, dir holds a directory tls, or the
// token names an authority.
bool sk_settings_tls_dir(const sk_settings *settings, char out[SK_TLS_PATH_MAX]);
sk_security_config sk_settings_security_config(const sk_settings *settings);

#endif
