#include "tls/context.h"

#include <stdlib.h>
#include "tls/verify.h"

enum { CHAIN_SIZE_MAX = 16 * 1024 };

// No finite-field groups: a client could choose one that takes this side a tenth of a second. With TLS 1.2 this list also
// says which curves a client's certificate may have.
#define GROUPS "X25519:P-256:P-384:P-521"

// FNV-1a: libskein has this file, but not base/hash.c.
static uint64_t hash_text(uint64_t hash, const char *text)
{
    for (; text && *text; text++) hash = (hash ^ (uint8_t)*text) * 0x100000001b3;
    return hash;
}

static bool choose_ciphers(SSL_CTX *context, const sk_tls_config *config, sk_tls_problem *problem)
{
    if (config->ciphersuites && !sk_ssl.SSL_CTX_set_ciphersuites(context, config->ciphersuites))
        return sk_tls_fail(problem, "ciphersuites=%.300s names no suite of TLS 1.3", config->ciphersuites);
    if (!config->ciphers) return true;
    char list[SK_TLS_CIPHERS_MAX + 16];
    snprintf(list, sizeof list, "%s:!aNULL:!eNULL", config->ciphers);
    if (!sk_ssl.SSL_CTX_set_cipher_list(context, list))
        return sk_tls_fail(problem, "ciphers=%.300s names no cipher of TLS 1.2", config->ciphers);
    sk_ssl.SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE);
    sk_ssl.SSL_CTX_set_dh_auto(context, 1);
    return true;
}

static bool make_context(sk_tls *tls, const sk_tls_config *config, sk_tls_problem *problem)
{
    SSL_CTX *context = tls->context = sk_ssl.SSL_CTX_new(sk_ssl.TLS_method());
    bool ok =
        context && sk_ssl.SSL_CTX_set_min_proto_version(context, config->allow_1_2 ? TLS1_2_VERSION : TLS1_3_VERSION) &&
        sk_ssl.SSL_CTX_set_ciphersuites(context,
                                        "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_256_GCM_SHA384") &&
        sk_ssl.SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20") &&
        sk_ssl.SSL_CTX_set_num_tickets(context, 0) &&
        // The post-quantum group came with OpenSSL 3.5.
        (sk_ssl.SSL_CTX_set1_groups_list(context, "X25519MLKEM768:" GROUPS) ||
         sk_ssl.SSL_CTX_set1_groups_list(context, GROUPS));
    if (!ok) return sk_tls_fail(problem, "cannot set up TLS: %s", sk_openssl_reason());
    sk_ssl.ERR_clear_error();
    sk_ssl.SSL_CTX_set_security_level(context, 2);
    sk_ssl.SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION);
    sk_ssl.SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    sk_ssl.SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    sk_ssl.SSL_CTX_set_max_cert_list(context, CHAIN_SIZE_MAX);
    tls->ciphers = hash_text(hash_text(1, config->ciphers), config->ciphersuites);
    return choose_ciphers(context, config, problem);
}

static bool load_authorities(sk_tls *tls, const char *path, sk_tls_problem *problem)
{
    sk_x509_list *list = path ? sk_x509_read(path, problem) : NULL;
    if (path && !list) return false;
    tls->authorities = sk_ssl.X509_STORE_new();
    bool ok = tls->authorities && (path || sk_ssl.X509_STORE_set_default_paths(tls->authorities));
    for (int i = 0; ok && sk_x509_at(list, i); i++) {
        ok = sk_ssl.X509_STORE_add_cert(tls->authorities, sk_x509_at(list, i));
        sk_certificate facts = sk_x509_describe(sk_x509_at(list, i));
        tls->trusted += hash_text(1, facts.fingerprint);
    }
    sk_x509_list_free(list);
    return ok || sk_tls_fail(problem, "cannot load the authorities: %s", sk_openssl_reason());
}

