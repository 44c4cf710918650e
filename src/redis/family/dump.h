#ifndef SK_REDIS_FAMILY_DUMP_H
#define SK_REDIS_FAMILY_DUMP_H

#include "data/tree.h"
#include "redis/command.h"

// Replaces `out` by a value as DUMP gives it, whatever its size. The value may be from a snapshot of the call's key
// space. Returns the version of the format that it needs; 0: nothing is left of it.
uint32_t sk_dump_value(sk_command_call *call, const sk_value *value, sk_buffer *out);

#endif
