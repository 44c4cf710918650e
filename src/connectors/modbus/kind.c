// The connector of the kind `modbus`: lines with their units. Here is what it needs in the cluster.
#include <stdio.h>
#include <sys/random.h>

#include "base/level.h"
#include "base/text.h"
#include "connectors/modbus/poller.h"
#include "connectors/modbus/replaced.h"
#include "connectors/modbus/tester.h"
#include "connectors/modbus/declaration.h"
#include "connectors/modbus/writing.h"
#include "crypto/sha256.h"
#include "kit/errors.h"
#include "kit/optional.h"
#include "wire/codec.h"

#define MADE_LABEL "modbus" // with the connector's name, on the devices that it has registered

enum {
    SECRET_BYTES = 16,
    EVERY_S_MIN = 4,  // a device is lost after 2.5 times that, which a takeover must not reach
    PATTERNS_MAX = 8, // each key of each round is held against them
};

// ---- Lines ----

#define CLAIM_PREFIX "connector:modbus:"

static void append_line_name(sk_buffer *out, const sk_connector *connector, const sk_modbus_port *port)
{
    const char *node = sk_connector_setting(connector, "node");
    size_t at = out->size;
    if (port->is_serial)
        sk_buffer_printf(out, "%s:%s", node ? node : sk_connector_setting(connector, "on"), port->endpoint.host);
    else sk_buffer_printf(out, "%s:%s", port->endpoint.host, port->endpoint.port);
    for (; at < out->size; at++) {
        if (out->data[at] <= ' ' || out->data[at] == '(' || out->data[at] == ')')
            out->data[at] = '_'; // it stands in a rule
    }
}

static bool check(sk_connector *connector)
{
    sk_modbus_settings *settings = connector->state;
    if (!sk_modbus_settings_read(settings, connector)) return false;
    sk_buffer names = {0};
    for (size_t i = 0; i < settings->lines.count; i++) {
        append_line_name(&names, connector, &sk_modbus_line_at(settings, i)->port);
        sk_buffer_append_byte(&names, i + 1 < settings->lines.count ? ' ' : 0);
    }
    sk_connector_remember(connector, SK_MODBUS_LINES_SETTING, (const char *)names.data);
    if (!settings->is_listed) sk_connector_claim(connector, CLAIM_PREFIX "%s", (const char *)names.data);
    sk_buffer_deinit(&names);
    return true;
}

// A serial line's name begins with the node for which it was added. Another may have taken that one's place since.
static sk_slice present_name(sk_connector *connector, sk_slice line, sk_slice node)
{
    sk_slice path = line;
    if (!node.size || !sk_text_next(&path, ':', &(sk_slice){0}) || !sk_text_begins(path, sk_slice_text("/")))
        return line;
    sk_buffer name = {0};
    sk_buffer_printf(&name, "%.*s:%.*s", (int)node.size, (const char *)node.data, (int)path.size,
                     (const char *)path.data);
    line = sk_slice_text(sk_connector_keep(connector, sk_buffer_slice(&name)));
    sk_buffer_deinit(&name);
    return line;
}

// A line has one connector, and so one connection.
static bool are_lines_free(sk_connector *connector, sk_server *admin)
{
    const char *own = sk_connector_setting(connector, SK_MODBUS_LINES_SETTING);
    sk_server_send(admin, "CONNECTOR LIST");
    const sk_resp_value *all = sk_server_needed_reply(admin);
    for (size_t i = 0; i < all->count; i++) {
        sk_slice name = sk_resp_field(&all->items[i], "name")->text,
                 lines = sk_resp_field(&all->items[i], "claim")->text;
        if (sk_slice_equal(name, sk_slice_text(connector->name))) continue;
        if (!sk_text_take(&lines, CLAIM_PREFIX)) lines = sk_resp_field(&all->items[i], SK_MODBUS_LINES_SETTING)->text;
        for (sk_slice line; sk_text_next_word(&lines, &line);) {
            line = present_name(connector, line, sk_resp_field(&all->items[i], "node")->text);
            if (sk_text_is_among(line, own))
                return sk_connector_refuse(connector, "the connector %.*s polls %.*s already", (int)name.size,
                                           (const char *)name.data, (int)line.size, (const char *)line.data);
        }
    }
    return true;
}

// A machine with release 0.4.0 passes over flags and columns that it does not know, and would store wrong values.
static bool is_understood(sk_connector *connector, sk_server *admin)
{
    if (!((const sk_modbus_settings *)connector->state)->is_modern) return true;
    return admin->code || sk_server_has_level(admin, SK_LEVEL_5) ||
           sk_connector_refuse(connector, "release 0.4.0 would misread these columns or flags, so they need level 5: "
                                          "upgrade all machines, and run skein call NODE LEVEL RAISE");
}

