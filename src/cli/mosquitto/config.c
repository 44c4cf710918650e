// mosquitto.conf: a key, blanks, and the rest of the line. Options belong to the last `listener` above them.
#include <stdio.h>

#include "base/text.h"
#include "cli/mosquitto/bridges.h"
#include "net/address.h"

enum { DEFAULT_PORT = 1883, LISTENERS_MAX = 8 }; // of mqtt-listeners

enum effect { NOT_NEEDED, NOT_TAKEN, LEAVES_OUT };

// Keys that are not converted, with blanks between them. One that ends in `_` stands for all that begin so.
static const struct other {
    const char *keys;
    enum effect effect;
    const char *why;
} others[] = {
    {"autosave_ retained_persistence store_clean_interval", NOT_NEEDED, "what is acknowledged is on disk"},
    {"log_ connection_messages websockets_log_level", NOT_NEEDED, "skeind logs to stderr: see log-level"},
    {"pid_file user", NOT_NEEDED, "that is for the service manager"},
    {"max_queued_ max_inflight_ memory_limit", NOT_NEEDED, "queues are bounded by the default space's memory-max"},
    {"set_tcp_nodelay retry_interval retain_expiry_interval dhparamfile websockets_headers_size packet_buffer_size",
     NOT_NEEDED, "Skein has no such tuning"},
    {"auth_opt_ plugin_opt_ auth_plugin_", NOT_TAKEN, "Skein has no plug-ins"},
    {"max_connections global_max_", NOT_TAKEN, "see clients-max, which counts all ports together"},
    {"capath", NOT_TAKEN, "put the authorities into one file, and name it with ca="},
    {"psk_file psk_hint", LEAVES_OUT, "Skein has no TLS with pre-shared keys"},
    {"crlfile", LEAVES_OUT, "Skein reads no revocation lists"},
    {"mount_point", LEAVES_OUT, "Skein has no mount points"},
    {"bind_interface", LEAVES_OUT, "Skein binds to addresses, not to interfaces"},
    {"use_subject_as_username", LEAVES_OUT, "Skein takes only a certificate's common name"},
    {"use_username_as_clientid", LEAVES_OUT, "Skein does not replace client ids"},
    {"enable_proxy_protocol", LEAVES_OUT, "Skein does not speak the PROXY protocol"},
    {"clientid_prefixes", LEAVES_OUT, "Skein does not admit by client id"},
};

typedef struct line {
    sk_place place;
    sk_slice key, value, word; // `word`: the value's first, for those that a comment may follow
    sk_remarks *remarks;
} line;

static bool is(sk_slice text, const char *word)
{
    return sk_slice_equal_nocase(text, word);
}

static bool lists(const char *keys, sk_slice key)
{
    for (sk_slice rest = sk_slice_text(keys), one; sk_text_next_word(&rest, &one);) {
        if (one.data[one.size - 1] == '_' ? sk_text_begins(key, one) : sk_slice_equal(key, one)) return true;
    }
    return false;
}

static void wrong(const line *in, const char *why)
{
    sk_remark(in->remarks, SK_REMARK_FATAL, in->place, in->key, why);
}

static bool flag(const line *in)
{
    if (is(in->word, "true") || is(in->word, "1")) return true;
    if (!is(in->word, "false") && !is(in->word, "0")) wrong(in, "neither true nor false");
    return false;
}

static unsigned long port_of(const line *in)
{
    unsigned long port = 0;
    for (size_t i = 0; i < in->word.size && port <= UINT16_MAX; i++)
        port = in->word.data[i] >= '0' && in->word.data[i] <= '9' ? 10 * port + in->word.data[i] - '0' : UINT32_MAX;
    if (port > UINT16_MAX) wrong(in, "not a port");
    return port;
}

static sk_mosquitto_listener *listener_at(const sk_mosquitto_config *config, size_t index)
{
    return sk_ring_at(&config->listeners, index);
}

