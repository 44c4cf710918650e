// Agents count with ONCE, a field of a hash for each call. They repeat a call through any node until it is decided or
// they tire, and also send copies of old calls, as a slow network would. Their clocks begin wrong.
//
// A call takes effect at most once, once if it was answered so, and never if redis/keyspace/once.h calls it not applied.
#include "base/words.h"
#include "redis/keyspace/once.h"
#include "sim/history/keys.h"
#include "sim/roles/role.h"

enum { CALLS_MAX = 400, COPIES_MAX = 6 };
enum call_fate {
    OPEN,
    APPLIED,
    NEVER,   // LATE, or the command itself has failed: no copy may take effect
    REFUSED, // each copy was, so there must be no further ones
};

typedef struct once_call {
    uint32_t client;
    uint64_t deadline_ms;
    enum call_fate fate;
    sk_ns decided_at;
    bool scripted;
    bool in_doubt; // a copy may be under way
} once_call;

typedef struct caller {
    uint32_t open, copies; // its call; 0: none
    uint32_t sent;         // the call whose copy awaits a reply; 0: none
    uint32_t client;       // it takes a new name now and then
    int64_t offset_ms;     // the space's time less the world's, as it believes
    bool done;             // a call was decided after all was healed
} caller;

typedef struct once_state {
    once_call calls[CALLS_MAX + 1]; // by number
    caller callers[SIM_AGENTS];
    uint32_t count, clients;
    sk_ns audit_at; // when the hash was asked for; 0: no such request is open
    bool audited;
} once_state;

static const char *prefix_of(const sim_role_call *call)
{
    return call->world->swarm.own_space ? SIM_DATA_PREFIX : "w";
}

static bool all_are_done(const once_state *state)
{
    bool done = true;
    for (size_t i = 0; i < SIM_AGENTS; i++) done &= state->callers[i].done;
    return done;
}

static void begin_call(const sim_role_call *call, caller *me)
{
    static const int64_t lasts_ms[] = {2, 30, 300, 3000, SK_ONCE_AHEAD_MS - 100};
    once_state *state = call->state;
    if (!me->client || sk_prng_chance(call->prng, 1, 4)) me->client = ++state->clients;
    int64_t deadline_ms = (int64_t)(call->world->now / SK_MS) + me->offset_ms;
    deadline_ms += lasts_ms[call->world->healed ? 3 : sk_prng_below(call->prng, 5)];
    me->open = ++state->count;
    me->copies = 0;
    state->calls[me->open] = (once_call){.client = me->client,
                                         .deadline_ms = deadline_ms > 0 ? (uint64_t)deadline_ms : 0,
                                         .scripted = !call->world->swarm.own_space && sk_prng_chance(call->prng, 1, 4)};
}

static void ask(const sim_role_call *call, sk_buffer *out)
{
    once_state *state = call->state;
    caller *me = &state->callers[call->agent];
    if (me->sent) state->calls[me->sent].in_doubt = true;
    me->sent = 0;
    if (!call->agent && all_are_done(state)) {
        state->audit_at = call->world->now;
        sk_buffer_printf(out, "HGETALL %s:calls\r\n", prefix_of(call));
    }
    if (me->done) return;
    bool healed = call->world->healed;
    if (me->open && (state->calls[me->open].fate != OPEN || (me->copies >= COPIES_MAX && !healed))) me->open = 0;
    if (!me->open && state->count < (healed ? CALLS_MAX : CALLS_MAX / 2)) begin_call(call, me);
    uint32_t old = state->count - (uint32_t)sk_prng_below(call->prng, state->count < 20 ? state->count : 20);
    me->sent = state->calls[old].fate != REFUSED && sk_prng_chance(call->prng, 1, 3) ? old : me->open;
    if (!me->sent) return;
    once_call *one = &state->calls[me->sent];
    if (me->sent == me->open) me->copies++;
    else one->in_doubt = true;
    sk_buffer_printf(out, "ONCE c%u %u %llu ", one->client, me->sent, (unsigned long long)one->deadline_ms);
    if (one->scripted)
        sk_buffer_printf(out, "EVAL \"return redis.call('HINCRBY', 'w:calls', ARGV[1], 1)\" 0 %u\r\n", me->sent);
    else sk_buffer_printf(out, "HINCRBY %s:calls %u 1\r\n", prefix_of(call), me->sent);
}

