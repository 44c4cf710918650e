#include "connectors/notify/locality.h"

#include <inttypes.h>
#include <time.h>

#include "base/words.h"
#include "import/sheets/zones.h"

// Words NODE=URL. The machine that sends names its own, since that one is alive. Else the first counts.
#define FOUND_SETTING "notify-dashboard"

enum { URL_SIZE_MAX = 200 };

static bool is_address(const char *url)
{
    sk_slice rest = sk_slice_text(url);
    return rest.size <= URL_SIZE_MAX && (sk_text_take(&rest, "https://") || sk_text_take(&rest, "http://")) &&
           sk_text_is_name(rest, ".-_:[]/~%") && rest.data[0] != '/';
}

bool sk_notify_check_locality(sk_connector *connector)
{
    const char *zone = sk_connector_setting(connector, "--tz"), *url = sk_connector_setting(connector, "--dashboard");
    // An offset has no name that a message could show.
    if (zone && connector->is_new && (strchr("+-", *zone) || !sk_zone_set(zone)))
        return sk_connector_refuse(connector, "--tz takes a zone of this machine's tzdata, such as Europe/Berlin");
    return !url || !strcmp(url, "off") || is_address(url) ||
           sk_connector_refuse(connector, "--dashboard takes an address such as https://10.0.0.5:7381, or off");
}

// A machine that lacks the zone sends all the same, and its times name the zone that it has.
void sk_notify_enter_zone(const sk_connector *connector)
{
    const char *zone = sk_connector_setting(connector, "--tz");
    if (!zone || !sk_zone_set(zone)) tzset();
}

// ---- The dashboard ----

typedef struct dashboard_list {
    const char *scheme;
    uint64_t port;
    sk_buffer words;
} dashboard_list;

static void add_host(dashboard_list *list, int64_t node, sk_slice host)
{
    if (!sk_text_is_name(host, ".:-_") || sk_text_begins(host, sk_slice_text("127.")) ||
        sk_text_is_among(host, "0.0.0.0 :: ::1 localhost"))
        return; // no phone could open it
    bool is_ipv6 = memchr(host.data, ':', host.size);
    sk_buffer_printf(&list->words, "%s%" PRId64 "=%s://%s%.*s%s:%" PRIu64, list->words.size ? " " : "", node,
                     list->scheme, is_ipv6 ? "[" : "", (int)host.size, (const char *)host.data, is_ipv6 ? "]" : "",
                     list->port);
}

// A user who may not ask gets a receiver without links.
static const sk_resp_value *ask(sk_server *admin, const char *request)
{
    static const sk_resp_value none;
    if (admin->code) return &none;
    sk_server_send(admin, request);
    const sk_resp_value *reply = sk_server_reply(admin);
    if (reply->type != SK_RESP_FAILURE) return reply;
    sk_server_open(admin);
    return &none;
}

static void add_members(dashboard_list *list, sk_connector *connector, const sk_resp_value *members)
{
    for (size_t i = 0; i < members->count; i++) {
        const sk_resp_value *one = &members->items[i];
        sk_endpoint at = {0};
        if (!sk_slice_equal_nocase(sk_resp_field(one, "role")->text, "witness") &&
            !sk_endpoint_parse(sk_connector_keep(connector, sk_resp_field(one, "client_address")->text), 1, &at))
            add_host(list, sk_resp_field(one, "id")->integer, sk_slice_text(at.host));
    }
}

void sk_notify_find_dashboard(sk_connector *connector, sk_server *admin)
{
    dashboard_list list = {0};
    if (sk_connector_setting(connector, "--dashboard")) return;
    for (sk_slice rest = ask(admin, "INFO skein")->text, line; rest.size && sk_text_next(&rest, '\n', &line);) {
        if (sk_text_take(&line, "http_port:")) list.port = sk_migrate_take_number(&line);
    }
    if (!list.port) return;
    bool is_open = sk_slice_equal_nocase(sk_resp_item(ask(admin, "CONFIG GET allow-open"), 1)->text, "yes");
    list.scheme = is_open ? "http" : "https";
    const sk_resp_value *all = ask(admin, "CONNECTOR LIST");
    for (size_t i = 0; i < all->count; i++) add_host(&list, 0, sk_resp_field(&all->items[i], "certify")->text);
    if (!list.words.size) add_members(&list, connector, ask(admin, "NODE LIST")); // there is no virtual IP
    if (list.words.size)
        sk_connector_remember(connector, FOUND_SETTING, sk_connector_keep(connector, sk_buffer_slice(&list.words)));
    sk_buffer_deinit(&list.words);
}

sk_slice sk_notify_dashboard(const sk_connector *connector)
{
    const char *given = sk_connector_setting(connector, "--dashboard");
    const char *found = given ? NULL : sk_connector_setting(connector, FOUND_SETTING);
    sk_slice url = sk_slice_text(given && strcmp(given, "off") != 0 ? given : "");
    for (sk_slice rest = sk_slice_text(found ? found : ""), word; sk_text_next_word(&rest, &word);) {
        if (sk_migrate_take_number(&word) == connector->node_id || !url.size) url = word;
    }
    while (url.size && url.data[url.size - 1] == '/') url.size--;
    return url;
}
