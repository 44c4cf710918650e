// The real world around a node: one loop thread with sockets, clocks and entropy.
//
// One iteration of the loop:
//     wait (sockets, disk completions, the deadline's timerfd on the boot-time clock)
//     inputs to the node: clients' bytes, peers' frames, links        sk_node_time once before the first
//     one sk_node_turn: replies and frames leave by direct writes
//     arm the deadline, only when it moved; nothing armed, nothing polled: no wake-up
// so everything read in one iteration is one batch for the log.
//
// An idle client costs its handle (about 500 bytes without TLS) plus the node's state for it. Only unfinished requests
// and unsent replies hold buffers; all reads share one (stream.h).
#ifndef SK_HOST_HOST_H
#define SK_HOST_HOST_H

#include <uv.h>
#include "host/port_config.h"
#include "host/security.h"
#include "net/address.h"
#include "server/node.h"

typedef struct sk_host sk_host;

typedef struct sk_host_config {
    const char *client_bind; // numeric addresses
    uint16_t client_port;    // 0: a free one
    const char *peer_bind;
    uint16_t peer_port;
    bool peers_fixed; // do not advertise the peer port, so that peers keep using a proxy
    bool dials_only;  // do not advertise it either: it cannot be reached
    bool alone;       // no peers: their port is opened when the first is added
    sk_node_id self;
    // The node says who its peers are. These addresses are tried first; with peers_fixed, instead of a peer's own.
    sk_founder addresses[SK_FOUNDERS_MAX];
    uint32_t address_count;
    const char *directory;    // the node's; NULL: its free space is not known
    const char *power_supply; // the folder with the batteries; NULL: none
    bool witness;
    bool lacks_clock_battery;
    sk_security_config security;
    uint32_t clients_max;
    uint32_t clients_spare; // see sk_connections_beyond; fewer if descriptors are short
    size_t peer_output_max;
    sk_ns stop_timeout;
} sk_host_config;

// The loop alone, for the disk. 0 or SK_EIO.
int sk_host_open(sk_host **host, sk_log_sink *sink);
// Binds the ports; nothing is accepted before run. 0, or SK_EBUSY (an address is taken), SK_EINVAL, SK_EIO;
// then `problem` says it in plain words. The config's texts must outlive the host.
int sk_host_listen(sk_host *host, const sk_host_config *config, char *problem, size_t problem_size);
// Binds the HTTP port as well. `*port` 0 takes a free one. Errors and lifetimes as above.
int sk_host_listen_http(sk_host *host, const char *bind, uint16_t *port, const char *hosts, char *problem,
                        size_t problem_size);
// After run has returned (or was never called), and after the disk is closed.
void sk_host_close(sk_host *host);

uint16_t sk_host_client_port(const sk_host *host); // the ports actually bound
uint16_t sk_host_peer_port(const sk_host *host);
uv_loop_t *sk_host_loop(sk_host *host);         // for the disk's completions
sk_node_host *sk_host_interface(sk_host *host); // for sk_node_open

// Sets the node to serve. Call before run.
void sk_host_serve(sk_host *host, sk_node *node);
// Traces that node, and exports to `url`, which sk_collector_parse must accept.
void sk_host_trace(sk_host *host, const char *url, uint64_t one_in);

uint64_t sk_host_folders_stamp(sk_host *host); // as in folder_watch.h
bool sk_host_keep_tls_files(sk_host *host);    // writes those that are gone. False: it cannot

// Called after every turn, until it returns false.
typedef bool sk_host_watch(void *context);
void sk_host_set_watch(sk_host *host, sk_host_watch *watch, void *context);
// Calls `alive` so often for as long as the loop turns. Interval 0: never.
void sk_host_set_watchdog(sk_host *host, sk_ns interval, void (*alive)(void));

// Called at SIGHUP, before the certificates are reloaded.
void sk_host_set_reload(sk_host *host, void (*reload)(void *context), void *context);

// SIGTERM and SIGINT stop the host from now on, the second at once. SIGHUP reloads the certificates.
int sk_host_watch_signals(sk_host *host);
// Whether a DNS lookup is running. It cannot be cancelled, so close would block.
bool sk_host_looking_up(const sk_host *host);
// Runs until stopped, then lets the node finish for up to stop_timeout. Afterwards the node may be closed.
void sk_host_run(sk_host *host);
void sk_host_stop(sk_host *host);
bool sk_host_stopped_clean(const sk_host *host); // everything under way had ended

// Call before passing the node any input from outside the host, such as disk completions. Updates its time and
// schedules a turn.
void sk_host_input(sk_host *host);

#endif
