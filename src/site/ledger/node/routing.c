#include "node/router/router.h"

// What is signed must never be taken back. A ledger stays readable in a space that has been weakened since.
static bool suits(const sk_space *space, const sk_command *command, sk_reply *refusal)
{
    bool binds = command->flags & (SK_COMMAND_WRITE | SK_COMMAND_NODE);
    if (space->protocol->kind == SK_KIND_KEYS && !(binds && space->status.may_lose)) return true;
    sk_reply_errorf(
        refusal,
        "ERR a ledger needs a space that puts all writes in one order and loses none, which space '%s' (%s) "
        "does not promise: use a " SK_PROTOCOL_DEFAULT " space",
        space->name, space->protocol->name);
    return false;
}

const sk_part_routing sk_ledger_routing = {.suits = suits};
