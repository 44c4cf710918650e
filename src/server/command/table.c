// Every command of the node families, in alphabetical order; subcommands stand behind their container.
#include "server/command/family.h"

#include "redis/row.h"

#define OPEN        (SK_COMMAND_NODE | SK_COMMAND_STALE | SK_COMMAND_LOADING)
#define QUICK       (OPEN | SK_COMMAND_FAST)
#define ADMIN       (OPEN | SK_COMMAND_ADMIN)
#define UNKNOWN_TOO (QUICK | SK_COMMAND_NO_AUTH) // allowed before AUTH

#define COMMAND(name_, arity_, flags_, keys_, family_, run_, since_, summary_) \
    {.row = {.name = name_,                                                    \
             .arity = arity_,                                                  \
             .flags = flags_,                                                  \
             .keys = keys_,                                                    \
             .family = family_,                                                \
             .since = since_,                                                  \
             .summary = summary_},                                             \
     .run = run_},
static const sk_node_command rows[] = {
#include "server/command/commands.def"
};

const sk_command_table sk_node_commands = {.rows = rows, .count = sizeof rows / sizeof rows[0]};
