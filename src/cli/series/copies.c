#include "cli/series/copies.h"

#include <stdio.h>
#include <stdlib.h>

#include "kit/errors.h"
#include "kit/selection.h"
#include "site/series/format/selector.h"
#include "site/series/format/site_scope.h"

static int by_key(const void *one, const void *other)
{
    return strcmp(*(char *const *)one, *(char *const *)other);
}

void sk_series_find_copies(sk_server *server, sk_word_list *copies)
{
    if (server->code) return;
    sk_select_series(server, "{" SK_ORIGIN_NAME "=~\".+\"}", copies);
    if (server->code == SK_EXIT_NO_PERMISSION || sk_server_failed_with(server, SK_ERROR_GENERAL))
        (void)sk_server_open(server);
    if (copies->count) qsort(copies->list, copies->count, sizeof *copies->list, by_key);
}

bool sk_series_is_among(const sk_word_list *sorted, const char *key)
{
    return sorted->count && bsearch(&key, sorted->list, sorted->count, sizeof *sorted->list, by_key);
}

static bool names_site(const char *word, const char *key)
{
    sk_slice text = sk_slice_text(word);
    if (!strcmp(word, key)) return true;
    if (strpbrk(word, "*?[") && !sk_is_open_selector(word)) return sk_key_pattern_names_site(text);
    sk_syntax syntax = {0};
    sk_buffer quoted = {0};
    sk_selector_quote_all(&quoted, text);
    const sk_expr *selector = sk_selector_parse(&syntax, sk_buffer_slice(&quoted), NULL);
    bool names = selector && sk_selector_names_site(selector);
    sk_buffer_deinit(&quoted);
    sk_arena_deinit(&syntax.arena);
    return names;
}

size_t sk_series_spare_copies(const char *word, const sk_word_list *copies, sk_word_list *keys)
{
    sk_word_list own = {.arena = keys->arena, .is_cut = keys->is_cut};
    for (size_t i = 0; i < keys->count; i++) {
        const char *key = keys->list[i];
        if (!sk_series_is_among(copies, key) || names_site(word, key)) sk_words_add(&own, key);
    }
    size_t spared = keys->count - own.count;
    *keys = own;
    return spared;
}

void sk_series_tell_spared(size_t count)
{
    if (count)
        fprintf(stderr,
                "skein series: %zu series of other sites are left alone. To reach them, name the label site, or begin "
                "the pattern with their prefix\n",
                count);
}
