#include "cli/series/remove.h"

#include <stdio.h>

#include "base/text.h"
#include "base/words.h"
#include "cli/series/list.h"
#include "kit/consent.h"
#include "kit/output.h"
#include "kit/series_removal.h"
#include "kit/spelling.h"
#include "kit/terminal.h"
#include "site/series/format/selector.h"

// ---- Selectors ----

static sk_slice take_before(sk_slice *text, const char *stops)
{
    size_t size = 0;
    while (size < text->size && !strchr(stops, text->data[size])) size++;
    sk_slice taken = sk_slice_make(text->data, size);
    *text = sk_text_after(*text, size);
    return taken;
}

// NAME="VALUE" or NAME!="VALUE". A filter has no escapes.
static bool take_condition(sk_slice *text, sk_word_list *conditions)
{
    sk_slice name = sk_text_trim(take_before(text, "!=,}"));
    bool negates = sk_text_take(text, "!");
    if (!name.size || !sk_text_take(text, "=")) return false;
    *text = sk_text_trim(*text);
    const char *quote = sk_text_take(text, "\"") ? "\"" : sk_text_take(text, "'") ? "'" : NULL;
    if (!quote) return false;
    sk_slice value = take_before(text, quote);
    if (!sk_text_take(text, quote) || memchr(value.data, '\\', value.size)) return false;
    if (!value.size) quote = "";
    sk_buffer condition = {0};
    sk_buffer_printf(&condition, "%.*s%s=%s%.*s%s", (int)name.size, (const char *)name.data, negates ? "!" : "", quote,
                     (int)value.size, (const char *)value.data, quote);
    sk_words_add_slice(conditions, sk_buffer_slice(&condition));
    sk_buffer_deinit(&condition);
    *text = sk_text_trim(*text);
    return sk_text_take(text, ",") || sk_text_begins(*text, sk_slice_text("}"));
}

static bool read_selector(const char *selector, sk_word_list *conditions)
{
    sk_buffer quoted = {0};
    sk_selector_quote(&quoted, sk_slice_text(selector));
    sk_slice text = sk_buffer_slice(&quoted), name = sk_text_trim(take_before(&text, "{"));
    if (name.size) sk_words_add_joined(conditions, "__name__=", name);
    bool is_valid = true;
    for (bool is_open = sk_text_take(&text, "{"); is_open && is_valid;) {
        text = sk_text_trim(text);
        is_open = !sk_text_take(&text, "}");
        if (is_open) is_valid = take_condition(&text, conditions);
    }
    is_valid &= conditions->count && !sk_text_trim(text).size;
    sk_buffer_deinit(&quoted);
    return is_valid;
}

// False: the word is none of the three. A key means only itself, although as a selector it might find more.
static bool find(sk_server *server, const sk_series_spaces *spaces, const char *word, sk_word_list *keys)
{
    sk_word_list conditions = {.arena = keys->arena};
    if (sk_server_ask(server, (const char *const[]){"TYPE", word, NULL})) return true;
    if (sk_slice_equal_nocase(server->reply->text, "tsdb-type")) sk_words_add(keys, word);
    else if (strpbrk(word, "*?") && !strpbrk(word, "\"'")) sk_series_find(server, spaces, word, keys);
    else if (read_selector(word, &conditions)) sk_series_find_by_labels(server, &conditions, keys);
    else return false;
    return true;
}

// ---- Removing ----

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
        code = sk_cli_usage(arguments->verb, "remove takes a key, a pattern such as 'rssi*', or a selector with = and "
                                             "!= such as '{device=\"gw\"}'");
    } else if (!keys.count) {
        sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text("no series matches: see skein series list"));
    } else if (!server->code && consents(session, &keys, &code)) {
        begin_removals(server, &spaces, &keys);
        size_t removed = sk_series_remove_keys(server, &keys);
        if (sk_output_wants_json(arguments)) sk_output_json_line("{s:I}", "removed", (json_int_t)removed);
        else printf("removed %zu series\n", removed);
    }
    sk_arena_deinit(&arena);
    return code ? code : sk_server_complain(server);
}
