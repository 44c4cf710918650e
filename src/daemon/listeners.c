// Functions that read a part return NULL, or what is wrong with it.
#include "daemon/listeners.h"

#include <stdio.h>
#include "base/error.h"
#include "base/text.h"
#include "daemon/security_config.h"
#include "daemon/units.h"

enum {
    INFLIGHT_MAX = 1024, // these two are the node's own limits
    PACKET_MAX = 8 * 1024 * 1024,
    RECORD_SIZE = 1024, // modems and trimmed TLS libraries have small buffers, and often cannot say so
};

static const sk_ns connect_min = 10 * SK_S;

static const char *const schemes[2][2] = {{"mqtt", "mqtts"}, {"ws", "wss"}};
static const char address_form[] =
    "is not SCHEME://ADDRESS:PORT, with mqtt, mqtts, ws or wss and an IP address or none";

const char *sk_listener_scheme(const sk_port_config *port)
{
    return schemes[port->websocket][port->tls == SK_PORT_TLS_ALWAYS];
}

static const char *copy(char *to, size_t size, sk_slice text)
{
    if (text.size >= size) return "is too long";
    if (text.size > 0) memcpy(to, text.data, text.size);
    to[text.size] = 0;
    return NULL;
}

static bool read_port(const char *text, uint16_t *port)
{
    uint64_t number;
    if (sk_units_number(text, &number) || number > UINT16_MAX) return false;
    *port = (uint16_t)number;
    return true;
}

static const char *read_address(sk_slice word, sk_port_config *port)
{
    sk_slice scheme;
    char text[SK_ADDRESS_TEXT_MAX];
    if (!sk_text_next(&word, ':', &scheme) || !sk_text_begins(word, sk_slice_text("//"))) return address_form;
    if (word.size > 2 && word.data[word.size - 1] == '/') word.size--;
    if (copy(text, sizeof text, sk_text_after(word, 2))) return address_form;
    for (unsigned i = 0; i < 4; i++) {
        if (!sk_slice_equal_nocase(scheme, schemes[i / 2][i % 2])) continue;
        port->websocket = i / 2;
        port->tls = i % 2 ? SK_PORT_TLS_ALWAYS : SK_PORT_TLS_NEVER;
    }
    const char *colon = strrchr(text, ':');
    if (port->tls == SK_PORT_TLS_AS_CLIENTS || !colon || !read_port(colon + 1, &port->address.port))
        return address_form;
    sk_slice host = sk_slice_make(text, (size_t)(colon - text));
    if (host.size == 0) return NULL;
    if (host.size > 2 && text[0] == '[' && colon[-1] == ']') host = sk_slice_make(text + 1, host.size - 2);
    sk_socket_address numeric;
    bool good = !copy(port->address.host, sizeof port->address.host, host) &&
                sk_address_numeric(port->address.host, 1, &numeric);
    return good ? NULL : address_form;
}

static const char *add_origin(sk_port_config *port, sk_slice origin)
{
    if (!port->websocket) return "is only for ws and wss";
    if (origin.data[origin.size - 1] == '/') origin.size--;
    if (!sk_slice_equal_nocase(origin, "*") && !memmem(origin.data, origin.size, "://", 3))
        return "is neither * nor an origin, like https://panel.example:8123";
    size_t used = strlen(port->origins);
    if (used + 1 == sizeof port->origins) return "is too long";
    if (used > 0) port->origins[used++] = ' ';
    return copy(port->origins + used, sizeof port->origins - used, origin);
}

static const char *add_users(sk_port_config *port, sk_slice pattern)
{
    size_t used = strlen(port->users);
    if (used + 1 + pattern.size >= sizeof port->users) return "is too much for one listener: use patterns like meter-*";
    port->users[used] = ' ';
    return copy(port->users + used + 1, sizeof port->users - used - 1,
                sk_slice_equal_nocase(pattern, "none") ? sk_slice_text("") : pattern);
}

static const char unknown[] = "is none of anonymous=no|USER, users=PATTERN|none, cert=FILE, key=FILE, ca=FILE, "
                              "crl=FILE, login=certificate, tls=1.2|1.3, "
                              "ciphers=LIST, ciphersuites=LIST, record-size=SIZE, patience=TIME, inflight=N, "
                              "clients=N, packet-size=SIZE, payload-size=SIZE, "
                              "session-expiry=TIME, proxy=yes|no, origin=URL (put a comma between listeners)";

