// Reads a receiver's flags and its file. Messages name no line of the file and no URL: either may be a secret.
#include "connectors/notify/receiver.h"

#include <jansson.h>
#include <stdlib.h>
#include <strings.h>

#include "base/text.h"
#include "connectors/common/destination.h"
#include "connectors/notify/locality.h"
#include "crypto/base64.h"
#include "kit/duration.h"

#define JSON_TYPE "application/json"

enum { URL_SIZE_MAX = 2048, BODY_SIZE_MAX = 16 * 1024, NAME_SIZE_MAX = 100 };
enum { HOST_NAME_SIZE_MAX = 255, DAILY_MIN = 24, DAILY_MAX = 10000000 };
enum { BURST_DEFAULT = 10, BURST_MAX = 100000, REMINDERS_MAX = 1000000, PERIOD_S_DEFAULT = 60, PERIOD_S_MAX = 3600 };

static const struct url_scheme {
    const char *given, *curl, *port;
    enum sk_notify_protocol protocol;
} schemes[] = {
    {"http://", "http://", NULL, SK_NOTIFY_HOOK},
    {"https://", "https://", NULL, SK_NOTIFY_HOOK},
    {"smtp://", "smtp://", "25", SK_NOTIFY_MAIL},
    {"smtp+tls://", "smtp://", "587", SK_NOTIFY_MAIL},
    {"smtps://", "smtps://", "465", SK_NOTIFY_MAIL},
    {"alertmanager://", "http://", "9093", SK_NOTIFY_ALERTMANAGER},
    {"alertmanager+tls://", "https://", "9093", SK_NOTIFY_ALERTMANAGER},
};

// None lets a text be markup, mention somebody, or have the service fetch a link.
static const struct hook_recipe {
    const char *name, *type, *body, *headers[2];
} recipes[] = {
    {"ntfy", "text/plain; charset=utf-8", "{message}", {"Title: {title}", "Priority: {priority}"}},
    {"slack",
     JSON_TYPE,
     "{\"text\":\"{message|html}\",\"mrkdwn\":false,\"unfurl_links\":false,\"unfurl_media\":false}",
     {0}},
    {"telegram",
     JSON_TYPE,
     "{\"chat_id\":\"{chat}\",\"text\":\"<pre>{message|html}</pre>{link|html}\",\"parse_mode\":\"HTML\","
     "\"link_preview_options\":{\"is_disabled\":true}}",
     {0}},
};

static const char *setting(const sk_notify_receiver *receiver, const char *name, const char *otherwise)
{
    const char *value = sk_connector_setting(receiver->connector, name);
    return value ? value : otherwise;
}

static const char *keep(sk_notify_receiver *receiver, sk_buffer *text)
{
    const char *copy = sk_connector_keep(receiver->connector, sk_buffer_slice(text));
    sk_buffer_deinit(text);
    return copy;
}

static bool is_line(const char *text)
{
    for (const char *at = text; *at; at++) {
        if ((uint8_t)*at < ' ' || *at == 0x7f) return false;
    }
    return sk_text_is_utf8(sk_slice_text(text));
}

// ---- URLs ----

static bool is_own_name(const char *path)
{
    return *path == '/' &&
           (!path[1] || (strlen(path) <= HOST_NAME_SIZE_MAX && sk_text_is_name(sk_slice_text(path + 1), ".-")));
}