// ---- Series ----

static void allow_series(sk_connector *connector, sk_slice prefix)
{
    const sk_modbus_settings *settings = connector->state;
    sk_buffer start = {0}, patterns = {0};
    for (size_t i = 0; i < prefix.size; i++)
        sk_buffer_printf(&start, "%s%c", strchr("*?[]\\", prefix.data[i]) ? "\\" : "", prefix.data[i]);
    sk_buffer_append_byte(&start, 0);
    const char *first = sk_modbus_unit_at(settings, 0)->device;
    size_t common = strlen(first);
    for (size_t i = 0; i < settings->units.count; i++) {
        const char *device = sk_modbus_unit_at(settings, i)->device;
        while (strncmp(first, device, common) != 0) common--;
        sk_buffer_printf(&patterns, " ~%s*{device=%s}", (const char *)start.data, device);
    }
    if (settings->units.count <= PATTERNS_MAX)
        sk_connector_allow(connector, "(+ts.ingest%.*s)", (int)patterns.size, (const char *)patterns.data);
    else sk_connector_allow(connector, "(+ts.ingest ~%s*{device=%.*s*})", (const char *)start.data, (int)common, first);
    sk_buffer_deinit(&start);
    sk_buffer_deinit(&patterns);
}

static bool prepare_series(sk_connector *connector, sk_server *admin)
{
    const char *space = sk_connector_setting(connector, "--space");
    char prefix[512] = "";
    if (space && strcmp(space, "default") != 0) {
        sk_server_send(admin, "SPACE INFO %s", sk_slice_text(space));
        sk_slice text = sk_resp_field(sk_server_needed_reply(admin), "prefix")->text;
        if (!text.size || text.size >= sizeof prefix || memchr(text.data, '{', text.size))
            return sk_connector_refuse(connector, "the space %s has no prefix that a series' name can begin with",
                                       space);
        memcpy(prefix, text.data, text.size);
        sk_connector_remember(connector, SK_MODBUS_PREFIX_SETTING, prefix);
    }
    allow_series(connector, sk_slice_text(prefix));
    sk_connector_allow(connector, "+node|clock");
    return true;
}

// ---- Devices ----

static bool has_unit(const sk_modbus_settings *settings, sk_slice device)
{
    for (size_t i = 0; settings && i < settings->units.count; i++) {
        if (sk_slice_equal(device, sk_slice_text(sk_modbus_unit_at(settings, i)->device))) return true;
    }
    return false;
}

// Whether the connector has registered it, and nobody has described it or desired anything of it since.
static bool is_untouched(const sk_resp_value *device)
{
    static const char *const texts[] = {"kind",  "name",      "manufacturer", "model",        "firmware",
                                        "place", "longitude", "latitude",     "capabilities", "user"};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        const sk_resp_value *field = sk_resp_field(device, texts[i]);
        if (field->text.size || field->count) return false;
    }
    const sk_resp_value *labels = sk_resp_field(device, "labels");
    return sk_resp_field(labels, MADE_LABEL)->text.size && labels->count == 2 &&
           sk_resp_field(device, "desired")->text.size <= strlen("{}");
}

// Releases the gateway's devices that `kept` lacks. Only those are deleted that another `add` would make again.
static void release_devices(sk_server *admin, sk_slice gateway, const sk_modbus_settings *kept)
{
    sk_arena arena = {0};
    sk_server_send(admin, "DEVICE FIND VIA %s FULL", gateway);
    sk_resp_value found = sk_resp_copy(&arena, sk_server_needed_reply(admin));
    for (const sk_resp_value *one = found.items; one < found.items + found.count; one++) {
        sk_slice id = sk_resp_field(one, "id")->text, none = sk_slice_text("");
        if (has_unit(kept, id)) continue;
        sk_server_send(admin, "DEVICE GET %s", id); // a search does not give the twin
        const sk_resp_value *whole = sk_server_optional_reply(admin);
        if (is_untouched(whole ? whole : one)) sk_server_send(admin, "DEVICE DEL %s", id);
        else sk_server_send(admin, "DEVICE SET %s VIA %s EVERY %s", id, none, none);
        sk_server_needed_reply(admin);
    }
    sk_arena_deinit(&arena);
}

