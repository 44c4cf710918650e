// TS.REMOVE, and TRASH (docs/manual/undo.md).
#include "redis/arguments.h"
#include "redis/table.h"
#include "resp/pairs.h"
#include "site/series/state/copies.h"
#include "site/series/state/overwritten.h"
#include "site/series/state/tiers.h"

enum { LISTED_MAX = 1000, LOOKED_AT_MAX = 16 * LISTED_MAX };

// TS.REMOVE key [DEFAULT]. The option is for the router.
void sk_run_ts_remove(sk_command_call *call)
{
    sk_keyspace *keyspace = call->keyspace;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_slice key = call->argv[1];
    sk_series series; // stays valid while other keys are written
    sk_tier tiers[SK_DOWNSAMPLINGS_MAX];
    if (call->argc > (sk_call_is(call, 2, "default") ? 3U : 2U) && !sk_call_fail(call, SK_ERR_SYNTAX)) return;
    if (!sk_series_get(&store, key, &series)) {
        if (sk_keyspace_look(keyspace, key, &(sk_value){0})) sk_reply_error(&call->reply, SK_ERR_WRONGTYPE);
        else sk_reply_integer(&call->reply, 0);
        return;
    }
    uint64_t id = sk_deletion_join(keyspace, SK_BY_REMOVAL, SK_ITEM_SERIES, key);
    for (size_t i = sk_series_tiers(&store, key, &series, tiers); i--;) {
        sk_series_keep(keyspace, id, tiers[i].key, SK_KEEP_COPY, 0);
        sk_keyspace_remove(keyspace, tiers[i].key);
    }
    sk_series_keep(keyspace, id, key, SK_KEEP_COPY, 0);
    sk_reply_integer(&call->reply, sk_keyspace_remove(keyspace, key));
}

static void reply_deletion(sk_command_call *call, const sk_deletion *one, uint64_t devices)
{
    static const char *const causes[SK_DELETION_CAUSES] = {"removal", "retention", "link",        "policy",
                                                           "bound",   "period",    "replacement", "old-date"};
    sk_reply *reply = &call->reply;
    sk_trash_item first = {.name = sk_slice_text("")};
    (void)sk_trash_at(call->keyspace, one->id, devices ? SK_ITEM_DEVICE : SK_ITEM_SERIES, 0, &first);
    bool has_boards = sk_deletion_count(call->keyspace, one->id, SK_ITEM_BOARDS);
    bool has_rule = sk_deletion_count(call->keyspace, one->id, SK_ITEM_RULE);
    if (has_rule) (void)sk_trash_at(call->keyspace, one->id, SK_ITEM_RULE, 0, &first);
    uint64_t streams = sk_deletion_count(call->keyspace, one->id, SK_ITEM_STREAM);
    uint64_t samples = sk_overwritten_count(call->keyspace, one->id, &first.name);
    sk_reply_map(reply, (one->cause == SK_BY_BOUND ? 11U : 9U) + has_boards + has_rule + (streams > 0) + (samples > 0));
    sk_pair_integer(reply, "id", one->id);
    sk_pair_text(reply, "cause", causes[one->cause]);
    sk_pair_integer(reply, "time", (uint64_t)sk_call_wall_of(call, one->began_ms));
    sk_pair_integer(reply, "until", (uint64_t)sk_call_wall_of(call, sk_deletion_end_ms(call->keyspace, one)));
    sk_pair_integer(reply, "series", one->copies);
    sk_pair_integer(reply, "devices", devices);
    sk_pair_integer(reply, "lost", one->lost);
    sk_pair_integer(reply, "bytes", one->cost.history);
    sk_pair_bytes(reply, "first", first.name);
    if (has_boards) sk_pair_integer(reply, "boards", 1);
    if (has_rule) sk_pair_integer(reply, "rules", 1);
    if (streams) sk_pair_integer(reply, "streams", streams);
    if (samples) sk_pair_integer(reply, "samples", samples);
    if (one->cause != SK_BY_BOUND) return;
    sk_pair_integer(reply, "history-max", sk_deletion_former_bounds(one).history);
    sk_pair_integer(reply, "memory-max", sk_deletion_former_bounds(one).memory);
}

// The newest first. Those that have taken nothing, or were undone, are left out.
void sk_run_trash_list(sk_command_call *call)
{
    size_t begin = call->reply.out->size, listed = 0;
    sk_deletion one = {.id = UINT64_MAX};
    for (size_t i = 0; i < LOOKED_AT_MAX && listed < LISTED_MAX && sk_deletion_before(call->keyspace, one.id, &one);
         i++) {
        uint64_t devices = sk_deletion_count(call->keyspace, one.id, SK_ITEM_DEVICE);
        call->steps += SK_WORK_STEPS;
        if (!one.copies && !devices && !one.lost && !sk_deletion_count(call->keyspace, one.id, SK_ITEM_BOARDS) &&
            !sk_deletion_count(call->keyspace, one.id, SK_ITEM_RULE) &&
            !sk_deletion_count(call->keyspace, one.id, SK_ITEM_STREAM) &&
            !sk_overwritten_count(call->keyspace, one.id, &(sk_slice){0}))
            continue;
        reply_deletion(call, &one, devices);
        listed++;
    }
    sk_reply_insert_head(&call->reply, begin, sk_reply_array, listed);
}

void sk_run_trash_mark(sk_command_call *call)
{
    sk_deletion_close(call->keyspace, SK_BY_REMOVAL, (sk_slice){0});
    sk_deletion_close(call->keyspace, SK_BY_RETENTION, (sk_slice){0});
    sk_reply_simple(&call->reply, "OK");
}

void sk_run_trash_empty(sk_command_call *call)
{
    sk_trash_empty(call->keyspace);
    sk_reply_simple(&call->reply, "OK");
}

void sk_run_trash_help(sk_command_call *call)
{
    static const char *const lines[] = {
        "TRASH <subcommand>. Subcommands are:",
        "LIST",
        "    Returns the deletions of the selected space that TS.UNDO and DEVICE UNDO can take back.",
        "MARK",
        "    Makes the next removals a deletion of their own.",
        "EMPTY",
        "    Gives all of them up for good.",
    };
    sk_reply_lines(&call->reply, lines, sizeof lines / sizeof lines[0]);
}
