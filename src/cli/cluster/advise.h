// skein space advise: collects what the nodes have measured of their links and disks, and runs `skein-sim advise` on it
// (docs/programming/spaces.md).
#ifndef SK_CLI_ADVISE_H
#define SK_CLI_ADVISE_H

#include "kit/cli.h"

// These are passed on as they are, except for the first.
#define SK_FLAGS_ADVISE                                                                                      \
    {"--watch", NULL, NULL, "advise: go on measuring, and speak when the advice changes"},                   \
        {"--reads", NULL, "PERCENT", "advise: the share of reads (default 50)"},                             \
        {"--shared", NULL, "PERCENT", "advise: the share of requests for other clients' keys (default 10)"}, \
        {"--value", NULL, "BYTES", "advise: the size of a value (default 256)"},                             \
        {"--clients", NULL, "N", "advise: connections on each node (default 4)"},                            \
        {"--bandwidth", NULL, "MBIT", "advise: of each link, which is not measured (default 100)"},          \
        {"--staleness", NULL, "MS", "advise: how far a read may be behind (default 0)"},                     \
        {"--allow-loss", NULL, NULL, "advise: the newest answered writes may be lost with one node"},        \
        {"--single-key", NULL, NULL, "advise: no command, transaction or script uses several keys"},         \
        {"--weights", NULL, "T,C,A,L", "advise: of throughput, consistency, availability, latency (default 1,1,1,1)"}

const char *sk_advise_flag_given(const sk_arguments *arguments); // the name of one of these, or NULL
int sk_advise(const sk_arguments *arguments);                    // returns only on failure, with an exit code

#endif
