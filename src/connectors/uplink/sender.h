// Takes an uplink's batches with UPLINK NEXT, and acknowledges what the receiver has confirmed or refused. It keeps no
// state that matters, so it may be killed at any time. `skein uplink run` and the connector are both this.
#ifndef SK_CONNECTORS_UPLINK_SENDER_H
#define SK_CONNECTORS_UPLINK_SENDER_H

#include "connectors/runner/connector.h"
#include "connectors/uplink/receiver.h"

enum { SK_SENDER_TIMEOUT_S = 30, SK_SENDER_TIMEOUT_S_MAX = 3600 };

#define SK_SENDER_NODE_PATIENCE (20 * SK_S)

#define SK_SENDER_FLAGS                                                                                           \
    {"--to", NULL, "URL", "the receiver"},                                                                        \
        {"--site", NULL, "NAME", "add the label site=NAME, so that the receiver can tell this site from others"}, \
        {"--credentials", NULL, "FILE",                                                                           \
         "for the receiver: lines such as user=, password=, token=, cacert=, cert=, key="},                       \
        {"--compression", NULL, "NAME", "gzip or zstd; for Kafka also lz4 or snappy"},                            \
        {"--timeout", NULL, "SECONDS", "after which a silent receiver is dialled again (default 30)"}

// `receiver` is loaded, and has the uplink's name. With a `connector`, troubles are reported there and not logged.
// Returns an exit code, once the node refuses for good; or 0 if it `drains` and nothing is waiting.
int sk_sender_run(sk_receiver *receiver, sk_server *node, sk_connector *connector, bool drains);

#endif