// Checks a node's certificate as its peers will. Extends *chain up to the root, which a joining node needs to see.
static bool check_own(sk_tls *tls, const sk_tls_config *config, sk_x509_list **chain, sk_tls_problem *problem)
{
    tls->own = sk_x509_describe(sk_x509_at(*chain, 0));
    // A certificate from the future does not replace a good one.
    int64_t now = time(NULL), first = tls->own.not_before;
    if (tls->time_min && first > tls->time_min && first > now)
        return sk_tls_fail(problem, "%s: %s", config->certificate, sk_verify_text(X509_V_ERR_CERT_NOT_YET_VALID));
    sk_trust_rules rules = {.authorities = tls->authorities, .server = true, .node = true};
    rules.time = config->may_have_ended || now < first ? first : now;
    sk_x509_list *path = NULL;
    int error = sk_verify_chain(&rules, sk_x509_at(*chain, 0), *chain, &path);
    if (error) return sk_tls_fail(problem, "%s: %s", config->certificate, sk_verify_text(error));
    sk_x509_list_free(*chain);
    *chain = path;
    tls->authority = sk_x509_describe(sk_x509_at(path, sk_ssl.OPENSSL_sk_num((OPENSSL_STACK *)path) - 1));
    if (tls->own.node == config->node) return true;
    return sk_tls_fail(problem, "%s is for node %u, and this is node %u", config->certificate, tls->own.node,
                       config->node);
}

static bool load_own(sk_tls *tls, const sk_tls_config *config, sk_tls_problem *problem)
{
    sk_x509_list *chain = sk_x509_read(config->certificate, problem);
    EVP_PKEY *key = !chain                 ? NULL
                    : config->any_key_mode ? sk_x509_read_any_key(config->key, problem)
                                           : sk_x509_read_key(config->key, problem);
    bool ok = key && (!config->node || check_own(tls, config, &chain, problem));
    if (ok) {
        X509 *leaf = sk_ssl.OPENSSL_sk_shift((OPENSSL_STACK *)chain);
        if (!sk_ssl.X509_check_private_key(leaf, key))
            ok = sk_tls_fail(problem, "%s does not belong to the certificate", config->key);
        else if (!sk_ssl.SSL_CTX_use_cert_and_key(tls->context, leaf, key, chain, 1))
            ok = sk_tls_fail(problem, "%s: %s", config->certificate, sk_openssl_reason());
        sk_ssl.X509_free(leaf);
    }
    sk_ssl.EVP_PKEY_free(key);
    sk_x509_list_free(chain);
    return ok;
}

static void unload(sk_tls *tls)
{
    sk_ssl.SSL_CTX_free(tls->context); // sessions hold their own reference
    sk_ssl.X509_STORE_free(tls->authorities);
}

static void take_over(sk_tls *tls, sk_tls next)
{
    unload(tls);
    next.transport = tls->transport;
    next.loads = tls->loads + 1;
    *tls = next;
}

bool sk_tls_reload(sk_tls *tls, const sk_tls_config *config, sk_tls_problem *problem)
{
    sk_tls next = {.pin = config->pin,
                   .alpn = config->alpn,
                   .common_name = config->common_name,
                   .revokes = config->revoked != NULL,
                   .record_size = config->record_size,
                   .site_ahead_s = config->site_ahead_s,
                   .time_min = tls->time_min};
    bool ok = make_context(&next, config, problem) &&
              (config->pin || load_authorities(&next, config->authorities, problem)) &&
              (!config->revoked || sk_x509_read_revoked(config->revoked, next.authorities, problem)) &&
              (!config->certificate || load_own(&next, config, problem));
    next.time_min = next.own.not_before > SK_TLS_CLOCK_MIN ? next.own.not_before : SK_TLS_CLOCK_MIN;
    if (ok) take_over(tls, next);
    else unload(&next);
    return ok;
}

void sk_tls_replace(sk_tls *tls, sk_tls *fresh)
{
    take_over(tls, *fresh);
    free(fresh);
}

sk_tls *sk_tls_open(const sk_tls_config *config, sk_tls_problem *problem)
{
    if (!sk_x509_ready(problem)) return NULL;
    sk_tls *tls = calloc(1, sizeof *tls); // not sk_alloc, which exits: libskein uses this file
    if (tls ? sk_tls_reload(tls, config, problem) : sk_tls_fail(problem, "out of memory")) return tls;
    free(tls);
    return NULL;
}

void sk_tls_close(sk_tls *tls)
{
    if (!tls) return;
    unload(tls);
    sk_ssl.BIO_meth_free(tls->transport);
    free(tls);
}
