// The rows of commands.def: their functions, and how a name finds its row.
#ifndef SK_REDIS_TABLE_H
#define SK_REDIS_TABLE_H

#include "redis/command.h"

enum { SK_COMMAND_NAME_MAX = 32 };

#define COMMAND(name, arity, flags, keys, family, ordered, merged, since, summary) \
    extern sk_command_run ordered, merged;
#include "redis/commands.def"
#undef COMMAND

#endif
