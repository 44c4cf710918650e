// TLS and budgets of a node's ports.
//
// SIGHUP reloads the certificates. After that, and every hour, the certificates of open connections are checked again.
#ifndef SK_HOST_SECURITY_H
#define SK_HOST_SECURITY_H

#include "base/log.h"
#include "host/port_config.h"
#include "net/stream.h"
#include "node/env/host.h"

struct sk_members;

enum sk_port { SK_PORT_CLIENT, SK_PORT_PEER, SK_PORT_HTTP, SK_PORT_MQTT, SK_PORT_COUNT };
enum { SK_SECURITY_HOSTS = 3, SK_SECURITY_FILES = 3 };
enum { SK_PORT_PENDING_MAX = 32 }; // connections before login, on the peer port and on the HTTP port

typedef struct sk_security_config {
    char tls_dir[SK_TLS_PATH_MAX]; // empty: no TLS
    bool tls_1_2;
    bool tls_on_loopback;     // local clients need TLS too
    bool client_certificates; // are required on the client port
    bool allow_open;          // remote clients need no users
    bool tls_optional;        // peers and clients without TLS are served too
    bool share_key;           // the authority's, among the voters
    // Where this node says that it is; some may be empty. If clients are told no address, it is where it is reached.
    char hosts[SK_SECURITY_HOSTS][SK_HOST_NAME_MAX];
    bool follows_address;
    sk_budget_limits clients; // the peer and HTTP ports have the same deadlines
    sk_budget_limits mqtt;    // of all ports for MQTT together
} sk_security_config;

struct sk_pki_subject;

typedef struct sk_security {
    sk_security_config config;
    sk_node_id self;
    sk_streams *streams;
    sk_log_sink *sink;
    sk_tls *tls; // NULL: off
    bool reload_failed, issues, ports_have_tls;
    bool strands_clients;                // sk_pki_strands_clients
    sk_buffer copies[SK_SECURITY_FILES]; // of the files that a start needs, as they were loaded
    const char *lacks;                   // the name of a deleted file that could not be put back; NULL: none
    int64_t site_ahead_s; // the site's time minus this machine's clock; 0 from a day less to a minute more
    sk_ns site_seen_at;
    uint64_t clock_sets;               // how often the clock had been set by then
    int key_rank;                      // sk_pki_key_rank
    char reached_at[SK_HOST_NAME_MAX]; // the own address of the latest connection with another machine
    sk_buffer floating;                // addresses that it may come to have, each with a zero byte
    sk_ns noticed_at;                  // when a connection last called for a look
    sk_ns authority_since;             // its certificate has been from the present authority
    uv_timer_t review, look;
    void (*on_look)(struct sk_security *security); // for renewal.h; called from the loop
    sk_budget budgets[SK_PORT_COUNT];
} sk_security;

// 0, or SK_EINVAL with `problem`. No date makes it fail.
int sk_security_open(sk_security *security, const sk_security_config *config, sk_node_id self, sk_log_sink *sink,
                     char *problem, size_t problem_size);
void sk_security_start(sk_security *security, sk_streams *streams);
void sk_security_stop(sk_security *security);
void sk_security_close(sk_security *security); // once the loop has released all streams
void sk_security_reload(sk_security *security);
void sk_security_find_key(sk_security *security);     // only the authority's
bool sk_security_extend(const sk_security *security); // sk_pki_extend, with a line in the log
void sk_security_follow_site(sk_security *security, struct sk_members *members); // after each turn of the node
bool sk_security_keep_files(sk_security *security);               // puts deleted ones back. False: it cannot
bool sk_security_clock_may_be_ahead(const sk_security *security); // of the site's time. A look follows when that ends
void sk_security_look_soon(sk_security *security);                // after a change of `floating`
void sk_security_notice(sk_security *security, int fd); // a new connection may show a new address, or a new date

// Puts a stream that was just accepted under the port's budget until sk_stream_trust, and starts TLS if the node has
// it.
// The stream's `opened` is called when it can be used, which may be at once.
void sk_security_admit(sk_security *security, sk_stream *stream, enum sk_port port, const sk_socket_address *from);
// For an opened stream of the client or HTTP port: NULL, or why it is not served and what to do about that.
const char *sk_security_denies(sk_security *security, const sk_stream *stream, enum sk_port port, bool has_users);
// The same two for a port with rules and certificates of its own. `guarded`: its clients have to log in.
void sk_security_admit_mqtt(sk_security *security, sk_stream *stream, const sk_port_config *config, sk_tls *tls,
                            bool guarded, const sk_socket_address *from);
const char *sk_security_denies_client(sk_security *security, const sk_stream *stream, const sk_port_config *config,
                                      bool has_users);
bool sk_security_port_has_tls(const sk_security *security, const sk_port_config *config);
// Loads its certificates into `*tls`, which is NULL the first time. After a failure it is unchanged.
bool sk_security_load_port(sk_security *security, const sk_port_config *config, sk_tls **tls, sk_tls_problem *problem);

// The node's calls (node/env/host.h).
bool sk_security_certify(sk_security *security, struct sk_pki_subject subject, sk_slice public_key, sk_slice hosts,
                         sk_buffer *certificate, sk_buffer *authorities);
uint64_t sk_security_seal_authority(const sk_security *security, const uint8_t *public_key, sk_buffer *box);
void sk_security_describe(const sk_security *security, sk_tls_facts *out);
void sk_security_metrics(const sk_security *security, sk_buffer *out);

#endif