static sk_mosquitto_listener *add_listener(sk_mosquitto_config *config, sk_place place, unsigned long port)
{
    config->current = config->listeners.count;
    sk_mosquitto_listener *added = sk_ring_push(&config->listeners);
    *added = (sk_mosquitto_listener){.place = place, .port = port};
    return added;
}

void sk_mosquitto_config_init(sk_mosquitto_config *config)
{
    *config = (sk_mosquitto_config){.database = sk_slice_text("mosquitto.db")};
    sk_ring_init(&config->listeners, sizeof(sk_mosquitto_listener));
    sk_ring_init(&config->bridges, sizeof(sk_bridge));
    add_listener(config, (sk_place){0}, DEFAULT_PORT);
}

void sk_mosquitto_config_deinit(sk_mosquitto_config *config)
{
    for (size_t i = 0; i < config->listeners.count; i++) sk_buffer_deinit(&listener_at(config, i)->origins);
    sk_ring_deinit(&config->listeners);
    sk_bridges_deinit(&config->bridges);
}

// ---- Lines. Each function returns whether the key is its own ----

static bool read_listener(sk_mosquitto_config *config, const line *in)
{
    sk_mosquitto_listener *first = listener_at(config, 0);
    if (is(in->key, "listener")) {
        sk_slice rest = in->value, word;
        sk_mosquitto_listener *added = add_listener(config, in->place, port_of(in));
        sk_text_next_field(&rest, &word);
        if (sk_text_next_field(&rest, &word) && word.data[0] != '#') added->address = word;
        return true;
    }
    if (is(in->key, "port")) first->port = port_of(in);
    else if (is(in->key, "bind_address")) first->address = in->word;
    else return false;
    first->place = in->place;
    config->first_is_used = true;
    return true;
}

static bool read_transport(sk_mosquitto_listener *listener, const line *in)
{
    if (is(in->key, "protocol")) {
        listener->websocket = is(in->word, "websockets");
        if (!listener->websocket && !is(in->word, "mqtt")) listener->left_out = "its protocol is not MQTT";
    } else if (is(in->key, "websockets_origin")) {
        sk_buffer_append_text(&listener->origins, " origin=");
        sk_buffer_append_slice(&listener->origins, in->word);
    } else if (is(in->key, "socket_domain")) {
        listener->ipv6 = is(in->word, "ipv6");
    } else if (is(in->key, "certfile")) {
        listener->certificate = in->value;
    } else if (is(in->key, "keyfile")) {
        listener->key = in->value;
    } else if (is(in->key, "cafile")) {
        listener->authorities = in->value;
    } else if (is(in->key, "require_certificate")) {
        listener->needs_certificate = flag(in);
    } else if (is(in->key, "use_identity_as_username")) {
        listener->identity = flag(in);
    } else if (is(in->key, "tls_version") && (is(in->word, "tlsv1.2") || is(in->word, "tlsv1.3"))) {
        listener->only_1_3 = is(in->word, "tlsv1.3");
    } else {
        return false;
    }
    return true;
}

static bool read_access(sk_mosquitto_config *config, sk_mosquitto_listener *listener, const line *in)
{
    bool own = config->per_listener || is(in->key, "listener_allow_anonymous");
    sk_mosquitto_access *access = own ? &listener->access : &config->access;
    if (is(in->key, "allow_anonymous") || is(in->key, "listener_allow_anonymous")) {
        access->anonymous = flag(in);
        access->anonymous_given = true;
    } else if (is(in->key, "password_file")) {
        access->password_file = in->value;
    } else if (is(in->key, "acl_file")) {
        access->acl_file = in->value;
    } else if (lists("plugin auth_plugin global_plugin plugin_load plugin_use", in->key)) {
        access->plugin = true;
        config->access.plugin |= is(in->key, "global_plugin");
        sk_remark(in->remarks, SK_REMARK_NOT_TAKEN, in->place, in->key,
                  "Skein has no plug-ins. Its users are missing, and without an acl_file nobody gets any topic");
    } else {
        return false;
    }
    return true;
}

