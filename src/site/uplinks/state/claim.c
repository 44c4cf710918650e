#include "site/uplinks/state/claim.h"

#include "base/level.h"
#include "redis/keyspace/claims.h"
#include "redis/keyspace/collection.h"

bool sk_claim_may_be_set(const sk_keyspace *keyspace, const sk_command_context *context, const sk_request *request)
{
    const sk_slice *argv = request->argv;
    if (context->level < SK_LEVEL_4 || strcmp(request->command->name, "set") != 0 || request->argc < 4) return false;
    if (!sk_is_claim(argv[1], argv[2])) return false;
    if (request->argc == 5) return sk_slice_equal_nocase(argv[3], "ifeq");
    uint64_t max = keyspace->limits.memory_max, used = sk_keyspace_bytes(keyspace);
    return request->argc == 4 && sk_slice_equal_nocase(argv[3], "nx") &&
           (!max || used <= max || used - max <= max / 2 + SK_COLLECTION_BYTES_MAX);
}
