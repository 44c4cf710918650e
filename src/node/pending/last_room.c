#include "node/pending/last_room.h"

#include "redis/part.h"
#include "redis/request.h"
#include "redis/transaction.h"

// Not all that a full memory-max allows: a worker that polls a queue would use up the room within seconds.
static const char *const deleting[] = {"del",  "unlink", "flushall",       "flushdb",         "hdel",
                                       "srem", "zrem",   "zremrangebylex", "zremrangebyrank", "zremrangebyscore",
                                       "lrem", "ltrim",  "xdel",           "xtrim",           NULL};

bool sk_last_room_takes(const sk_command *command)
{
    if (!command) return false;
    const char *const *name = sk_command_part(command) ? sk_part_for(command)->deleting : deleting;
    for (; name && *name; name++) {
        if (!strcmp(command->name, *name)) return true;
    }
    return false;
}

// Only a rule's order has no row. The broker's entries have no commands, and pass too. So a reading that is still stored
// can still cut out.
static bool takes_one(sk_slice command)
{
    sk_request_read read;
    bool takes =
        sk_request_read_begin(&read, command) && (!read.request.command || sk_last_room_takes(read.request.command));
    sk_request_read_end(&read);
    return takes;
}

bool sk_last_room_takes_encoded(sk_slice command)
{
    sk_transaction transaction;
    if (sk_transaction_read(command, &transaction) < 0) return takes_one(command);
    for (sk_slice one; sk_transaction_next(&transaction, &one);) {
        if (!takes_one(one)) return false;
    }
    return true;
}
