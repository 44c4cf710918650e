// RULE TRASH. The leader's edits cannot reach the trash, so RULE DROP and RULE UNDO put this command into their entries.
// An item has the rule's row, sized, and then its silences.
#include "redis/arguments.h"
#include "redis/keyspace/trash.h"
#include "redis/table.h"
#include "site/rules/state/silence.h"
#include "wire/codec.h"

static bool keep(sk_keyspace *keyspace, sk_slice name)
{
    sk_buffer bytes = {0};
    sk_value row;
    if (!sk_rule_row_get(keyspace, SK_RULE_ROW(RULE, .name = name), &row)) return false;
    sk_write_sized(&bytes, row.bytes);
    sk_silences_write(&bytes, keyspace, row.meta);
    uint64_t deletion = sk_deletion_begin(keyspace, SK_BY_REMOVAL, name, (sk_slice){0});
    sk_trash_put(keyspace, &(sk_trash_item){deletion, SK_ITEM_RULE, name, .bytes = sk_buffer_slice(&bytes)});
    sk_deletion_close(keyspace, SK_BY_REMOVAL, name);
    sk_buffer_deinit(&bytes);
    return true;
}

// RULE TRASH name [FORGET deletion]. Replies whether there was such a rule, or such a copy.
void sk_run_rule_trash(sk_command_call *call)
{
    sk_slice name = call->argv[2];
    int64_t deletion;
    if (call->argc == 3) {
        sk_reply_integer(&call->reply, keep(call->keyspace, name));
        return;
    }
    if ((call->argc != 5 || !sk_call_is(call, 3, "forget")) && !sk_call_fail(call, SK_ERR_SYNTAX)) return;
    if (!sk_call_integer_in(call, 4, 1, INT64_MAX, &deletion)) return;
    sk_reply_integer(&call->reply,
                     sk_trash_get(call->keyspace, (uint64_t)deletion, SK_ITEM_RULE, name, &(sk_trash_item){0}));
    sk_trash_remove(call->keyspace, (uint64_t)deletion, SK_ITEM_RULE, name, false);
}
