// The simulator itself: a seed is one run, whatever ran before it in the process.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>
#include "protocol/raft/message.h"
#include "sim/config/swarm.h"
#include "sim/run/run.h"
#include "sim/world/world.h"

static uint64_t hash_of(uint64_t seed, enum sim_verdict *verdict)
{
    sim_swarm swarm;
    sim_swarm_draw(&swarm, seed, &(sim_swarm_options){0});
    sim_world *world = sim_world_open(&swarm, SIM_PLANT_NONE, 20000000, NULL);
    *verdict = sim_world_run(world);
    if (*verdict) print_message("seed %llu: %s\n", (unsigned long long)seed, world->problem);
    uint64_t hash = world->trace.hash;
    sim_world_close(world);
    return hash;
}

static void same_seed_same_trace(void **state)
{
    uint64_t last = 0;
    for (uint64_t seed = 100; seed < 104; seed++) {
        enum sim_verdict verdict;
        uint64_t hash = hash_of(seed, &verdict);
        assert_int_equal(verdict, SIM_VERDICT_OK);
        assert_true(hash == hash_of(seed, &verdict));
        assert_true(hash != last);
        last = hash;
    }
}

static enum sim_verdict run(uint64_t seed, const sim_swarm_options *given, sim_lie lie, bool *reached)
{
    sim_swarm swarm;
    sim_swarm_draw(&swarm, seed, given);
    sim_world *world = sim_world_open(&swarm, SIM_PLANT_NONE, 20000000, NULL);
    if (lie) {
        world->lie = lie;
        world->liars = 1;
    }
    enum sim_verdict verdict = sim_world_run(world);
    if (reached) *reached = world->sometimes[SIM_SOMETIMES_SAFE_HALT];
    sim_world_close(world);
    return verdict;
}

static void presets_by_name(void **state)
{
    static const char *const good[] = {"synchronous", "asynchronous,crash-stop", "send-omission,partially-synchronous",
                                       "unrecoverable"};
    static const char *const bad[] = {
        "", "synchronous,asynchronous", "crash-stop,crash-recovery", "sync", "synchronous,", "byzantine"};
    char problem[400];
    sim_preset preset;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        assert_true(sim_preset_parse(good[i], "raft", &preset, problem, sizeof problem));
        assert_int_equal(run(1, &(sim_swarm_options){.preset = preset, .nodes = 3}, NULL, NULL), SIM_VERDICT_OK);
    }
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_false(sim_preset_parse(bad[i], "raft", &preset, problem, sizeof problem));
    assert_non_null(strstr(problem, "3f + 1")); // it says what kind of protocol could
}

// A model allows what it says, and no more.
static void presets_keep_their_word(void **state)
{
    char problem[400];
    sim_preset preset;
    assert_true(sim_preset_parse("synchronous,crash-stop", "raft", &preset, problem, sizeof problem));
    assert_true(sim_preset_allows(&preset, SIM_FAULT_KILL));
    assert_false(sim_preset_allows(&preset, SIM_FAULT_CRASH_LOOP));
    assert_false(sim_preset_allows(&preset, SIM_FAULT_NET_LOSS));
    assert_false(sim_preset_allows(&preset, SIM_FAULT_PAUSE));
    assert_true(sim_preset_parse("asynchronous,receive-omission", "raft", &preset, problem, sizeof problem));
    assert_true(sim_preset_allows(&preset, SIM_FAULT_PAUSE));
    assert_true(sim_preset_allows(&preset, SIM_FAULT_RECEIVE_OMISSION));
    assert_false(sim_preset_allows(&preset, SIM_FAULT_SEND_OMISSION));
    assert_false(sim_preset_allows(&preset, SIM_FAULT_NET_LOSS));
    assert_false(sim_preset_allows(&preset, SIM_FAULT_KILL));
}

static void destroyed_disks_end_in_a_halt(void **state)
{
    for (uint64_t seed = 1; seed <= 6; seed++) {
        bool halted = false;
        sim_swarm_options given = {.nodes = 3, .preset = {.failure = SIM_FAILURE_UNRECOVERABLE}};
        assert_int_equal(run(seed, &given, NULL, &halted), SIM_VERDICT_OK);
        assert_true(halted);
    }
}

// Says yes to whoever asks for a vote, in a frame with a right checksum.
static bool grant_all(sim_world *world, sk_prng *prng, uint32_t from, uint32_t to, sk_buffer *frame)
{
    sk_frame told;
    size_t used;
    if (sk_frame_parse(sk_buffer_slice(frame), &told, &used) != 1 || told.kind != SK_FRAME_PROTOCOL) return true;
    bool answers = told.payload.data[0] == SK_RAFT_VOTE_ANSWER || told.payload.data[0] == SK_RAFT_PREVOTE_ANSWER;
    bool acknowledges = told.payload.data[0] == SK_RAFT_APPEND_ANSWER;
    if (acknowledges) return false; // and keeps nothing that it was sent
    if (!answers) return true;
    uint8_t payload[64];
    assert_true(told.payload.size <= sizeof payload);
    memcpy(payload, told.payload.data, told.payload.size);
    payload[1] = SK_RAFT_GRANTED;
    told.payload.data = payload;
    sk_buffer_clear(frame);
    sk_frame_write(frame, &told);
    return true;
}

// The hook for members that lie is there, and one liar is too much for Raft.
static void a_liar_breaks_raft(void **state)
{
    bool broken = false;
    for (uint64_t seed = 1; seed <= 60 && !broken; seed++)
        broken = run(seed, &(sim_swarm_options){.nodes = 3}, grant_all, NULL) == SIM_VERDICT_WRONG;
    assert_true(broken);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(same_seed_same_trace),    cmocka_unit_test(presets_by_name),
        cmocka_unit_test(presets_keep_their_word), cmocka_unit_test(destroyed_disks_end_in_a_halt),
        cmocka_unit_test(a_liar_breaks_raft),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
