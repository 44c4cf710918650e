#include "tls/chain.h"

#include "tls/x509.h"

enum { CHAIN_LENGTH_MAX = 10 };

// NULL: there is none, or only a root.
static X509 *intermediate_above(X509 *certificate, const sk_x509_list *authorities)
{
    if (sk_x509_has_signed(certificate, certificate)) return NULL;
    X509 *one;
    for (int i = 0; (one = sk_x509_at(authorities, i)); i++)
        if (sk_x509_has_signed(one, certificate) && !sk_x509_has_signed(one, one)) break;
    return one;
}

static bool append_chain(X509 *certificate, const sk_x509_list *authorities, sk_buffer *out)
{
    BIO *bio = sk_ssl.BIO_new(sk_ssl.BIO_s_mem());
    bool written = bio != NULL;
    for (int i = 0; written && certificate && i < CHAIN_LENGTH_MAX; i++) {
        written = sk_ssl.PEM_write_bio_X509(bio, certificate);
        certificate = intermediate_above(certificate, authorities);
    }
    char *text = NULL;
    long size = written ? sk_ssl.BIO_get_mem_data(bio, &text) : 0;
    if (size > 0) sk_buffer_append(out, text, (size_t)size);
    sk_ssl.BIO_free(bio);
    return size > 0;
}

bool sk_tls_complete_chain(const char *certificate, const char *authorities, sk_buffer *out, sk_tls_problem *problem)
{
    sk_x509_list *own = sk_x509_read(certificate, problem), *others = own ? sk_x509_read(authorities, problem) : NULL;
    bool ok = others != NULL;
    if (ok && !sk_x509_at(own, 1) && intermediate_above(sk_x509_at(own, 0), others))
        ok = append_chain(sk_x509_at(own, 0), others, out) || sk_tls_fail(problem, "out of memory");
    if (others) sk_ssl.ERR_clear_error();
    sk_x509_list_free(own);
    sk_x509_list_free(others);
    return ok;
}
