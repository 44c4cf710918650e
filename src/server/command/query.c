// NODE QUERY's arguments (docs/programming/queries.md).
#include "server/command/family.h"

#include "base/words.h"
#include "node/query/ask.h"
#include "node/query/targets.h"
#include "resp/number.h"

static bool read_targets(sk_node_call *call, sk_slice text, sk_query *query)
{
    query->any = sk_slice_equal_nocase(text, "any");
    if (query->any || sk_slice_equal_nocase(text, "all")) return true;
    for (sk_slice word; text.size && sk_text_next(&text, ',', &word);) {
        int64_t id;
        if (!sk_number_parse(word, &id) || id < 1 || id > SK_NODE_ID_MAX) {
            query->named_count = 0;
            break;
        }
        if (!sk_member_table_find(&call->node->members.table, (sk_node_id)id)) {
            sk_reply_errorf(&call->reply, "ERR node %u is no member: NODE LIST has them", (sk_node_id)id);
            return false;
        }
        size_t at = 0;
        while (at < query->named_count && query->named[at] != id) at++;
        if (at == query->named_count) query->named[query->named_count++] = (sk_node_id)id;
    }
    if (!query->named_count) sk_reply_error(&call->reply, "ERR a query goes to ALL, to ANY, or to nodes such as 1,3");
    return query->named_count > 0;
}

// NULL, or the error.
static const char *read_options(const sk_node_call *call, sk_query *query)
{
    size_t at = 3;
    for (; at < call->argc; at++) {
        sk_slice word = call->argv[at], next = at + 1 < call->argc ? call->argv[at + 1] : sk_slice_text("");
        int64_t ms;
        if (sk_slice_equal_nocase(word, "partial")) {
            query->partial = true;
        } else if (sk_slice_equal_nocase(word, "own")) {
            query->own = true;
        } else if (sk_slice_equal_nocase(word, "on")) {
            if (query->labels[0] || !sk_labels_read(next, query->labels) || !query->labels[0])
                return "ERR ON takes one list of labels: " SK_LABELS_HELP;
            at++;
        } else if (sk_slice_equal_nocase(word, "timeout")) {
            if (!sk_number_parse(next, &ms) || ms < 1 || ms > SK_QUERY_TIMEOUT_MS_MAX)
                return "ERR TIMEOUT is from 1 to 600000 milliseconds";
            query->timeout_ms = (uint64_t)ms;
            at++;
        } else {
            break;
        }
    }
    if (at == call->argc) return "ERR the query lacks its command";
    query->request = (sk_request){.argc = call->argc - at, .argv = call->argv + at};
    return sk_request_size(&query->request) > SK_QUERY_SIZE_MAX ? "ERR a query's command has at most 64 KiB" : NULL;
}

// The targets go by the space's number, which another may have by now.
static bool has_space(sk_node_call *call)
{
    const sk_client *client = call->client;
    const sk_catalogue *known = &call->node->spaces.cache.known;
    bool good =
        client->bound == SK_SPACE_UNMADE
            ? client->selected != 0
            : client->bound < SK_SPACE_FIRST_ID || sk_space_record_is_open(sk_catalogue_by_id(known, client->bound));
    if (!good) sk_reply_error(&call->reply, "ERR the last SELECT has failed, or its space is gone: SELECT again");
    return good;
}

void sk_node_run_node_query(sk_node_call *call)
{
    uint64_t timeout_ms = call->node->env.config.request_timeout / SK_MS;
    sk_query query = {.timeout_ms = timeout_ms < SK_QUERY_TIMEOUT_MS_MAX ? timeout_ms : SK_QUERY_TIMEOUT_MS_MAX};
    query.select = sk_row_find(call->node->commands, sk_slice_text("select"));
    if (!read_targets(call, call->argv[2], &query)) return;
    const char *error = read_options(call, &query);
    if (error) sk_reply_error(&call->reply, error);
    else if (sk_query_takes(&query.request, &call->reply) && (query.own || has_space(call)))
        sk_query_begin(&call->node->queries, &query, call->client, call->slot);
}
