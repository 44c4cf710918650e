// The settings mqtt-port and mqtt-listeners, as ports for the host.
//
//     mqtt-listeners = mqtt://0.0.0.0:1883 anonymous=no, mqtts://:8883 cert=FILE key=FILE, ws://:9001 origin=URL
#ifndef SK_DAEMON_LISTENERS_H
#define SK_DAEMON_LISTENERS_H

#include "daemon/settings.h"
#include "host/port_config.h"

typedef struct sk_listeners {
    sk_port_config ports[SK_MQTT_PORTS_MAX]; // mqtt-port comes first, unless a listener has taken its place
    size_t count;
} sk_listeners;

// 0, or SK_EINVAL with `problem`, which names the key. The ports point into `settings`.
int sk_listeners_read(const sk_settings *settings, sk_listeners *out, char *problem, size_t problem_size);
const char *sk_listener_scheme(const sk_port_config *port); // "mqtt" for mqtt-port too

#endif
