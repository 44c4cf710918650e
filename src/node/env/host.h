// What a node asks of the program that runs it: src/host in the daemon, sim in the simulator.
#ifndef SK_NODE_ENV_HOST_H
#define SK_NODE_ENV_HOST_H

#include "base/time.h"
#include "node/env/profile.h"
#include "protocol/protocol.h"
#include "wire/packing.h"

typedef struct sk_node_host sk_node_host;

typedef struct sk_tls_facts {
    bool on;
    bool reload_failed;                             // the last time; the certificates from before are in use
    bool issues;                                    // it had the authority's key at the last reload
    bool strands_clients;                           // those that have only an old authority, which is still trusted
    int64_t certificate_expires, authority_expires; // seconds since 1970
    const char *authority;                          // its fingerprint
    sk_ns authority_age;                            // for how long this process has shown a certificate of that one
} sk_tls_facts;

// Where the machine's clock has its time from. CARD: it has no battery, and saves its date. SERVER is a bit added to either.
enum sk_clock_source { SK_CLOCK_FROM_BATTERY, SK_CLOCK_FROM_CARD, SK_CLOCK_FROM_SERVER };

typedef struct sk_node_host_ops {
    // Keep a link to this member from now on. Called again when its addresses change; they may be empty or invalid.
    // This and peer_removed are NULL in a host that does not dial.
    void (*peer_added)(sk_node_host *host, sk_node_id peer, const char *address, const char *seen);
    void (*peer_removed)(sk_node_host *host, sk_node_id peer); // close its link, and forget it
    // Sends whole frames, borrowed during the call. They are dropped if the link has gone.
    void (*peer_send)(sk_node_host *host, sk_node_id peer, sk_slice frames);
    // NULL in a host without TLS: use sk_node_host_tls.
    void (*tls_facts)(sk_node_host *host, sk_tls_facts *out);
    // Only if it `issues`. Appends a certificate for the node, and the trusted authorities. False: the log says why
    // not.
    bool (*certify)(sk_node_host *host, sk_node_id node, sk_slice public_key, sk_slice hosts, sk_buffer *certificate,
                    sk_buffer *authorities);
    // Appends the authority and its key in a box (crypto/box.h), and returns a number that changes when they do.
    // 0: this machine has no key to give. May be NULL.
    uint64_t (*seal_authority)(sk_node_host *host, const uint8_t *public_key, sk_buffer *box);
    // These two only with TLS. The authorities are PEM text, the newest first, and replace those that it trusts.
    bool (*trust)(sk_node_host *host, sk_slice authorities, sk_buffer *why);
    void (*renew)(sk_node_host *host); // begins to get a certificate from the newest, unless it has one
    // As sk_packer_open; the node closes it. NULL in a host without compression.
    sk_packer *(*open_packer)(sk_node_host *host, enum sk_codec codec, sk_buffer *why);
    // Cuts the link. `why` is static text.
    void (*peer_cut)(sk_node_host *host, sk_node_id peer, const char *why);
    // The smoothed round trip to a linked peer, about once a second. May be NULL.
    void (*peer_measured)(sk_node_host *host, sk_node_id peer, sk_ns round_trip);
    // A circuit to the peer has begun (relay/circuits.h): make a link over it, as the side that dials or accepts.
    // There is one to a peer at most. None of these four may give the node an input.
    void (*circuit_open)(sk_node_host *host, sk_node_id peer, bool dials);
    bool (*circuit_input)(sk_node_host *host, sk_node_id peer, sk_slice bytes); // false: ask again in a later turn
    void (*circuit_resume)(sk_node_host *host, sk_node_id peer);                // sk_node_circuit_write takes more
    void (*circuit_close)(sk_node_host *host, sk_node_id peer);                 // its link must end too
    // Write as much of `out` as possible and consume it. If some is left, write it later and then call
    // sk_node_client_drained.
    void (*client_output)(sk_node_host *host, void *handle, sk_buffer *out);
    // Close the connection once `out` is written. The host takes over the buffer, and the node forgets the handle.
    void (*client_close)(sk_node_host *host, void *handle, sk_buffer *out);
    // The node can take more from this client: call sk_node_client_receive again with what is left, even if nothing new
    // came.
    void (*client_resume)(sk_node_host *host, void *handle);
    // Begin a clean stop: see sk_node_outvoted. May be NULL.
    void (*stop)(sk_node_host *host);
    uint64_t (*wall_us)(sk_node_host *host);     // UTC since 1970, by this machine's clock
    sk_profile (*profile)(sk_node_host *host);   // battery and load; may be NULL
    sk_capacity (*capacity)(sk_node_host *host); // may be NULL
    size_t (*memory_rss)(sk_node_host *host);    // resident bytes of the process, for INFO; 0: unknown
    uint64_t (*memory_free)(sk_node_host *host); // bytes that the process could still take; may be NULL
    sk_cpu_time (*cpu_time)(sk_node_host *host); // used by the process; zeros: unknown
    // A number that changes when a file of the node's directory or its folders comes or goes, or may have been cut
    // short. May be NULL.
    uint64_t (*folders_stamp)(sk_node_host *host);
    // Of a file, by its name for the disk (store/disk.h); UINT64_MAX: unknown. May be NULL.
    uint64_t (*file_size)(sk_node_host *host, const char *name);
    // Appends the host's own metrics (observe/metric.h). May be NULL.
    void (*metrics)(sk_node_host *host, sk_buffer *out);
    // Appends the TZif file of a zone whose name sk_tz_is_name accepts; nothing if there is none. May be NULL.
    void (*zone_file)(sk_node_host *host, sk_slice name, sk_buffer *out);
    enum sk_clock_source (*clock_source)(sk_node_host *host); // NULL: a battery
} sk_node_host_ops;

struct sk_node_host {
    const sk_node_host_ops *ops;
};

static inline sk_tls_facts sk_node_host_tls(sk_node_host *host)
{
    sk_tls_facts facts = {0};
    if (host->ops->tls_facts) host->ops->tls_facts(host, &facts);
    return facts;
}

#endif
