// How a port for MQTT differs from the client port. Zeroed: in nothing.
#ifndef SK_HOST_PORT_CONFIG_H
#define SK_HOST_PORT_CONFIG_H

#include "acl/user.h"
#include "base/time.h"
#include "net/address.h"
#include "site/broker/node/port_limits.h"
#include "tls/certificate.h"

enum { SK_PORT_ORIGINS_MAX = 400, SK_PORT_USERS_MAX = 1024, SK_PORT_SUITES_MAX = 256 };
enum { SK_MQTT_PORTS_MAX = 9 }; // mqtt-port and eight listeners

enum sk_port_tls {
    SK_PORT_TLS_AS_CLIENTS, // if the node has certificates; clients on this machine may do without
    SK_PORT_TLS_NEVER,
    SK_PORT_TLS_ALWAYS,
};

typedef struct sk_port_config {
    sk_address address;
    enum sk_port_tls tls;
    bool only_1_3;
    uint16_t record_size; // 0: 16 KiB
    // With SK_PORT_TLS_ALWAYS.
    char certificate[SK_TLS_PATH_MAX], key[SK_TLS_PATH_MAX]; // empty: the node's
    char authorities[SK_TLS_PATH_MAX];                       // not empty: clients must show a certificate from them
    char revoked[SK_TLS_PATH_MAX];                           // their revocation lists; empty: none
    char ciphers[SK_TLS_CIPHERS_MAX], ciphersuites[SK_PORT_SUITES_MAX]; // empty: the usual ones
    bool certificate_is_login; // of those authorities; the node's own always are

    bool login_required;                  // even while the default user has no password
    char anonymous[SK_USER_NAME_MAX + 1]; // the user of clients that do not log in; empty: as on the client port
    char users[SK_PORT_USERS_MAX];        // see sk_admission_rules

    bool proxy;     // connections begin with a header of the PROXY protocol
    sk_ns patience; // for the first byte, the handshake and the login, each; 0: as in the budget
    sk_mqtt_limits limits;
    uint32_t clients_max; // connections at once; 0: only the node's clients-max holds

    bool websocket;
    char origins[SK_PORT_ORIGINS_MAX]; // see http/upgrade.h
    const char *hosts;
} sk_port_config;

#endif
