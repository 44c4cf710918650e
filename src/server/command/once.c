// ONCE at the node that takes it (redis/keyspace/once.h). The dispatcher takes off the first four words, so that the
// command meets rights, level and routing as if it had come alone.
#include "server/command/once.h"

#include "server/command/family.h"
#include "resp/number.h"

bool sk_once_parse(const sk_client *client, size_t argc, const sk_slice *argv, sk_once *out)
{
    int64_t number, deadline_ms;
    if (argc <= SK_ONCE_AT || !argv[1].size || argv[1].size > SK_ONCE_CLIENT_MAX) return false;
    if (!sk_number_parse(argv[2], &number) || number < 1) return false;
    if (!sk_number_parse(argv[3], &deadline_ms) || deadline_ms < 0) return false;
    *out = (sk_once){.user = client->caller.user <= SK_USER_DEFAULT ? SK_USER_DEFAULT : client->caller.user,
                     .client = argv[1],
                     .number = (uint64_t)number,
                     .deadline_ms = (uint64_t)deadline_ms};
    return true;
}

bool sk_once_takes(const sk_request *request, sk_reply *refusal)
{
    const sk_command *row = request->command;
    sk_blocking blocking;
    const char *why = NULL;
    if ((row->flags & SK_COMMAND_NODE) || !(row->flags & SK_COMMAND_WRITE)) why = "is no write to a space";
    else if (row->flags & SK_COMMAND_PUBLISH) why = "sends a message, which is not stored";
    else if ((row->flags & SK_COMMAND_BLOCKING) && sk_blocking_parse(request, &blocking)) why = "may block";
    else if ((row->flags & SK_COMMAND_WHOLE_SPACE) && !strcmp(row->name, "flushall")) why = "is for several spaces";
    if (why) sk_reply_errorf(refusal, "NOONCE '%s' %s: send it without ONCE", row->name, why);
    return !why;
}

// Only what sk_once_parse has refused comes here.
void sk_node_run_once(sk_node_call *call)
{
    sk_reply_errorf(
        &call->reply,
        "ERR ONCE takes a client's name of 1 to %d bytes, a number from 1, a deadline in Unix milliseconds, "
        "and a command",
        SK_ONCE_CLIENT_MAX);
}
