#include "node/query/targets.h"

#include <stdio.h>
#include "base/words.h"
#include "node/catalogue/catalogue_machine.h"
#include "redis/blocking.h"
#include "resp/number.h"

static bool may_block(const sk_request *request)
{
    if (!(request->command->flags & SK_COMMAND_BLOCKING)) return false;
    return strcmp(request->command->name, "xread") != 0 || sk_blocking_parse(request, &(sk_blocking){0});
}

static bool asks_for_refusals(const sk_request *request)
{
    return request->argc > 2 && sk_slice_equal_nocase(request->argv[0], "node") &&
           sk_slice_equal_nocase(request->argv[1], "refusals") && sk_slice_equal_nocase(request->argv[2], "local");
}

bool sk_query_takes(sk_request *request, sk_reply *refusal)
{
    const sk_command *row = sk_command_find(request->argv[0]);
    request->command = NULL;
    if (sk_slice_equal_nocase(request->argv[0], "info") || asks_for_refusals(request)) return true;
    if (row && !(request->command = sk_command_select_in(row, request->argc, request->argv, refusal))) return false;
    row = request->command;
    const char *why = !row                                ? "is no read of data"
                      : !strcmp(row->family, "scripting") ? "belongs to scripts"
                      : !(row->flags & SK_COMMAND_READ)   ? "writes"
                      : may_block(request)                ? "may block"
                                                          : NULL;
    int size = (int)(request->argv[0].size < 64 ? request->argv[0].size : 64);
    if (why)
        sk_reply_errorf(refusal, "ERR a query runs INFO, or a read that does not wait: '%.*s' %s", size,
                        (const char *)request->argv[0].data, why);
    return !why;
}

// The record is written by cluster/turn.c.
bool sk_query_recorded(const sk_queries *queries, sk_node_id id, const char *field, sk_slice *out)
{
    *out = sk_slice_text("");
    const sk_space *system = queries->router->spaces->list[SK_SPACE_SYSTEM];
    const sk_peer *peer = sk_members_peer(queries->members, id);
    char key[32], boot[32];
    (void)snprintf(key, sizeof key, "node/%u", id);
    (void)snprintf(boot, sizeof boot, "boot=%llu ", peer ? (unsigned long long)peer->boot : 0);
    sk_slice record, name = sk_slice_text(field);
    if (!peer || sk_space_is_loading(system) ||
        !sk_catalogue_machine_find(system->machine, sk_slice_text(key), &record))
        return false;
    bool current = !peer->boot || sk_text_begins(record, sk_slice_text(boot));
    for (sk_slice word; sk_text_next_word(&record, &word);) {
        if (sk_text_begins(word, name)) *out = sk_text_after(word, name.size);
    }
    return current;
}

uint64_t sk_query_recorded_number(const sk_queries *queries, sk_node_id id, const char *field)
{
    sk_slice text;
    int64_t number;
    (void)sk_query_recorded(queries, id, field, &text);
    return sk_number_parse(text, &number) && number > 0 ? (uint64_t)number : 0;
}

bool sk_query_labels(const sk_queries *queries, sk_node_id id, sk_slice *out)
{
    *out = sk_slice_text(queries->env->config.labels);
    return id == queries->env->identity.node || sk_query_recorded(queries, id, "labels=", out);
}

size_t sk_query_own_spaces(const sk_catalogue *known, sk_node_id id, const sk_space_record **out)
{
    size_t count = 0;
    char number[16];
    (void)snprintf(number, sizeof number, "%u", id);
    for (const sk_space_record *record = known->records; record < known->records + known->count; record++) {
        sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
        sk_space_options options = sk_space_options_decode(record->options, words);
        if (!sk_space_record_is_open(record) || !sk_slice_equal_nocase(sk_space_option(options, "nodes"), number) ||
            !sk_slice_equal_nocase(sk_space_option(options, "failover"), "manual"))
            continue;
        *out = record;
        count++;
    }
    return count;
}

// A node whose labels are in doubt is asked, and decides itself.
bool sk_query_is_for(const sk_queries *queries, const sk_query *query, const sk_member_record *member)
{
    sk_slice labels;
    if (sk_query_labels(queries, member->id, &labels) && !sk_labels_match(labels, sk_slice_text(query->labels)))
        return false;
    for (size_t i = 0; i < query->named_count; i++) {
        if (query->named[i] == member->id) return true;
    }
    const sk_space_record *own;
    if (query->named_count || (query->request.command && member->role == SK_MEMBER_WITNESS)) return false;
    return !query->own || sk_query_own_spaces(&queries->router->spaces->cache.known, member->id, &own);
}
