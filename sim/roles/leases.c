// Agents compete for a service's lock, whose renewals only the leader's memory has (src/node/pending/leases.h). A holder
// renews it for a while. Then it gives it back, or falls silent as if it had died.
//
// Nobody may get the lock, and no renewal may be refused, before a lease that was granted has run out. That counts from
// when its request was sent. Once all is healed, the lock of a silent holder must pass on.
#include <inttypes.h>
#include "sim/roles/role.h"

enum { RENEWALS_MEAN = 12 };

typedef struct lease_holder {
    int64_t token;   // 0: it asks for the lock
    sk_ns asked;     // when its latest request was sent
    sk_ns passed_on; // when a later token was first heard of; 0: none was
    bool releases;   // its latest request is UNLOCK
    bool looks;      // a full space has refused its LOCK, so it asks only whether the lock is free
} lease_holder;

typedef struct leases_state {
    lease_holder list[SIM_AGENTS];
    int64_t token;      // the latest that was heard of,
    sk_ns since, until; // when that was, and how long it is sure to hold
    bool has_passed;    // from a silent holder, after all was healed
    bool is_abandoned;
} leases_state;

static unsigned ttl_ms(const sim_world *world)
{
    static const unsigned choices[] = {400, 1000, 2400};
    return choices[world->swarm.seed % 3];
}

static void ask(const sim_role_call *call, sk_buffer *out)
{
    leases_state *state = call->state;
    lease_holder *one = &state->list[call->agent];
    if (one->releases) one->token = 0;
    one->releases = false;
    if (one->token && sk_prng_chance(call->prng, 1, RENEWALS_MEAN)) {
        one->releases = !call->world->healed && sk_prng_chance(call->prng, 1, 3);
        if (one->token == state->token && one->releases) state->until = 0;
        if (one->token == state->token && !one->releases) state->is_abandoned = true;
        if (!one->releases) one->token = 0;
    }
    one->asked = call->world->now;
    if (one->looks) sk_buffer_append_text(out, "EXISTS service:pump\r\n");
    else if (one->releases) sk_buffer_printf(out, "UNLOCK service:pump %" PRId64 "\r\n", one->token);
    else if (one->token)
        sk_buffer_printf(out, "RENEW service:pump %" PRId64 " %u\r\n", one->token, ttl_ms(call->world));
    else sk_buffer_printf(out, "LOCK service:pump %u\r\n", ttl_ms(call->world));
}

static void take(const sim_role_call *call, int64_t token)
{
    leases_state *state = call->state;
    sim_world *world = call->world;
    state->list[call->agent].token = token;
    state->list[call->agent].passed_on = token < state->token ? state->since : 0;
    if (token < state->token) return;
    if (world->now < state->until)
        sim_world_fail(world, SIM_VERDICT_WRONG, "agent %u gets the lock while another's lease lasts", call->agent);
    for (lease_holder *other = state->list; other < state->list + SIM_AGENTS; other++) {
        if (other->token < token && !other->passed_on) other->passed_on = world->now;
    }
    state->has_passed |= state->is_abandoned && world->healed;
    state->is_abandoned = false;
    state->token = token;
    state->since = world->now;
    state->until = 0;
}

static void note_grant(const sim_role_call *call, const lease_holder *one)
{
    leases_state *state = call->state;
    sim_world *world = call->world;
    sk_ns ttl = ttl_ms(world) * SK_MS / (1000000 + world->swarm.drift_ppm_max) * 1000000;
    sk_ns until = one->asked + ttl - 2 * SK_MS;
    if (one->passed_on && one->passed_on < until)
        sim_world_fail(world, SIM_VERDICT_WRONG, "agent %u is granted a lease while another has the lock", call->agent);
    if (one->token == state->token && until > state->until) state->until = until;
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    leases_state *state = call->state;
    lease_holder *one = &state->list[call->agent];
    if (call->left) return true;
    bool has_looked = one->looks, is_number = value->type == SK_RESP_INTEGER;
    one->looks = !one->token && sim_is_error(value, "OOM");
    state->has_passed |= has_looked && is_number && !value->integer && call->world->healed;
    if (has_looked || one->releases || !is_number) return true;
    if (!one->token) take(call, value->integer);
    if (value->integer) {
        note_grant(call, one);
        return true;
    }
    if (one->token == state->token && call->world->now < state->until)
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "the lease of agent %u has ended early", call->agent);
    one->token = 0;
    return true;
}

static const char *missing(const sim_role_call *call)
{
    return ((const leases_state *)call->state)->has_passed ? NULL : "the lock of a silent holder stays";
}

const sim_role sim_role_leases = {sizeof(leases_state), ask, hear, NULL, missing, false};
