#include "tls/names.h"

#include <arpa/inet.h>

#include "base/text.h"

enum { HOSTS_SIZE_MAX = 4096, HOST_SIZE_MAX = 256, LISTED_MAX = 64 };

static bool is_dns_name(const char *host)
{
    return *host && !host[strspn(host, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_")];
}

// AF_INET, AF_INET6, or 0 for a name.
static int family_of(const char *host)
{
    struct in6_addr address;
    return inet_pton(AF_INET, host, &address) == 1 ? AF_INET : inet_pton(AF_INET6, host, &address) == 1 ? AF_INET6 : 0;
}

// One that is too long comes out as something that is no host.
static bool next_host(sk_slice *list, char out[HOST_SIZE_MAX])
{
    for (sk_slice item; sk_text_next(list, ',', &item);) {
        item = sk_text_trim(item);
        if (!item.size) continue;
        if (item.size >= HOST_SIZE_MAX) item = sk_slice_text("?");
        snprintf(out, HOST_SIZE_MAX, "%.*s", (int)item.size, (const char *)item.data);
        return true;
    }
    return false;
}

bool sk_names_of_node(uint32_t node, const char *hosts, sk_buffer *out, sk_tls_problem *problem)
{
    if (strlen(hosts) >= HOSTS_SIZE_MAX) return sk_tls_fail(problem, "too many hosts");
    sk_buffer_printf(out, "URI:" SK_TLS_NODE_URI "%u,DNS:localhost,IP:127.0.0.1,IP:::1,", node);
    char host[HOST_SIZE_MAX], entry[HOST_SIZE_MAX + 8];
    for (sk_slice list = sk_slice_text(hosts); next_host(&list, host);) {
        if (!family_of(host) && !is_dns_name(host))
            return sk_tls_fail(problem, "a host must be a DNS name or an IP address, without a port");
        snprintf(entry, sizeof entry, ",%s:%s,", family_of(host) ? "IP" : "DNS", host);
        if (!memmem(out->data, out->size, entry, strlen(entry))) sk_buffer_append_text(out, entry + 1);
    }
    out->data[out->size - 1] = 0;
    return true;
}

// ADDRESS or ADDRESS/BITS.
static bool append_network(char *text, sk_buffer *out)
{
    char *slash = strchr(text, '/'), *end = NULL;
    if (slash) *slash = 0;
    int family = family_of(text);
    long most = family == AF_INET ? 32 : 128, bits = slash ? strtol(slash + 1, &end, 10) : most;
    if (!family || bits < 0 || bits > most || (slash && (*end || end == slash + 1))) return false;
    uint8_t address[16] = {0}, mask[16] = {0};
    char address_text[INET6_ADDRSTRLEN], mask_text[INET6_ADDRSTRLEN];
    inet_pton(family, text, address);
    for (long i = 0; i < bits; i++) mask[i / 8] |= (uint8_t)(0x80 >> i % 8);
    for (size_t i = 0; i < sizeof address; i++) address[i] &= mask[i];
    sk_buffer_printf(out, ",permitted;IP:%s/%s", inet_ntop(family, address, address_text, sizeof address_text),
                     inet_ntop(family, mask, mask_text, sizeof mask_text));
    return true;
}

// A kind of name that is not listed at all is not limited. Loopback makes sure that both kinds are.
bool sk_names_limits(const char *domains_and_networks, sk_buffer *out, sk_tls_problem *problem)
{
    sk_buffer_append_text(out, "critical,permitted;DNS:localhost,permitted;IP:127.0.0.0/255.0.0.0,"
                               "permitted;IP:::1/ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff");
    char item[HOST_SIZE_MAX];
    for (sk_slice list = sk_slice_text(domains_and_networks); next_host(&list, item);) {
        const char *domain = item + strspn(item, "*.");
        if (!family_of(item) && is_dns_name(domain)) sk_buffer_printf(out, ",permitted;DNS:%s", domain);
        else if (!append_network(item, out))
            return sk_tls_fail(problem, "names are domains and networks, such as site.example,192.168.1.0/24");
    }
    sk_buffer_append_byte(out, 0);
    return true;
}

bool sk_x509_extend(X509 *certificate, X509 *issuer, int id, const char *value)
{
    if (!value) return true;
    X509V3_CTX context = {0};
    sk_ssl.X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = sk_ssl.X509V3_EXT_nconf_nid(NULL, &context, id, value);
    bool ok = extension && sk_ssl.X509_add_ext(certificate, extension, -1);
    sk_ssl.X509_EXTENSION_free(extension);
    return ok;
}

// OpenSSL judges only certificates, so it gets one that has nothing but this host.
static bool is_within(NAME_CONSTRAINTS *limits, const char *host)
{
    char name[HOST_SIZE_MAX + 8];
    snprintf(name, sizeof name, "%s:%s", family_of(host) ? "IP" : "DNS", host);
    X509 *draft = sk_ssl.X509_new();
    bool within = draft && sk_x509_extend(draft, draft, NID_subject_alt_name, name);
    if (within) (void)sk_ssl.X509_get_extension_flags(draft); // which makes it decode the name
    within = within && sk_ssl.NAME_CONSTRAINTS_check(draft, limits) == X509_V_OK;
    sk_ssl.X509_free(draft);
    return within;
}

bool sk_names_permitted(X509 *authority, const char *hosts, sk_tls_problem *problem)
{
    NAME_CONSTRAINTS *limits = sk_ssl.X509_get_ext_d2i(authority, NID_name_constraints, NULL, NULL);
    char host[HOST_SIZE_MAX];
    bool permitted = true;
    for (sk_slice list = sk_slice_text(hosts); limits && permitted && next_host(&list, host);)
        permitted = is_within(limits, host);
    sk_ssl.NAME_CONSTRAINTS_free(limits);
    sk_ssl.ERR_clear_error();
    return permitted || sk_tls_fail(problem,
                                    "the authority is limited to other names than %s: use one of those, or make "
                                    "another with skein ca replace --names",
                                    host);
}

bool sk_names_would_permit(const sk_buffer *limits, const char *host)
{
    X509 *draft = sk_ssl.X509_new();
    bool permitted = draft && sk_x509_extend(draft, draft, NID_name_constraints, (const char *)limits->data) &&
                     sk_names_permitted(draft, host, &(sk_tls_problem){0});
    sk_ssl.X509_free(draft);
    return permitted;
}

static void list_of_type(X509 *certificate, int type, sk_buffer *out)
{
    OPENSSL_STACK *names = sk_ssl.X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    for (int i = 0, listed = 0; i < sk_ssl.OPENSSL_sk_num(names) && listed < LISTED_MAX; i++) {
        const GENERAL_NAME *name = sk_ssl.OPENSSL_sk_value(names, i);
        if (name->type != type) continue;
        const ASN1_STRING *value = name->d.ia5; // an address is the same type of string
        char host[HOST_SIZE_MAX] = "";
        if (name->type == GEN_DNS) snprintf(host, sizeof host, "%.*s", value->length, (const char *)value->data);
        if (name->type == GEN_IPADD && (value->length == 4 || value->length == 16))
            inet_ntop(value->length == 4 ? AF_INET : AF_INET6, value->data, host, sizeof host);
        if (!family_of(host) && !is_dns_name(host)) continue;
        if (!strcmp(host, "localhost") || !strcmp(host, "127.0.0.1") || !strcmp(host, "::1")) continue;
        sk_buffer_printf(out, "%s,", host);
        listed++;
    }
    sk_ssl.GENERAL_NAMES_free((GENERAL_NAMES *)names);
}

void sk_names_list(X509 *certificate, sk_buffer *out)
{
    list_of_type(certificate, GEN_DNS, out);
    list_of_type(certificate, GEN_IPADD, out);
}
