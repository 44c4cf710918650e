// One TLS connection, without its socket.
//
//     received bytes --decrypt--> plain text              plain text --encrypt--> `wire` --> to be sent
//                        '--handshake messages, alerts--> `wire`
//
// Both calls take all their input and never have to be repeated, so a write never waits for a read. OpenSSL's state is
// created by the first decrypt: a connection that sends nothing costs only this struct.
#ifndef SK_TLS_SESSION_H
#define SK_TLS_SESSION_H

#include "base/bytes.h"
#include "tls/context.h"
#include "tls/tickets.h"

enum sk_tls_role {
    SK_TLS_CLIENT,          // the server's certificate must name the host
    SK_TLS_SERVER,          // asks for no certificate
    SK_TLS_SERVER_OPTIONAL, // checks the client's, if it has one
    SK_TLS_SERVER_REQUIRED,
    SK_TLS_PEER_DIALS, // between nodes: TLS 1.3, and both show a node's certificate
    SK_TLS_PEER_ACCEPTS,
};

enum { SK_TLS_FIRST_BYTE = 0x16, SK_TLS_RECORDS_PER_KEY = 1 << 23 }; // RFC 8446, 5.1 and 5.5

typedef struct sk_tls_session {
    sk_buffer wire;      // the owner sends and consumes it
    bool established;    // the handshake is complete
    bool ended;          // the other side has sent close_notify
    const char *failure; // static text; once set, only `wire` is still of use
    sk_tickets *tickets; // a server's owner may set it before the first input: then sessions can be resumed

    // private
    sk_tls *tls;
    enum sk_tls_role role;
    const char *host;
    struct ssl_st *ssl;
    sk_slice input;
    uint32_t records; // written with the current key
    uint32_t loads;   // of `tls`, when the handshake began
} sk_tls_session;

// `host` is for SK_TLS_CLIENT and must outlive the session.
sk_tls_session *sk_tls_session_open(sk_tls *tls, enum sk_tls_role role, const char *host);
void sk_tls_session_close(sk_tls_session *session); // NULL is allowed

// Advances the handshake, then appends to `plain`. The side that dials starts with empty input. False: see `failure`.
bool sk_tls_decrypt(sk_tls_session *session, sk_slice input, sk_buffer *plain);
bool sk_tls_encrypt(sk_tls_session *session, sk_slice plain); // once it is established
void sk_tls_end(sk_tls_session *session);                     // adds close_notify, if that is still possible

// The other side's certificate; zeroed if it has shown none.
sk_certificate sk_tls_other(const sk_tls_session *session);
// Whether the authorities that it has shown may vouch for these hosts.
bool sk_tls_other_permits(const sk_tls_session *session, const char *hosts, sk_tls_problem *problem);
// NULL, or why that certificate would be refused now: it has expired or is revoked, or its authority was removed.
const char *sk_tls_recheck(const sk_tls_session *session);

#endif
