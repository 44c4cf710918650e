// A client's connection to an MQTT broker, blocking. It keeps itself alive, and leaves acknowledging to its user.
//
// Errors are SK_ECONNECT, SK_ETIMEDOUT or SK_EPROTOCOL, with `problem`; only deinit may follow one, except after a timeout.
// Deadlines are on sk_client_now.
#ifndef SK_CLIENT_MQTT_H
#define SK_CLIENT_MQTT_H

#include <poll.h>
#include "client/progress.h"
#include "client/remote.h"
#include "mqtt/packet.h"

typedef struct sk_mqtt_remote {
    sk_buffer out;         // append packets here; they leave during the next wait
    sk_mqtt_reason reason; // with which the broker has refused or ended the connection, or 0
    char problem[SK_REMOTE_PROBLEM_MAX];
    bool reached;          // the connection was made, with its TLS, whatever the broker said then
    bool is_silent;        // that is the error
    bool salvages;         // set it after open: see mqtt/salvage.h
    uint64_t pings, pongs; // sent, and answered
    // What CONNACK has said.
    bool session_present, retains;
    uint8_t qos_max;
    uint16_t receive_max;
    uint32_t packet_size_max;

    // private
    sk_endpoint endpoint;
    sk_mqtt_version version;
    sk_streams streams;
    sk_stream stream;
    bool dialled, pinged;
    size_t taken; // bytes of input that belong to packets handed out
    sk_ns keep_alive, ping_at;
    sk_progress progress;
    sk_buffer salvaged;
} sk_mqtt_remote;

// Dials, sends `connect` with the endpoint's user and password, and waits until that is accepted. Call deinit in any case.
int sk_mqtt_remote_open(sk_mqtt_remote *remote, const sk_endpoint *endpoint, sk_mqtt_connect connect, sk_ns deadline);
// The next packet other than PINGRESP and DISCONNECT. It is borrowed until the next call.
int sk_mqtt_remote_wait(sk_mqtt_remote *remote, sk_ns deadline, sk_mqtt_packet *packet);
bool sk_mqtt_remote_has_packet(const sk_mqtt_remote *remote); // so a wait would not block
// Sends what is left and DISCONNECT, and waits for the broker to close. False: it has not.
bool sk_mqtt_remote_leave(sk_mqtt_remote *remote, sk_ns deadline);
void sk_mqtt_remote_deinit(sk_mqtt_remote *remote);

// A wait in three parts, for those who poll several: take all packets (1, 0 if there is none, or an error), prepare, which
// may bring `until` forward, poll, and pass on the result.
int sk_mqtt_remote_next(sk_mqtt_remote *remote, sk_mqtt_packet *packet);
struct pollfd sk_mqtt_remote_prepare(sk_mqtt_remote *remote, sk_ns *until);
void sk_mqtt_remote_ready(sk_mqtt_remote *remote, short events);
// In place of reading: the broker cannot be heard, so its silence does not count.
void sk_mqtt_remote_hold_back(sk_mqtt_remote *remote, struct pollfd *item);

static inline bool sk_mqtt_remote_tls_failed(const sk_mqtt_remote *remote)
{
    return remote->stream.tls_failed;
}

static inline int sk_mqtt_remote_socket(const sk_mqtt_remote *remote)
{
    return remote->stream.fd;
}

#endif
