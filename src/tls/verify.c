#include "tls/verify.h"

#include <string.h>

enum { DEPTH_MAX = 4, SECURITY_LEVEL = 2 }; // 112 bits: no SHA-1, no RSA below 2048 bits

static int allow_too_new(int ok, X509_STORE_CTX *context)
{
    int error = sk_ssl.X509_STORE_CTX_get_error(context);
    return ok || error == X509_V_ERR_CERT_NOT_YET_VALID || error == X509_V_ERR_CRL_NOT_YET_VALID;
}

static X509_STORE *pinned_store(const char *pin, const sk_x509_list *others)
{
    X509_STORE *store = sk_ssl.X509_STORE_new();
    X509 *one;
    for (int i = 0; store && *pin && (one = sk_x509_at(others, i)); i++) {
        sk_certificate facts = sk_x509_describe(one);
        if (!strcmp(facts.fingerprint, pin)) sk_ssl.X509_STORE_add_cert(store, one);
    }
    return store;
}

bool sk_verify_has_alternative_names(const X509 *leaf)
{
    return sk_ssl.X509_get_ext_by_NID(leaf, NID_subject_alt_name, -1) >= 0;
}

static bool set_rules(X509_STORE_CTX *context, const sk_trust_rules *rules, const X509 *leaf)
{
    bool by_subject = rules->common_name && !sk_verify_has_alternative_names(leaf); // even an address is text there
    X509_VERIFY_PARAM *parameters = sk_ssl.X509_STORE_CTX_get0_param(context);
    sk_ssl.X509_VERIFY_PARAM_set_depth(parameters, DEPTH_MAX);
    sk_ssl.X509_VERIFY_PARAM_set_auth_level(parameters, SECURITY_LEVEL);
    sk_ssl.X509_VERIFY_PARAM_set_hostflags(parameters, by_subject ? 0 : X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
    if (rules->revokes) sk_ssl.X509_VERIFY_PARAM_set_flags(parameters, X509_V_FLAG_CRL_CHECK);
    if (rules->time) {
        sk_ssl.X509_VERIFY_PARAM_set_time(parameters, (time_t)rules->time);
        if (!rules->must_have_begun) sk_ssl.X509_STORE_CTX_set_verify_cb(context, allow_too_new);
    }
    // A fresh card has the date of its image, which may be before the site was made. The token vouches for the present.
    if (rules->pin) sk_ssl.X509_STORE_CTX_set_verify_cb(context, allow_too_new);
    if (rules->host && (by_subject || !sk_ssl.X509_VERIFY_PARAM_set1_ip_asc(parameters, rules->host)) &&
        !(*rules->host && sk_ssl.X509_VERIFY_PARAM_set1_host(parameters, rules->host, 0)))
        return false;
    return sk_ssl.X509_STORE_CTX_set_purpose(context,
                                             rules->server ? X509_PURPOSE_SSL_SERVER : X509_PURPOSE_SSL_CLIENT);
}

// A node both dials and accepts, and its certificate has to say so.
static bool is_node(X509 *leaf)
{
    const uint32_t both = XKU_SSL_SERVER | XKU_SSL_CLIENT;
    return (sk_ssl.X509_get_extension_flags(leaf) & (EXFLAG_XKUSAGE | EXFLAG_CA)) == EXFLAG_XKUSAGE &&
           (sk_ssl.X509_get_extended_key_usage(leaf) & both) == both && sk_x509_describe(leaf).node;
}

int sk_verify_chain(const sk_trust_rules *rules, X509 *leaf, sk_x509_list *others, sk_x509_list **path)
{
    X509_STORE *store = rules->pin ? pinned_store(rules->pin, others) : rules->authorities;
    X509_STORE_CTX *context = sk_ssl.X509_STORE_CTX_new();
    int result = X509_V_ERR_UNSPECIFIED;
    if (store && context && sk_ssl.X509_STORE_CTX_init(context, store, leaf, others) &&
        set_rules(context, rules, leaf)) {
        if (sk_ssl.X509_verify_cert(context) == 1) result = X509_V_OK;
        else if (sk_ssl.X509_STORE_CTX_get_error(context)) result = sk_ssl.X509_STORE_CTX_get_error(context);
    }
    if (!result && rules->node && !is_node(leaf)) result = X509_V_ERR_CERT_REJECTED;
    if (!result && path && !(*path = sk_ssl.X509_STORE_CTX_get1_chain(context))) result = X509_V_ERR_OUT_OF_MEM;
    sk_ssl.X509_STORE_CTX_free(context);
    if (rules->pin) sk_ssl.X509_STORE_free(store);
    sk_ssl.ERR_clear_error();
    return result;
}

const char *sk_verify_text(int error)
{
    switch (error) {
    case X509_V_ERR_CERT_REJECTED: return "certificate is not a node's";
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH: return "certificate is for another host";
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY: return "certificate is from an unknown authority";
    case X509_V_ERR_UNABLE_TO_GET_CRL: return "the listener has no revocation list of the certificate's issuer";
    case X509_V_ERR_CRL_HAS_EXPIRED: return "the listener's revocation list has expired";
    default: return sk_ssl.X509_verify_cert_error_string(error);
    }
}
