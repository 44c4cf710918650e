#include "redis/keyspace/admit.h"

#include "redis/keyspace/lock.h"
#include "redis/keyspace/watch.h"
#include "redis/part.h"

static bool watches_hold(sk_keyspace *keyspace, sk_transaction *transaction)
{
    bool hold = true;
    sk_slice command;
    for (uint64_t ticket; hold && sk_transaction_next_watch(transaction, &command, &ticket);) {
        sk_request_read read;
        hold = sk_request_read_begin(&read, command) &&
               sk_watch_holds(keyspace, read.argv + 1, read.request.argc - 1, ticket);
        keyspace->machine.work += read.request.argc;
        sk_request_read_end(&read);
    }
    return hold;
}

static const char *refusal_of(const sk_keyspace *keyspace, sk_slice command, bool full)
{
    sk_request_read read;
    sk_request_read_begin(&read, command);
    const sk_request *request = &read.request;
    bool adds =
        request->command && (sk_command_needs(request->command, request->argc, request->argv) & SK_COMMAND_DENY_OOM);
    const char *refusal = adds && full ? sk_keyspace_refusal(keyspace, sk_request_uses_history(request), 0) : NULL;
    if (adds && !refusal) refusal = sk_site_rations(keyspace, request);
    sk_request_read_end(&read);
    return refusal;
}

bool sk_keyspace_admit(sk_keyspace *keyspace, const sk_command_context *context, sk_transaction *transaction,
                       sk_reply *reply)
{
    if (!watches_hold(keyspace, transaction)) {
        sk_reply_null_array(reply);
        return false;
    }
    bool full = sk_keyspace_is_full(keyspace, 0);
    SK_EACH_PART (part, NULL, make_room) full = full && !part->make_room(keyspace, context, *transaction);
    sk_transaction rest = *transaction;
    for (sk_slice command, argv[3]; sk_transaction_next(&rest, &command);) {
        bool fenced = sk_command_peek(command, argv, 3) == 3 && sk_slice_equal_nocase(argv[0], "iftoken");
        if (fenced && !sk_lock_check(keyspace, argv[1], argv[2], reply)) return false;
        const char *refusal =
            full || sk_keyspace_is_crowded(keyspace, command.size) ? refusal_of(keyspace, command, full) : NULL;
        if (refusal) {
            sk_reply_errorf(reply, "EXECABORT Transaction discarded because of: %s", refusal);
            return false;
        }
    }
    return true;
}
