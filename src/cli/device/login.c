// add, secret, invite, certificate and revoke. Secrets and keys are made here, so that no node ever has one.
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include "base/level.h"
#include "base/text.h"
#include "cli/device/former_labels.h"
#include "cli/device/print.h"
#include "cli/device/profiles.h"
#include "cli/device/words.h"
#include "kit/duration.h"
#include "kit/optional.h"
#include "kit/output.h"
#include "kit/site_clock.h"
#include "kit/terminal.h"
#include "site/registry/state/record.h"
#include "tls/pki.h"

#define SITE_AUTHORITY "/etc/skein/" SK_TLS_AUTHORITIES // skein-setup writes it

// ---- What the firmware needs. A user who may not ask for all of it gets less ----

static json_t *setting(sk_device_session *session, const char *name)
{
    bool told = !sk_server_ask(&session->server, (const char *[]){"CONFIG", "GET", name, NULL});
    return sk_device_text(told ? sk_resp_item(session->server.reply, 1)->text : sk_slice_text(""));
}

static sk_slice host_of(sk_slice address)
{
    while (address.size && address.data[address.size - 1] != ':') address.size--;
    address.size -= address.size > 0;
    if (sk_text_take(&address, "[")) address.size -= address.size > 0;
    return address;
}

static void add_host(json_t *hosts, sk_slice host)
{
    for (size_t i = 0; i < json_array_size(hosts); i++) {
        if (sk_slice_equal(sk_device_slice(json_array_get(hosts, i)), host)) return;
    }
    if (sk_text_is_name(host, ".:-_") && !sk_text_is_among(host, "0.0.0.0 ::"))
        json_array_append_new(hosts, sk_device_text(host));
}

// A virtual address if there is one, else the nodes' own.
static json_t *hosts_of(sk_device_session *session)
{
    sk_server *server = &session->server;
    json_t *hosts = json_array();
    // Below level 4 there are no connectors, and asking would raise the level for good.
    bool told = !sk_server_ask(server, (const char *[]){"NODE", "LEVEL", NULL}) &&
                sk_resp_field(server->reply, "level")->integer >= SK_LEVEL_4 &&
                !sk_server_ask(server, (const char *[]){"CONNECTOR", "LIST", NULL});
    for (size_t i = 0; told && i < server->reply->count; i++)
        add_host(hosts, sk_resp_field(&server->reply->items[i], "certify")->text);
    told = !json_array_size(hosts) && !sk_server_ask(server, (const char *[]){"NODE", "LIST", NULL});
    for (size_t i = 0; told && i < server->reply->count; i++) {
        const sk_resp_value *member = &server->reply->items[i];
        if (!sk_slice_equal_nocase(sk_resp_field(member, "role")->text, "witness"))
            add_host(hosts, host_of(sk_resp_field(member, "client_address")->text));
    }
    if (!json_array_size(hosts)) json_array_append_new(hosts, sk_device_text(sk_slice_text(server->endpoint.host)));
    return hosts;
}

static void add_port(json_t *ports, sk_slice scheme, sk_slice number)
{
    char text[8];
    unsigned long port;
    snprintf(text, sizeof text, "%.*s", (int)(number.size < sizeof text ? number.size : 0), (const char *)number.data);
    if (sk_cli_number(text, 1, UINT16_MAX, &port)) return;
    for (size_t i = 0; i < json_array_size(ports); i++) {
        if (json_integer_value(json_object_get(json_array_get(ports, i), "port")) == (json_int_t)port) return;
    }
    json_array_append_new(ports, json_pack("{sosi}", "scheme", sk_device_text(scheme), "port", (int)port));
}

