#include "tls/x509.h"

#include <errno.h>
#include <stdarg.h>
#include <string.h>
#include <sys/stat.h>

bool sk_tls_fail(sk_tls_problem *problem, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(problem->text, sizeof problem->text, format, arguments);
    va_end(arguments);
    if (sk_ssl.ERR_clear_error) sk_ssl.ERR_clear_error();
    return false;
}

bool sk_x509_ready(sk_tls_problem *problem)
{
    return sk_openssl_load() ||
           sk_tls_fail(problem, "TLS needs OpenSSL 3 (libssl.so.3; on Debian: apt install libssl3)");
}

X509 *sk_x509_at(const sk_x509_list *list, int index)
{
    const OPENSSL_STACK *stack = (const OPENSSL_STACK *)list;
    return index < sk_ssl.OPENSSL_sk_num(stack) ? sk_ssl.OPENSSL_sk_value(stack, index) : NULL;
}

void sk_x509_list_free(sk_x509_list *list)
{
    if (!list) return;
    for (int i = 0; sk_x509_at(list, i); i++) sk_ssl.X509_free(sk_x509_at(list, i));
    sk_ssl.OPENSSL_sk_free((OPENSSL_STACK *)list);
}

// ---- Files ----

static FILE *open_file(const char *path, sk_tls_problem *problem)
{
    if (!sk_x509_ready(problem)) return NULL;
    FILE *file = fopen(path, "re");
    if (!file) sk_tls_fail(problem, "cannot read %s: %s", path, strerror(errno));
    return file;
}

sk_x509_list *sk_x509_read(const char *path, sk_tls_problem *problem)
{
    FILE *file = open_file(path, problem);
    if (!file) return NULL;
    sk_x509_list *list = (sk_x509_list *)sk_ssl.OPENSSL_sk_new_null();
    X509 *one = NULL;
    while (list && (one = sk_ssl.PEM_read_X509(file, NULL, NULL, "")) &&
           sk_ssl.OPENSSL_sk_push((OPENSSL_STACK *)list, one))
        continue;
    sk_ssl.X509_free(one);
    fclose(file);
    bool whole = ERR_GET_REASON(sk_ssl.ERR_peek_error()) == PEM_R_NO_START_LINE;
    sk_ssl.ERR_clear_error();
    if (whole && sk_x509_at(list, 0)) return list;
    sk_x509_list_free(list);
    sk_tls_fail(problem, "%s is not a complete PEM file of certificates", path);
    return NULL;
}

static EVP_PKEY *read_key(const char *path, mode_t forbidden, sk_tls_problem *problem)
{
    FILE *file = open_file(path, problem);
    if (!file) return NULL;
    setbuf(file, NULL); // leaves no copy in freed memory
    struct stat status;
    EVP_PKEY *key = NULL;
    if (fstat(fileno(file), &status) || (status.st_mode & forbidden))
        sk_tls_fail(problem, "%s is open to all users (chmod 600 it)", path);
    else if (!(key = sk_ssl.PEM_read_PrivateKey(file, NULL, NULL, "")))
        sk_tls_fail(problem, "%s is not a PEM private key without a passphrase", path);
    fclose(file);
    return key;
}

EVP_PKEY *sk_x509_read_key(const char *path, sk_tls_problem *problem)
{
    return read_key(path, S_IRWXO, problem);
}

EVP_PKEY *sk_x509_read_any_key(const char *path, sk_tls_problem *problem)
{
    return read_key(path, 0, problem);
}

bool sk_x509_read_revoked(const char *path, X509_STORE *store, sk_tls_problem *problem)
{
    FILE *file = open_file(path, problem);
    if (!file) return false;
    bool added = false;
    for (X509_CRL *list; (list = sk_ssl.PEM_read_X509_CRL(file, NULL, NULL, ""));) {
        added = sk_ssl.X509_STORE_add_crl(store, list);
        sk_ssl.X509_CRL_free(list);
        if (!added) break;
    }
    fclose(file);
    bool whole = ERR_GET_REASON(sk_ssl.ERR_peek_error()) == PEM_R_NO_START_LINE;
    sk_ssl.ERR_clear_error();
    return (added && whole) || sk_tls_fail(problem, "%s is not a complete PEM file of revocation lists", path);
}

// ---- Contents ----

// Leaves `out` empty unless the string is printable ASCII and fits.
static void copy_text(const ASN1_STRING *string, char out[SK_TLS_NAME_MAX])
{
    *out = 0;
    if (string->length <= 0 || string->length >= SK_TLS_NAME_MAX) return;
    for (int i = 0; i < string->length; i++) {
        if (string->data[i] < ' ' || string->data[i] > '~') return;
    }
    memcpy(out, string->data, (size_t)string->length);
    out[string->length] = 0;
}

