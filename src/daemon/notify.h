// The systemd notification protocol (NOTIFY_SOCKET), without libsystemd.
#ifndef SK_DAEMON_NOTIFY_H
#define SK_DAEMON_NOTIFY_H

#include "base/time.h"

// `text` is one or more NAME=value lines, as sd_notify(3) takes them. Nobody listening is no error.
void sk_notify(const char *text);
// How often to call sk_notify_alive: a third of the watchdog's time. 0: there is no watchdog.
sk_ns sk_notify_watchdog_interval(void);
void sk_notify_alive(void);

#endif