// The first is mqtt-port, unless a listener has taken its place.
static json_t *ports_of(sk_device_session *session, const char *host, bool needs_tls)
{
    json_t *ports = json_array(), *listeners = setting(session, "mqtt-listeners"),
           *port = setting(session, "mqtt-port");
    json_t *open = setting(session, "allow-open");
    for (sk_slice rest = sk_device_slice(listeners), one, url, scheme; rest.size && sk_text_next(&rest, ',', &one);) {
        if (!sk_text_next_word(&one, &url) || !sk_text_next(&url, ':', &scheme)) continue;
        const uint8_t *colon = url.size ? memrchr(url.data, ':', url.size) : NULL;
        if (colon) add_port(ports, scheme, sk_text_after(url, (size_t)(colon + 1 - url.data)));
    }
    bool is_local = !strncmp(host, "127.", 4) || sk_device_is_one_of(host, "localhost ::1");
    needs_tls |= session->server.endpoint.credentials.tls || (!is_local && strcmp(json_string_value(open), "yes") != 0);
    size_t count = json_array_size(ports);
    add_port(ports, sk_slice_text(needs_tls ? "mqtts" : "mqtt"), sk_device_slice(port));
    if (json_array_size(ports) > count) {
        json_array_insert(ports, 0, json_array_get(ports, count));
        json_array_remove(ports, count + 1);
    }
    json_decref(listeners);
    json_decref(port);
    json_decref(open);
    return ports;
}

static const char *authority_of(const sk_device_session *session)
{
    const char *path = sk_cli_value(session->arguments, "--cacert");
    if (!path) path = getenv("SKEIN_CACERT");
    return path ? path : access(SITE_AUTHORITY, R_OK) ? SK_TLS_AUTHORITIES : SITE_AUTHORITY;
}

static void append_quoted(sk_buffer *out, const char *flag, const char *word)
{
    bool is_plain = sk_text_is_name(sk_slice_text(word), "_-./:@");
    sk_buffer_printf(out, " %s %s", flag, is_plain ? "" : "'");
    for (; *word; word++) sk_buffer_printf(out, *word == '\'' ? "'\\'%c" : "%c", *word);
    if (!is_plain) sk_buffer_append_byte(out, '\'');
}

// NULL: there is no port that `skein pub` can use.
static json_t *line_to_try(const json_t *facts, const char *id)
{
    static const char *const flags[][2] = {
        {"--user", "user"}, {"--pass", "password"}, {"--cert", "cert"}, {"--key", "key"}};
    const json_t *ports = json_object_get(facts, "ports");
    for (size_t i = 0; i < json_array_size(ports); i++) {
        const char *scheme = json_string_value(json_object_get(json_array_get(ports, i), "scheme"));
        if (!sk_device_is_one_of(scheme, json_object_get(facts, "cert") ? "mqtts" : "mqtt mqtts")) continue;
        sk_buffer line = {0};
        sk_buffer_printf(&line, "skein pub devices/%s/state '{\"temperature\":21.5}'", id);
        append_quoted(&line, "-h", json_string_value(json_array_get(json_object_get(facts, "hosts"), 0)));
        sk_buffer_printf(&line, " -p %d", (int)json_integer_value(json_object_get(json_array_get(ports, i), "port")));
        if (!strcmp(scheme, "mqtts"))
            append_quoted(&line, "--cacert", json_string_value(json_object_get(facts, "cacert")));
        for (size_t k = 0; k < sizeof flags / sizeof *flags; k++) {
            const char *value = json_string_value(json_object_get(facts, flags[k][1]));
            if (value) append_quoted(&line, flags[k][0], value);
        }
        json_t *text = sk_device_text(sk_buffer_slice(&line));
        sk_buffer_deinit(&line);
        return text;
    }
    return NULL;
}

