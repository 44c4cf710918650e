#include "cli/rule/other_spaces.h"

#include <stdio.h>

#include "base/words.h"
#include "kit/terminal.h"
#include "site/rules/state/when.h"

enum { WORD_SIZE = 256 };

typedef struct space_search {
    sk_server *server;
    json_t *spaces; // an object whose keys are the spaces' names
} space_search;

static void add_spaces(void *context, const char *selector)
{
    const space_search *search = context;
    sk_server *server = search->server;
    const char *const list[] = {"TS.QUERYLIST", "VALUES", "skein_space", "TIMEOUT", "2s", "MATCH", selector, NULL};
    if (server->code || sk_server_ask(server, list)) return;
    for (size_t i = 0; i < server->reply->count; i++) {
        char name[WORD_SIZE];
        sk_terminal_copy(name, sizeof name, server->reply->items[i].text);
        json_object_set_new(search->spaces, name, json_true());
    }
}

// `info` is a reply to SPACE INFO. Without the option `nodes` each member has a copy.
static bool is_on_all_members(const sk_resp_value *info, size_t members)
{
    sk_slice nodes = sk_resp_field(sk_resp_field(info, "options"), "nodes")->text, node;
    size_t count = 0;
    while (nodes.size && sk_text_next(&nodes, ',', &node)) count++;
    return !count || count >= members;
}

static void say_unguarded(const char *space)
{
    fprintf(stderr, "skein rule: over the space %s it lacks some warnings, as of an old value that goes on holding\n",
            space);
}

// A query's leader may be any member, so it takes only the spaces that all have.
static void warn(sk_server *server, const char *space, bool is_query)
{
    char prefix[WORD_SIZE];
    if (is_query && sk_server_ask(server, (const char *const[]){"NODE", "LIST", NULL})) return;
    size_t members = is_query ? server->reply->count : 0;
    if (sk_server_ask(server, (const char *const[]){"SPACE", "INFO", space, NULL})) return;
    if (is_query && is_on_all_members(server->reply, members)) {
        say_unguarded(space);
        return;
    }
    sk_terminal_copy(prefix, sizeof prefix, sk_resp_field(server->reply, "prefix")->text);
    fprintf(stderr, "skein rule: it leaves out the series of the space %s. To watch them, ", space);
    if (sk_text_is_among(sk_resp_field(server->reply, "protocol")->text, "raft primary"))
        fprintf(stderr, "add it again under a name that begins with %s\n", prefix);
    else fputs("give it --every 10s\n", stderr);
}

void sk_rule_warn_of_other_spaces(sk_server *server, const json_t *rule, const char *name)
{
    const char *condition = json_string_value(json_object_get(rule, "when")), *space;
    if (server->code || !condition) return;
    json_t *spaces = json_object(), *unused;
    char own[WORD_SIZE] = "";
    if (!sk_server_ask(server, (const char *const[]){"SPACE", "ROUTE", name, NULL}))
        sk_terminal_copy(own, sizeof own, sk_resp_field(server->reply, "space")->text);
    if (!strcmp(own, "default"))
        sk_when_visit_selectors(sk_slice_text(condition), add_spaces, &(space_search){server, spaces});
    else if (*own) say_unguarded(own);
    json_object_foreach(spaces, space, unused) warn(server, space, !strcmp(sk_ask_text(rule, "type"), "query"));
    json_decref(spaces);
    server->code = 0;
}
