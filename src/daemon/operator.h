// The daemon's side of CONFIG SET, CONFIG REWRITE, ACL LOAD and ACL SAVE (node/env/operator.h).
//
// No setting that names a file or an address can be changed by a client.
#ifndef SK_DAEMON_OPERATOR_H
#define SK_DAEMON_OPERATOR_H

#include "daemon/options.h"
#include "host/host.h"
#include "node/env/operator.h"

typedef struct sk_daemon_operator {
    sk_operator base;
    sk_options *options;
    sk_host *host;
    sk_node **node; // set once it is open
    sk_log_sink *log;
    sk_settings draft; // between begin and commit
    // The thread pool's, while a file is being saved.
    uv_work_t work;
    const char *path;
    sk_buffer text;
    int error;
} sk_daemon_operator;

sk_operator *sk_daemon_operator_init(sk_daemon_operator *self, sk_options *options, sk_host *host, sk_node **node,
                                     sk_log_sink *log);

#endif