// NULL: refused.
static const struct url_scheme *read_url(sk_notify_receiver *receiver, const char *what, const char **url)
{
    const struct url_scheme *scheme = NULL;
    for (size_t i = 0; i < sizeof schemes / sizeof *schemes; i++) {
        if (!strncmp(*url, schemes[i].given, strlen(schemes[i].given))) scheme = &schemes[i];
    }
    sk_url parts = sk_url_split(*url, "/?#");
    const char *host = sk_connector_keep(receiver->connector, parts.host), *path = parts.rest, *fault = NULL;
    const char *port = strchr(strchr(host, ']') ? strchr(host, ']') : host, ':');
    if (!scheme) fault = "begins with https://, http://, smtp+tls://, smtps://, smtp:// or alertmanager://";
    else if (parts.has_user) fault = "has a user, who belongs in the file of --credentials";
    else if (!sk_url_is_host(host)) fault = "has no host, or host and port";
    else if (strlen(*url) > URL_SIZE_MAX) fault = "is too long";
    else if (*path && !sk_text_is_name(sk_slice_text(path), "/?&=%:@+,;~!$'()*.-_[]"))
        fault = "has a character that must be written as %XX; it takes no {fields}";
    else if (scheme->protocol == SK_NOTIFY_MAIL && *path && !is_own_name(path))
        fault =
            "has no path for mail, but for the name by which this site greets the server, such as /site.example.org";
    else if (scheme->protocol == SK_NOTIFY_ALERTMANAGER && strchr(path, '?')) fault = "has no query for Alertmanager";
    if (fault) {
        sk_connector_refuse(receiver->connector, "%s %s", what, fault);
        return NULL;
    }
    if (scheme->protocol == SK_NOTIFY_MAIL) {
        receiver->own_name = *path && path[1] ? path + 1 : NULL;
        path = "";
    }
    sk_destination_hide(receiver->connector, path + (*path == '/'));
    sk_buffer whole = {0};
    sk_buffer_printf(&whole, "%s%s", scheme->curl, host);
    if (!port && scheme->port) sk_buffer_printf(&whole, ":%s", scheme->port);
    sk_buffer_append_text(&whole, path);
    if (scheme->protocol == SK_NOTIFY_ALERTMANAGER && !strstr(path, "/api/v2/alerts"))
        sk_buffer_printf(&whole, "%sapi/v2/alerts", whole.data[whole.size - 1] == '/' ? "" : "/");
    *url = keep(receiver, &whole);
    return scheme;
}

static bool read_urls(sk_notify_receiver *receiver)
{
    sk_connector *connector = receiver->connector;
    const char *url = sk_destination_secret_url(connector, "--to", SK_CONNECTOR_SECRET "to");
    const char *heartbeat = sk_destination_secret_url(connector, "--heartbeat", SK_CONNECTOR_SECRET "heartbeat");
    if (!url == !receiver->url)
        return sk_connector_refuse(connector, "say where to send, with either --to or to= in --credentials");
    if (heartbeat && receiver->heartbeat) return sk_connector_refuse(connector, "it has two heartbeats");
    if (url) receiver->url = url;
    if (heartbeat) receiver->heartbeat = heartbeat;
    const struct url_scheme *scheme = read_url(receiver, "the receiver's URL", &receiver->url);
    if (!scheme) return false;
    receiver->protocol = scheme->protocol;
    receiver->starts_tls = !strcmp(scheme->given, "smtp+tls://");
    if (!strcmp(scheme->given, "smtp://") && (receiver->login.user || receiver->login.password))
        return sk_connector_refuse(connector, "a login for mail needs smtp+tls:// or smtps://");
    if (!receiver->heartbeat) return true;
    if (strncmp(receiver->heartbeat, "http", strlen("http")) != 0)
        return sk_connector_refuse(connector, "the heartbeat's URL begins with https:// or http://");
    return read_url(receiver, "the heartbeat's URL", &receiver->heartbeat);
}

// ---- The file of --credentials ----

static bool add_header(sk_notify_receiver *receiver, const char *header)
{
    const char *colon = strchr(header, ':');
    if (!colon || !sk_text_is_name(sk_slice_make(header, (size_t)(colon - header)), "-_"))
        return sk_connector_refuse(receiver->connector, "a header is written as header=NAME: VALUE");
    if (!strncasecmp(header, "host:", strlen("host:")) && strchr(header, '{'))
        return sk_connector_refuse(receiver->connector, "the header Host takes no {fields}");
    if (receiver->header_count == SK_NOTIFY_HEADERS_MAX)
        return sk_connector_refuse(receiver->connector, "it has more than %d headers", SK_NOTIFY_HEADERS_MAX);
    receiver->headers[receiver->header_count++] = header;
    if (!strchr(header, '{')) sk_destination_hide(receiver->connector, colon + 1 + strspn(colon + 1, " "));
    return true;
}

