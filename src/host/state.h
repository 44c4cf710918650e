// The host's own state, for the files of src/host only.
#ifndef SK_HOST_STATE_H
#define SK_HOST_STATE_H

#include "host/clock.h"
#include "host/folder_watch.h"
#include "host/heap.h"
#include "host/host.h"
#include "host/http/exporter.h"
#include "host/http/port.h"
#include "host/peers.h"
#include "host/port.h"
#include "host/renewal.h"
#include "host/resumption.h"
#include "host/sensors.h"

struct sk_host {
    sk_node_host interface; // first: the node's pointer to it is a pointer to this
    sk_host_config config;
    sk_log_sink *sink;
    uv_loop_t loop;
    sk_node *node; // NULL: nobody is served
    sk_heap heap;
    sk_cpu_clock cpu;
    sk_sensors sensors;
    sk_folder_watch folders;

    uv_check_t check;
    uv_idle_t again; // active: the next iteration does not wait
    bool timed;      // the node knows the time of this batch
    sk_ns turn_at;   // when the latest turn began

    uv_poll_t deadline_poll;
    int deadline_fd;
    sk_ns armed; // SK_NEVER: disarmed
    sk_ns postponed_at;

    uv_signal_t signals[3];
    bool signals_watched;
    uv_timer_t watchdog;
    void (*alive)(void);
    uv_timer_t stop_timer;
    bool listening, running, stopping, stopped_clean;

    sk_host_watch *watch;
    void *watch_context;
    void (*reload)(void *context);
    void *reload_context;

    uint16_t client_port, peer_port;
    sk_streams streams;
    sk_security security;
    sk_renewal renewal;
    uint64_t generations_stamp; // see sk_node_take_generations
    sk_resumption resumption;
    sk_list ports;             // of sk_client_port
    uint32_t connection_count; // of all these
    bool holds_mqtt;           // see sk_mqtt_ports_hold
    sk_client_port clients;
    sk_peers peers;
    sk_http_port http;
    sk_exporter exporter;
};

#endif