// The number behind the prefix. 0 unless exactly one of the names is a URI that begins so.
static uint64_t number_in(const OPENSSL_STACK *names, const char *prefix, size_t digits_max)
{
    uint64_t found = 0, count = 0;
    for (int i = 0; i < sk_ssl.OPENSSL_sk_num(names); i++) {
        const GENERAL_NAME *name = sk_ssl.OPENSSL_sk_value(names, i);
        char uri[SK_TLS_NAME_MAX] = "";
        if (name->type == GEN_URI) copy_text(name->d.uniformResourceIdentifier, uri);
        if (strncmp(uri, prefix, strlen(prefix)) != 0) continue;
        const char *number = uri + strlen(prefix);
        size_t digits = strspn(number, "0123456789");
        if (*number != '0' && digits <= digits_max && !number[digits]) found = (uint64_t)atoll(number);
        count++;
    }
    return count == 1 ? found : 0;
}

static void copy_common_name(const X509_NAME *name, char out[SK_TLS_NAME_MAX])
{
    int at = sk_ssl.X509_NAME_get_index_by_NID(name, NID_commonName, -1);
    if (at >= 0 && sk_ssl.X509_NAME_get_index_by_NID(name, NID_commonName, at) < 0)
        copy_text(sk_ssl.X509_NAME_ENTRY_get_data(sk_ssl.X509_NAME_get_entry(name, at)), out);
}

// For a certificate that does not say it. Skein's own begin a day before they are issued. If one of those names a user,
// who alone has no space in the name, a release without generations has issued it, so it is of the first.
static uint64_t estimate_issue_ms(const X509 *certificate, const char *name, int64_t not_before)
{
    char issuer[SK_TLS_NAME_MAX] = "";
    copy_common_name(sk_ssl.X509_get_issuer_name(certificate), issuer);
    bool is_own = !strncmp(issuer, SK_TLS_AUTHORITY_NAME, strlen(SK_TLS_AUTHORITY_NAME));
    if (is_own && !strchr(name, ' ')) return 1;
    if (is_own) not_before += SK_TLS_DAY_S;
    return not_before > 0 ? (uint64_t)not_before * 1000 : 0;
}

// Not by way of time_t, which may end in 2038.
static int64_t seconds_of(const ASN1_TIME *when)
{
    const struct tm epoch = {.tm_year = 70, .tm_mday = 1};
    struct tm parts;
    int days, seconds;
    if (!sk_ssl.ASN1_TIME_to_tm(when, &parts) || !sk_ssl.OPENSSL_gmtime_diff(&days, &seconds, &epoch, &parts)) return 0;
    return (int64_t)days * SK_TLS_DAY_S + seconds;
}

sk_certificate sk_x509_describe(X509 *certificate)
{
    OPENSSL_STACK *names = sk_ssl.X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    sk_certificate out = {.node = (uint32_t)number_in(names, SK_TLS_NODE_URI, 9),
                          .issued_ms = number_in(names, SK_TLS_ISSUED_URI, 18),
                          .machine = number_in(names, SK_TLS_MACHINE_URI, 18),
                          .not_before = seconds_of(sk_ssl.X509_get0_notBefore(certificate)),
                          .not_after = seconds_of(sk_ssl.X509_get0_notAfter(certificate))};
    sk_ssl.GENERAL_NAMES_free((GENERAL_NAMES *)names);
    copy_common_name(sk_ssl.X509_get_subject_name(certificate), out.name);
    if (!out.issued_ms) out.issued_ms = estimate_issue_ms(certificate, out.name, out.not_before);
    uint8_t digest[EVP_MAX_MD_SIZE];
    if (sk_ssl.X509_digest(certificate, sk_ssl.EVP_sha256(), digest, NULL)) {
        for (size_t i = 0; i < SK_TLS_FINGERPRINT_MAX / 2; i++) snprintf(out.fingerprint + 2 * i, 3, "%02x", digest[i]);
    }
    sk_ssl.ERR_clear_error();
    return out;
}

bool sk_x509_has_signed(X509 *issuer, X509 *certificate)
{
    EVP_PKEY *key = sk_ssl.X509_get0_pubkey(issuer);
    bool has = key && sk_ssl.X509_verify(certificate, key) == 1;
    sk_ssl.ERR_clear_error();
    return has;
}
