// Locks with fencing tokens: LOCK, RENEW, UNLOCK, HOLDERS, IFTOKEN. docs/programming/locks.md says what they promise.
#include "base/phrases.h"
#include "redis/arguments.h"
#include "redis/part.h"
#include "redis/keyspace/lock.h"
#include "resp/number.h"
#include "redis/table.h"

static const int64_t duration_ms_max = (int64_t)365 * 24 * 3600 * 1000;
// About the year 2220. Tokens stay below 2^53, which Lua and JavaScript hold exactly.
static const int64_t token_wall_ms_max = 8000000000000;

typedef struct claim {
    int64_t ttl_ms, limit;
    sk_slice owner;
} claim;

static bool read_bounded(sk_command_call *call, size_t index, const char *what, int64_t max, int64_t *out)
{
    if (sk_number_parse(call->argv[index], out) && *out >= 1 && *out <= max) return true;
    sk_reply_errorf(&call->reply, "ERR %s must be a whole number from 1 to %lld", what, (long long)max);
    return false;
}

static bool read_ttl(sk_command_call *call, size_t index, int64_t *out)
{
    return read_bounded(call, index, "the time to live in milliseconds", duration_ms_max, out);
}

static bool read_option(sk_command_call *call, size_t at, claim *out)
{
    sk_slice name = at + 1 < call->argc ? call->argv[at] : sk_slice_text("");
    if (sk_slice_equal_nocase(name, "limit"))
        return read_bounded(call, at + 1, "LIMIT", SK_LOCK_HOLDERS_MAX, &out->limit);
    if (sk_slice_equal_nocase(name, "owner")) {
        out->owner = call->argv[at + 1];
        if (out->owner.size && out->owner.size <= SK_LOCK_OWNER_MAX) return true;
        sk_reply_errorf(&call->reply, "ERR OWNER must have from 1 to %d bytes", SK_LOCK_OWNER_MAX);
        return false;
    }
    if (sk_slice_equal_nocase(name, "wait")) // the node waits (redis/blocking.h)
        return sk_call_at_least(call, at + 1, 0, "ERR WAIT must be a number of milliseconds", &(int64_t){0});
    sk_reply_error(&call->reply, SK_ERR_SYNTAX);
    return false;
}

static bool read_claim(sk_command_call *call, claim *out)
{
    *out = (claim){.limit = 1};
    bool good = read_ttl(call, 2, &out->ttl_ms);
    for (size_t at = 3; good && at < call->argc; at += 2) good = read_option(call, at, out);
    return good;
}

// The counter alone makes tokens rise. The time of day, in microseconds, is a floor for the cases in which the counter
// is lost: a space that is dropped and created again, or restored from an older copy.
static uint64_t next_token(sk_command_call *call)
{
    int64_t wall_ms = sk_call_wall_ms(call);
    uint64_t least = wall_ms > 0 && wall_ms < token_wall_ms_max ? (uint64_t)wall_ms * 1000 : 0;
    return sk_metadata_next(&call->keyspace->metadata, "lock", least);
}

// A lease never becomes shorter: a delayed request cannot take back what a later one was promised. One millisecond
// more, since the clock is rounded down.
static void extend(sk_command_call *call, sk_lock *lock, sk_lock_holder *holder, int64_t ttl_ms)
{
    uint64_t deadline = call->keyspace->clock_ms + (uint64_t)ttl_ms + 1;
    call->keyspace->deadline_given = true;
    if (deadline > holder->deadline) holder->deadline = deadline;
    sk_lock_put(call->keyspace, call->argv[1], lock->limit, holder);
    sk_standing_note_renewal(&call->keyspace->metadata, call->argv[1], holder->token, deadline);
}

static sk_lock_holder *find_owner(sk_lock *lock, sk_slice owner)
{
    for (size_t i = 0; owner.size && i < lock->count; i++) {
        if (sk_slice_equal(lock->holders[i].owner, owner)) return &lock->holders[i];
    }
    return NULL;
}

// LOCK name ttl [OWNER text] [LIMIT holders] [WAIT ms]
void sk_run_lock(sk_command_call *call)
{
    claim asked;
    sk_lock lock;
    if (!read_claim(call, &asked) || !sk_lock_read(call->keyspace, call->argv[1], &lock, &call->reply)) return;
    if (lock.count && lock.limit != (uint64_t)asked.limit) {
        sk_reply_errorf(&call->reply, SK_PHRASE_OTHER_LIMIT "%d", (int)lock.limit);
        return;
    }
    lock.limit = (uint64_t)asked.limit;
    sk_lock_holder *holder = find_owner(&lock, asked.owner);
    if (!holder && lock.count == lock.limit) {
        sk_reply_null(&call->reply);
        return;
    }
    if (!holder) {
        holder = &lock.holders[lock.count++];
        *holder = (sk_lock_holder){.token = next_token(call), .owner = asked.owner};
    }
    extend(call, &lock, holder, asked.ttl_ms);
    sk_reply_integer(&call->reply, (int64_t)holder->token);
}

// Replies 1 and returns the holder of the token in argv[2], or replies 0 or an error.
static sk_lock_holder *find_token(sk_command_call *call, sk_lock *lock)
{
    int64_t token;
    if (!sk_call_integer(call, 2, &token) || !sk_lock_read(call->keyspace, call->argv[1], lock, &call->reply))
        return NULL;
    sk_lock_holder *holder = sk_lock_holder_of(lock, token);
    sk_reply_integer(&call->reply, holder != NULL);
    return holder;
}

// RENEW name token ttl
void sk_run_renew(sk_command_call *call)
{
    int64_t ttl_ms;
    sk_lock lock;
    sk_lock_holder *holder = read_ttl(call, 3, &ttl_ms) ? find_token(call, &lock) : NULL;
    if (holder) extend(call, &lock, holder, ttl_ms);
}

// UNLOCK name token
void sk_run_unlock(sk_command_call *call)
{
    sk_lock lock;
    sk_lock_holder *holder = find_token(call, &lock);
    if (!holder) return;
    holder->deadline = 0;
    sk_lock_put(call->keyspace, call->argv[1], lock.limit, holder);
    sk_standing_note_release(&call->keyspace->metadata, call->argv[1], holder->token);
}

// HOLDERS name
void sk_run_holders(sk_command_call *call)
{
    sk_lock lock;
    if (!sk_lock_read(call->keyspace, call->argv[1], &lock, &call->reply)) return;
    uint64_t now =
        call->context->clock_ms > call->keyspace->clock_ms ? call->context->clock_ms : call->keyspace->clock_ms;
    sk_lock_reply_holders(call->keyspace, call->argv[1], &lock, now, NULL, NULL, &call->reply);
}

// IFTOKEN name token [command argument...]
void sk_run_iftoken(sk_command_call *call)
{
    if (!sk_lock_check(call->keyspace, call->argv[1], call->argv[2], &call->reply)) return;
    if (call->argc == SK_FENCED_AT) {
        sk_reply_simple(&call->reply, "OK");
        return;
    }
    const sk_command *fenced = sk_command_fenced(call->argc, call->argv, &call->reply);
    if (!fenced) return;
    call->command = fenced;
    call->argc -= SK_FENCED_AT;
    call->argv += SK_FENCED_AT;
    if (call->context->level < sk_part_for(fenced)->level) // as an old replica answers
        sk_command_reply_unknown(&call->reply, call->argc, call->argv);
    else if (sk_call_may_run(call)) fenced->run(call);
}
