#include "node/pending/brake.h"

#include "redis/part.h"
#include "redis/request.h"
#include "redis/table.h"
#include "redis/transaction.h"

// A write is costly if it reads or copies so many bytes besides its own. That may be low, since rounds of writes that
// turn out cheap soon grow.
enum { COSTLY_MIN = 16 * 1024 };

void sk_brake_note_backlog(sk_brake *brake, const sk_space *space, uint64_t handed, uint64_t numbered)
{
    const sk_env *env = space->env;
    if (!handed || brake->sampled <= space->applied) {
        brake->sampled = handed;
        brake->sampled_at = env->now;
        return;
    }
    sk_ns lag = env->now - brake->sampled_at, lag_max = env->config.request_timeout / 8;
    brake->has_lagged |= lag > lag_max / 2;
    if (lag <= lag_max) return;
    if (!sk_brake_is_on(brake, env)) sk_brake_admit(brake, numbered); // all that is under way is the first round
    brake->size = 1;
    brake->until = env->now + env->config.request_timeout;
}

void sk_brake_begin_pass(sk_brake *brake, const sk_env *env, uint64_t answered, uint64_t numbered)
{
    bool held = brake->holds;
    brake->holds = false;
    if (!held || answered != brake->answered) brake->advanced_at = env->now;
    brake->answered = answered;
    // In a new life the numbers begin again, so `last` may be beyond them.
    if (!brake->admitted || (answered < brake->last && brake->last <= numbered)) return;
    if (held && !brake->has_lagged) brake->size *= 2;
    brake->admitted = 0;
    brake->has_lagged = false;
}

void sk_brake_renew_patience(sk_brake *brake, const sk_env *env)
{
    sk_ns timeout = env->config.request_timeout;
    bool is_stuck = env->now - brake->advanced_at > SK_BRAKE_PATIENCE * timeout; // as when a disk hangs
    if (brake->holds && !is_stuck && !env->stopping) brake->until = brake->patient_until = env->now + timeout;
}

// The commands of a part, such as readings, never count.
static bool is_costly_command(const sk_space *space, sk_slice command)
{
    sk_request_read read;
    sk_request_read_begin(&read, command);
    const sk_command *row = read.request.command;
    bool is_costly = row && !sk_command_part(row) &&
                     space->kind->weight(space->machine, row, read.request.argc, read.argv, 0) >= COSTLY_MIN;
    sk_request_read_end(&read);
    return is_costly;
}

bool sk_brake_is_costly(const sk_space *space, sk_slice command)
{
    if (!space->kind->weight) return false;
    if (!sk_is_transaction(command)) return is_costly_command(space, command);
    sk_transaction transaction;
    if (sk_transaction_read(command, &transaction) < 0 || !sk_transaction_is_request(&transaction)) return false;
    while (sk_transaction_next(&transaction, &command)) {
        if (is_costly_command(space, command)) return true;
    }
    return false;
}

bool sk_brake_holds(sk_brake *brake, const sk_env *env)
{
    if (brake->admitted < brake->size) return false;
    brake->holds = true;
    brake->until = env->now + env->config.request_timeout;
    return true;
}

void sk_brake_admit(sk_brake *brake, uint64_t number)
{
    brake->admitted++;
    brake->last = number;
}