// `facts` has the id and the login.
static void complete(sk_device_session *session, json_t *facts, const char *id)
{
    json_t *hosts = hosts_of(session);
    json_t *ports =
        ports_of(session, json_string_value(json_array_get(hosts, 0)), json_object_get(facts, "cert") != NULL);
    json_object_set_new(facts, "hosts", hosts);
    json_object_set_new(facts, "ports", ports);
    for (size_t i = 0; i < json_array_size(ports) && !json_object_get(facts, "cacert"); i++) {
        if (sk_device_is_one_of(json_string_value(json_object_get(json_array_get(ports, i), "scheme")), "mqtts wss"))
            json_object_set_new(facts, "cacert", json_string_nocheck(authority_of(session)));
    }
    json_object_set_new(facts, "topics", json_sprintf("devices/%s/#", id));
    json_object_set_new(facts, "subscribe", json_sprintf("$skein/device/%s/delta", id));
    json_object_set_new(facts, "report", json_sprintf("$skein/device/%s/report", id));
    json_t *line = json_object_get(facts, "password") || json_object_get(facts, "cert") ? line_to_try(facts, id) : NULL;
    if (line) json_object_set_new(facts, "try", line);
}

static void tell(FILE *out, const json_t *facts)
{
    static const char *const titles[][2] = {
        {"cacert", "authority"},  {"id", "client id"},         {"user", "user"},
        {"password", "password"}, {"cert", "certificate"},     {"key", "key"},
        {"topics", "its topics"}, {"subscribe", "what to do"}, {"report", "its reports"}};
    const json_t *hosts = json_object_get(facts, "hosts"), *ports = json_object_get(facts, "ports");
    fputs("For the firmware:\n  host         ", out);
    for (size_t i = 0; i < json_array_size(hosts); i++)
        fprintf(out, "%s%s", i ? " or " : "", json_string_value(json_array_get(hosts, i)));
    fputs("\n  port         ", out);
    for (size_t i = 0; i < json_array_size(ports); i++) {
        const json_t *port = json_array_get(ports, i);
        const char *scheme = json_string_value(json_object_get(port, "scheme"));
        fprintf(out, "%s%d (%s%s TLS)", i ? " or " : "", (int)json_integer_value(json_object_get(port, "port")),
                *scheme == 'w' ? "WebSocket " : "", sk_device_is_one_of(scheme, "mqtts wss") ? "with" : "without");
    }
    fputs(json_array_size(ports) ? "\n" : "that of the setting mqtt-port, which is off or hidden from you\n", out);
    for (size_t i = 0; i < sizeof titles / sizeof *titles; i++) {
        const char *value = json_string_value(json_object_get(facts, titles[i][0]));
        if (value) fprintf(out, "  %-12s %s\n", titles[i][1], value);
    }
    const json_t *setup = json_object_get(facts, "setup");
    for (size_t i = 0; i < json_array_size(setup); i++)
        fprintf(out, "%s\n", json_string_value(json_array_get(setup, i)));
    if (json_object_get(facts, "try"))
        fprintf(out, "To try it:\n  %s\n", json_string_value(json_object_get(facts, "try")));
}

// ---- Secrets ----

// NULL: `add` lacks this option.
static const char *option_of_add(const sk_arguments *arguments, const char *name)
{
    const char *value = NULL;
    for (int i = 2; !strcmp(arguments->list[0], "add") && i < arguments->count; i += 2) {
        if (sk_slice_equal_nocase(sk_slice_text(arguments->list[i]), name))
            value = i + 1 < arguments->count ? arguments->list[i + 1] : "";
    }
    return value;
}

static bool gets_no_login(const sk_arguments *arguments)
{
    const char *hash = option_of_add(arguments, "sha256"), *certificate = option_of_add(arguments, "certificate");
    return (hash || certificate) && !(hash && *hash) && !(certificate && *certificate);
}

// Programs read the secret alone from standard output, some with standard error. So the rest goes only to a terminal.
static int print_login(sk_device_session *session, const char *id, sk_slice secret, const sk_device_profile *profile)
{
    bool as_json = id && sk_device_has_flag(session, "--json");
    if (secret.size && !as_json) printf("%.*s\n", (int)secret.size, (const char *)secret.data);
    int code = sk_output_flush(session->arguments->verb);
    if (code || !id || !(as_json || isatty(STDERR_FILENO))) return code;
    if (!as_json && !secret.size && gets_no_login(session->arguments)) {
        fprintf(stderr,
                "%s has no login of its own, so leave the user name and the password in the device as they are.\n", id);
        if (profile->name) fprintf(stderr, "Its MQTT prefix or topic must be %s.\n", id);
        return 0;
    }
    json_t *facts = json_pack("{ssss}", "id", id, "user", id);
    if (secret.size) json_object_set_new(facts, "password", sk_device_text(secret));
    complete(session, facts, id);
    if (profile->name) sk_device_add_setup(facts, profile);
    if (as_json) sk_device_print_json(json_incref(facts), "");
    else tell(stderr, facts);
    json_decref(facts);
    return sk_output_flush(session->arguments->verb);
}

