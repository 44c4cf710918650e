#include "redis/keyspace/ceiling.h"

#include "redis/keyspace/admit.h"
#include "redis/part.h"

static const char row[] = "ceiling";

uint64_t sk_ceiling_of(const sk_keyspace *keyspace)
{
    return sk_metadata_counter(&keyspace->metadata, row).meta;
}

// A numbered database is the programs' own, with its series.
uint64_t sk_ceiling_bytes(const sk_keyspace *keyspace)
{
    return sk_keyspace_is_protected(keyspace) ? sk_keyspace_programs_bytes(keyspace) : sk_keyspace_bytes(keyspace);
}

bool sk_ceiling_is_exceeded(const sk_keyspace *keyspace)
{
    uint64_t ceiling = sk_ceiling_of(keyspace);
    return ceiling && sk_ceiling_bytes(keyspace) > ceiling;
}

void sk_ceiling_write(sk_buffer *out, uint64_t ceiling)
{
    sk_buffer edit = {0};
    sk_metadata_edit_write(&edit, &(sk_metadata_edit){.kind = ceiling ? SK_EDIT_PUT : SK_EDIT_REMOVE,
                                                      .table = SK_TABLE_COUNTERS,
                                                      .key = sk_slice_text(row),
                                                      .number = ceiling});
    sk_transaction_begin(out);
    sk_transaction_add_encoded(out, sk_buffer_slice(&edit));
    sk_transaction_end_given(out, 0, sk_slice_text("+OK\r\n"));
    sk_buffer_deinit(&edit);
}

static bool adds_for_program(const sk_keyspace *keyspace, sk_slice command)
{
    sk_request_read read;
    sk_request_read_begin(&read, command);
    const sk_request *request = &read.request;
    bool adds =
        request->command && (sk_command_needs(request->command, request->argc, request->argv) & SK_COMMAND_DENY_OOM);
    SK_EACH_PART (part, keyspace, is_rationed) adds = adds && part->is_rationed(keyspace, request);
    sk_request_read_end(&read);
    return adds;
}

bool sk_ceiling_refuses(const sk_keyspace *keyspace, sk_slice request, sk_reply *reply)
{
    sk_transaction transaction;
    if (!sk_ceiling_is_exceeded(keyspace)) return false;
    if (sk_transaction_read(request, &transaction) < 0) {
        bool adds = adds_for_program(keyspace, request);
        if (adds) sk_reply_error(reply, SK_ERR_CEILING);
        return adds;
    }
    if (transaction.answer != SK_ANSWER_EACH && transaction.answer != SK_ANSWER_STEP) return false;
    for (sk_slice command; sk_transaction_next(&transaction, &command);) {
        if (!adds_for_program(keyspace, command)) continue;
        sk_reply_error(reply, "EXECABORT Transaction discarded because of: " SK_ERR_CEILING);
        return true;
    }
    return false;
}
