#include "cli/series/remove.h"

#include <stdio.h>

#include "cli/series/copies.h"
#include "cli/series/forwarded.h"
#include "cli/series/list.h"
#include "kit/consent.h"
#include "kit/output.h"
#include "kit/selection.h"
#include "kit/series_removal.h"
#include "kit/terminal.h"

// A selector such as {room!="hall"} is well formed, and the node says why it refuses that.
static bool lacks_only_name(const char *word, sk_arena *arena)
{
    sk_word_list named = {.arena = arena};
    sk_words_add_joined(&named, "any", sk_slice_text(word));
    return strchr(word, '=') && sk_is_selector(named.list[0]);
}

// False: the word is none of the three. A key means only itself, although as a selector it might find more.
static bool find(sk_server *server, const sk_series_spaces *spaces, const char *word, sk_word_list *keys)
{
    if (sk_server_ask(server, (const char *const[]){"TYPE", word, NULL})) return true;
    if (sk_slice_equal_nocase(server->reply->text, "tsdb-type")) sk_words_add(keys, word);
    else if (strpbrk(word, "*?") && !strpbrk(word, "\"'") && !sk_is_surely_selector(word))
        sk_series_find_keys(server, spaces, word, keys);
    else if (sk_is_selector(word) || lacks_only_name(word, keys->arena)) sk_select_series(server, word, keys);
    else return false;
    sk_word_list copies = {.arena = keys->arena};
    sk_series_find_copies(server, &copies);
    sk_series_tell_spared(sk_series_spare_copies(word, &copies, keys));
    return true;
}

static bool consents(sk_series_session *session, const sk_word_list *keys, int *code)
{
    char first[128], what[192];
    json_t *all = json_array();
    for (size_t i = 0; sk_is_dry_run(session->arguments) && i < keys->count; i++) {
        json_array_append_new(all, sk_output_bytes(sk_slice_text(keys->list[i])));
        if (sk_output_wants_json(session->arguments)) continue;
        sk_output_text(sk_slice_text(keys->list[i]));
        putchar('\n');
    }
    (void)snprintf(what, sizeof what, "%zu series%s %s", keys->count, keys->count > 1 ? ", such as" : ":",
                   sk_terminal_copy(first, sizeof first, sk_slice_text(keys->list[0])));
    return sk_consent_to_delete(&session->server, session->arguments, what,
                                json_pack("{s:I, s:o}", "series", (json_int_t)keys->count, "keys", all), code);
}

static void begin_removals(sk_server *server, const sk_series_spaces *spaces, const sk_word_list *keys)
{
    for (size_t i = 0; i < spaces->list.count; i++) {
        const char *prefix = spaces->prefixes.list[i];
        size_t at = 0;
        while (*prefix && at < keys->count && strncmp(keys->list[at], prefix, strlen(prefix)) != 0) at++;
        if (!*prefix || at == keys->count) continue;
        server->database = (unsigned long)sk_resp_field(&spaces->list.items[i], "number")->integer;
        if (!sk_server_open(server)) sk_consent_begin_removal(server);
    }
    server->database = 0;
    if (!sk_server_open(server)) sk_consent_begin_removal(server);
}

int sk_series_remove(sk_series_session *session)
{
    const sk_arguments *arguments = session->arguments;
    sk_server *server = &session->server;
    sk_arena arena = {0};
    sk_series_spaces spaces;
    sk_word_list keys = {.arena = &arena};
    int code = SK_EXIT_OK;
    if (!sk_series_spaces_read(server, &arena, &spaces) && !find(server, &spaces, arguments->list[1], &keys)) {
        code = sk_cli_usage(arguments->verb,
                            "remove takes a key, a pattern such as 'rssi*', or a selector such as '{device=\"gw\"}'");
    } else if (!keys.count) {
        sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text("no series matches: see skein series list"));
    } else if (!server->code && consents(session, &keys, &code)) {
        begin_removals(server, &spaces, &keys);
        size_t removed = sk_series_remove_keys(server, &keys);
        if (sk_output_wants_json(arguments)) sk_output_json_line("{s:I}", "removed", (json_int_t)removed);
        else printf("removed %zu series\n", removed);
        if (removed && sk_series_tell_forwarded(server, "remove", keys.list[0], (const char *const[]){NULL}) &&
            keys.count > 1)
            fputs("skein series: that was for the first of these series, and the same goes for the others\n", stderr);
    }
    sk_arena_deinit(&arena);
    return code ? code : sk_server_complain(server);
}