static bool are_free(sk_connector *connector, sk_server *admin)
{
    const sk_modbus_settings *settings = connector->state;
    for (size_t i = 0; i < settings->units.count; i++) {
        const char *id = sk_modbus_unit_at(settings, i)->device;
        sk_server_send(admin, "DEVICE GET %s", sk_slice_text(id));
        const sk_resp_value *device = sk_server_needed_reply(admin);
        sk_slice via = sk_resp_field(device, "via")->text;
        if (via.size && !sk_slice_equal(via, sk_slice_text(settings->gateway)))
            return sk_connector_refuse(connector, "the device %s is behind %.*s: choose another id", id, (int)via.size,
                                       (const char *)via.data);
        // An import gives each device a secret, also a meter that will never use it.
        bool has_secret = sk_resp_field(device, "secret")->integer && !via.size;
        bool is_unused = sk_slice_equal(sk_resp_field(device, "presence")->text, sk_slice_text("unknown"));
        if ((has_secret && !is_unused) || sk_resp_field(device, "certificate")->integer ||
            sk_resp_field(device, "adopted")->text.size)
            return sk_connector_refuse(connector, "there is a device %s that speaks for itself: choose another id", id);
        if (has_secret)
            sk_connector_log(connector,
                             "%s has a secret that it has never used; to end that: skein device set %s sha256 ''", id,
                             id);
    }
    return true;
}

// Whether the DEVICE ADD that was just sent has found the device there.
static bool exists(sk_server *admin)
{
    const sk_resp_value *reply = sk_server_reply(admin);
    if (reply->type != SK_RESP_FAILURE) return false;
    if (sk_reply_failed_with(reply, SK_ERROR_EXISTS)) return true;
    sk_server_fail(admin, SK_EXIT_FAILED, reply->text);
    return false;
}

static void register_gateway(sk_connector *connector, sk_server *admin, sk_slice id)
{
    uint8_t random[SECRET_BYTES], digest[SK_SHA256_SIZE];
    ssize_t size = getrandom(random, sizeof random, 0);
    SK_ASSERT(size == sizeof random);
    sk_buffer text = {0};
    sk_text_append_hex(&text, random, sizeof random);
    sk_sha256(sk_buffer_slice(&text), digest);
    sk_buffer_append_byte(&text, 0);
    sk_connector_remember(connector, SK_MODBUS_SECRET_SETTING, (const char *)text.data);
    sk_buffer_clear(&text);
    sk_text_append_hex(&text, digest, sizeof digest);
    sk_server_send(admin, "DEVICE ADD %s KIND gateway SHA256 %s", id, sk_buffer_slice(&text));
    if (exists(admin)) {
        sk_server_send(admin, "DEVICE SET %s SHA256 %s", id, sk_buffer_slice(&text));
        sk_server_needed_reply(admin);
    }
    sk_buffer_deinit(&text);
}

// The registry calls a device lost after 2.5 times this.
static uint64_t every_s_of(const sk_modbus_unit *unit)
{
    uint64_t every_ms = sk_modbus_unit_shortest_period(unit), night_ms = unit->sleeps_ms * 2 / 5;
    uint64_t every_s = ((every_ms > night_ms ? every_ms : night_ms) + 999) / 1000;
    return every_s > EVERY_S_MIN ? every_s : EVERY_S_MIN;
}

// The worker does so too, but `skein device desire` may come before it has started.
static void declare_set_points(sk_server *admin, const sk_modbus_settings *settings)
{
    if (admin->code || !sk_server_has_level(admin, SK_LEVEL_5)) return;
    sk_buffer report = {0};
    for (size_t i = 0; i < settings->units.count; i++, sk_buffer_clear(&report)) {
        const sk_modbus_unit *unit = sk_modbus_unit_at(settings, i);
        sk_modbus_append_declaration(&report, unit);
        sk_server_send(admin, "DEVICE REPORT %s %s", sk_slice_text(unit->device), sk_buffer_slice(&report));
        sk_server_optional_reply(admin);
    }
    sk_buffer_deinit(&report);
}

// The former set-points are declared once more, since the registry has not learnt their targets if it has reached level 6
// after the worker's start.
static void follow_replaced(sk_connector *connector, sk_server *admin)
{
    sk_modbus_replaced replaced = {0};
    sk_modbus_replaced_read(&replaced, connector, admin);
    if (replaced.gone.size)
        sk_connector_remember(connector, SK_MODBUS_GONE_SETTING,
                              sk_connector_keep(connector, sk_buffer_slice(&replaced.gone)));
    bool declares = replaced.declarations.size && !admin->code && sk_server_has_level(admin, SK_LEVEL_6);
    for (sk_reader in = sk_reader_make(sk_buffer_slice(&replaced.declarations)); declares && sk_reader_left(&in);) {
        sk_slice id = sk_read_sized(&in);
        sk_server_send(admin, "DEVICE REPORT %s %s", id, sk_read_sized(&in));
        sk_server_optional_reply(admin);
    }
    sk_modbus_replaced_deinit(&replaced);
}