static bool read_general(sk_mosquitto_config *config, const line *in)
{
    if (is(in->key, "per_listener_settings")) config->per_listener = flag(in);
    else if (is(in->key, "persistence")) config->persistence = flag(in);
    else if (is(in->key, "persistence_location")) config->location = in->value;
    else if (is(in->key, "persistence_file")) config->database = in->value;
    else return false;
    return true;
}

static void read_other(sk_mosquitto_config *config, const line *in)
{
    const struct other *found = NULL;
    for (size_t i = 0; !found && i < sizeof others / sizeof *others; i++)
        if (lists(others[i].keys, in->key)) found = &others[i];
    if (found && found->effect == LEAVES_OUT && is(in->word, "false")) return;
    bool general = is(in->key, "clientid_prefixes") && !config->per_listener;
    if (general) wrong(in, "Skein does not admit by client id, and would admit more. Remove the line if that is right");
    if (found && found->effect == LEAVES_OUT) listener_at(config, config->current)->left_out = found->why;
    sk_remark(in->remarks, found && found->effect == NOT_NEEDED ? SK_REMARK_NOT_NEEDED : SK_REMARK_NOT_TAKEN, in->place,
              in->key, found ? found->why : "Skein has no such setting");
}

sk_slice sk_mosquitto_config_read(sk_mosquitto_config *config, sk_slice *text, sk_place *place, sk_remarks *remarks)
{
    for (sk_slice rest; !remarks->fatal && sk_text_next_line(text, &rest, &place->line);) {
        line in = {.place = *place, .remarks = remarks};
        if (!sk_text_next_field(&rest, &in.key) || in.key.data[0] == '#') continue;
        sk_slice value = rest;
        in.value = sk_text_unquote(rest);
        sk_mosquitto_listener *listener = listener_at(config, config->current);
        if (!listener_at(config, 0)->place.file) listener_at(config, 0)->place = *place;
        if (!sk_text_next_field(&rest, &in.word) || in.value.size == 0) {
            sk_remark(remarks, SK_REMARK_FATAL, *place, (sk_slice){0}, "not a key with a value");
        } else if (is(in.key, "include_dir")) {
            return in.value;
        } else if (!read_listener(config, &in) && !read_transport(listener, &in) &&
                   !read_access(config, listener, &in) && !read_general(config, &in) &&
                   !sk_bridges_read(&config->bridges, in.key, value, *place, remarks)) {
            read_other(config, &in);
        }
    }
    return (sk_slice){0};
}

// ---- Listeners ----

static bool fits_setting(sk_slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] <= ' ' || text.data[i] == ',' || text.data[i] == '"') return false;
    return true;
}

static const char *why_not(const sk_mosquitto_listener *listener)
{
    char host[SK_HOST_NAME_MAX] = "";
    sk_socket_address numeric;
    if (listener->port == 0) return "Skein has no Unix sockets";
    if (listener->address.size > 0 && listener->address.size < sizeof host)
        memcpy(host, listener->address.data, listener->address.size);
    if (listener->address.size > 0 && !sk_address_numeric(host, 1, &numeric)) return "its address is not an IP address";
    if ((listener->certificate.size == 0) != (listener->key.size == 0)) return "it lacks certfile or keyfile";
    if (listener->needs_certificate && (listener->authorities.size == 0 || listener->key.size == 0))
        return "require_certificate needs cafile and certfile";
    bool fits =
        fits_setting(listener->certificate) && fits_setting(listener->key) && fits_setting(listener->authorities);
    return fits ? NULL : "the name of one of its files has a blank or a comma";
}

// Users are the cluster's, so all listeners that have any must agree on them.
static bool has_other_users(const sk_mosquitto_listener *listener, sk_mosquitto_access *chosen, bool *any)
{
    const sk_mosquitto_access *own = &listener->access;
    if (own->password_file.size == 0 && !listener->identity) return false;
    if (!*any) *chosen = *own;
    *any = true;
    if (!sk_slice_equal(own->acl_file, chosen->acl_file) || own->plugin != chosen->plugin) return true;
    if (chosen->password_file.size == 0) chosen->password_file = own->password_file;
    return own->password_file.size > 0 && !sk_slice_equal(own->password_file, chosen->password_file);
}

