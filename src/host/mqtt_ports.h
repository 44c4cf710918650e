// The ports for MQTT, which can change while the node runs.
//
// A port is known by its address. One that stays keeps its socket. It keeps its connections too, unless the rules by
// which they were let in have changed; new limits and ciphers hold for new connections.
#ifndef SK_HOST_MQTT_PORTS_H
#define SK_HOST_MQTT_PORTS_H

#include "host/port_config.h"

typedef struct sk_host sk_host;

// Makes these the ports, after sk_host_listen. They are copied, but for `hosts`. `numbers` gets the port that each is
// bound to. 0, or as for sk_host_listen; then nothing has changed.
int sk_mqtt_ports_set(sk_host *host, const sk_port_config *wanted, size_t count, uint16_t *numbers, char *problem,
                      size_t problem_size);
void sk_mqtt_ports_hold(sk_host *host, bool holds); // meanwhile, new connections wait in the kernel's queue
void sk_mqtt_ports_free(sk_host *host);             // once the loop has released their handles

#endif