// Copies the user of the client that has this id, if there is one. A user who may not ask learns of none.
static bool find_client(sk_server *server, const char *id, char *user, size_t size)
{
    if (!sk_device_is_word(sk_slice_text(id)) || sk_server_ask(server, (const char *[]){"MQTT", "CLIENTS", id, NULL}) ||
        !server->reply->count)
        return false;
    sk_terminal_copy(user, size, sk_resp_field(sk_resp_item(server->reply, 0), "user")->text);
    return strcmp(user, id) != 0;
}

// A device that is away has left retained messages below its prefix. A Shelly has that as its client id by default.
static bool was_connected(sk_server *server, const char *id)
{
    static const char *const roots[] = {"", "shellies/"};
    char filter[SK_DEVICE_WORD_MAX + 32];
    for (size_t i = 0; i < sizeof roots / sizeof *roots && sk_device_is_word(sk_slice_text(id)); i++) {
        snprintf(filter, sizeof filter, "%s%s/#", roots[i], id);
        if (!sk_server_ask(server, (const char *[]){"MQTT", "GET", filter, "COUNT", "1", NULL}) && server->reply->count)
            return true;
    }
    return false;
}

// `user` is NULL for a client that is away.
static void warn_of_lockout(const char *id, const char *user)
{
    if (user)
        fprintf(stderr, "skein device: a client with the id %s uses %s%s, and is locked out from now on.\n", id,
                *user ? "the login " : "another login", user);
    else
        fprintf(stderr,
                "skein device: %s has been connected before. If it has this client id and another login, "
                "it is locked out from now on.\n",
                id);
    fprintf(stderr, "Give it the device's own login, or let it keep the old one: skein device set %s sha256 ''\n", id);
}

// Each logs in with its own password, and gets its own rights. But the client id is the device's alone.
static void warn_of_namesake(sk_server *server, const char *id)
{
    if (!sk_server_ask(server, (const char *[]){"ACL", "GETUSER", id, NULL}) && server->reply->count)
        fprintf(stderr,
                "skein device: %s is also the name of a user. Its password still works, but no longer with the MQTT "
                "client id %s.\nIf you did not mean that: skein device remove %s\n",
                id, id, id);
    server->code = 0; // the user may lack the right for this remark
}

static int run_with_secret(sk_device_session *session)
{
    const sk_arguments *arguments = session->arguments;
    const char *verb = arguments->list[0];
    bool invites = !strcmp(verb, "invite"), reserves_id = !strcmp(verb, "add") && !gets_no_login(arguments);
    bool has_login = option_of_add(arguments, "sha256") || option_of_add(arguments, "certificate");
    if (arguments->count < 2 + invites)
        return sk_cli_usage(arguments->verb, "%s needs %s", verb, invites ? "a count and seconds" : "an id");
    sk_buffer secret = {0};
    sk_device_profile profile = {0};
    const char *wanted = sk_cli_value(arguments, "--profile");
    int code = wanted ? sk_device_prepare_profile(session, wanted, arguments->list[1], &profile) : 0;
    if (code) return code;
    char user[SK_DEVICE_WORD_MAX + 1];
    bool locks_out = reserves_id && find_client(&session->server, arguments->list[1], user, sizeof user);
    bool may_lock_out = reserves_id && isatty(STDERR_FILENO) && was_connected(&session->server, arguments->list[1]);
    sk_device_add_word(session, strcmp(verb, "secret") ? verb : "SET");
    if (!invites) sk_device_add_word(session, arguments->list[1]);
    if (!invites && !has_login) sk_device_add_word(session, "SHA256");
    if (!has_login) code = sk_device_make_secret(session, &secret);
    if (wanted) sk_device_add_word(session, "USER");
    if (wanted) sk_device_add_word(session, profile.user);
    sk_device_add_arguments(session, invites ? 1 : 2, arguments->count);
    if (!code) code = sk_device_call(session);
    if (!code) code = print_login(session, invites ? NULL : arguments->list[1], sk_buffer_slice(&secret), &profile);
    if (!code && wanted) code = sk_device_declare_profile(session, arguments->list[1], &profile);
    if (!code && (locks_out || may_lock_out)) warn_of_lockout(arguments->list[1], locks_out ? user : NULL);
    if (!code && reserves_id && isatty(STDERR_FILENO)) warn_of_namesake(&session->server, arguments->list[1]);
    sk_device_profile_deinit(&profile);
    sk_buffer_deinit(&secret);
    return code;
}

