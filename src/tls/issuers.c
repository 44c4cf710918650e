#include "tls/issuers.h"

#include <errno.h>
#include <limits.h>

enum { KEYS_SIZE_MAX = 64 * 1024 };

static sk_x509_list *read_list(const char *dir, const char *name, sk_tls_problem *problem)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    return sk_x509_read(path, problem);
}

bool sk_issuers_init(sk_issuers *self, const char *dir, sk_tls_problem *problem)
{
    *self = (sk_issuers){.trusted = read_list(dir, SK_TLS_AUTHORITIES, problem)};
    if (!self->trusted) return false;
    while (self->count < SK_ISSUERS_MAX && sk_x509_at(self->trusted, self->count)) self->count++;
    sk_x509_list *own = read_list(dir, SK_TLS_NODE_CERT, &(sk_tls_problem){0});
    for (; self->shown < self->count - 1; self->shown++) {
        if (own && sk_x509_has_signed(sk_x509_at(self->trusted, self->shown), sk_x509_at(own, 0))) break;
    }
    sk_x509_list_free(own);
    return true;
}

void sk_issuers_deinit(sk_issuers *self)
{
    for (int i = 0; i < self->count; i++) sk_ssl.EVP_PKEY_free(self->keys[i]);
    sk_x509_list_free(self->trusted);
}

// ---- Keys ----

// -1: it is none of theirs.
static int rank_of(const sk_issuers *self, const EVP_PKEY *key)
{
    for (int i = 0; i < self->count; i++) {
        if (sk_ssl.X509_check_private_key(sk_x509_at(self->trusted, i), key)) return i;
        sk_ssl.ERR_clear_error();
    }
    return -1;
}

// Takes the key. Returns the newer of its rank and `newest`.
static int add_key(sk_issuers *self, EVP_PKEY *key, int newest)
{
    int rank = rank_of(self, key);
    if (rank < 0) self->has_stray_key = true;
    if (rank < 0 || self->keys[rank]) sk_ssl.EVP_PKEY_free(key);
    else self->keys[rank] = key;
    return rank >= 0 && (newest < 0 || rank < newest) ? rank : newest;
}

int sk_issuers_add_keys(sk_issuers *self, sk_slice text)
{
    BIO *bio = text.size && text.size <= KEYS_SIZE_MAX ? sk_ssl.BIO_new_mem_buf(text.data, (int)text.size) : NULL;
    int newest = -1;
    for (EVP_PKEY *key; bio && (key = sk_ssl.PEM_read_bio_PrivateKey(bio, NULL, NULL, ""));)
        newest = add_key(self, key, newest);
    sk_ssl.BIO_free(bio);
    sk_ssl.ERR_clear_error();
    return newest;
}

bool sk_issuers_read_keys(sk_issuers *self, const char *dir, sk_tls_problem *problem)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/" SK_TLS_AUTHORITY_KEY, dir);
    EVP_PKEY *first = sk_x509_read_key(path, problem); // which says what is wrong with the file or its rights
    if (!first) return false;
    sk_ssl.EVP_PKEY_free(first);
    FILE *file = fopen(path, "re");
    if (!file) return sk_tls_fail(problem, "cannot read %s: %s", path, strerror(errno));
    (void)setvbuf(file, NULL, _IONBF, 0); // leaves no copy in freed memory
    int newest = -1;
    for (EVP_PKEY *key; (key = sk_ssl.PEM_read_PrivateKey(file, NULL, NULL, ""));) newest = add_key(self, key, newest);
    fclose(file);
    sk_ssl.ERR_clear_error();
    return newest >= 0 || sk_tls_fail(problem, "%s belongs to none of the certificates in " SK_TLS_AUTHORITIES, path);
}

// ---- Who signs ----

static sk_certificate describe(const sk_issuers *self, int rank)
{
    return sk_x509_describe(sk_x509_at(self->trusted, rank));
}

int sk_issuers_for_clients(const sk_issuers *self)
{
    for (int rank = 0; rank < self->count; rank++) {
        if (self->keys[rank]) return rank;
    }
    return -1;
}

int sk_issuers_for_nodes(const sk_issuers *self, int64_t now)
{
    for (int rank = self->shown; rank >= 0; rank--) {
        if (self->keys[rank] && now < describe(self, rank).not_after) return rank;
    }
    return sk_issuers_for_clients(self);
}

// An owner may also trust authorities that Skein has not made, and those are not being replaced.
static bool is_ours(const sk_issuers *self, int rank)
{
    return !strncmp(describe(self, rank).name, SK_TLS_AUTHORITY_NAME, strlen(SK_TLS_AUTHORITY_NAME));
}

bool sk_issuers_strand_clients(const sk_issuers *self, int64_t now)
{
    if (!is_ours(self, self->shown)) return false;
    int next = sk_issuers_for_nodes(self, now);
    int newest_used = next >= 0 && next < self->shown ? next : self->shown;
    for (int older = newest_used + 1; older < self->count; older++) {
        if (is_ours(self, older)) return true;
    }
    return false;
}