// Leaves `out` alone unless the value is right.
static const char *read_amount(sk_slice value, const char *(*read)(const char *, uint64_t *), uint64_t min,
                               uint64_t max, const char *range, uint64_t *out)
{
    char text[SK_UNITS_TEXT_MAX];
    uint64_t amount = 0;
    const char *wrong = copy(text, sizeof text, value);
    if (!wrong) wrong = read(text, &amount);
    if (!wrong && (amount < min || amount > max)) wrong = range;
    if (!wrong) *out = amount;
    return wrong;
}

static const char *read_limit(sk_slice name, sk_slice value, sk_port_config *port)
{
    sk_mqtt_limits *limits = &port->limits;
    uint64_t amount = 0;
    const char *wrong = unknown;
    if (sk_slice_equal_nocase(name, "patience")) {
        wrong = read_amount(value, sk_units_time, SK_S, 3600 * SK_S, "is out of range: 1s to 1h", &port->patience);
        limits->connect_ms = (uint32_t)(port->patience / SK_MS);
    } else if (sk_slice_equal_nocase(name, "inflight")) {
        wrong = read_amount(value, sk_units_number, 1, INFLIGHT_MAX, "is out of range: 1 to 1024", &amount);
        limits->inflight = (uint16_t)amount;
    } else if (sk_slice_equal_nocase(name, "clients")) {
        wrong = read_amount(value, sk_units_number, 1, 1000000, "is out of range: 1 to 1000000", &amount);
        port->clients_max = (uint32_t)amount;
    } else if (sk_slice_equal_nocase(name, "packet-size")) {
        wrong = read_amount(value, sk_units_size, 20, PACKET_MAX, "is out of range: 20 to 8mb", &amount);
        limits->packet_size = (uint32_t)amount;
    } else if (sk_slice_equal_nocase(name, "payload-size")) {
        wrong = read_amount(value, sk_units_size, 1, PACKET_MAX, "is out of range: 1 to 8mb", &amount);
        limits->payload_size = (uint32_t)amount;
    } else if (sk_slice_equal_nocase(name, "session-expiry")) {
        wrong = read_amount(value, sk_units_time, SK_S, SK_S * 86400 * 36500, "is out of range: 1s to 36500d", &amount);
        limits->expiry_s = (uint32_t)(amount / SK_S);
    }
    return wrong;
}

static const char *read_tls_option(sk_slice name, sk_slice value, sk_port_config *port)
{
    if (sk_slice_equal_nocase(name, "cert")) return copy(port->certificate, sizeof port->certificate, value);
    if (sk_slice_equal_nocase(name, "key")) return copy(port->key, sizeof port->key, value);
    if (sk_slice_equal_nocase(name, "ca")) return copy(port->authorities, sizeof port->authorities, value);
    if (sk_slice_equal_nocase(name, "crl")) return copy(port->revoked, sizeof port->revoked, value);
    if (sk_slice_equal_nocase(name, "ciphers")) return copy(port->ciphers, sizeof port->ciphers, value);
    if (sk_slice_equal_nocase(name, "ciphersuites")) return copy(port->ciphersuites, sizeof port->ciphersuites, value);
    uint64_t size = port->record_size;
    const char *wrong = NULL;
    if (sk_slice_equal_nocase(name, "record-size"))
        wrong = read_amount(value, sk_units_size, 512, 16384, "is out of range: 512 to 16kb", &size);
    else if (sk_slice_equal_nocase(name, "login") && sk_slice_equal_nocase(value, "certificate"))
        port->certificate_is_login = true;
    else if (sk_slice_equal_nocase(name, "tls") && sk_slice_equal_nocase(value, "1.2")) port->only_1_3 = false;
    else if (sk_slice_equal_nocase(name, "tls") && sk_slice_equal_nocase(value, "1.3")) port->only_1_3 = true;
    else wrong = unknown;
    port->record_size = (uint16_t)size;
    return wrong;
}