static bool take_line(sk_login_file *file)
{
    sk_notify_receiver *receiver = file->context;
    sk_curl_login *login = &receiver->login;
    const sk_login_place places[] = {{"to", &receiver->url, false},       {"heartbeat", &receiver->heartbeat, false},
                                     {"user", &login->user, false},       {"password", &login->password, false},
                                     {"token", &receiver->token, false},  {"cacert", &login->authorities, true},
                                     {"cert", &login->certificate, true}, {"key", &login->key, true}};
    if (!*file->value || strchr(file->value, '\r')) return sk_login_file_refuse_name(file);
    if (sk_slice_equal_nocase(file->name, "header")) return add_header(receiver, file->value);
    return sk_login_file_store(file, places, sizeof places / sizeof *places);
}

// An answer may repeat the login as it was sent: in HTTP's basic scheme, or in SMTP's PLAIN or LOGIN.
static void hide_encoded_login(sk_notify_receiver *receiver)
{
    const char *user = receiver->login.user ? receiver->login.user : "";
    const char *password = receiver->login.password ? receiver->login.password : "";
    sk_buffer forms[3] = {0}, encoded = {0};
    if (!*user && !*password) return;
    sk_buffer_printf(&forms[0], "%s:%s", user, password);
    sk_buffer_printf(&forms[1], "%c%s%c%s", 0, user, 0, password);
    sk_buffer_append_text(&forms[2], password);
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++, sk_buffer_clear(&encoded)) {
        sk_base64_encode(&encoded, sk_buffer_slice(&forms[i]));
        sk_connector_hide(receiver->connector, sk_buffer_slice(&encoded));
        sk_buffer_deinit(&forms[i]);
    }
    sk_buffer_deinit(&encoded);
}

static bool read_file(sk_notify_receiver *receiver)
{
    sk_login_file file = {.connector = receiver->connector,
                          .texts = &receiver->connector->texts,
                          .path = setting(receiver, "--credentials", NULL),
                          .names = " to heartbeat user password token header cacert cert key",
                          .context = receiver};
    if (file.path && !sk_login_file_read(&file, take_line)) return false;
    hide_encoded_login(receiver);
    return true;
}

// ---- Mail ----

static bool is_address(sk_slice text)
{
    sk_slice local;
    return text.size <= 254 && sk_text_next(&text, '@', &local) && sk_text_is_name(local, ".!#$%&'*+/=?^_`{|}~-") &&
           sk_text_is_name(text, ".-");
}

static bool is_recipient(const sk_notify_receiver *receiver, sk_slice address)
{
    for (size_t i = 0; i < receiver->recipient_count; i++) {
        if (sk_slice_equal(address, sk_slice_text(receiver->recipients[i]))) return true;
    }
    return false;
}

static bool read_addresses(sk_notify_receiver *receiver)
{
    sk_connector *connector = receiver->connector;
    receiver->from = setting(receiver, "--from", "");
    if (receiver->token || receiver->header_count)
        return sk_connector_refuse(connector, "token= and header= are not for mail");
    if (!is_address(sk_slice_text(receiver->from)))
        return sk_connector_refuse(connector, "mail needs --from, with an address such as site@example.org");
    sk_slice rest = sk_slice_text(setting(receiver, "--recipients", "")), one;
    bool good = rest.size;
    while (good && sk_text_next(&rest, ',', &one)) {
        good = is_address(sk_text_trim(one)) && receiver->recipient_count < SK_NOTIFY_RECIPIENTS_MAX;
        if (good && !is_recipient(receiver, sk_text_trim(one)))
            receiver->recipients[receiver->recipient_count++] = sk_connector_keep(connector, sk_text_trim(one));
    }
    return good || sk_connector_refuse(connector, "mail needs --recipients, with 1 to %d addresses and commas between",
                                       SK_NOTIFY_RECIPIENTS_MAX);
}

