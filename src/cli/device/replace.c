// replace OLD NEW (docs/manual/correcting.md). The two may have one name, since the old device is mostly withdrawn.
#include <stdio.h>
#include "cli/device/words.h"
#include "kit/device_names.h"
#include "kit/output.h"

static bool is_withdrawn(const sk_resp_value *withdrawn, const char *id)
{
    for (size_t i = 0; i < withdrawn->count; i++) {
        if (sk_slice_equal(sk_resp_field(&withdrawn->items[i], "id")->text, sk_slice_text(id))) return true;
    }
    return false;
}

static const char *choose_new(sk_server *server, sk_arena *arena, sk_slice word, const sk_resp_value *withdrawn)
{
    sk_word_list all = {.arena = arena}, ids = {.arena = arena};
    sk_device_ids_add(server, word, &all);
    for (size_t i = 0; i < all.count; i++) {
        if (!is_withdrawn(withdrawn, all.list[i])) sk_words_add(&ids, all.list[i]);
    }
    return sk_device_ids_choose(server, word, &ids);
}

static const char *choose_old(sk_server *server, sk_arena *arena, sk_slice word, const sk_resp_value *withdrawn,
                              const char *fresh)
{
    sk_word_list all = {.arena = arena}, ids = {.arena = arena};
    sk_device_ids_add(server, word, &all);
    if (all.count && sk_slice_equal(sk_slice_text(all.list[0]), word)) return all.list[0];
    for (size_t i = 0; i < all.count; i++) {
        if (!is_withdrawn(withdrawn, all.list[i]) && strcmp(all.list[i], fresh) != 0) sk_words_add(&ids, all.list[i]);
    }
    for (const sk_resp_value *one = withdrawn->items; one && one < withdrawn->items + withdrawn->count; one++) {
        if (sk_slice_equal(sk_resp_field(one, "name")->text, word))
            sk_words_add_slice(&ids, sk_resp_field(one, "id")->text);
    }
    return sk_device_ids_choose(server, word, &ids);
}

static void replace(sk_device_session *session, sk_arena *arena)
{
    sk_server *server = &session->server;
    char **list = session->arguments->list;
    if (sk_server_ask(server, (const char *const[]){"DEVICE", "WITHDRAWN", NULL})) return;
    sk_resp_value withdrawn = sk_resp_copy(arena, server->reply);
    const char *fresh = choose_new(server, arena, sk_slice_text(list[2]), &withdrawn);
    const char *old = fresh ? choose_old(server, arena, sk_slice_text(list[1]), &withdrawn, fresh) : NULL;
    if (!old || sk_server_ask(server, (const char *const[]){"DEVICE", "REPLACE", old, fresh, NULL})) return;
    if (sk_device_has_flag(session, "--json")) {
        sk_output_json_line("{ssss}", "id", old, "was", fresh);
        return;
    }
    printf("%s now has the id %s, with its history, rules and pins.\n", sk_device_called(server, arena, old), old);
    const char *other = sk_device_name_of(server, arena, sk_slice_text(fresh));
    if (*other)
        printf("The old hardware is still announced, as %s with the id %s. Remove it from its gateway.\n", other,
               fresh);
}

int sk_device_run_replace(sk_device_session *session)
{
    const sk_arguments *arguments = session->arguments;
    if (arguments->count != 3)
        return sk_cli_usage(arguments->verb, "replace takes the old device, and then the new one");
    sk_arena arena = {0};
    replace(session, &arena);
    sk_arena_deinit(&arena);
    return session->server.code ? sk_server_complain(&session->server) : sk_output_flush(arguments->verb);
}