static const char *read_option(sk_slice value, sk_port_config *port)
{
    sk_slice name;
    if (!sk_text_next(&value, '=', &name) || value.size == 0) return unknown;
    if (sk_slice_equal_nocase(name, "origin")) return add_origin(port, value);
    if (sk_slice_equal_nocase(name, "users")) return add_users(port, value);
    if (sk_slice_equal_nocase(name, "anonymous")) {
        if (sk_slice_equal_nocase(value, "yes")) return "must name the user whose rights they get, such as default";
        port->login_required = sk_slice_equal_nocase(value, "no");
        return copy(port->anonymous, sizeof port->anonymous, port->login_required ? sk_slice_text("") : value);
    }
    if (sk_slice_equal_nocase(name, "proxy")) {
        port->proxy = sk_slice_equal_nocase(value, "yes");
        return port->proxy || sk_slice_equal_nocase(value, "no") ? NULL : "is neither yes nor no";
    }
    const char *wrong = read_tls_option(name, value, port);
    if (wrong == unknown) return read_limit(name, value, port);
    return port->tls == SK_PORT_TLS_ALWAYS ? wrong : "is only for mqtts and wss";
}

static const char *check(const sk_settings *settings, const sk_port_config *port)
{
    char dir[SK_TLS_PATH_MAX];
    if (!*port->certificate != !*port->key) return "needs both cert= and key=, or neither";
    if (port->certificate_is_login && !*port->authorities) return "has login=certificate, which needs ca=";
    if (*port->revoked && !*port->authorities) return "has crl=, which needs ca=";
    if (port->tls == SK_PORT_TLS_ALWAYS && !*port->certificate && !sk_settings_tls_dir(settings, dir))
        return "needs cert= and key=, since this node has no certificate (`skein pki init` makes one)";
    return NULL;
}

// `word` is left at the part that is wrong.
static const char *read_listener(const sk_settings *settings, sk_slice text, sk_port_config *port, sk_slice *word)
{
    sk_slice address = {0};
    sk_text_next_field(&text, &address);
    *word = address;
    const char *wrong = read_address(address, port);
    while (!wrong && sk_text_next_field(&text, word)) wrong = read_option(*word, port);
    if (wrong) return wrong;
    *word = address;
    return check(settings, port);
}

static sk_port_config *add(const sk_settings *settings, sk_listeners *out)
{
    sk_port_config *port = &out->ports[out->count++];
    // login-timeout is for ports with logins, and must not make the others stricter.
    sk_ns connect = sk_settings_is_given(settings, "login-timeout") ? settings->login_timeout : SK_DEVICE_PATIENCE;
    *port = (sk_port_config){.hosts = settings->http_hosts,
                             .record_size = RECORD_SIZE,
                             .limits.connect_ms = (uint32_t)((connect > connect_min ? connect : connect_min) / SK_MS)};
    copy(port->address.host, sizeof port->address.host, sk_slice_text(settings->bind));
    return port;
}

// skein-setup gives mqtt-port the number that a listener with TLS is most likely to want.
static void yield_mqtt_port(sk_listeners *out)
{
    const sk_address *own = &out->ports[0].address;
    for (size_t i = 1; own->port && i < out->count; i++) {
        const sk_address *other = &out->ports[i].address;
        bool overlaps =
            !strcmp(own->host, other->host) || sk_address_is_any(own->host) || sk_address_is_any(other->host);
        if (other->port != own->port || !overlaps) continue;
        memmove(out->ports, out->ports + 1, --out->count * sizeof *out->ports);
        return;
    }
}

int sk_listeners_read(const sk_settings *settings, sk_listeners *out, char *problem, size_t problem_size)
{
    out->count = 0;
    if (!sk_slice_equal_nocase(sk_slice_text(settings->mqtt_port), "off") &&
        !read_port(settings->mqtt_port, &add(settings, out)->address.port)) {
        snprintf(problem, problem_size, "mqtt-port: '%s' is neither a port nor off", settings->mqtt_port);
        return SK_EINVAL;
    }
    bool has_mqtt_port = out->count > 0;
    if (has_mqtt_port)
        out->ports[0].only_1_3 =
            sk_settings_is_given(settings, "tls-version-min") && !strcmp(settings->tls_version_min, "1.3");
    size_t count_max = out->count + SK_MQTT_PORTS_MAX - 1;
    for (sk_slice rest = sk_slice_text(settings->mqtt_listeners), entry; sk_text_next(&rest, ',', &entry);) {
        sk_slice word = entry = sk_text_trim(entry);
        if (entry.size == 0) continue;
        const char *wrong = out->count == count_max ? "is one too many: 8 are possible"
                                                    : read_listener(settings, entry, add(settings, out), &word);
        if (!wrong) continue;
        snprintf(problem, problem_size, "mqtt-listeners: '%.*s' %s", word.size < 200 ? (int)word.size : 200,
                 (const char *)word.data, wrong);
        return SK_EINVAL;
    }
    if (has_mqtt_port) yield_mqtt_port(out);
    return 0;
}