// ---- Hooks ----

static bool read_recipe(sk_notify_receiver *receiver, const char *name)
{
    const struct hook_recipe *recipe = recipes;
    while (recipe < recipes + sizeof recipes / sizeof *recipes && strcmp(recipe->name, name) != 0) recipe++;
    if (recipe == recipes + sizeof recipes / sizeof *recipes)
        return sk_connector_refuse(receiver->connector, "--recipe is ntfy, slack or telegram");
    if (receiver->body || setting(receiver, "--type", NULL))
        return sk_connector_refuse(receiver->connector, "--recipe takes the place of --body and --type");
    if (strstr(recipe->body, "{chat}") && !*receiver->chat)
        return sk_connector_refuse(receiver->connector, "%s needs --chat, with the chat's id", name);
    receiver->type = recipe->type;
    receiver->body = recipe->body;
    for (size_t i = 0; i < 2 && recipe->headers[i]; i++) {
        if (!add_header(receiver, recipe->headers[i])) return false;
    }
    return true;
}

// Fills it with texts that are JSON only between quotes. So a device's text can never become part of the structure.
static bool check_form(sk_notify_receiver *receiver, const char *form, enum sk_notify_escape escape)
{
    sk_notify_event event = sk_notify_event_own("x", "x", "x", "x");
    event.value = event.user = event.comment = "x";
    sk_notify_message message = {.events = &event, .count = 1, .key = "x", .site = "x", .chat = receiver->chat};
    sk_buffer filled = {0};
    json_error_t error;
    sk_slice unknown = sk_notify_fill(form, escape, &message, &filled);
    sk_buffer_append_byte(&filled, 0);
    json_t *json = json_loads((const char *)filled.data, 0, &error);
    bool fits = json || escape != SK_NOTIFY_JSON;
    json_decref(json);
    sk_buffer_deinit(&filled);
    if (unknown.size)
        return sk_connector_refuse(receiver->connector, "there is no field {%.*s}; try {title}, {message} or {text}",
                                   (int)unknown.size, (const char *)unknown.data);
    return fits ||
           sk_connector_refuse(receiver->connector,
                               "--body gives no JSON (%s): put fields in quotes, or say --type text/plain", error.text);
}

static bool read_forms(sk_notify_receiver *receiver)
{
    const char *recipe = setting(receiver, "--recipe", NULL);
    receiver->body = setting(receiver, "--body", NULL);
    receiver->type = setting(receiver, "--type", JSON_TYPE);
    if (recipe && !read_recipe(receiver, recipe)) return false;
    if (!is_line(receiver->type) || !strchr(receiver->type, '/') ||
        (!receiver->body && setting(receiver, "--type", NULL)))
        return sk_connector_refuse(receiver->connector, "--type is the media type of --body, such as text/plain");
    if (receiver->body && strlen(receiver->body) > BODY_SIZE_MAX)
        return sk_connector_refuse(receiver->connector, "--body has more than 16 KiB");
    receiver->escape = strcasestr(receiver->type, "json")                                        ? SK_NOTIFY_JSON
                       : strcasestr(receiver->type, "urlencoded")                                ? SK_NOTIFY_FORM
                       : strcasestr(receiver->type, "html") || strcasestr(receiver->type, "xml") ? SK_NOTIFY_HTML
                                                                                                 : SK_NOTIFY_PLAIN;
    for (size_t i = 0; i < receiver->header_count; i++) {
        if (receiver->protocol == SK_NOTIFY_ALERTMANAGER && strchr(receiver->headers[i], '{'))
            return sk_connector_refuse(receiver->connector, "headers for Alertmanager take no {fields}");
        if (!check_form(receiver, receiver->headers[i], SK_NOTIFY_PLAIN)) return false;
    }
    return !receiver->body || check_form(receiver, receiver->body, receiver->escape);
}

