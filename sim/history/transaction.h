// Transactions: their requests, their replies, and the check that they are strictly serializable.
//
// A key of kind SIM_KEY_LISTS or SIM_KEY_BANK stands for three lists. A transaction is up to four steps, each of which
// reads one list or appends a unique element to it, so check/transactions.h can judge the history.
//
//   lists  random steps, sent with MULTI or as a script. The third list is a stream.
//   bank   a list is an account's ledger, and each element carries the new balance. A transfer reads two accounts and
//          appends to both: in one script, or as a WATCH operation followed by a COMMIT. Every read of all three
//          accounts must also find the total unchanged.
//
// In a sim_operation, `expect` holds the steps, `amount` what a transfer moves, and `cells[step]` either the place of a
// read's result in the history's `lists` or the balance that an append writes.
#ifndef SIM_HISTORY_TRANSACTION_H
#define SIM_HISTORY_TRANSACTION_H

#include "sim/history/answer.h"
#include "sim/history/keys.h"

enum { SIM_TRANSACTION_LISTS = 3, SIM_TRANSACTION_STEPS_MAX = 4 };

bool sim_is_transaction(enum sim_operation_kind kind);
void sim_transaction_add_step(sim_operation *op, uint32_t list, bool append);
// The second half of a transfer, from its acknowledged WATCH. It must be sent on the same connection.
sim_operation sim_transaction_commit(const sim_history *history, const sim_operation *watch);

void sim_transaction_write(const sim_operation *op, const char *key, sk_buffer *out);
// As sim_answer_parse, for the replies to all of the operation's commands. The answer is the error or nil that made it
// fail, or else an array of the replies to its steps.
int sim_transaction_parse(const sim_operation *op, sk_slice input, sim_answer *out, size_t *used);
// As sim_answer_settle. What was read is added to the history.
bool sim_transaction_settle(sim_history *history, const sim_answer *answer, sim_operation *op, char *problem,
                            size_t size);
// All transactions on one key. False: `problem` says what is wrong.
bool sim_transaction_check(const sim_history *history, uint32_t key, bool bank, char *problem, size_t size);

#endif
