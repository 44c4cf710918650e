// One agent creates a user, takes its rights away, reads its counter, and goes on to the next user. Another changes an
// unrelated user all the time. Four log in as the current user and increment or read its counter.
//
// Once the revocation is acknowledged, no new request of that user may succeed, and the counter may never change again,
// whatever was under way. Before the revocation is sent, no request may be refused for its rights.
#include "sim/roles/role.h"

enum { ADMIN, BYSTANDER, USERS_MAX = 60 };
enum user_phase { UNUSED, CREATING, ACTIVE, REVOKING, REVOKED, COUNTED };

typedef struct watched_user {
    enum user_phase phase;
    int64_t greatest, final; // of its counter
} watched_user;

typedef struct user_worker {
    uint32_t user;
    bool logged_in, too_late;
    unsigned replies; // that are still to come
} user_worker;

typedef struct users_state {
    watched_user users[USERS_MAX + 1];
    uint32_t current, rereading, unrelated;
    bool changed_when_healed;
    user_worker workers[SIM_AGENTS];
} users_state;

static void ask_admin(const sim_role_call *call, sk_buffer *out)
{
    users_state *state = call->state;
    watched_user *user = &state->users[state->current];
    state->rereading = 0;
    if (user->phase == REVOKED || (state->current && sk_prng_chance(call->prng, 1, 2))) {
        state->rereading = state->current - (user->phase != REVOKED && state->current > 1);
        sk_buffer_printf(out, "GET u:%u\r\n", state->rereading);
    } else if (user->phase == ACTIVE || user->phase == REVOKING) {
        user->phase = REVOKING;
        sk_buffer_printf(out, state->current % 3 ? "ACL SETUSER u%u resetkeys\r\n" : "ACL DELUSER u%u\r\n",
                         state->current);
    } else if (state->current < USERS_MAX) { // a creation of unknown outcome is not repeated: it might come late
        state->users[++state->current].phase = CREATING;
        sk_buffer_printf(out, "ACL SETUSER u%u on >secret ~u:* +@all\r\n", state->current);
    }
}

static void ask(const sim_role_call *call, sk_buffer *out)
{
    static const char *const requests[] = {"MULTI\r\nINCR u:%u\r\nEXEC\r\n", "INCR u:%u\r\n", "GET u:%u\r\n",
                                           "EVAL \"return redis.pcall('INCR', 'u:%u')\" 0\r\n"};
    users_state *state = call->state;
    user_worker *worker = &state->workers[call->agent];
    worker->replies = 1;
    if (call->agent == ADMIN) {
        ask_admin(call, out);
    } else if (call->agent == BYSTANDER) {
        if (call->world->healed || sk_prng_chance(call->prng, 1, 4))
            sk_buffer_printf(out, "ACL SETUSER other resetkeys ~%u\r\n", state->unrelated++);
    } else if (call->fresh || !worker->logged_in || (worker->too_late && sk_prng_chance(call->prng, 1, 3))) {
        *worker = (user_worker){.user = state->current, .replies = 1};
        sk_buffer_printf(out, "AUTH u%u secret\r\n", worker->user);
    } else {
        size_t kind = (size_t)sk_prng_below(call->prng, 4);
        worker->too_late = state->users[worker->user].phase >= REVOKED;
        worker->replies = kind ? 1 : 3;
        sk_buffer_printf(out, requests[kind], worker->user);
    }
}

static void saw_counter(const sim_role_call *call, uint32_t number, const sk_resp_value *value)
{
    watched_user *user = &((users_state *)call->state)->users[number];
    if (value->count) value = &value->items[0];
    int64_t count = value->type == SK_RESP_INTEGER ? value->integer : sim_number_of(value->text, UINT32_MAX);
    if (count > user->greatest) user->greatest = count;
    if (call->agent == ADMIN && user->phase == REVOKED) {
        user->phase = COUNTED;
        user->final = count;
    }
    if (user->phase == COUNTED && user->greatest > user->final)
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "user %u wrote after its rights were taken away", number);
}

static void hear_worker(const sim_role_call *call, user_worker *worker, const sk_resp_value *value)
{
    const watched_user *user = &((users_state *)call->state)->users[worker->user];
    if (value->type == SK_RESP_FAILURE) {
        bool denied = sim_is_error(value, "NOPERM") || sim_is_error(value, "NOAUTH") || sim_is_error(value, "ERR ACL");
        if (denied && user->phase < REVOKING)
            sim_world_fail(call->world, SIM_VERDICT_WRONG, "user %u was refused although it had the right",
                           worker->user);
    } else if (!worker->logged_in) {
        worker->logged_in = true;
    } else if (worker->too_late) {
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "user %u was served after its rights were taken away",
                       worker->user);
    } else {
        saw_counter(call, worker->user, value);
    }
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    users_state *state = call->state;
    user_worker *worker = &state->workers[call->agent];
    if (call->left || !worker->replies || --worker->replies) return false;
    if (call->agent > BYSTANDER) hear_worker(call, worker, value);
    else if (value->type == SK_RESP_FAILURE) return true;
    else if (call->agent == BYSTANDER) state->changed_when_healed |= call->world->healed;
    else if (state->rereading) saw_counter(call, state->rereading, value);
    else state->users[state->current].phase++;
    return true;
}

static const char *missing(const sim_role_call *call)
{
    return ((const users_state *)call->state)->changed_when_healed ? NULL : "no change of users gets through";
}

const sim_role sim_role_users = {sizeof(users_state), ask, hear, NULL, missing, false};
