// What a node asks of the program that runs it: src/host in the daemon, sim in the simulator.
#ifndef SK_NODE_ENV_HOST_H
#define SK_NODE_ENV_HOST_H

#include "base/time.h"
#include "protocol/protocol.h"

typedef struct sk_node_host sk_node_host;

typedef struct sk_node_host_ops {
    // This node is a member: keep a link to it from now on. NULL in a host that does not dial.
    void (*peer_added)(sk_node_host *host, sk_node_id peer, const char *address);
    // Whole frames for a linked peer, borrowed during the call. Dropped without a word when the link has gone.
    void (*peer_send)(sk_node_host *host, sk_node_id peer, sk_slice frames);
    // The link to this peer is to be cut, for the reason said (static text).
    void (*peer_cut)(sk_node_host *host, sk_node_id peer, const char *why);
    // Replies wait in `out`: write what goes, consume it from the front; what stays is yours to come back for
    // (when writable, write and consume again; tell sk_node_client_drained when it got empty).
    void (*client_output)(sk_node_host *host, void *handle, sk_buffer *out);
    // Close the connection once `out` is written. The node is done with it and has forgotten handle and `out` is handed
    // over (the host frees it).
    void (*client_close)(sk_node_host *host, void *handle, sk_buffer *out);
    // The node can take more from this client: call sk_node_client_receive again with what is left, even if nothing new
    // came.
    void (*client_resume)(sk_node_host *host, void *handle);
    uint64_t (*wall_us)(sk_node_host *host);     // UTC since 1970, whatever this machine believes
    size_t (*memory_rss)(sk_node_host *host);    // resident bytes of the process, for INFO; 0: unknown
    sk_cpu_time (*cpu_time)(sk_node_host *host); // that the process has used, for INFO and status; zeros: unknown
} sk_node_host_ops;

struct sk_node_host {
    const sk_node_host_ops *ops;
};

#endif
