// Functions that read a part return NULL, or what is wrong with it.
#include "daemon/listeners.h"

#include <stdio.h>
#include "base/error.h"
#include "base/text.h"
#include "daemon/security_config.h"
#include "daemon/units.h"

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

static const char *read_option(sk_slice value, sk_port_config *port)
{
    sk_slice name;
    static const char unknown[] = "is none of anonymous=no|USER, cert=FILE, key=FILE, ca=FILE, login=certificate, "
                                  "users=PATTERN|none, tls=1.2|1.3, origin=URL (put a comma between listeners)";
    if (!sk_text_next(&value, '=', &name) || value.size == 0) return unknown;
    if (sk_slice_equal_nocase(name, "origin")) return add_origin(port, value);
    if (sk_slice_equal_nocase(name, "users")) return add_users(port, value);
    if (sk_slice_equal_nocase(name, "anonymous")) {
        if (sk_slice_equal_nocase(value, "yes")) return "must name the user whose rights they get, such as default";
        port->login_required = sk_slice_equal_nocase(value, "no");
        return copy(port->anonymous, sizeof port->anonymous, port->login_required ? sk_slice_text("") : value);
    }
    const char *wrong = NULL;
    if (sk_slice_equal_nocase(name, "cert")) wrong = copy(port->certificate, sizeof port->certificate, value);
    else if (sk_slice_equal_nocase(name, "key")) wrong = copy(port->key, sizeof port->key, value);
    else if (sk_slice_equal_nocase(name, "ca")) wrong = copy(port->authorities, sizeof port->authorities, value);
    else if (sk_slice_equal_nocase(name, "login") && sk_slice_equal_nocase(value, "certificate"))
        port->certificate_is_login = true;
    else if (sk_slice_equal_nocase(name, "tls") && sk_slice_equal_nocase(value, "1.2")) port->only_1_3 = false;
    else if (sk_slice_equal_nocase(name, "tls") && sk_slice_equal_nocase(value, "1.3")) port->only_1_3 = true;
    else return unknown;
    return port->tls == SK_PORT_TLS_ALWAYS ? wrong : "is only for mqtts and wss";
}

static const char *check(const sk_settings *settings, const sk_port_config *port)
{
    char dir[SK_TLS_PATH_MAX];
    if (!*port->certificate != !*port->key) return "needs both cert= and key=, or neither";
    if (port->certificate_is_login && !*port->authorities) return "has login=certificate, which needs ca=";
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
    *port = (sk_port_config){.hosts = settings->http_hosts};
    copy(port->address.host, sizeof port->address.host, sk_slice_text(settings->bind));
    return port;
}

int sk_listeners_read(const sk_settings *settings, sk_listeners *out, char *problem, size_t problem_size)
{
    out->count = 0;
    if (!sk_slice_equal_nocase(sk_slice_text(settings->mqtt_port), "off") &&
        !read_port(settings->mqtt_port, &add(settings, out)->address.port)) {
        snprintf(problem, problem_size, "mqtt-port: '%s' is neither a port nor off", settings->mqtt_port);
        return SK_EINVAL;
    }
    size_t count_max = out->count + SK_LISTENERS_MAX - 1;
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
    return 0;
}