// ---- All together ----

static bool read_number(sk_notify_receiver *receiver, const char *flag, unsigned long least, unsigned long most,
                        unsigned long *out)
{
    const char *text = setting(receiver, flag, NULL);
    return !text || !sk_cli_number(text, least, most, out) ||
           sk_connector_refuse(receiver->connector, "%s takes a number from %lu to %lu", flag, least, most);
}

static bool read_choices(sk_notify_receiver *receiver)
{
    unsigned long period_s = PERIOD_S_DEFAULT;
    receiver->burst = BURST_DEFAULT;
    receiver->rules = setting(receiver, "--rules", "*");
    receiver->site = setting(receiver, "--site", "");
    receiver->chat = setting(receiver, "--chat", "");
    while (receiver->severity < SK_NOTIFY_SEVERITIES &&
           strcmp(sk_notify_severities[receiver->severity], setting(receiver, "--severity", "info")) != 0)
        receiver->severity++;
    if (receiver->severity == SK_NOTIFY_SEVERITIES)
        return sk_connector_refuse(receiver->connector, "--severity is info, warning or critical");
    if (!is_line(receiver->site) || !is_line(receiver->chat) || strlen(receiver->site) > NAME_SIZE_MAX ||
        strlen(receiver->chat) > NAME_SIZE_MAX)
        return sk_connector_refuse(receiver->connector, "--site and --chat take a line of up to %d bytes",
                                   NAME_SIZE_MAX);
    // No rule's name has a comma. A connector that was defined with one goes on running.
    if (receiver->connector->is_new && strchr(receiver->rules, ','))
        return sk_connector_refuse(receiver->connector,
                                   "--rules takes one pattern, not a list: add a connector for each");
    if (!sk_duration_read(setting(receiver, "--hold-down", NULL), 0, SK_DAY_MS, &(uint64_t){0}))
        return sk_connector_refuse(receiver->connector, "--hold-down takes a time of at most a day, such as 10m, or 0");
    bool good = read_number(receiver, "--daily", DAILY_MIN, DAILY_MAX, &(unsigned long){0}) &&
                read_number(receiver, "--reminders", 0, REMINDERS_MAX, &receiver->reminders) &&
                read_number(receiver, "--burst", 1, BURST_MAX, &receiver->burst) &&
                read_number(receiver, "--period", 1, PERIOD_S_MAX, &period_s);
    receiver->period = period_s * SK_S;
    return good;
}

// `flags` have blanks between them.
static bool lacks(sk_notify_receiver *receiver, const char *flags, const char *whose)
{
    for (sk_slice rest = sk_slice_text(flags), word; sk_text_next_word(&rest, &word);) {
        const char *flag = sk_connector_keep(receiver->connector, word);
        if (setting(receiver, flag, NULL)) return sk_connector_refuse(receiver->connector, "%s is for %s", flag, whose);
    }
    return true;
}

bool sk_notify_read_settings(sk_notify_receiver *receiver, sk_connector *connector)
{
    receiver->connector = connector;
    if (!read_file(receiver) || !read_urls(receiver) || !read_choices(receiver) || !sk_notify_check_locality(connector))
        return false;
    if (receiver->protocol != SK_NOTIFY_HOOK && !lacks(receiver, "--recipe --body --type --chat", "web hooks"))
        return false;
    receiver->is_for_people = receiver->protocol == SK_NOTIFY_MAIL || setting(receiver, "--recipe", NULL) ||
                              setting(receiver, "--body", NULL);
    if (!receiver->is_for_people && !lacks(receiver, "--daily --hold-down", "people: mail, --recipe and --body"))
        return false;
    if (receiver->protocol == SK_NOTIFY_MAIL) return read_addresses(receiver);
    return lacks(receiver, "--from --recipients", "mail") && read_forms(receiver);
}
