#include "cli/series/policy_name.h"

#include <strings.h>

#include "cli/series/list.h"
#include "kit/selection.h"
#include "kit/spelling.h"
#include "site/series/format/selector.h"

static bool has_policy(const sk_resp_value *policies, const char *field, const char *text)
{
    for (size_t i = 0; i < policies->count; i++) {
        if (sk_slice_equal(sk_resp_field(&policies->items[i], field)->text, sk_slice_text(text))) return true;
    }
    return false;
}

// False: the word stays a key.
static bool spell_selector(sk_server *server, const char *word, const char *key, sk_word_list *out)
{
    sk_series_spaces spaces;
    if (sk_series_spaces_read(server, out->arena, &spaces)) return false;
    const char *prefix = sk_series_prefix_of(&spaces, key);
    sk_buffer selector = {0};
    if (strncmp(word, prefix, strlen(prefix)) != 0) return false;
    sk_selector_quote_all(&selector, sk_slice_text(word + strlen(prefix)));
    sk_words_add_joined(out, prefix, sk_slice_text("*"));
    sk_words_add(out, "MATCH");
    sk_words_add_slice(out, sk_buffer_slice(&selector));
    sk_buffer_deinit(&selector);

    if (sk_server_ask(server, (const char *const[]){"TS.DOWNSAMPLE", "LIST", *prefix ? prefix : NULL, NULL}))
        return false;
    if (has_policy(server->reply, "match", out->list[2])) return true;
    if (has_policy(server->reply, "pattern", key + strlen(prefix))) return false;
    if (sk_server_ask(server, (const char *const[]){"EXISTS", key, NULL}) || server->reply->integer) return false;
    // A selector that spells no key is better refused than stored as a pattern that finds nothing.
    return !strcmp(key, word) || !sk_server_ask(server, (const char *const[]){"TS.DOWNSAMPLE", "TEST", out->list[0],
                                                                              "MATCH", out->list[2], NULL});
}

void sk_policy_name_spell(sk_series_session *session, sk_word_list *out)
{
    const sk_arguments *arguments = session->arguments;
    char *word = arguments->list[1];
    const char *key = sk_spelling_as_whole_key(arguments, word, out->arena);
    bool has_filter = arguments->count > 2 && !strcasecmp(arguments->list[2], "filter");
    sk_word_list name = {.arena = out->arena};
    sk_server server;
    sk_server_init_cluster(&server, arguments, 0);
    if (!has_filter && arguments->count > 2) sk_advise_quotes(&server, word);
    if (!has_filter && sk_is_open_selector(word) && spell_selector(&server, word, key, &name))
        sk_words_add_list(out, name.list, name.count);
    else sk_words_add(out, key);
    sk_server_deinit(&server);
}
