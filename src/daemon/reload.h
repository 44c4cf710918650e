// Opens the ports for MQTT, and at SIGHUP reads them again from the settings file. Every other change to that file is
// named in the log, as one that takes a restart.
#ifndef SK_DAEMON_RELOAD_H
#define SK_DAEMON_RELOAD_H

#include "daemon/options.h"
#include "daemon/runner_login.h"
#include "daemon/setup.h"
#include "host/host.h"

typedef struct sk_reload {
    sk_options *options;
    sk_host *host;
    sk_log_sink *log;
    sk_setup_state *setup; // is read again too; may be NULL
    size_t port_count;
    sk_runner_login runner;                 // it names one of the ports
    uint32_t in_file[SK_SETTING_COUNT_MAX]; // a hash of each setting as the file had it when it took effect
} sk_reload;

// 0, or as for sk_host_listen. `reload` must outlive the host's run.
int sk_reload_open(sk_reload *reload, sk_options *options, sk_host *host, sk_log_sink *log, char *problem,
                   size_t problem_size);

#endif
