// Locks (docs/programming/locks.md). An OWNER of its own makes a LOCK safe to repeat in every space that has locks.
#include "library/call.h"

enum { WAIT_MS_MAX = 5000, GIVEN_UP = -1 }; // the latter in place of a lease's end
#define POLL_PAUSE (500 * SK_MS)            // each attempt is a write

static void begin_lease(skein_lease *lease, sk_ns sent, uint32_t lease_ms)
{
    lease->until_ms = (int64_t)(sent / SK_MS) + lease_ms - lease_ms / 100 - 1;
}

// SKEIN_OK for a positive number.
static skein_result ask(skein *db, const sk_library_call *call, int64_t *number, const char *otherwise)
{
    skein_reply *reply;
    skein_result result = sk_library_run(db, call, &reply);
    *number = reply ? reply->integer : 0;
    skein_reply_free(reply);
    return result == SKEIN_ABSENT || (!result && *number <= 0) ? sk_library_fail(SKEIN_CONFLICT, "%s", otherwise)
                                                               : result;
}

skein_result skein_lock(skein *db, const char *name, uint32_t lease_ms, uint32_t wait_ms, skein_lease *out)
{
    if (out) *out = (skein_lease){0};
    if (!db || !name || !out || !lease_ms) return sk_library_fail(SKEIN_INVALID, "an argument is NULL or 0");
    char owner[SK_UNIQUE_SIZE], lease[SK_DECIMAL_MAX], wait[SK_DECIMAL_MAX];
    if (!sk_library_unique(owner)) return SKEIN_NOT_APPLIED;
    sk_ns began = sk_library_now(), until = began + wait_ms * SK_MS;
    bool polls = false;
    skein_result result;
    for (sk_ns now = began;; now = sk_library_now()) {
        bool waits = now < until && !polls && sk_pool_begin_lock_wait(db);
        sk_ns left_ms = waits ? (until - now + SK_MS - 1) / SK_MS : 0;
        if (left_ms > WAIT_MS_MAX) left_ms = WAIT_MS_MAX;
        sk_library_call call = {.words = SK_WORDS("LOCK", name, sk_decimal(lease_ms, lease), "OWNER", owner, "WAIT",
                                                  sk_decimal(left_ms, wait)),
                                .repeatable = true,
                                .wait_ms = (uint32_t)left_ms};
        if (!waits) call.words.count -= 2;
        result = ask(db, &call, &out->token, "somebody else holds the lock");
        if (waits) sk_pool_end_lock_wait(db);
        now = sk_library_now();
        // Some spaces refuse to wait. Any other refusal comes again.
        if (result == SKEIN_REFUSED && waits) polls = true;
        else if (result != SKEIN_CONFLICT || now >= until) break;
        else if (!waits) sk_library_sleep(until - now < POLL_PAUSE ? until : now + POLL_PAUSE);
    }
    if (result) return result;
    begin_lease(out, began, lease_ms);
    if (skein_lease_left_ms(out) >= lease_ms - lease_ms / 4) return SKEIN_OK;
    // It may have been granted at any time of the wait, so only a renewal tells how long it lasts.
    out->until_ms = 0;
    result = skein_renew(db, name, lease_ms, out);
    if (result) *out = (skein_lease){0};
    return !result || result == SKEIN_CONFLICT ? result : SKEIN_UNKNOWN;
}

skein_result skein_renew(skein *db, const char *name, uint32_t lease_ms, skein_lease *lease)
{
    if (!db || !name || !lease || !lease_ms) return sk_library_fail(SKEIN_INVALID, "an argument is NULL or 0");
    // An UNLOCK without an answer may still run, after the renewal.
    if (lease->until_ms == GIVEN_UP) return sk_library_fail(SKEIN_CONFLICT, "the lock has been given up");
    char token[SK_DECIMAL_MAX], time[SK_DECIMAL_MAX];
    sk_ns sent = sk_library_now();
    sk_library_call call = {
        .words = SK_WORDS("RENEW", name, sk_decimal((uint64_t)lease->token, token), sk_decimal(lease_ms, time)),
        .repeatable = true};
    // The holder must have its thread back in time to stop what the lock guards.
    sk_ns allowed = skein_lease_left_ms(lease) * SK_MS / 4 * 3;
    if (allowed && allowed < db->options.timeout_ms * SK_MS) call.deadline = sent + allowed;
    skein_result result = ask(db, &call, &(int64_t){0}, "the lock has been lost");
    if (!result) begin_lease(lease, sent, lease_ms);
    if (result == SKEIN_CONFLICT) lease->until_ms = 0;
    return result;
}

skein_result skein_unlock(skein *db, const char *name, skein_lease *lease)
{
    if (!db || !name || !lease) return sk_library_fail(SKEIN_INVALID, "an argument is NULL");
    char token[SK_DECIMAL_MAX];
    lease->until_ms = GIVEN_UP;
    sk_library_call call = {.words = SK_WORDS("UNLOCK", name, sk_decimal((uint64_t)lease->token, token))};
    return ask(db, &call, &(int64_t){0}, "the lock had been lost");
}

uint32_t skein_lease_left_ms(const skein_lease *lease)
{
    int64_t now_ms = (int64_t)(sk_library_now() / SK_MS);
    return lease && lease->until_ms > now_ms ? (uint32_t)(lease->until_ms - now_ms) : 0;
}
