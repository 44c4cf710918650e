// NODE REFUSALS [MATCH pattern] [COUNT count] [LOCAL]. Without LOCAL it is a query that asks each node with LOCAL.
#include "server/command/family.h"

#include "base/glob.h"
#include "node/query/ask.h"
#include "resp/number.h"

enum { PATTERN_SIZE_MAX = 256, FIELDS = 9, ANSWER_MS = 3000 };

static bool matches(const sk_refused_row *row, sk_slice pattern)
{
    const sk_slice texts[] = {{row->id, row->id_size},
                              {row->user, row->user_size},
                              {row->object, row->object_size},
                              sk_refused_host(row->address),
                              sk_slice_text(row->action)};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        if (sk_glob_match(pattern, texts[i], false)) return true;
    }
    return false;
}

// Ages, since the nodes' clocks may differ.
static void reply_row(sk_reply *reply, const sk_refused_row *row, sk_ns now)
{
    sk_reply_map(reply, FIELDS);
    sk_pair_text(reply, "action", row->action);
    sk_pair_bytes(reply, "id", sk_slice_make(row->id, row->id_size));
    sk_pair_bytes(reply, "user", sk_slice_make(row->user, row->user_size));
    sk_pair_text(reply, "address", row->address);
    sk_pair_bytes(reply, "object", sk_slice_make(row->object, row->object_size));
    sk_pair_text(reply, "why", row->why);
    sk_pair_integer(reply, "count", row->count);
    sk_pair_integer(reply, "age", (now - row->last) / SK_MS);
    sk_pair_integer(reply, "first-age", (now - row->first) / SK_MS);
}

static void reply_rows(sk_node_call *call, sk_slice pattern, uint64_t wanted)
{
    const sk_refused_row *rows[SK_REFUSED_ROWS_MAX];
    size_t all = sk_refused_rows(call->node->users.refused_table, rows), count = 0;
    for (size_t i = 0; i < all && count < wanted; i++) {
        if (matches(rows[i], pattern)) rows[count++] = rows[i];
    }
    sk_reply_array(&call->reply, count);
    for (size_t i = 0; i < count; i++) reply_row(&call->reply, rows[i], call->node->env.now);
}

void sk_node_run_node_refusals(sk_node_call *call)
{
    sk_slice pattern = sk_slice_text("*"), count = sk_slice_text("256");
    bool local = false;
    for (size_t at = 2; at < call->argc; at++) {
        bool has_value = at + 1 < call->argc;
        if (sk_slice_equal_nocase(call->argv[at], "local")) local = true;
        else if (has_value && sk_slice_equal_nocase(call->argv[at], "match")) pattern = call->argv[++at];
        else if (has_value && sk_slice_equal_nocase(call->argv[at], "count")) count = call->argv[++at];
        else {
            sk_reply_error(&call->reply, SK_ERR_SYNTAX);
            return;
        }
    }
    int64_t wanted;
    if (!sk_number_parse(count, &wanted) || wanted < 1) {
        sk_reply_error(&call->reply, "ERR COUNT is a number above 0");
    } else if (pattern.size > PATTERN_SIZE_MAX) {
        sk_reply_errorf(&call->reply, "ERR the pattern has at most %d bytes", PATTERN_SIZE_MAX);
    } else if (local) {
        reply_rows(call, pattern, (uint64_t)wanted);
    } else {
        const sk_slice argv[] = {
            call->argv[0],          call->argv[1], sk_slice_text("local"), sk_slice_text("match"), pattern,
            sk_slice_text("count"), count};
        sk_query query = {
            .partial = true, .timeout_ms = ANSWER_MS, .request = {.argc = sizeof argv / sizeof *argv, .argv = argv}};
        sk_query_begin(&call->node->queries, &query, call->client, call->slot);
    }
}
