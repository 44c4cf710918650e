// Several commands applied atomically. In the log and on links a transaction takes the place of a command:
//
//   0           no command begins so, since that is the number of its arguments
//   commands    each varint-sized, as sk_command_encode writes it; one of size 0 ends them
//   answer      u8: SK_ANSWER_EACH: the reply is an array of what each command replies (EXEC). The rest are
//                                   varint tickets: so many commands at the front are watches, which do not run
//                   SK_ANSWER_TICKET: the one command is a watch that begins; the reply is its ticket (WATCH)
//                   SK_ANSWER_GIVEN: varint seed, and the reply is the rest (the leader has run it: eval/eval.h).
//                                    Edits of keyspace/metadata.h may stand among the commands
//                   SK_ANSWER_STEP: a sized header of commit/step.h, then tickets as for EACH
//                   SK_ANSWER_PART: there are no commands, and the rest is for a part's `apply` (part.h)
//                   SK_ANSWER_ONCE: there is one command, and the rest names its call (keyspace/once.h)
//
// A watch (keyspace/watch.h) is written as EXISTS of its keys, so whatever looks at an entry's keys finds them.
//
// A failing command changes nothing, and later ones still run. Reads and subcommands are allowed.
#ifndef SK_REDIS_TRANSACTION_H
#define SK_REDIS_TRANSACTION_H

#include "protocol/machine.h"

enum sk_transaction_answer {
    SK_ANSWER_EACH,
    SK_ANSWER_GIVEN,
    SK_ANSWER_TICKET,
    SK_ANSWER_STEP,
    SK_ANSWER_PART,
    SK_ANSWER_ONCE,
};

// The bound on an EACH reply. A command that would exceed it gets an error instead. Every replica builds the reply, so
// this must never change.
enum { SK_TRANSACTION_REPLY_MAX = 1024 * 1024 };
#define SK_ERR_TRANSACTION_REPLY "ERR its reply is too large for a transaction: ask for it outside of one"

typedef struct sk_transaction {
    enum sk_transaction_answer answer;
    uint64_t seed;     // GIVEN: the random seed of these commands
    size_t count;      // of commands
    sk_slice commands; // sk_transaction_next takes them off
    sk_slice reply;    // GIVEN
    sk_slice tickets;  // EACH, STEP
    sk_slice step;     // STEP: its header. PART, ONCE: the rest
} sk_transaction;

static inline bool sk_is_transaction(sk_slice command)
{
    return command.size && !command.data[0];
}

// Is it as a client asked for it? Other kinds have been checked or run by whoever made them.
static inline bool sk_transaction_is_request(const sk_transaction *transaction)
{
    return transaction->answer == SK_ANSWER_EACH || transaction->answer == SK_ANSWER_ONCE;
}

// Writing: begin, any number of adds, one of the ends.
void sk_transaction_begin(sk_buffer *out);
void sk_transaction_add(sk_buffer *out, size_t argc, const sk_slice *argv);
void sk_transaction_add_encoded(sk_buffer *out, sk_slice command);
void sk_transaction_end(sk_buffer *out);
void sk_transaction_add_ticket(sk_buffer *out, uint64_t ticket); // after sk_transaction_end
void sk_transaction_end_watch(sk_buffer *out);
void sk_transaction_end_step(sk_buffer *out, sk_slice header);
void sk_transaction_end_given(sk_buffer *out, uint64_t seed, sk_slice reply);

// Borrowed. 0 or SK_EPROTOCOL.
int sk_transaction_read(sk_slice bytes, sk_transaction *out);
bool sk_transaction_next(sk_transaction *transaction, sk_slice *command);
// Takes a watch off the front, and off `count`. False: there are no more.
bool sk_transaction_next_watch(sk_transaction *transaction, sk_slice *command, uint64_t *ticket);
// The context for command number `index` (from 0) of a transaction whose entry has `context`.
sk_command_context sk_transaction_context(const sk_command_context *context, uint64_t seed, size_t index);

// Prepares `out` for sk_transaction_next alone, without checking that the transaction is well formed.
static inline void sk_transaction_peek(sk_slice bytes, sk_transaction *out)
{
    out->commands = sk_slice_make(bytes.data + 1, bytes.size - 1);
}

#endif
