#include "connectors/uplink/options.h"

#include <errno.h>
#include <unistd.h>

#include "base/text.h"
#include "connectors/common/destination.h"

#define WRONG SK_RECEIVER_WRONG

enum { SITE_SIZE_MAX = 64 };

extern const sk_receiver_kind sk_to_mqtt, sk_to_nats, sk_to_kafka, sk_to_prometheus, sk_to_influx, sk_to_redis;

static const sk_receiver_kind *const kinds[] = {&sk_to_mqtt,       &sk_to_nats,   &sk_to_kafka,
                                                &sk_to_prometheus, &sk_to_influx, &sk_to_redis};

// ---- The address ----

// SCHEME, or with TLS SCHEME+tls; also mqtts and rediss, which are in common use.
static bool parse_scheme(sk_receiver *receiver, sk_slice scheme)
{
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        size_t size = strlen(kinds[i]->scheme);
        if (scheme.size < size || !sk_slice_equal_nocase(sk_slice_make(scheme.data, size), kinds[i]->scheme)) continue;
        sk_slice rest = sk_slice_make(scheme.data + size, scheme.size - size);
        bool has_s = kinds[i] == &sk_to_mqtt || kinds[i] == &sk_to_redis;
        receiver->tls = sk_slice_equal_nocase(rest, "+tls") || (has_s && sk_slice_equal_nocase(rest, "s"));
        if (!rest.size || receiver->tls) receiver->kind = kinds[i];
    }
    return receiver->kind;
}

static bool parse_host(sk_receiver *receiver, sk_slice text, sk_buffer *list)
{
    const char *address = sk_receiver_keep(receiver, text);
    sk_endpoint endpoint;
    if (!text.size || address[0] == ':' || strpbrk(address, " ,#\\") ||
        sk_endpoint_parse(address, receiver->tls ? receiver->kind->tls_port : receiver->kind->port, &endpoint))
        return WRONG(receiver, "'%s' is no host, or host and port", address);
    if (!list->size) receiver->endpoint = endpoint;
    bool six = strchr(endpoint.host, ':');
    sk_buffer_printf(list, "%s%s%s%s:%s", list->size ? "," : "", six ? "[" : "", endpoint.host, six ? "]" : "",
                     endpoint.port);
    return true;
}

static bool parse_url(sk_receiver *receiver, const char *text)
{
    sk_url url = sk_url_split(text, "/?");
    if (!parse_scheme(receiver, url.scheme))
        return WRONG(receiver, "--to begins with mqtt://, nats://, kafka://, prometheus://, influx:// or redis://; "
                               "for TLS, mqtt+tls:// and so on");
    if (url.has_user) return WRONG(receiver, "a user and password belong in the file of --credentials");
    size_t count = 0;
    sk_slice rest = url.host, one;
    sk_buffer list = {0};
    bool several = rest.size && receiver->kind->many_hosts, good = several || parse_host(receiver, rest, &list);
    while (several && good && sk_text_next(&rest, ',', &one)) {
        good = ++count <= SK_RECEIVER_HOSTS_MAX ? parse_host(receiver, one, &list)
                                                : WRONG(receiver, "--to has at most %d hosts", SK_RECEIVER_HOSTS_MAX);
    }
    receiver->address = sk_receiver_keep(receiver, sk_buffer_slice(&list));
    receiver->path = url.rest + (*url.rest == '/');
    sk_buffer_deinit(&list);
    return good;
}

// ---- The file of --credentials ----

// A header or a setting of Kafka, of which there may be many.
static bool take_extra(sk_login_file *file, bool is_header)
{
    sk_receiver *receiver = file->context;
    if (!sk_text_is_among(sk_slice_text(is_header ? "header" : "kafka.*"), file->names) ||
        receiver->extra_count == SK_RECEIVER_EXTRAS_MAX)
        return sk_login_file_refuse_name(file);
    sk_slice name = file->name, value = sk_slice_text(file->value), field;
    sk_text_take(&name, "kafka.");
    receiver->extras[receiver->extra_count++] = (sk_receiver_extra){sk_receiver_keep(receiver, name), file->value};
    if (!is_header) return true;
    if (!strchr(file->value, ':') || !sk_text_next(&value, ':', &field) || !field.size ||
        memchr(field.data, ' ', field.size) || strchr(file->value, '\r'))
        return sk_login_file_refuse(file, "%s, line %zu: a header is written header=NAME: VALUE", file->path,
                                    file->number);
    sk_connector_hide(file->connector, sk_text_trim(value));
    return true;
}

static bool take_line(sk_login_file *file)
{
    sk_receiver *receiver = file->context;
    bool is_header = sk_slice_equal_nocase(file->name, "header");
    if (is_header || sk_text_begins(file->name, sk_slice_text("kafka."))) return take_extra(file, is_header);
#define X(field) {#field, &receiver->field, sk_text_is_among(sk_slice_text(#field), "cacert cert key creds")},
    const sk_login_place places[] = {SK_RECEIVER_SECRETS(X)};
#undef X
    const sk_login_place *place = sk_login_file_store(file, places, sizeof places / sizeof *places);
    if (!place) return false;
    // The libraries would find a missing file at each connection, and some do not say what is wrong.
    return !place->is_file || !access(*place->value, R_OK) ||
           sk_login_file_refuse(file, "%s, line %zu: the file of %s: %s", file->path, file->number, place->name,
                                strerror(errno));
}

static bool read_credentials(sk_receiver *receiver, sk_connector *connector, const char *path)
{
    sk_login_file file = {.connector = connector,
                          .texts = &receiver->texts,
                          .path = path,
                          .names = receiver->kind->secrets,
                          .context = receiver};
    if (!sk_login_file_read(&file, take_line)) return WRONG(receiver, "%s", file.why);
    if (!receiver->cert != !receiver->key) return WRONG(receiver, "%s: cert and key go together", path);
    if (!receiver->tls && (receiver->cacert || receiver->cert || receiver->alpn))
        return WRONG(receiver, "%s has %s, so --to must begin with %s+tls://", path,
                     receiver->alpn ? "alpn" : "certificates", receiver->kind->scheme);
    if (receiver->password && !receiver->user && receiver->kind != &sk_to_redis)
        return WRONG(receiver, "%s: password needs user", path);
    return true;
}

bool sk_receiver_parse(sk_receiver *receiver, sk_connector *connector, const char *url, const char *credentials,
                       const char *compression)
{
    if (!parse_url(receiver, url) || (credentials && !read_credentials(receiver, connector, credentials))) return false;
    if (receiver->site &&
        (!sk_text_is_name(sk_slice_text(receiver->site), "-_.") || strlen(receiver->site) > SITE_SIZE_MAX))
        return WRONG(receiver, "--site takes a name of up to %d letters, digits, '-', '_' and '.'", SITE_SIZE_MAX);
    const sk_receiver_kind *kind = receiver->kind;
    if (compression && !sk_text_is_among(sk_slice_text(compression), kind->compressions))
        return WRONG(receiver, "--compression for %s:// is one of:%s", kind->scheme, kind->compressions);
    receiver->compression = compression && strcmp(compression, "none") != 0 ? compression : NULL;
    return true;
}
