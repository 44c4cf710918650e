#include "redis/commit/footprint.h"

static void open_command(sk_footprint *footprint, sk_slice command)
{
    sk_request_read_begin(&footprint->read, command);
    footprint->key = (sk_key){0};
    const sk_request *request = &footprint->read.request;
    const sk_command *row = request->command;
    if (!row) return;
    // DBSIZE is a statistic, like INFO: monitoring and backups must not wait for locks.
    footprint->unnamed |= (row->flags & SK_COMMAND_WHOLE_SPACE) && strcmp(row->name, "dbsize") != 0;
    footprint->unnamed |= sk_command_has_key_patterns(row, request->argc, request->argv);
    footprint->fenced |= sk_command_fences_whole_space(row, request->argc, request->argv);
    footprint->script |= !strcmp(row->family, "scripting");
}

void sk_footprint_begin(sk_footprint *footprint, sk_slice request)
{
    footprint->unnamed = footprint->fenced = footprint->script = false;
    footprint->rest = (sk_transaction){0};
    open_command(footprint, sk_transaction_read(request, &footprint->rest) == 0 ? (sk_slice){0} : request);
}

bool sk_footprint_next(sk_footprint *footprint, sk_slice *key)
{
    while (!sk_request_next_key(&footprint->read.request, &footprint->key)) {
        sk_slice command;
        if (!sk_transaction_next(&footprint->rest, &command)) return false;
        sk_request_read_end(&footprint->read);
        open_command(footprint, command);
    }
    *key = footprint->read.argv[footprint->key.at];
    return true;
}

void sk_footprint_end(sk_footprint *footprint)
{
    sk_request_read_end(&footprint->read);
}
