#include "daemon/setup.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/words.h"
#include "client/text_file.h"
#include "daemon/config_line.h"
#include "host/moving.h"
#include "host/mqtt_ports.h"
#include "resp/number.h"
#include "server/command/command.h"

enum { FILE_SIZE_MAX = 16 * 1024 };

static const sk_ns look_pause = 2 * SK_S;
static const sk_ns setup_patience = 90 * SK_S; // skein-setup itself waits for a minute
static const sk_ns new_site_patience = 30 * SK_S;

// ---- The files ----

static bool load(const sk_setup_state *setup, const char *name, sk_buffer *text)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/%s", setup->settings->dir, name);
    return !sk_text_file_read(path, FILE_SIZE_MAX, text);
}

// Takes the text. There is no sync, since the node makes both of its files again if a power cut loses them.
static void save(const sk_setup_state *setup, sk_log_sink *log, const char *name, sk_buffer *text)
{
    char path[PATH_MAX], part[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/%s", setup->settings->dir, name);
    (void)snprintf(part, sizeof part, "%s/%s.new", setup->settings->dir, name);
    int file = open(part, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (file >= 0) errno = ENOSPC; // a short write sets none
    if (file < 0 || write(file, text->data, text->size) != (ssize_t)text->size || rename(part, path))
        sk_log(log, SK_LOG_WARN, "msg=\"cannot write\" file=%s why=\"%s\"", path, strerror(errno));
    if (file >= 0) close(file);
    sk_buffer_deinit(text);
}

static void set_host(char out[SK_HOST_NAME_MAX], sk_slice host)
{
    size_t size = host.size < SK_HOST_NAME_MAX ? host.size : 0;
    if (size) memcpy(out, host.data, size);
    out[size] = 0;
}

static void set_first_password(sk_settings *settings, const sk_buffer *password)
{
    if (!*settings->requirepass && !*settings->aclfile && password->size < sizeof settings->requirepass)
        memcpy(settings->requirepass, password->data, password->size + 1);
}

// `host` is NULL at the start.
static void read_setup(sk_setup_state *setup, sk_host *host)
{
    sk_buffer text = {0};
    sk_config_line line = {0};
    setup->inherits = setup->is_unfinished = load(setup, "recovered", &text);
    sk_buffer_clear(&text);
    setup->exists = load(setup, "setup", &text);
    setup->has_told_places = false;
    if (host) sk_moving_try(host, (sk_slice){0});
    for (sk_slice rest = sk_buffer_slice(&text), one; sk_text_next_line(&rest, &one, &(size_t){0});) {
        if (sk_config_line_read(&line, one)) continue;
        setup->inherits |= !strcmp(line.key, "inherits");
        setup->is_unfinished |= !strcmp(line.key, "unfinished");
        int64_t id;
        if (!strcmp(line.key, "succeeds") && sk_number_parse(sk_buffer_slice(&line.value), &id))
            setup->succeeds = id > 0 && id <= SK_NODE_ID_MAX ? (sk_node_id)id : 0;
        if (!strcmp(line.key, "address")) set_host(setup->address, sk_buffer_slice(&line.value));
        if (!strcmp(line.key, "first-password") && !host) set_first_password(setup->settings, &line.value);
        if (!strcmp(line.key, "others") && host) sk_moving_try(host, sk_buffer_slice(&line.value));
    }
    sk_buffer_deinit(&line.value);
    sk_buffer_deinit(&setup->text);
    setup->text = text;
    sk_address advertised;
    if (!*setup->present && sk_address_parse(setup->settings->advertise, &advertised) &&
        !strcmp(advertised.host, setup->address))
        set_host(setup->present, sk_slice_text(setup->address));
}

// ---- Following the machine's address ----

static void replace_host(char address[SK_ADDRESS_SIZE_MAX], const char *old, const char *host)
{
    sk_address parts;
    char text[SK_ADDRESS_TEXT_MAX];
    if (!sk_address_parse(address, &parts) || strcmp(parts.host, old) != 0) return;
    sk_address_join(host, parts.port, text);
    (void)sk_member_address_set(address, sk_slice_text(text));
}

static void advertise(sk_setup_state *setup, const char *host)
{
    replace_host(setup->settings->advertise, setup->present, host);
    replace_host(setup->settings->peer_advertise, setup->present, host);
    set_host(setup->present, sk_slice_text(host));
    setup->place = (sk_place_state){0};
}

static void move_to(sk_setup_state *setup, sk_host *host, sk_node *node, const char *next)
{
    sk_log(node->env.sink, SK_LOG_WARN, "msg=\"this machine has a new address\" from=%s to=%s", setup->present, next);
    sk_buffer text = {0};
    sk_buffer_printf(&text, "%s %s\n", setup->address, next);
    save(setup, node->env.sink, "moved", &text);
    replace_host(node->env.config.client_address, setup->present, next);
    replace_host(node->env.config.peer_address, setup->present, next);
    sk_moving_announce(host, setup->present, next);
    advertise(setup, next);
}

// The address that the owner gave comes first, as when a cable is plugged in again. False: it has none to announce.
static bool follow_address(sk_setup_state *setup, sk_host *host, sk_node *node)
{
    char next[SK_HOST_NAME_MAX];
    if (strcmp(setup->present, setup->address) != 0 && !sk_moving_has_lost(setup->address))
        set_host(next, sk_slice_text(setup->address));
    else if (!sk_moving_has_lost(setup->present)) return true;
    else if (!sk_moving_find_own(host, next)) return false;
    move_to(setup, host, node, next);
    return true;
}

// Only the file tells an address that the machine has lost from a router's, which it never had. So a node that has lost
// the file does not move, and asks its owner. One that never had it has no record of its place.
static bool misses_file(const sk_setup_state *setup, const sk_node *node)
{
    sk_address advertised;
    return !setup->exists && sk_place_has_address(setup->settings, node) &&
           sk_address_parse(setup->settings->advertise, &advertised) && sk_moving_has_lost(advertised.host);
}

// ---- A site that the image founds ----

static bool is_new_site(const sk_setup_state *setup)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/new-site", setup->settings->dir);
    return !access(path, F_OK);
}

// Before the site has its link, a reading would be acknowledged and not stored. The wait has an end, since the volume
// may have gone to a bare skeind, where nobody removes the mark.
static void watch_new_site(sk_setup_state *setup, sk_host *host, const sk_node *node)
{
    if (!sk_members_reach_majority(&node->members)) setup->devices_wait_until = SK_NEVER;
    else setup->devices_wait_until = sk_earlier(setup->devices_wait_until, node->env.now + new_site_patience);
    if (node->env.now < setup->devices_wait_until && is_new_site(setup)) return;
    setup->devices_wait_until = 0;
    sk_mqtt_ports_hold(host, false);
}

// ---- Life cycle ----

void sk_setup_init(sk_setup_state *setup, sk_settings *settings)
{
    *setup = (sk_setup_state){.settings = settings};
    read_setup(setup, NULL);
    if (is_new_site(setup)) setup->devices_wait_until = SK_NEVER;
    sk_buffer text = {0};
    if (*setup->present && sk_moving_has_lost(setup->present)) (void)load(setup, "moved", &text);
    sk_slice rest = sk_text_trim(sk_buffer_slice(&text)), old;
    char next[SK_HOST_NAME_MAX] = "";
    if (rest.size && sk_text_next(&rest, ' ', &old) && sk_slice_equal(old, sk_slice_text(setup->address)))
        set_host(next, rest);
    if (sk_address_numeric(next, 0, &(sk_socket_address){0})) advertise(setup, next);
    sk_buffer_deinit(&text);
}

void sk_setup_reload(sk_setup_state *setup, sk_host *host)
{
    read_setup(setup, host);
    sk_mqtt_ports_hold(host, setup->devices_wait_until != 0);
    setup->place = (sk_place_state){0};
}

void sk_setup_turn(sk_setup_state *setup, sk_host *host, sk_node *node)
{
    if (setup->devices_wait_until) watch_new_site(setup, host, node);
    if (node->env.stopping) return;
    bool looks = node->env.now >= setup->look_at;
    if (looks) {
        setup->look_at = node->env.now + look_pause;
        node->troubles.setup_missing = misses_file(setup, node);
    }
    if (!setup->exists) return;
    node->troubles.setup_unfinished = setup->is_unfinished && node->env.now >= node->env.started + setup_patience;
    if (looks) {
        node->troubles.address_lost = *setup->present && !follow_address(setup, host, node);
        if (setup->succeeds && sk_place_take_connectors(node, setup->succeeds)) sk_host_input(host);
    }
    sk_buffer text = {0};
    if (!setup->inherits) {
        if (sk_place_record(&setup->place, setup->settings, node)) sk_host_input(host);
    } else if (!setup->has_told_places && sk_place_list(node, &text)) {
        setup->has_told_places = true;
        save(setup, node->env.sink, "places", &text);
    }
}
