#include "site/uplinks/state/claim.h"

#include "base/level.h"
#include "base/text.h"
#include "redis/keyspace/claims.h"
#include "redis/keyspace/collection.h"

// These names are those of agent/service/definition.h, and decide outcomes.
static bool is_of_service(sk_slice key)
{
    enum { KEY_SIZE_MAX = 96 };
    return key.size <= KEY_SIZE_MAX && sk_text_begins(key, sk_slice_text("service:"));
}

static bool is_near_bound(const sk_keyspace *keyspace)
{
    uint64_t max = keyspace->limits.memory_max, used = sk_keyspace_bytes(keyspace);
    return !max || used <= max || used - max <= max / 2 + SK_COLLECTION_BYTES_MAX;
}

bool sk_claim_may_be_set(const sk_keyspace *keyspace, const sk_command_context *context, const sk_request *request)
{
    const sk_slice *argv = request->argv;
    if (context->level >= SK_LEVEL_6 && !strcmp(request->command->name, "lock"))
        return is_of_service(argv[1]) && is_near_bound(keyspace);
    if (context->level < SK_LEVEL_4 || strcmp(request->command->name, "set") != 0 || request->argc < 4) return false;
    if (!sk_is_claim(argv[1], argv[2])) return false;
    if (request->argc == 5) return sk_slice_equal_nocase(argv[3], "ifeq");
    return request->argc == 4 && sk_slice_equal_nocase(argv[3], "nx") && is_near_bound(keyspace);
}
