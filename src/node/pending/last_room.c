#include "node/pending/last_room.h"

#include "redis/keyspace/claims.h"
#include "redis/part.h"
#include "redis/transaction.h"

// Not all that a full memory-max allows: a worker that polls a queue would use up the room within seconds.
static const char *const deleting[] = {"del",  "unlink", "flushall",       "flushdb",         "hdel",
                                       "srem", "zrem",   "zremrangebylex", "zremrangebyrank", "zremrangebyscore",
                                       "lrem", "ltrim",  "xdel",           "xtrim",           NULL};

enum { URGENT_SIZE_MAX = 1024 }; // bytes, encoded

// Without its claim a connector gives the site no address and sends no alarm. A holder renews it by reading.
static bool is_claim(const sk_request *request)
{
    const sk_slice *argv = request->argv;
    if (strcmp(request->command->name, "set") != 0 || (request->argc != 4 && request->argc != 5)) return false;
    return sk_is_claim(argv[1], argv[2]) && sk_slice_equal_nocase(argv[3], request->argc == 4 ? "nx" : "ifeq");
}

bool sk_last_room_takes(const sk_request *request)
{
    const sk_command *command = request->command;
    if (!command) return false;
    const sk_part *part = sk_part_for(command);
    if (is_claim(request) || (part->is_urgent && part->is_urgent(request)))
        return sk_request_size(request) <= URGENT_SIZE_MAX;
    const char *const *name = sk_command_part(command) ? part->deleting : deleting;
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
    bool takes = sk_request_read_begin(&read, command) && (!read.request.command || sk_last_room_takes(&read.request));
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
