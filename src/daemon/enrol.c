#include "daemon/enrol.h"

#include "daemon/security_config.h"
#include "resp/errors.h"
#include "tls/pki.h"

static int fail(sk_enrolment *enrolment, int error, const char *why)
{
    snprintf(enrolment->problem.text, sizeof enrolment->problem.text, "%s", why);
    return error;
}

int sk_enrolment_init(sk_enrolment *enrolment, const sk_settings *settings)
{
    *enrolment = (sk_enrolment){.settings = settings};
    if (!sk_settings_tls_dir(settings, enrolment->dir)) return 0;
    const char *dot = strchr(settings->token, '.');
    if (!dot || strlen(dot + 1) != SK_TLS_FINGERPRINT_MAX - 1)
        return fail(enrolment, SK_EINVAL,
                    "the token is incomplete, or is from a cluster without TLS while this node has TLS");
    char certificate[SK_TLS_PATH_MAX + 16], key[SK_TLS_PATH_MAX + 16];
    snprintf(certificate, sizeof certificate, "%s/" SK_TLS_NODE_CERT, enrolment->dir);
    snprintf(key, sizeof key, "%s/" SK_TLS_NODE_KEY, enrolment->dir);
    enrolment->has_certificate = sk_pki_has(enrolment->dir, SK_TLS_NODE_CERT);
    sk_tls_config config = {.pin = dot + 1, .certificate = enrolment->has_certificate ? certificate : NULL, .key = key};
    enrolment->tls = sk_tls_open(&config, &enrolment->problem);
    return enrolment->tls ? 0 : SK_EINVAL;
}

void sk_enrolment_deinit(sk_enrolment *enrolment)
{
    sk_tls_close(enrolment->tls);
}

int sk_enrolment_check(sk_enrolment *enrolment, sk_remote *member, sk_ns deadline)
{
    const sk_resp_value *reply;
    sk_slice argv[] = {sk_slice_text("NODE"), sk_slice_text("AUTHORITY")};
    if (sk_remote_call(member, 2, argv, deadline, &reply)) return fail(enrolment, SK_EBUSY, member->problem);
    if (reply->type == SK_RESP_FAILURE) {
        sk_log_escape(enrolment->problem.text, sizeof enrolment->problem.text, reply->text);
        return SK_EINVAL;
    }
    bool has_tls = reply->count == 2;
    if (has_tls && !enrolment->tls)
        return fail(enrolment, SK_EINVAL, "the cluster has TLS, and the token lacks the part after the dot");
    if (!has_tls || enrolment->has_certificate || reply->items[1].integer) return 0;
    return fail(enrolment, SK_EINVAL,
                "that node cannot issue certificates: join through one that has tls/" SK_TLS_AUTHORITY_KEY
                ", as voters with data do. If none has, see \"A lost ca.key\" in docs/manual/certificates.md");
}

// Where clients may look for this node.
static void list_hosts(const sk_settings *settings, const char *peer_address, sk_buffer *out)
{
    sk_address address;
    if (sk_address_parse(settings->advertise, &address)) sk_buffer_printf(out, "%s,", address.host);
    if (sk_address_parse(peer_address, &address)) sk_buffer_printf(out, "%s,", address.host);
    if (!sk_address_is_any(settings->bind)) sk_buffer_append_text(out, settings->bind);
}

int sk_enrolment_prepare(sk_enrolment *enrolment, const sk_remote *member, const char *address)
{
    if (!enrolment->tls || enrolment->has_certificate) return 0;
    sk_buffer hosts = {0};
    list_hosts(enrolment->settings, address, &hosts);
    sk_buffer_append_byte(&hosts, 0);
    bool ok = sk_pki_can_save(enrolment->dir, &enrolment->problem) &&
              sk_pki_check_hosts((const char *)hosts.data, &enrolment->problem) &&
              sk_tls_other_permits(member->stream.tls, (const char *)hosts.data, &enrolment->problem);
    sk_buffer_deinit(&hosts);
    return ok ? 0 : SK_EINVAL;
}

static int save(sk_enrolment *enrolment, const sk_resp_value *reply, sk_pki_bundle *bundle)
{
    if (reply->count != 2) {
        const char *text = sk_log_escape(enrolment->problem.text, sizeof enrolment->problem.text, reply->text);
        return sk_refusal_kind_of(text, strlen(text)) == SK_REFUSAL_LATER ? SK_EBUSY : SK_EINVAL;
    }
    sk_buffer_append_slice(&bundle->certificate, reply->items[0].text);
    sk_buffer_append_slice(&bundle->authorities, reply->items[1].text);
    return sk_pki_save(enrolment->dir, true, bundle, &enrolment->problem) ? 0 : SK_EINVAL;
}

int sk_enrolment_finish(sk_enrolment *enrolment, sk_remote *member, sk_ns deadline, const char *nonce, uint32_t node,
                        const char *address)
{
    sk_certificate own;
    size_t count = 1;
    if (!enrolment->tls) return 0;
    if (sk_pki_describe(enrolment->dir, SK_TLS_NODE_CERT, &own, &count, &enrolment->problem) && own.node == node)
        return 0;
    const char *token = enrolment->settings->token;
    sk_pki_bundle bundle = {0};
    sk_buffer hosts = {0};
    list_hosts(enrolment->settings, address, &hosts);
    int error = SK_EINVAL;
    if (sk_pki_make_key(&bundle, &enrolment->problem)) {
        const sk_resp_value *reply;
        sk_slice argv[] = {sk_slice_text("NODE"),
                           sk_slice_text("CERTIFY"),
                           sk_slice_make(token, strcspn(token, ".")),
                           sk_slice_text(nonce),
                           sk_buffer_slice(&bundle.public_key),
                           sk_buffer_slice(&hosts)};
        if (sk_remote_call(member, 6, argv, deadline, &reply)) error = fail(enrolment, SK_EBUSY, member->problem);
        else error = save(enrolment, reply, &bundle);
    }
    sk_buffer_deinit(&hosts);
    sk_pki_bundle_deinit(&bundle);
    return error;
}
