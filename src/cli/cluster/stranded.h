// Finds the connectors and services that fit none of a site's machines. A command that takes a machine or a label away
// must name them itself, since the alarm about a receiver that runs nowhere may reach nobody.
//
// Nothing is moved: a pin may guard a secret, a modem or a network.
#ifndef SK_CLI_CLUSTER_STRANDED_H
#define SK_CLI_CLUSTER_STRANDED_H

#include "kit/server.h"

typedef struct sk_stranded_search {
    // Sends a command to the site. The reply stays valid until the search ends, and is a failure if there is none.
    const sk_resp_value *(*ask)(void *context, const char *const *words);
    void *context;
    unsigned long leaver; // a node that does not count, although it may still be listed; 0: none
    bool inherits;        // the node that is asked takes over what is pinned to `leaver`
} sk_stranded_search;

// Appends lines for the owner, with what to do, or nothing if all have a machine. If the site does not answer, the
// lines say that. True: it has named something.
bool sk_stranded_describe(const sk_stranded_search *search, sk_buffer *out);

#endif
