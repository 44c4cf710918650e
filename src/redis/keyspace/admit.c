#include "redis/keyspace/admit.h"

#include "base/numbers.h"
#include "redis/keyspace/collection.h"
#include "redis/keyspace/eviction.h"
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

// ---- Results ----

bool sk_admit_bytes(sk_command_call *call, uint64_t more)
{
    const sk_keyspace *keyspace = call->keyspace;
    if (!sk_keyspace_is_protected(keyspace) || sk_eviction_is_on(keyspace)) return true;
    // As much passes as of a script, with which a worker may be draining a queue.
    uint64_t max = keyspace->limits.memory_max;
    uint64_t allowed = sk_keyspace_bytes(keyspace) > max - max / 16 ? 0 : max / 64;
    if (more <= allowed || !sk_keyspace_is_crowded(keyspace, more)) return true;
    sk_reply_error(&call->reply, SK_ERR_KEPT_FOR_SENSORS);
    return false;
}

bool sk_admit_value(sk_command_call *call, sk_slice key, const sk_value *value)
{
    // Series have a share of their own.
    if (!sk_keyspace_is_protected(call->keyspace) || (value->tag & SK_TYPE_MASK) == SK_TYPE_SERIES) return true;
    sk_value old;
    uint64_t freed = sk_tree_get(&call->keyspace->keys, key, &old) ? sk_value_weight(&old) : 0;
    return sk_admit_bytes(call, sk_minus(sk_value_weight(value), freed));
}

void sk_admit_result(sk_command_call *call, sk_slice key, enum sk_key_type type, sk_branch *result)
{
    uint64_t count = sk_collection_count(result);
    sk_value value = sk_branch_value(result);
    value.tag = (uint8_t)type;
    if (count && !sk_admit_value(call, key, &value)) {
        sk_branch_release(result);
        return;
    }
    sk_collection_replace(call->keyspace, key, type, result);
    sk_reply_integer(&call->reply, (int64_t)count);
}
