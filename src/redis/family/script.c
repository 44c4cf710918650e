// EVAL and its like run where a space is led, before they are ordered: what comes to a key space is what they wrote
// (transaction.h).
#include "redis/table.h"

void sk_run_eval(sk_command_call *call)
{
    sk_reply_error(&call->reply, "ERR a script cannot run here");
}