static void settle(const sk_mosquitto_config *config, sk_mosquitto_listener *listener)
{
    sk_mosquitto_access *access = &listener->access, own = *access;
    if (!config->per_listener) *access = config->access;
    if (own.anonymous_given) access->anonymous = own.anonymous;
    access->plugin |= config->access.plugin;
    listener->identity &= listener->needs_certificate;
    // Without any listener, Mosquitto 2 serves this machine, and that anonymously.
    if (config->listeners.count == 1 && !config->first_is_used) {
        listener->address = sk_slice_text("127.0.0.1");
        access->anonymous |= !access->anonymous_given && !own.anonymous_given;
    }
    if (!listener->left_out) listener->left_out = why_not(listener);
}

void sk_mosquitto_config_finish(sk_mosquitto_config *config, sk_remarks *remarks)
{
    sk_mosquitto_access chosen = {0};
    bool any = false;
    size_t taken = 0;
    for (size_t i = 0; i < config->listeners.count; i++) {
        sk_mosquitto_listener *listener = listener_at(config, i);
        settle(config, listener);
        if (i == 0 && config->listeners.count > 1 && !config->first_is_used) {
            listener->left_out = "unused";
            continue;
        }
        if (!listener->left_out && taken == LISTENERS_MAX) listener->left_out = "mqtt-listeners takes at most 8";
        if (!listener->left_out && has_other_users(listener, &chosen, &any))
            listener->left_out =
                "its password_file or acl_file differs from an earlier one's, and Skein has one set of users";
        if (listener->left_out) {
            sk_remark(remarks, SK_REMARK_NOT_TAKEN, listener->place, sk_slice_text("the whole listener"),
                      listener->left_out);
            continue;
        }
        taken++;
        if (listener->identity || listener->access.anonymous)
            (void)snprintf(listener->guest, sizeof listener->guest, "mqtt-guest-%lu", listener->port);
        for (size_t k = 0; k < i && *listener->guest; k++) { // the same port at another address
            if (strcmp(listener_at(config, k)->guest, listener->guest) == 0)
                (void)snprintf(listener->guest, sizeof listener->guest, "mqtt-guest-%lu-%zu", listener->port, taken);
        }
    }
    sk_bridges_finish(&config->bridges, remarks);
    config->access = any || config->per_listener ? chosen : config->access;
}

static void print_option(sk_buffer *out, const char *name, sk_slice value)
{
    if (value.size > 0) sk_buffer_printf(out, " %s=%.*s", name, (int)value.size, (const char *)value.data);
}

void sk_mosquitto_config_print(const sk_mosquitto_config *config, sk_buffer *out)
{
    for (size_t i = 0, printed = 0; i < config->listeners.count; i++) {
        const sk_mosquitto_listener *one = listener_at(config, i);
        if (one->left_out) continue;
        sk_slice host = one->address.size > 0 ? one->address : sk_slice_text(one->ipv6 ? "::" : "0.0.0.0");
        bool bracket = memchr(host.data, ':', host.size) != NULL, tls = one->key.size > 0;
        sk_buffer_printf(out, "%s%s%s://%s%.*s%s:%lu", printed++ > 0 ? ", " : "", one->websocket ? "ws" : "mqtt",
                         tls ? "s" : "", bracket ? "[" : "", (int)host.size, (const char *)host.data,
                         bracket ? "]" : "", one->port);
        print_option(out, "anonymous", sk_slice_text(*one->guest ? one->guest : "no"));
        print_option(out, "cert", one->certificate);
        print_option(out, "key", one->key);
        if (one->needs_certificate) print_option(out, "ca", one->authorities);
        if (one->identity) sk_buffer_append_text(out, " login=certificate");
        if (tls && one->only_1_3) sk_buffer_append_text(out, " tls=1.3");
        if (one->websocket)
            sk_buffer_append_slice(out,
                                   one->origins.size > 0 ? sk_buffer_slice(&one->origins) : sk_slice_text(" origin=*"));
    }
}
