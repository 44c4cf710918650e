// The file connectors.login in the data directory, by which `skein connector run` finds its node and is let in
// (server/command/runner.h). It has two lines: the key, and the address of the client port.
//
// The key stays over restarts, since the runner encrypts its copy of the definitions with it.
#ifndef SK_DAEMON_RUNNER_LOGIN_H
#define SK_DAEMON_RUNNER_LOGIN_H

#include "base/log.h"
#include "host/port_config.h"
#include "server/command/runner_link.h"

// skein-connectors.service knows only the folder that systemd keeps for the node, $STATE_DIRECTORY. If the data lies
// elsewhere, that folder gets a link. A copy would leave the key outside an encrypted disk. The sandbox forbids this.
void sk_runner_login_link(const char *dir, sk_log_sink *sink);
// Sets the key, and writes the file unless it is right. A failure is logged, and costs only the connectors.
void sk_runner_login_keep(sk_runner_login *login, const char *dir, const char *bind, uint16_t port, sk_log_sink *sink);
// The same, with the key that it has.
void sk_runner_login_write(const sk_runner_login *login, const char *dir, const char *bind, uint16_t port,
                           sk_log_sink *sink);
// For a node that has been removed. With a new key, its runner cannot read the definitions at the next boot.
void sk_runner_login_end(sk_runner_login *login, const char *dir, const char *bind, uint16_t port, sk_log_sink *sink);
// Chooses among the ports for MQTT, which are bound to `numbers`, and notes those that a virtual IP would have.
void sk_runner_login_choose_mqtt(sk_runner_login *login, const sk_port_config *ports, const uint16_t *numbers,
                                 size_t count);

#endif
