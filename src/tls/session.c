#include "tls/session.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/phrases.h"
#include "base/words.h"
#include "tls/names.h"
#include "tls/dates.h"
#include "tls/verify.h"

enum { RECORD_MAX = 16 * 1024 };

// ---- OpenSSL reads `input` and writes `wire` ----

static int on_read(BIO *bio, char *into, int room)
{
    sk_tls_session *session = sk_ssl.BIO_get_data(bio);
    size_t size = session->input.size < (size_t)room ? session->input.size : (size_t)room;
    if (!size) {
        sk_ssl.BIO_set_retry_read(bio);
        return -1;
    }
    sk_ssl.BIO_clear_retry_flags(bio);
    memcpy(into, session->input.data, size);
    session->input = sk_slice_make(session->input.data + size, session->input.size - size);
    return (int)size;
}

static int on_write(BIO *bio, const char *bytes, int size)
{
    sk_tls_session *session = sk_ssl.BIO_get_data(bio);
    sk_buffer_append(&session->wire, bytes, (size_t)size);
    return size;
}

static long on_control(BIO *bio, int command, long number, void *pointer)
{
    return command == BIO_CTRL_FLUSH;
}

static BIO *make_transport(sk_tls *tls)
{
    if (!tls->transport && (tls->transport = sk_ssl.BIO_meth_new(BIO_TYPE_SOURCE_SINK, "skein"))) {
        sk_ssl.BIO_meth_set_read(tls->transport, on_read);
        sk_ssl.BIO_meth_set_write(tls->transport, on_write);
        sk_ssl.BIO_meth_set_ctrl(tls->transport, on_control);
    }
    return tls->transport ? sk_ssl.BIO_new(tls->transport) : NULL;
}

// ---- The other side's certificate ----

static bool dials(const sk_tls_session *session)
{
    return session->role == SK_TLS_CLIENT || session->role == SK_TLS_PEER_DIALS;
}

static bool between_nodes(const sk_tls_session *session)
{
    return session->role == SK_TLS_PEER_DIALS || session->role == SK_TLS_PEER_ACCEPTS;
}

static int verify(const sk_tls_session *session, X509 *leaf, sk_x509_list *others)
{
    const sk_tls *tls = session->tls;
    sk_trust_rules rules = {.authorities = tls->authorities,
                            .pin = tls->pin,
                            .server = dials(session),
                            .node = between_nodes(session) || tls->pin,
                            .revokes = tls->revokes,
                            .host = tls->pin ? NULL : session->host,
                            .common_name = tls->common_name};
    rules.time = between_nodes(session) ? sk_dates_of_peer(tls)
                 : dials(session)       ? sk_dates_of_server(tls, session->host, leaf)
                                        : sk_dates_of_client(tls, &rules.must_have_begun);
    return sk_verify_chain(&rules, leaf, others, NULL);
}

static int on_verify(X509_STORE_CTX *context, void *unused)
{
    const SSL *ssl = sk_ssl.X509_STORE_CTX_get_ex_data(context, sk_ssl.SSL_get_ex_data_X509_STORE_CTX_idx());
    sk_tls_session *session = sk_ssl.BIO_get_data(sk_ssl.SSL_get_rbio(ssl));
    X509 *leaf = sk_ssl.X509_STORE_CTX_get0_cert(context);
    int error = verify(session, leaf, sk_ssl.X509_STORE_CTX_get0_untrusted(context));
    sk_ssl.X509_STORE_CTX_set_error(context, error);
    if (error) session->failure = sk_verify_text(error);
    bool wrong_host = error == X509_V_ERR_HOSTNAME_MISMATCH || error == X509_V_ERR_IP_ADDRESS_MISMATCH;
    if (wrong_host && !session->tls->common_name && !sk_verify_has_alternative_names(leaf))
        session->failure = "certificate is for another host: it has no alternative name";
    return !error;
}

static X509 *other_certificate(const sk_tls_session *session)
{
    return session->established ? sk_ssl.SSL_get0_peer_certificate(session->ssl) : NULL;
}

sk_certificate sk_tls_other(const sk_tls_session *session)
{
    X509 *leaf = other_certificate(session);
    return leaf ? sk_x509_describe(leaf) : (sk_certificate){0};
}

