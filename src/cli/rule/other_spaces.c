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

// A query's leader may be any member, so it takes only the spaces that all have.
static void warn(sk_server *server, const char *space, bool is_query)
{
    char prefix[WORD_SIZE];
    if (is_query && sk_server_ask(server, (const char *const[]){"NODE", "LIST", NULL})) return;
    size_t members = is_query ? server->reply->count : 0;
    if (sk_server_ask(server, (const char *const[]){"SPACE", "INFO", space, NULL})) return;
    if (is_query && is_on_all_members(server->reply, members)) return;
    sk_terminal_copy(prefix, sizeof prefix, sk_resp_field(server->reply, "prefix")->text);
    fprintf(stderr, "skein rule: it leaves out the series of the space %s. To watch them, ", space);
    if (sk_text_is_among(sk_resp_field(server->reply, "protocol")->text, "raft primary"))
        fprintf(stderr, "add it again under a name that begins with %s\n", prefix);
    else fputs("give it --every 10s\n", stderr);
}

static bool is_in_default_space(sk_server *server, const char *name)
{
    return !sk_server_ask(server, (const char *const[]){"SPACE", "ROUTE", name, NULL}) &&
           sk_slice_equal(sk_resp_field(server->reply, "space")->text, sk_slice_text("default"));
}

void sk_rule_warn_of_other_spaces(sk_server *server, const json_t *rule, const char *name)
{
    const char *condition = json_string_value(json_object_get(rule, "when")), *space;
    if (server->code || !condition) return;
    json_t *spaces = json_object(), *unused;
    if (is_in_default_space(server, name))
        sk_when_visit_selectors(sk_slice_text(condition), add_spaces, &(space_search){server, spaces});
    json_object_foreach(spaces, space, unused) warn(server, space, !strcmp(sk_ask_text(rule, "type"), "query"));
    json_decref(spaces);
    server->code = 0;
}
