// The machine of a space whose keys are ordered one by one (sk_register_ops in machine.h).
//
// A command runs on a scratch key space that holds only its key, so it means exactly what it means elsewhere. The
// registers are strings in a second key space, which provides snapshots, SCAN, KEYS and DBSIZE.
#ifndef SK_REDIS_REGISTERS_H
#define SK_REDIS_REGISTERS_H

#include "redis/keyspace/keyspace.h"
#include "redis/request.h"

// Every write copies the whole value, and may send and log it.
enum { SK_REGISTER_SIZE_MAX = 64 * 1024, SK_REGISTER_KEY_MAX = 4096 };

sk_machine *sk_registers_open(void); // closed through its ops
sk_keyspace_facts sk_registers_facts(const sk_machine *machine);
void sk_registers_set_memory_max(sk_machine *machine, uint64_t bytes);
// Lists the prepared parts (commit/prepared.h) in this node's registers, which may be outdated.
const sk_keyspace *sk_registers_votes(const sk_machine *machine);

// NULL if the request is supported; else what it needs, to follow the word "needs".
const char *sk_registers_unsupported(const sk_request *request);

// A supported command either has one key, or is a query of the whole machine.
static inline bool sk_registers_is_keyed(const sk_command *command)
{
    return command->keys[0].first != 0;
}

#endif