bool sk_tls_other_permits(const sk_tls_session *session, const char *hosts, sk_tls_problem *problem)
{
    const sk_x509_list *chain = session->established ? sk_ssl.SSL_get_peer_cert_chain(session->ssl) : NULL;
    for (int i = 0; chain && sk_x509_at(chain, i); i++) {
        if (!sk_names_permitted(sk_x509_at(chain, i), hosts, problem)) return false;
    }
    return true;
}

const char *sk_tls_recheck(const sk_tls_session *session)
{
    X509 *leaf = other_certificate(session);
    int error = leaf ? verify(session, leaf, sk_ssl.SSL_get_peer_cert_chain(session->ssl)) : X509_V_OK;
    return error ? sk_verify_text(error) : NULL;
}

// ---- Resumption ----

// A ticket is good only where a client is asked for the same certificate, and offered the same ciphers.
typedef struct ticket_scope {
    uint8_t bytes[1 + sizeof(uint64_t)];
} ticket_scope;

static ticket_scope scope_of(const sk_tls_session *session)
{
    ticket_scope scope = {{(uint8_t)session->role}};
    for (size_t i = 1; i < sizeof scope.bytes; i++) scope.bytes[i] = (uint8_t)(session->tls->ciphers >> 8 * (i - 1));
    return scope;
}

// The ticket has the client's certificate, which must pass as if it were shown now. If not, the full handshake decides.
static SSL_TICKET_RETURN on_ticket(SSL *ssl, SSL_SESSION *earlier, const unsigned char *name, size_t name_size,
                                   SSL_TICKET_STATUS status, void *unused)
{
    if (status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW) return SSL_TICKET_RETURN_IGNORE_RENEW;
    const sk_tls_session *session = sk_ssl.BIO_get_data(sk_ssl.SSL_get_rbio(ssl));
    ticket_scope scope = scope_of(session);
    unsigned size;
    const unsigned char *given = sk_ssl.SSL_SESSION_get0_id_context(earlier, &size);
    X509 *leaf = sk_ssl.SSL_SESSION_get0_peer(earlier);
    bool good = size == sizeof scope.bytes && !memcmp(given, scope.bytes, size) &&
                (leaf ? verify(session, leaf, NULL) == X509_V_OK : session->role != SK_TLS_SERVER_REQUIRED);
    return good ? SSL_TICKET_RETURN_USE_RENEW : SSL_TICKET_RETURN_IGNORE_RENEW;
}

static bool allow_resumption(sk_tls_session *session)
{
    if (!session->tickets->sealing) return true; // it was erased since the connection was accepted
    ticket_scope scope = scope_of(session);
    return sk_ssl.SSL_CTX_set_session_ticket_cb(session->tls->context, NULL, on_ticket, NULL) &&
           sk_ssl.SSL_set_session_id_context(session->ssl, scope.bytes, sizeof scope.bytes) &&
           sk_tickets_use(session->tickets, session->ssl);
}

// ---- Bytes ----

static bool fail(sk_tls_session *session)
{
    const char *reason = sk_openssl_reason();
    if (!session->failure) session->failure = reason;
    return false;
}

static bool is_name(const char *host)
{
    return !strchr(host, ':') && host[strspn(host, "0123456789.")];
}

static bool name_protocol(SSL *ssl, const char *name)
{
    uint8_t list[1 + UINT8_MAX];
    size_t size = strnlen(name, UINT8_MAX);
    list[0] = (uint8_t)size;
    memcpy(list + 1, name, size);
    return !sk_ssl.SSL_set_alpn_protos(ssl, list, 1 + (unsigned)size);
}

static bool start(sk_tls_session *session)
{
    sk_ssl.SSL_CTX_set_cert_verify_callback(session->tls->context, on_verify, NULL);
    session->loads = session->tls->loads;
    SSL *ssl = session->ssl = sk_ssl.SSL_new(session->tls->context);
    BIO *bio = ssl ? make_transport(session->tls) : NULL;
    if (!bio) return false;
    sk_ssl.BIO_set_data(bio, session);
    sk_ssl.SSL_set_bio(ssl, bio, bio);
    int mode = SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    if (session->role == SK_TLS_SERVER) mode = SSL_VERIFY_NONE;
    if (session->role == SK_TLS_SERVER_OPTIONAL) mode = SSL_VERIFY_PEER;
    sk_ssl.SSL_set_verify(ssl, mode, NULL);
    if (dials(session)) sk_ssl.SSL_set_connect_state(ssl);
    else sk_ssl.SSL_set_accept_state(ssl);
    if (session->tickets) return allow_resumption(session);
    if (between_nodes(session)) return sk_ssl.SSL_set_min_proto_version(ssl, TLS1_3_VERSION);
    if (session->host && session->tls->alpn && !name_protocol(ssl, session->tls->alpn)) return false;
    return !session->host || !is_name(session->host) || sk_ssl.SSL_set_tlsext_host_name(ssl, session->host);
}

