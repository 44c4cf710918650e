#include "kit/selection.h"

#include <stdio.h>

#include "base/words.h"
#include "kit/errors.h"
#include "kit/series_removal.h"
#include "site/series/format/selector.h"

static const sk_expr *parse(sk_syntax *syntax, const char *word)
{
    sk_buffer quoted = {0};
    sk_selector_quote_all(&quoted, sk_slice_text(word));
    const sk_expr *selector = sk_selector_parse(syntax, sk_buffer_slice(&quoted), NULL);
    sk_buffer_deinit(&quoted);
    return selector;
}

bool sk_is_selector(const char *word)
{
    sk_syntax syntax = {0};
    bool is_selector = parse(&syntax, word);
    sk_arena_deinit(&syntax.arena);
    return is_selector;
}

bool sk_is_surely_selector(const char *word)
{
    bool is_pattern = strpbrk(word, "*?[") && !strstr(word, "=~") && !strstr(word, "!~");
    return strchr(word, '{') && !is_pattern && sk_is_selector(word);
}

bool sk_is_open_selector(const char *word)
{
    return (strpbrk(word, "\"'`") || *word == '{' || strstr(word, "!=") || strstr(word, "=~") || strstr(word, "!~")) &&
           sk_is_surely_selector(word);
}

// A node of release 0.5.0 takes only a filter, which has no regular expressions. False: the selector has one.
static bool spell_as_filter(const char *word, sk_word_list *conditions)
{
    sk_syntax syntax = {0};
    sk_buffer text = {0};
    const sk_expr *selector = parse(&syntax, word);
    for (size_t i = 0; selector && i < selector->matcher_count && !selector->matchers[i].regex; i++) {
        sk_buffer_set(&text, selector->matchers[i].name);
        sk_buffer_append_text(&text, selector->matchers[i].negated ? "!=\"" : "=\"");
        sk_buffer_append_slice(&text, selector->matchers[i].value);
        sk_buffer_append_byte(&text, '"');
        sk_words_add_slice(conditions, sk_buffer_slice(&text));
    }
    bool is_whole = selector && conditions->count == selector->matcher_count;
    sk_buffer_deinit(&text);
    sk_arena_deinit(&syntax.arena);
    return is_whole;
}

void sk_select_series(sk_server *server, const char *selector, sk_word_list *keys)
{
    sk_word_list match = {.arena = keys->arena}, conditions = {.arena = keys->arena};
    sk_buffer quoted = {0};
    sk_selector_quote_all(&quoted, sk_slice_text(selector));
    sk_words_add(&match, "MATCH");
    sk_words_add_slice(&match, sk_buffer_slice(&quoted));
    sk_buffer_deinit(&quoted);
    sk_series_find_by_labels(server, &match, keys);
    if (server->code && sk_server_failed_with(server, SK_ERROR_OF_SERIES) && spell_as_filter(selector, &conditions))
        sk_series_find_by_labels(server, &conditions, keys);
}

void sk_select_in_place_of_key(sk_server *server, const char *word, sk_word_list *keys)
{
    bool is_name = sk_text_is_name(sk_slice_text(word), "_:") && sk_is_selector(word);
    if (server->code || !(is_name || sk_is_surely_selector(word)) || sk_is_open_selector(word)) return;
    if (!sk_server_ask(server, (const char *const[]){"EXISTS", word, NULL}) && !server->reply->integer)
        sk_select_series(server, word, keys);
    if (server->code && server->reply) (void)sk_server_open(server);
}

void sk_advise_quotes(sk_server *server, const char *word)
{
    sk_arena arena = {0};
    sk_word_list keys = {.arena = &arena};
    sk_buffer quoted = {0};
    if (sk_is_surely_selector(word)) sk_select_in_place_of_key(server, word, &keys);
    sk_selector_quote_all(&quoted, sk_slice_text(word));
    if (keys.count)
        fprintf(stderr,
                "skein series: %s is taken as the key of a series to come. For the %zu series with these labels, "
                "write '%.*s'\n",
                word, keys.count, (int)quoted.size, (const char *)quoted.data);
    sk_buffer_deinit(&quoted);
    sk_arena_deinit(&arena);
}
