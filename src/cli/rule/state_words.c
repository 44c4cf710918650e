#include "cli/rule/state_words.h"

#include <stdio.h>

#include "kit/terminal.h"
#include "site/rules/state/when.h"

enum { WORD_SIZE = 256 };

static void warn(void *context, const char *selector)
{
    sk_server *server = context;
    if (server->code || strstr(selector, "\"__state__\"")) return;
    char word[WORD_SIZE];
    sk_buffer text = {0};
    sk_buffer_append_text(&text, "{__state__!~\"on|off|\",");
    sk_buffer_append(&text, selector + 1, strlen(selector));
    const char *match = (const char *)text.data;
    const char *const list[] = {"TS.QUERYLIST", "VALUES", "__state__", "TIMEOUT", "2s", "MATCH", match, NULL};
    if (!sk_server_ask(server, list) && server->reply->count)
        fprintf(stderr,
                "skein rule: it compares a state's words with a number, and may never fire: 0 is off and 1 is on. "
                "Name the word, as in NAME{__state__=\"%s\"} == 1, or write > 0 for any word but off\n",
                sk_terminal_copy(word, sizeof word, server->reply->items[0].text));
    sk_buffer_deinit(&text);
}

void sk_rule_warn_of_state_words(sk_server *server, const json_t *rule)
{
    const char *condition = json_string_value(json_object_get(rule, "when"));
    if (server->code || !condition) return;
    sk_syntax syntax = {0};
    sk_buffer why = {0};
    const sk_expr *expr = sk_promql_parse(&syntax, sk_slice_text(condition), &why);
    if (expr) sk_when_visit_equated(expr, warn, server);
    sk_buffer_deinit(&why);
    sk_arena_deinit(&syntax.arena);
    server->code = 0;
}
