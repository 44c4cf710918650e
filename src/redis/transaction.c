#include "redis/transaction.h"

#include "base/error.h"
#include "base/hash.h"
#include "redis/pack.h"
#include "redis/request.h"

void sk_transaction_begin(sk_buffer *out)
{
    sk_buffer_append_byte(out, 0);
}

void sk_transaction_add_encoded(sk_buffer *out, sk_slice command)
{
    sk_pack_append(out, command.size);
    sk_buffer_append_slice(out, command);
}

void sk_transaction_add(sk_buffer *out, size_t argc, const sk_slice *argv)
{
    sk_request request = {.argc = argc, .argv = argv};
    size_t size = sk_request_size(&request);
    sk_pack_append(out, size);
    sk_request_put(sk_buffer_reserve(out, size), &request);
    out->size += size;
}

void sk_transaction_end(sk_buffer *out)
{
    sk_buffer_append_byte(out, 0);
    sk_buffer_append_byte(out, SK_ANSWER_EACH);
}

void sk_transaction_add_ticket(sk_buffer *out, uint64_t ticket)
{
    sk_pack_append(out, ticket);
}

void sk_transaction_end_watch(sk_buffer *out)
{
    sk_buffer_append_byte(out, 0);
    sk_buffer_append_byte(out, SK_ANSWER_TICKET);
}

void sk_transaction_end_step(sk_buffer *out, sk_slice header)
{
    sk_buffer_append_byte(out, 0);
    sk_buffer_append_byte(out, SK_ANSWER_STEP);
    sk_transaction_add_encoded(out, header);
}

void sk_transaction_end_given(sk_buffer *out, uint64_t seed, sk_slice reply)
{
    sk_buffer_append_byte(out, 0);
    sk_buffer_append_byte(out, SK_ANSWER_GIVEN);
    sk_pack_append(out, seed);
    sk_buffer_append_slice(out, reply);
}

// Takes a sized part off the front. False: there is none; an empty one ends the commands.
static inline bool take_sized(sk_slice *bytes, sk_slice *part)
{
    uint64_t size;
    if (sk_unpack(bytes, &size) != 1 || size > bytes->size) return false;
    *part = sk_slice_make(bytes->data, (size_t)size);
    *bytes = sk_slice_make(bytes->data + size, bytes->size - (size_t)size);
    return true;
}

bool sk_transaction_next(sk_transaction *transaction, sk_slice *command)
{
    return take_sized(&transaction->commands, command) && command->size;
}

bool sk_transaction_next_watch(sk_transaction *transaction, sk_slice *command, uint64_t *ticket)
{
    if (sk_unpack(&transaction->tickets, ticket) != 1) return false;
    transaction->count--;
    return sk_transaction_next(transaction, command);
}

static bool are_tickets(sk_slice bytes, size_t count_max)
{
    for (uint64_t ticket; bytes.size; count_max--) {
        if (!count_max || sk_unpack(&bytes, &ticket) != 1) return false;
    }
    return true;
}

int sk_transaction_read(sk_slice bytes, sk_transaction *out)
{
    if (!sk_is_transaction(bytes)) return SK_EPROTOCOL;
    sk_transaction found = {0};
    sk_slice rest = sk_slice_make(bytes.data + 1, bytes.size - 1), command;
    const uint8_t *begin = rest.data;
    do {
        if (!take_sized(&rest, &command)) return SK_EPROTOCOL;
        found.count += command.size > 0;
    } while (command.size);
    found.commands = sk_slice_make(begin, (size_t)(rest.data - begin));
    if (!rest.size || rest.data[0] > SK_ANSWER_ONCE) return SK_EPROTOCOL;
    found.answer = (enum sk_transaction_answer)rest.data[0];
    rest = sk_slice_make(rest.data + 1, rest.size - 1);
    if (found.answer == SK_ANSWER_EACH && !are_tickets(rest, found.count)) return SK_EPROTOCOL;
    if (found.answer == SK_ANSWER_STEP && !(take_sized(&rest, &found.step) && are_tickets(rest, found.count)))
        return SK_EPROTOCOL;
    if (found.answer == SK_ANSWER_TICKET && (rest.size || found.count != 1)) return SK_EPROTOCOL;
    if (found.answer == SK_ANSWER_GIVEN && (sk_unpack(&rest, &found.seed) != 1 || !rest.size)) return SK_EPROTOCOL;
    if (found.answer == SK_ANSWER_PART && found.count) return SK_EPROTOCOL;
    if (found.answer == SK_ANSWER_ONCE && found.count != 1) return SK_EPROTOCOL;
    if (found.answer == SK_ANSWER_GIVEN) found.reply = rest;
    else if (found.answer == SK_ANSWER_PART || found.answer == SK_ANSWER_ONCE) found.step = rest;
    else found.tickets = rest;
    *out = found;
    return 0;
}

sk_command_context sk_transaction_context(const sk_command_context *context, uint64_t seed, size_t index)
{
    sk_command_context own = *context;
    own.seed = sk_hash_mix(seed, index + 1);
    own.is_part = own.admitted = true;
    return own;
}