// add ID ..., secret ID, invite COUNT SECONDS ...
int sk_device_run_with_secret(sk_device_session *session)
{
    const sk_arguments *arguments = session->arguments;
    bool adds = arguments->count > 1 && !strcmp(arguments->list[0], "add");
    return adds ? sk_device_add_and_warn(session, arguments->list[1], run_with_secret) : run_with_secret(session);
}

// ---- Certificates ----

// That of the node, which is of use if it runs on this machine.
static void find_authority(sk_device_session *session, char out[PATH_MAX])
{
    const char *given = sk_cli_value(session->arguments, "--dir");
    json_t *own = setting(session, "tls-dir"), *data = setting(session, "dir");
    if (given || json_string_length(own)) snprintf(out, PATH_MAX, "%s", given ? given : json_string_value(own));
    else snprintf(out, PATH_MAX, "%s/tls", json_string_length(data) ? json_string_value(data) : "skein-data");
    json_decref(own);
    json_decref(data);
}

// `expires` may be NULL.
static int pin(sk_device_session *session, const char *command, const char *value, const char *expires, bool may_exist)
{
    sk_device_add_word(session, command);
    sk_device_add_arguments(session, 1, session->arguments->count);
    sk_device_add_word(session, "CERTIFICATE");
    sk_device_add_word(session, value);
    if (expires) sk_device_add_word(session, SK_DEVICE_OPTION_EXPIRES);
    if (expires) sk_device_add_word(session, expires);
    return may_exist ? sk_device_call_expecting(session, SK_ERROR_EXISTS) : sk_device_call(session);
}

// Nodes judge a certificate by the site's time, but it is dated by this machine's clock, which `skein time confirm` does
// not set.
static int days_behind_site(sk_device_session *session)
{
    int64_t days = (sk_site_now_ms(&session->server) / 1000 - sk_wall_ms() / 1000 + SK_TLS_DAY_S / 2) / SK_TLS_DAY_S;
    return days > 0 && days < SK_PKI_AUTHORITY_DAYS ? (int)days : 0;
}

static int issue(sk_device_session *session, const char *out, int days, sk_certificate *made)
{
    char dir[PATH_MAX], name[SK_TLS_NAME_MAX];
    sk_tls_problem problem = {0};
    find_authority(session, dir);
    snprintf(name, sizeof name, SK_DEVICE_CERTIFIED_PREFIX "%s", session->arguments->list[1]);
    if (!sk_pki_has(dir, SK_TLS_AUTHORITY_KEY)) {
        fprintf(stderr,
                "skein device: %s/" SK_TLS_AUTHORITY_KEY " is missing or hidden from you: run this as root on a voter, "
                "or name the authority's directory with --dir\n",
                dir);
        return SK_EXIT_FAILED;
    }
    if (sk_pki_has(out, "client.key") || sk_pki_has(out, SK_TLS_AUTHORITIES)) {
        fprintf(stderr,
                "skein device: %s has certificates already: remove them, or name another directory with --out\n", out);
        return SK_EXIT_CANNOT_CREATE;
    }
    days += days_behind_site(session);
    if (sk_pki_issue(dir, &(sk_pki_subject){.user = name, .is_device = true, .days = days}, out, &problem) &&
        sk_pki_describe(out, "client.crt", made, &(size_t){1}, &problem))
        return 0;
    fprintf(stderr, "skein device: %s\n", problem.text);
    return SK_EXIT_FAILED;
}