static bool establish(sk_tls_session *session)
{
    session->established = true;
    // A reload checks established sessions again. This one may have shown its certificate before it.
    if (session->loads != session->tls->loads) session->failure = sk_tls_recheck(session);
    // Only from here on: older mbedTLS cannot read a handshake message that is split over records.
    if (session->tls->record_size) sk_ssl.SSL_set_max_send_fragment(session->ssl, session->tls->record_size);
    session->established = !session->failure;
    return session->established;
}

// A full node answers in plain text, since a handshake is what it cannot afford.
static bool is_turned_away(const sk_tls_session *session, sk_slice input)
{
    return session->role == SK_TLS_CLIENT && !session->established &&
           sk_text_begins(input, sk_slice_text("-ERR " SK_PHRASE_TOO_MANY_CLIENTS));
}

bool sk_tls_decrypt(sk_tls_session *session, sk_slice input, sk_buffer *plain)
{
    if (is_turned_away(session, input)) session->failure = SK_PHRASE_TOO_MANY_CLIENTS " (the setting clients-max)";
    if (session->failure || (!session->ssl && !start(session))) return fail(session);
    session->input = input;
    int result = 1;
    if (!session->established) {
        result = sk_ssl.SSL_do_handshake(session->ssl);
        if (result == 1 && !establish(session)) return false;
    }
    // OpenSSL does not read ahead, and each call has room for a whole record, so no plain text stays behind.
    while (result > 0 && session->input.size) {
        result = sk_ssl.SSL_read(session->ssl, sk_buffer_reserve(plain, RECORD_MAX), RECORD_MAX);
        if (result > 0) plain->size += (size_t)result;
    }
    size_t left = session->input.size;
    session->input = (sk_slice){0};
    if (result > 0) return true;
    int error = sk_ssl.SSL_get_error(session->ssl, result);
    session->ended = error == SSL_ERROR_ZERO_RETURN && session->established;
    return session->ended || (error == SSL_ERROR_WANT_READ && !left) || fail(session);
}

bool sk_tls_encrypt(sk_tls_session *session, sk_slice plain)
{
    SK_ASSERT(session->established && plain.size <= INT_MAX);
    if (session->failure) return false;
    if (!plain.size) return true;
    size_t record_size = session->tls->record_size ? session->tls->record_size : RECORD_MAX;
    session->records += 1 + (uint32_t)(plain.size / record_size);
    if (session->records > SK_TLS_RECORDS_PER_KEY) {
        session->records = 0;
        if (!sk_ssl.SSL_key_update(session->ssl, SSL_KEY_UPDATE_NOT_REQUESTED)) sk_ssl.ERR_clear_error(); // TLS 1.2
    }
    return sk_ssl.SSL_write(session->ssl, plain.data, (int)plain.size) == (int)plain.size || fail(session);
}

void sk_tls_end(sk_tls_session *session)
{
    if (session->established && !session->failure && sk_ssl.SSL_shutdown(session->ssl) < 0) sk_ssl.ERR_clear_error();
}

sk_tls_session *sk_tls_session_open(sk_tls *tls, enum sk_tls_role role, const char *host)
{
    SK_ASSERT((role == SK_TLS_CLIENT) == (host != NULL));
    sk_tls_session *session = sk_alloc(sizeof *session);
    *session = (sk_tls_session){.tls = tls, .role = role, .host = host};
    return session;
}

void sk_tls_session_close(sk_tls_session *session)
{
    if (!session) return;
    sk_ssl.SSL_free(session->ssl);
    sk_buffer_deinit(&session->wire);
    sk_free(session);
}
