#include "kit/device_names.h"

#include <stdio.h>

#include "kit/terminal.h"

// A refusal is an empty answer.
static const sk_resp_value *look_up(sk_server *server, size_t argc, const sk_slice *argv)
{
    static const sk_resp_value none;
    if (!sk_server_call(server, argc, argv)) return server->reply;
    if (server->reply && server->code != SK_EXIT_TRY_LATER) server->code = 0;
    return &none;
}

static const sk_resp_value *get(sk_server *server, sk_slice id)
{
    return look_up(server, 3, (const sk_slice[]){sk_slice_text("DEVICE"), sk_slice_text("GET"), id});
}

// The search ignores case, but a script that removes `freezer` again must not remove the device named Freezer.
static void add_named(sk_server *server, sk_slice word, sk_word_list *ids)
{
    if (server->code || !word.size) return;
    sk_buffer pattern = {0};
    for (size_t i = 0; i < word.size; i++) {
        if (strchr("*?[]\\", word.data[i])) sk_buffer_append_byte(&pattern, '\\');
        sk_buffer_append_byte(&pattern, word.data[i]);
    }
    const sk_slice find[] = {sk_slice_text("DEVICE"), sk_slice_text("FIND"), sk_slice_text("NAME"),
                             sk_buffer_slice(&pattern), sk_slice_text("FULL")};
    const sk_resp_value *found = look_up(server, sizeof find / sizeof *find, find);
    for (size_t i = 0; i < found->count; i++) {
        sk_slice id = sk_resp_field(&found->items[i], "id")->text;
        if (sk_slice_equal(sk_resp_field(&found->items[i], "name")->text, word) && !sk_slice_equal(id, word))
            sk_words_add_slice(ids, id);
    }
    sk_buffer_deinit(&pattern);
}

bool sk_device_ids_add(sk_server *server, sk_slice word, sk_word_list *ids)
{
    sk_word_list others = {.arena = ids->arena};
    bool is_id = get(server, word)->count;
    add_named(server, word, is_id ? &others : ids);
    if (is_id) sk_words_add_slice(ids, word);
    if (!others.count) return false;
    const char *id = sk_words_last(ids), *name = sk_device_name_of(server, ids->arena, word);
    fprintf(stderr, "skein: %s means the device with that id, %s%s. For the one that is named %s, say %s\n", id,
            *name ? "which is named " : "which has no name", name, id, sk_words_quote(&others));
    return true;
}

const char *sk_device_clash(sk_server *server, sk_arena *arena, const char *id, const char *name)
{
    sk_word_list others = {.arena = arena};
    sk_buffer why = {0};
    if (!get(server, sk_slice_text(id))->count) add_named(server, sk_slice_text(id), &others);
    if (others.count) sk_buffer_printf(&why, "%s is the name of the device %s", id, others.list[0]);
    else if (name && strcmp(name, id) != 0 && !server->code && get(server, sk_slice_text(name))->count)
        sk_buffer_printf(&why, "%s is the id of another device", name);
    if (!why.size) return NULL;
    sk_word_list kept = {.arena = arena};
    sk_buffer shown = {0};
    sk_terminal_append(&shown, sk_buffer_slice(&why));
    sk_words_add_slice(&kept, sk_buffer_slice(&shown));
    sk_buffer_deinit(&shown);
    sk_buffer_deinit(&why);
    return sk_words_last(&kept);
}

const char *sk_device_ids_choose(sk_server *server, sk_slice word, sk_word_list *ids)
{
    if (server->code) return NULL;
    if (!ids->count) sk_words_add_slice(ids, word);
    if (ids->count == 1) return ids->list[0];
    sk_buffer why = {0};
    sk_buffer_append_text(&why, "several devices are named ");
    sk_terminal_append(&why, word);
    sk_buffer_printf(&why, ", so give one of their ids: %s", sk_words_quote(ids));
    sk_server_fail(server, SK_EXIT_FAILED, sk_buffer_slice(&why));
    sk_buffer_deinit(&why);
    return NULL;
}

const char *sk_device_id_of(sk_server *server, sk_arena *arena, sk_slice word)
{
    sk_word_list ids = {.arena = arena};
    sk_device_ids_add(server, word, &ids);
    return sk_device_ids_choose(server, word, &ids);
}

const char *sk_device_name_of(sk_server *server, sk_arena *arena, sk_slice id)
{
    sk_word_list kept = {.arena = arena};
    sk_buffer name = {0};
    if (server->code) return "";
    sk_terminal_append(&name, sk_resp_field(get(server, id), "name")->text);
    server->code = 0;
    sk_words_add_slice(&kept, sk_buffer_slice(&name));
    sk_buffer_deinit(&name);
    return sk_words_last(&kept);
}

const char *sk_device_called(sk_server *server, sk_arena *arena, const char *id)
{
    const char *name = sk_device_name_of(server, arena, sk_slice_text(id));
    return *name ? name : id;
}