// Maps that leave the mode out must go on meaning `hold`, which restarts a pump that somebody has stopped.
static void warn_of_holding(sk_connector *connector)
{
    const sk_modbus_settings *settings = connector->state;
    for (size_t i = 0; i < settings->units.count; i++) {
        const sk_modbus_map *map = sk_modbus_unit_at(settings, i)->map;
        for (const sk_modbus_point *point = map->points; point < map->points + map->count; point++) {
            if (!point->is_writable || point->has_mode || point->mode != SK_ORDER_HOLD) continue;
            sk_connector_log(connector,
                             "%s, like each set-point without a mode, is written back when somebody changes it at the "
                             "device; behind its range, say once for anything that moves, or else hold",
                             point->name);
            return;
        }
    }
}

static bool prepare(sk_connector *connector, sk_server *admin)
{
    const sk_modbus_settings *settings = connector->state;
    if (!is_understood(connector, admin) || !are_lines_free(connector, admin)) return false;
    if (!prepare_series(connector, admin) || !are_free(connector, admin)) return false;
    warn_of_holding(connector);
    sk_slice gateway = sk_slice_text(settings->gateway);
    char label[128];
    (void)snprintf(label, sizeof label, MADE_LABEL "=%s", connector->name);
    for (size_t i = 0; i < settings->units.count; i++) {
        sk_slice id = sk_slice_text(sk_modbus_unit_at(settings, i)->device);
        uint64_t every_s = every_s_of(sk_modbus_unit_at(settings, i));
        sk_server_send(admin, "DEVICE ADD %s VIA %s EVERY %u LABEL %s", id, gateway, every_s, sk_slice_text(label));
        if (!exists(admin)) continue;
        sk_server_send(admin, "DEVICE SET %s VIA %s EVERY %u", id, gateway, every_s);
        sk_server_needed_reply(admin);
    }
    release_devices(admin, gateway, settings);
    register_gateway(connector, admin, gateway);
    follow_replaced(connector, admin);
    declare_set_points(admin, settings);
    for (sk_slice rest = sk_buffer_slice(&settings->remarks), line; sk_text_next_line(&rest, &line, &(size_t){0});)
        sk_connector_log(connector, "%.*s", (int)line.size, (const char *)line.data);
    return true;
}

static void retire(sk_connector *connector, sk_server *admin)
{
    char gateway[128];
    (void)snprintf(gateway, sizeof gateway, SK_MODBUS_GATEWAY "%s", connector->name);
    release_devices(admin, sk_slice_text(gateway), NULL);
    sk_server_send(admin, "DEVICE DEL %s", sk_slice_text(gateway));
    sk_server_needed_reply(admin);
}

// ---- At work ----

static void run(sk_connector *connector)
{
    sk_modbus_poll(connector, connector->state);
}

static void close_settings(sk_connector *connector)
{
    sk_modbus_settings_deinit(connector->state);
}

static const sk_flag flags[] = {
    SK_MODBUS_LINE_FLAGS,
    {"--device", NULL, "ID", "the unit's id in the registry and in its series (default: the connector's name)"},
    {"--devices", NULL, "FILE", "or several: a CSV file with device,unit,map, and with line if LINE is listed"},
    {"--every", NULL, "TIME", "how often to read, from 100ms on (default 10s)"},
    {"--sleeps", NULL, "TIME", "a device may be silent for so long without an alarm, as an inverter at night"},
    {"--hang-up", NULL, NULL, "close the connection between readings, so that other programs get a turn"},
    {"--retention", NULL, "TIME", "of the series that it makes, such as 90d (default: for ever)"},
    {"--space", NULL, "NAME", "the space of the series, whose prefix they get (default: the default space)"},
};

const sk_connector_kind sk_connector_kind_modbus = {
    .name = "modbus",
    .usage = "LINE --map FILE | --devices FILE [flags]",
    .summary = "polls Modbus devices: " SK_MODBUS_LINES,
    .operand = "LINE",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .state_size = sizeof(sk_modbus_settings),
    .may_change_claim = true,
    .check = check,
    .prepare = prepare,
    .retire = retire,
    .run = run,
    .probe = sk_modbus_ask_worker,
    .close = close_settings,
};
