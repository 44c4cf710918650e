#include "cli/series/forwarded.h"

#include <stdio.h>

#include "base/glob.h"
#include "base/words.h"
#include "connectors/runner/states.h"
#include "kit/terminal.h"

static sk_slice setting(const sk_resp_value *connector, const char *name)
{
    return sk_resp_field(connector, name)->text;
}

// Copies the name of the key's space, or nothing.
static sk_slice space_of(sk_server *server, sk_arena *arena, sk_slice key)
{
    const sk_slice argv[] = {sk_slice_text("SPACE"), sk_slice_text("ROUTE"), key};
    return sk_server_call(server, 3, argv) ? (sk_slice){0} : sk_arena_copy(arena, setting(server->reply, "space"));
}

// Labels are not looked at, since the series may have had others when it was sent.
static bool may_have_sent(sk_server *server, sk_arena *arena, const sk_resp_value *connector, sk_slice key)
{
    sk_slice uplink = setting(connector, "uplink-name");
    if (!uplink.size || !sk_slice_equal(space_of(server, arena, uplink), space_of(server, arena, key))) return false;
    if (sk_server_call(server, 3, (sk_slice[]){sk_slice_text("UPLINK"), sk_slice_text("INFO"), uplink})) return false;
    const sk_resp_value *info = server->reply;
    sk_slice pattern = setting(info, "keys"), prefix = {uplink.data, uplink.size - setting(info, "name").size};
    sk_slice own_key = sk_text_begins(key, prefix) ? sk_text_after(key, prefix.size) : key;
    return sk_slice_equal_nocase(setting(info, "type"), "series") &&
           (!pattern.size || sk_glob_match(pattern, own_key, false));
}

// Spells the key as connectors/uplink/to_redis.c does. False: the receiver cannot be a Skein.
static bool append_key_of_copy(sk_buffer *out, const sk_resp_value *connector, sk_slice key)
{
    sk_slice url = setting(connector, "--to"), site = setting(connector, "--site"), address;
    if (url.size && !sk_text_begins(url, sk_slice_text("redis"))) return false;
    sk_buffer_append_slice(out, setting(connector, "--copy-to"));
    if (sk_text_next(&url, '?', &address) && sk_text_take(&url, "prefix=")) sk_buffer_append_slice(out, url);
    else if (site.size) sk_buffer_printf(out, "%.*s/", (int)site.size, (const char *)site.data);
    sk_buffer_append_slice(out, key);
    return true;
}

static void tell(sk_arena *arena, const sk_resp_value *connector, const char *verb, sk_slice key,
                 const char *const *flags)
{
    char name[128];
    sk_buffer copy = {0};
    fprintf(stderr, "skein series: the receiver of the connector %s keeps what it has got of this",
            sk_terminal_copy(name, sizeof name, setting(connector, "name")));
    if (append_key_of_copy(&copy, connector, key)) {
        sk_word_list command = {.arena = arena};
        sk_words_add(&command, verb);
        sk_words_add_joined(&command, "", sk_buffer_slice(&copy));
        while (*flags) sk_words_add(&command, *flags++);
        fprintf(
            stderr,
            ". If it is a Skein site, type this there before you write the same times anew:\n  sudo skein series %s",
            sk_words_quote(&command));
    }
    fputc('\n', stderr);
    sk_buffer_deinit(&copy);
}

bool sk_series_tell_forwarded(sk_server *server, const char *verb, const char *key, const char *const *flags)
{
    if (server->code) return false;
    bool has_told = false;
    sk_arena arena = {0};
    sk_resp_value all = sk_connector_ask_definitions(server) ? sk_resp_copy(&arena, server->reply) : (sk_resp_value){0};
    fflush(stdout);
    for (size_t i = 0; i < all.count; i++) {
        if (!may_have_sent(server, &arena, &all.items[i], sk_slice_text(key))) continue;
        tell(&arena, &all.items[i], verb, sk_slice_text(key), flags);
        has_told = true;
    }
    server->code = 0;
    sk_arena_deinit(&arena);
    return has_told;
}