static json_t *path_in(const char *dir, const char *name)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    return json_string_nocheck(path);
}

static int register_only(sk_device_session *session, const sk_certificate *made)
{
    char end[24];
    snprintf(end, sizeof end, "%lld", (long long)made->not_after * 1000);
    // Below level 5 a date would raise the level, or be refused while an older node is a member.
    const char *expires = sk_server_has_level(&session->server, SK_LEVEL_5) ? end : NULL;
    int code = pin(session, "ADD", made->fingerprint, expires, true);
    if (code || session->server.reply->type != SK_RESP_FAILURE) return code;
    return pin(session, "SET", made->fingerprint, expires, false);
}

static int register_next(sk_device_session *session, const sk_certificate *made)
{
    char renewal[sizeof made->fingerprint + 24];
    snprintf(renewal, sizeof renewal, "%s:%lld", made->fingerprint, (long long)made->not_after * 1000);
    sk_device_add_word(session, "SET");
    sk_device_add_arguments(session, 1, session->arguments->count);
    sk_device_add_word(session, SK_DEVICE_OPTION_RENEWAL);
    sk_device_add_word(session, renewal);
    return sk_device_call(session);
}

// certificate ID [OPTION VALUE ...]
int sk_device_run_certificate(sk_device_session *session)
{
    enum { ID_MAX = SK_TLS_NAME_MAX - sizeof SK_DEVICE_CERTIFIED_PREFIX };
    const sk_arguments *arguments = session->arguments;
    const char *id = arguments->count > 1 ? arguments->list[1] : "", *out = sk_cli_value(arguments, "--out");
    unsigned long days = SK_PKI_DAYS;
    if (!sk_device_is_word(sk_slice_text(id)) || strlen(id) > ID_MAX || arguments->count % 2)
        return sk_cli_usage(
            arguments->verb,
            "certificate takes an id of up to %d letters, digits and _-.:@, and options with their values", ID_MAX);
    if (sk_cli_number_flag(arguments, "--days", 1, SK_PKI_AUTHORITY_DAYS, &days)) return SK_EXIT_USAGE;
    if (!out) out = id;
    sk_certificate made;
    int code = issue(session, out, (int)days, &made);
    if (code) return code;
    json_t *facts =
        json_pack("{sssssososo}", "id", id, "fingerprint", made.fingerprint, "cert", path_in(out, "client.crt"), "key",
                  path_in(out, "client.key"), "cacert", path_in(out, SK_TLS_AUTHORITIES));
    code = (sk_device_has_flag(session, "--renew") ? register_next : register_only)(session, &made);
    if (code)
        fprintf(stderr, "skein device: the files in %s are of no use, unless `skein device show %s` has %s\n", out, id,
                made.fingerprint);
    else complete(session, facts, id);
    if (!code && sk_device_has_flag(session, "--json")) sk_device_print_json(json_incref(facts), "");
    else if (!code) tell(stdout, facts);
    json_decref(facts);
    return code ? code : sk_output_flush(session->arguments->verb);
}

int sk_device_run_revoke(sk_device_session *session)
{
    if (session->arguments->count != 2) return sk_cli_usage(session->arguments->verb, "revoke takes one id");
    const char *id = session->arguments->list[1];
    int code = pin(session, "SET", "revoked", NULL, false);
    if (!code && !sk_server_ask(&session->server, (const char *[]){"DEVICE", "GET", id, NULL}) &&
        sk_resp_field(session->server.reply, "secret")->integer)
        fprintf(stderr, "%s also has a secret, which stays valid: `skein device secret %s` replaces it\n", id, id);
    return code;
}