static void decide(const sim_role_call *call, uint32_t number, enum call_fate fate)
{
    once_call *one = &((once_state *)call->state)->calls[number];
    if (one->fate == OPEN) {
        one->fate = fate;
        one->decided_at = call->world->now;
    } else if ((one->fate == APPLIED) != (fate == APPLIED)) {
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "call %u was called both applied and not applied", number);
    }
}

static void audit(const sim_role_call *call, const sk_resp_value *hash)
{
    once_state *state = call->state;
    uint32_t counts[CALLS_MAX + 1] = {0};
    for (size_t i = 0; i + 1 < hash->count; i += 2)
        counts[sim_number_of(hash->items[i].text, CALLS_MAX)] = sim_number_of(hash->items[i + 1].text, UINT32_MAX);
    for (uint32_t number = 1; number <= state->count; number++) {
        const once_call *one = &state->calls[number];
        uint32_t most = one->fate <= APPLIED, least = one->fate == APPLIED && one->decided_at < state->audit_at;
        if (counts[number] < least || counts[number] > most)
            sim_world_fail(call->world, SIM_VERDICT_WRONG, "call %u has taken effect %u times, and %s", number,
                           counts[number], most ? "should have once" : "was called not applied");
    }
    state->audited = true;
}

static void learn_time(const sim_role_call *call, caller *me, const sk_resp_value *value)
{
    int64_t time_ms = value->count ? value->items[0].integer : 0;
    sk_slice rest = value->text, word;
    if (sim_is_error(value, "CLOCK") || sim_is_error(value, "LATE")) {
        if (!sk_text_next_word(&rest, &word) || !sk_text_next_word(&rest, &word) || !sk_number_parse(word, &time_ms))
            sim_world_fail(call->world, SIM_VERDICT_WRONG, "a refusal does not tell the time");
    }
    if (time_ms) me->offset_ms = time_ms - (int64_t)(call->world->now / SK_MS);
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    once_state *state = call->state;
    caller *me = &state->callers[call->agent];
    uint32_t number = me->sent;
    if (call->left) return true;
    if (!number && state->audit_at && value->type == SK_RESP_MAP) audit(call, value);
    if (!number) return true;
    once_call *one = &state->calls[number];
    me->sent = 0;
    learn_time(call, me, value);
    if (value->count == 2) {
        bool ran = value->items[1].type == SK_RESP_INTEGER;
        if (ran && value->items[1].integer != 1)
            sim_world_fail(call->world, SIM_VERDICT_WRONG, "call %u has run twice", number);
        decide(call, number, ran ? APPLIED : NEVER);
        me->done |= call->world->healed && number == me->open;
    } else if (sim_is_error(value, "LATE")) {
        decide(call, number, NEVER);
    } else if (sim_is_error(value, "UNKNOWN") || sim_is_error(value, "ERR clients")) {
        one->in_doubt = true;
    } else if (!one->in_doubt && one->fate == OPEN) {
        decide(call, number, REFUSED);
    } else if (sim_is_error(value, "CLOCK") && number == me->open) {
        me->open = 0; // it stays unknown
    }
    *call->moves = sk_prng_chance(call->prng, 1, 4);
    return true;
}

static const char *missing(const sim_role_call *call)
{
    return ((const once_state *)call->state)->audited ? NULL : "an agent gets no call through ONCE decided";
}

const sim_role sim_role_once = {sizeof(once_state), ask, hear, NULL, missing, false};
