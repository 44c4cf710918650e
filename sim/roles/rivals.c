// One agent takes a lock and never gives it back, again and again under a new name. The others keep that key busy with
// requests that name a time to live: they ask for the lock, set a deadline if it has none, or renew their own share.
//
// The lock must never end early. Where nothing fails or is late, it must end on time too. A renewal in a paxos
// space costs the key's other deadlines one message delay if it comes from another node than the last one did.
#include "sim/history/keys.h"
#include "sim/roles/role.h"

enum { TTL_MS = 300, ROUNDS_MAX = 4 };
enum lock_form { SET_NX, EXPIRE_NX, SEMAPHORE, HASH_FIELDS, FORMS };

typedef struct rivals_state {
    uint32_t round;     // locks that have ended
    sk_ns asked, taken; // by the holder, in this round; 0: not yet
    sk_ns looked;       // when its latest request was sent
} rivals_state;

static enum lock_form form_of(const sim_role_call *call)
{
    return (enum lock_form)((call->world->swarm.seed + ((const rivals_state *)call->state)->round) % FORMS);
}

static void write_claim(enum lock_form form, const char *key, bool rival, sk_buffer *out)
{
    const char *who = rival ? "rival" : "dead";
    if (form == SEMAPHORE) sk_buffer_printf(out, "LOCK %s %d OWNER %s LIMIT 2\r\n", key, TTL_MS, who);
    else if (form == HASH_FIELDS) sk_buffer_printf(out, "HSETEX %s PX %d FIELDS 1 %s 1\r\n", key, TTL_MS, who);
    else if (form == EXPIRE_NX && rival) sk_buffer_printf(out, "PEXPIRE %s %d NX\r\n", key, TTL_MS);
    else sk_buffer_printf(out, "SET %s %s NX PX %d\r\n", key, who, TTL_MS);
}

static void write_look(enum lock_form form, const char *key, sk_buffer *out)
{
    if (form == SEMAPHORE) sk_buffer_printf(out, "HOLDERS %s\r\n", key);
    else if (form == HASH_FIELDS) sk_buffer_printf(out, "HKEYS %s\r\n", key);
    else sk_buffer_printf(out, "GET %s\r\n", key);
}

static void ask(const sim_role_call *call, sk_buffer *out)
{
    rivals_state *state = call->state;
    if (state->round == ROUNDS_MAX || (call->agent && !state->taken)) return;
    char key[32]; // each try has its own, since an earlier one may still take effect
    snprintf(key, sizeof key, "%s:%u:%llu", call->world->swarm.own_space ? SIM_DATA_PREFIX : "w", state->round,
             (unsigned long long)(state->taken ? state->asked : call->world->now));
    enum lock_form form = form_of(call);
    if (!call->agent && state->taken) write_look(form, key, out);
    else write_claim(form, key, call->agent != 0, out);
    if (!state->taken) state->asked = call->world->now;
    if (!call->agent) state->looked = call->world->now;
}

static bool shows_holder(const sk_resp_value *value)
{
    for (size_t i = 0; i < value->count; i++) {
        if (shows_holder(&value->items[i])) return true;
    }
    return sk_slice_equal(value->text, sk_slice_text("dead"));
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    rivals_state *state = call->state;
    sim_world *world = call->world;
    if (call->agent || call->left || value->type == SK_RESP_FAILURE) return true;
    if (!state->taken) {
        state->taken = world->now;
        return true;
    }
    const sim_preset *preset = &world->swarm.preset;
    bool punctual = preset->timing == SIM_TIMING_SYNCHRONOUS && preset->failure == SIM_FAILURE_NONE;
    sk_ns ttl = TTL_MS * SK_MS, earliest = state->asked + ttl / (1000000 + world->swarm.drift_ppm_max) * 1000000;
    sk_ns late_max = form_of(call) >= SEMAPHORE ? ttl : ttl / 10;
    if (shows_holder(value)) {
        if (punctual && state->looked > state->taken + ttl + late_max)
            sim_world_fail(world, SIM_VERDICT_WRONG, "lock %u outlives its time while others use its key",
                           state->round);
        return true;
    }
    if (world->now + 2 * SK_MS < earliest)
        sim_world_fail(world, SIM_VERDICT_WRONG, "lock %u was gone before its time", state->round);
    state->round++;
    state->asked = state->taken = 0;
    return true;
}

static const char *missing(const sim_role_call *call)
{
    return ((const rivals_state *)call->state)->round < ROUNDS_MAX ? "a dead holder's lock stays" : NULL;
}

const sim_role sim_role_rivals = {sizeof(rivals_state), ask, hear, NULL, missing, true};
