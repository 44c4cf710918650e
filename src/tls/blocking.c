#include "tls/blocking.h"

#include <pthread.h>
#include <string.h>
#include "tls/dates.h"
#include "tls/verify.h"

static pthread_mutex_t loading = PTHREAD_MUTEX_INITIALIZER; // of sk_ssl

static int on_read(BIO *bio, char *into, int room)
{
    sk_tls_blocking *self = sk_ssl.BIO_get_data(bio);
    size_t size = self->receive(self, into, (size_t)room);
    return size ? (int)size : -1;
}

static int on_write(BIO *bio, const char *bytes, int size)
{
    sk_tls_blocking *self = sk_ssl.BIO_get_data(bio);
    size_t sent = self->send(self, bytes, (size_t)size);
    return sent ? (int)sent : -1;
}

static long on_control(BIO *bio, int command, long number, void *pointer)
{
    return command == BIO_CTRL_FLUSH;
}

static int on_verify(X509_STORE_CTX *context, void *argument)
{
    sk_tls_blocking *self = argument;
    X509 *leaf = sk_ssl.X509_STORE_CTX_get0_cert(context);
    sk_trust_rules rules = {.authorities = self->tls->authorities,
                            .server = true,
                            .host = self->host,
                            .time = sk_dates_of_server(self->tls, self->host, leaf)};
    int error = sk_verify_chain(&rules, leaf, sk_ssl.X509_STORE_CTX_get0_untrusted(context), NULL);
    sk_ssl.X509_STORE_CTX_set_error(context, error);
    if (error) self->failure = sk_verify_text(error);
    return !error;
}

bool sk_tls_blocking_open(sk_tls_blocking *self, const sk_tls_config *config, sk_tls_problem *problem)
{
    pthread_mutex_lock(&loading);
    bool loaded = sk_x509_ready(problem);
    pthread_mutex_unlock(&loading);
    if (!loaded) return false;
    sk_ssl.ERR_clear_error(); // the queue is the thread's, and the program may use OpenSSL too
    if (!(self->tls = sk_tls_open(config, problem))) return false;
    sk_ssl.SSL_CTX_set_cert_verify_callback(self->tls->context, on_verify, self);
    BIO_METHOD *method = self->tls->transport = sk_ssl.BIO_meth_new(BIO_TYPE_SOURCE_SINK, "skein");
    self->ssl = method ? sk_ssl.SSL_new(self->tls->context) : NULL;
    BIO *bio = self->ssl ? sk_ssl.BIO_new(method) : NULL;
    if (!bio) return sk_tls_fail(problem, "out of memory");
    sk_ssl.BIO_meth_set_read(method, on_read);
    sk_ssl.BIO_meth_set_write(method, on_write);
    sk_ssl.BIO_meth_set_ctrl(method, on_control);
    sk_ssl.BIO_set_data(bio, self);
    sk_ssl.SSL_set_bio(self->ssl, bio, bio);
    sk_ssl.SSL_set_verify(self->ssl, SSL_VERIFY_PEER, NULL);
    sk_ssl.SSL_set_connect_state(self->ssl);
    bool is_name = !strchr(self->host, ':') && self->host[strspn(self->host, "0123456789.")];
    return !is_name || sk_ssl.SSL_set_tlsext_host_name(self->ssl, self->host) || sk_tls_fail(problem, "out of memory");
}

void sk_tls_blocking_close(sk_tls_blocking *self)
{
    if (self->ssl) sk_ssl.SSL_free(self->ssl);
    sk_tls_close(self->tls);
    *self = (sk_tls_blocking){0};
}

static size_t moved(sk_tls_blocking *self, int result)
{
    if (result > 0) return (size_t)result;
    const char *reason = sk_ssl.ERR_peek_error() ? sk_openssl_reason() : NULL;
    if (!self->failure) self->failure = reason;
    return 0;
}

size_t sk_tls_blocking_receive(sk_tls_blocking *self, char *into, size_t room)
{
    return moved(self, sk_ssl.SSL_read(self->ssl, into, room > INT_MAX ? INT_MAX : (int)room));
}

size_t sk_tls_blocking_send(sk_tls_blocking *self, const char *bytes, size_t size)
{
    return moved(self, sk_ssl.SSL_write(self->ssl, bytes, size > INT_MAX ? INT_MAX : (int)size));
}
