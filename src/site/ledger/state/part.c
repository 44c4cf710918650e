#include "redis/keyspace/list.h"
#include "redis/part.h"
#include "redis/table.h"
#include "site/ledger/state/ledger.h"

static bool allows(sk_command_call *call)
{
    const sk_command *command = call->command;
    if (!(command->flags & SK_COMMAND_WRITE)) return true;
    if (sk_command_part(command) == SK_PART_ledger || command->run == sk_run_iftoken)
        return true; // that asks for its command
    if (command->run == sk_run_flush) {
        sk_reply_error(&call->reply, SK_ERR_FLUSH_PERMANENT ": only SPACE DROP name FORCE ends them");
        return false;
    }
    for (sk_key key = {0}; sk_command_next_key(command, call->argc, call->argv, &key);) {
        if (!sk_ledger_at(call->keyspace, call->argv[key.at])) continue;
        sk_reply_errorf(&call->reply, "WRONGTYPE '%s' names a ledger, and only LEDGER.APPEND writes to one",
                        command->name);
        return false;
    }
    return true;
}

static const sk_collection_type type = {.number = SK_TYPE_LEDGER,
                                        .name = "ledger",
                                        .encoding = {"ledger", "ledger"},
                                        .list = true,
                                        .permanent = true,
                                        .trees = SK_LEDGER_TREES,
                                        .kept = 1,
                                        .valid = sk_ledger_valid,
                                        .hash = sk_list_hash,
                                        .add = sk_ledger_restore};

const sk_part sk_part_ledger = {.type = &type,
                                .unfenced = true,
                                .if_lossy = "ERR a ledger needs a space that loses no acknowledged write",
                                .allows = allows};
