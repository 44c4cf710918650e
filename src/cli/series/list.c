#include "cli/series/list.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/glob.h"
#include "base/words.h"
#include "cli/series/descriptions.h"
#include "kit/ask.h"
#include "kit/output.h"
#include "kit/request.h"
#include "kit/selection.h"

static int by_key(const void *one, const void *other)
{
    return strcmp(*(char *const *)one, *(char *const *)other);
}

// Downsampled series, which have an @ behind their labels, are listed only if the pattern asks for them.
static void scan_space(sk_server *server, const char *prefix, const char *pattern, sk_word_list *keys)
{
    uint64_t cursor = 0;
    sk_buffer key = {0};
    do {
        sk_server_send(server, "SCAN %u COUNT 1000 TYPE TSDB-TYPE", cursor);
        const sk_resp_value *reply = sk_server_needed_reply(server), *found = sk_resp_item(reply, 1);
        sk_slice next = sk_resp_item(reply, 0)->text;
        cursor = sk_migrate_take_number(&next);
        for (size_t i = 0; i < found->count; i++) {
            sk_buffer_set(&key, sk_slice_text(prefix));
            sk_buffer_append_slice(&key, found->items[i].text);
            sk_slice whole = sk_buffer_slice(&key);
            bool is_downsampled = sk_glob_match(sk_slice_text("*@*:*[smhdy]"), whole, false);
            if (sk_glob_match(sk_slice_text(pattern), whole, false) && (!is_downsampled || strchr(pattern, '@')))
                sk_words_add_slice(keys, whole);
        }
    } while (cursor && !server->code);
    sk_buffer_deinit(&key);
}

static bool has_protocol(const sk_resp_value *space, const char *protocols)
{
    bool is_routed = sk_resp_field(space, "prefix")->text.size ||
                     sk_slice_equal_nocase(sk_resp_field(space, "name")->text, "default");
    return is_routed && sk_text_is_among(sk_resp_field(space, "protocol")->text, protocols);
}

int sk_series_spaces_read(sk_server *server, sk_arena *arena, sk_series_spaces *out)
{
    *out = (sk_series_spaces){.prefixes.arena = arena, .ordered.arena = arena};
    if (sk_server_ask(server, (const char *const[]){"SPACE", "LIST", NULL})) return server->code;
    out->list = sk_resp_copy(arena, server->reply);
    for (size_t i = 0; i < out->list.count; i++) {
        const sk_resp_value *space = &out->list.items[i];
        sk_words_add_slice(&out->prefixes, sk_resp_field(space, "prefix")->text);
        if (has_protocol(space, "raft primary")) sk_words_add(&out->ordered, sk_words_last(&out->prefixes));
    }
    return 0;
}

const char *sk_series_prefix_of(const sk_series_spaces *spaces, const char *key)
{
    static const char none[] = "";
    const char *longest = none;
    for (size_t i = 0; i < spaces->prefixes.count; i++) {
        const char *prefix = spaces->prefixes.list[i];
        if (strlen(prefix) > strlen(longest) && !strncmp(key, prefix, strlen(prefix))) longest = prefix;
    }
    return longest;
}

void sk_series_find_keys(sk_server *server, const sk_series_spaces *spaces, const char *pattern, sk_word_list *keys)
{
    sk_word_list found = {.arena = keys->arena};
    for (size_t i = 0; i < spaces->list.count && !server->code; i++) {
        const sk_resp_value *space = &spaces->list.items[i];
        const char *prefix = spaces->prefixes.list[i];
        if (!has_protocol(space, "raft primary crdt causal")) continue;
        server->database = *prefix ? (unsigned long)sk_resp_field(space, "number")->integer : 0;
        sk_server_open(server);
        scan_space(server, prefix, pattern, &found);
    }
    if (found.count) qsort(found.list, found.count, sizeof *found.list, by_key);
    for (size_t i = 0; i < found.count; i++) {
        if (!i || strcmp(found.list[i], found.list[i - 1]) != 0)
            sk_words_add(keys, found.list[i]); // SCAN may repeat a key
    }
    if (server->database && !server->code) {
        server->database = 0;
        sk_server_open(server);
    }
    if (!found.count && !server->code && sk_is_open_selector(pattern)) sk_select_series(server, pattern, keys);
}

static void print_keys(const sk_server *server, const sk_word_list *keys, bool wants_json)
{
    json_t *all = json_array();
    for (size_t i = 0; i < keys->count; i++) {
        json_t *key = sk_ask_json(&(sk_resp_value){.type = SK_RESP_BULK, .text = sk_slice_text(keys->list[i])});
        if (!wants_json) puts(json_string_value(key));
        json_array_append_new(all, key);
    }
    if (wants_json && !server->code) sk_output_json(all);
    json_decref(all);
}

int sk_series_list(sk_series_session *session)
{
    const sk_arguments *arguments = session->arguments;
    sk_server *server = &session->server;
    sk_arena arena = {0};
    sk_series_spaces spaces;
    sk_word_list keys = {.arena = &arena};
    if (!sk_series_spaces_read(server, &arena, &spaces))
        sk_series_find_keys(server, &spaces, arguments->count > 1 ? arguments->list[1] : "*", &keys);
    if (sk_cli_value(arguments, "--long")) sk_series_print_descriptions(server, &keys, sk_output_wants_json(arguments));
    else print_keys(server, &keys, sk_output_wants_json(arguments));
    sk_arena_deinit(&arena);
    return sk_server_complain(server);
}
