// The rules of kit/claimant.h in a small seeded world: three programs, some of release 0.5.0, with clocks of their own.
// They stall and restart, beats and replies get lost, and writes arrive long after their sender has given up.
// It also runs with simpler rules, which must fail. That shows that the check can fail.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>
#include "base/prng.h"
#include "kit/claimant.h"

enum { PROGRAMS = 3, LATE_MAX = 16, SEEDS = 90, MILLION = 1000000, DRIFT_PPM_MAX = 4000 };
enum shortcut { NONE, WAITS_TOO_LITTLE, COUNTS_FROM_THE_REPLY, REPEATS_ITS_VALUES, ANSWERS_EVERY_CHALLENGE };

static const sk_ns tick = 5 * SK_MS, old_beat = 500 * SK_MS, old_silence = 1250 * SK_MS;

typedef struct model_request {
    bool is_open, is_applied, is_done;
    sk_claim_write write; // none: a read
    char found[SK_CLAIM_VALUE_SIZE];
    sk_ns sent;               // on the sender's clock
    sk_ns apply_at, reply_at; // in true time
    bool is_given_up;         // at `reply_at`
} model_request;

typedef struct model_program {
    bool is_old; // It uses the public fields of `state`, and `suspect`.
    char owner[48], suspect[SK_CLAIM_VALUE_SIZE];
    sk_claimant state;
    uint64_t rate_ppm;
    sk_ns stalled_until;
    model_request request;
    char beat[SK_CLAIM_VALUE_SIZE]; // the last that waits to be heard
} model_program;

typedef struct model_world {
    sk_prng prng;
    sk_claim_pace pace;
    enum shortcut shortcut;
    bool is_rough, loses_beats;
    sk_ns now;
    char key[SK_CLAIM_VALUE_SIZE];
    model_program programs[PROGRAMS];
    model_request late[LATE_MAX];
    unsigned starts, writes, answers, moves, overlaps;
    model_program *actor, *last_actor;
} model_world;

static void set(char out[SK_CLAIM_VALUE_SIZE], const char *text)
{
    (void)snprintf(out, SK_CLAIM_VALUE_SIZE, "%s", text);
}

static sk_ns clock_of(const model_world *world, const model_program *program)
{
    return world->now / MILLION * program->rate_ppm;
}

static bool happens(model_world *world, uint64_t one_in)
{
    return world->is_rough && sk_prng_chance(&world->prng, 1, one_in);
}

static sk_ns some_time(model_world *world, sk_ns most)
{
    return sk_prng_below(&world->prng, most);
}

// ---- The cluster ----

static void apply(model_world *world, model_request *request)
{
    if (!request->is_open || request->is_applied || world->now < request->apply_at) return;
    request->is_applied = true;
    set(request->found, world->key);
    world->writes += request->write.kind != SK_CLAIM_NO_WRITE;
    request->is_done = request->write.kind && !strcmp(world->key, request->write.expected);
    if (request->is_done) set(world->key, request->write.value);
    world->answers += request->is_done && request->write.kind == SK_CLAIM_ANSWER;
}

static void send_request(model_world *world, model_program *program, sk_claim_write write)
{
    model_request *request = &program->request;
    *request = (model_request){.is_open = true, .write = write, .sent = clock_of(world, program)};
    request->apply_at = world->now + (happens(world, 15) ? some_time(world, SK_S) : 0);
    request->reply_at = request->apply_at + (happens(world, 15) ? some_time(world, SK_S) : 0);
    request->is_given_up = happens(world, write.kind ? 4 : 40);
    if (request->is_given_up && happens(world, 2)) request->apply_at += some_time(world, 12 * SK_S);
    apply(world, request);
}

static void beat(model_world *world, const char *name)
{
    for (model_program *other = world->programs; other < world->programs + PROGRAMS; other++) {
        if (!other->state.named && !world->loses_beats && !happens(world, 10)) set(other->beat, name);
    }
}

// ---- Release 0.5.0 ----

static void old_read(model_world *world, model_program *program, const model_request *read, sk_ns now)
{
    sk_claimant *state = &program->state;
    bool was_named = state->named;
    state->named = !strcmp(read->found, program->owner);
    state->next_at = state->named ? read->sent + old_beat : now + old_silence;
    if (state->named) {
        if (!was_named) state->from = now + SK_CLAIM_HOLD;
        state->until = read->sent + SK_CLAIM_HOLD;
        beat(world, program->owner);
        return;
    }
    bool vacant = !*read->found || !strcmp(read->found, SK_CLAIM_RELEASED) || !strcmp(read->found, program->suspect);
    set(program->suspect, read->found);
    sk_claim_write write = {.kind = SK_CLAIM_TAKE, .wait = strcmp(read->found, SK_CLAIM_RELEASED) ? SK_CLAIM_HOLD : 0};
    set(write.value, program->owner);
    set(write.expected, read->found);
    if (vacant && !was_named) send_request(world, program, write);
}

static void old_reply(model_world *world, model_program *program, const model_request *request, sk_ns now)
{
    if (!request->write.kind) old_read(world, program, request, now);
    else if (request->is_done) program->state = (sk_claimant){.named = true, .from = now + request->write.wait};
}

// ---- This release, as kit/claim.c drives it ----

static void new_reply(model_world *world, model_program *program, const model_request *request, sk_ns now)
{
    sk_claimant *state = &program->state;
    sk_ns sent = world->shortcut == COUNTS_FROM_THE_REPLY ? now : request->sent;
    if (request->write.kind) {
        sk_claimant_wrote(state, &request->write, request->is_done, sent, now);
        if (request->write.kind == SK_CLAIM_RELEASE) beat(world, SK_CLAIM_RELEASED);
        return;
    }
    if (world->shortcut == REPEATS_ITS_VALUES) state->writes = 0;
    sk_claim_write write = {.kind = SK_CLAIM_ANSWER};
    set(write.value, state->name);
    set(write.expected, request->found);
    if (world->shortcut != ANSWERS_EVERY_CHALLENGE || !state->named || !strstr(request->found, "challenge"))
        write = sk_claimant_read(state, sk_slice_text(request->found), sent, now);
    if (state->named && now < state->until) beat(world, state->name);
    if (write.kind) send_request(world, program, write);
}

// ---- Programs ----

static void start(model_world *world, model_program *program, bool is_old)
{
    *program = (model_program){.is_old = is_old, .rate_ppm = program->rate_ppm};
    (void)snprintf(program->owner, sizeof program->owner, "pi:7:%016x", ++world->starts);
    program->state = (sk_claimant){.pace = &world->pace, .owner = program->owner};
}

static void end_request(model_world *world, model_program *program, sk_ns now)
{
    model_request request = program->request;
    program->request.is_open = false;
    if (!request.is_given_up) {
        (program->is_old ? old_reply : new_reply)(world, program, &request, now);
        return;
    }
    if (!request.is_applied) world->late[sk_prng_below(&world->prng, LATE_MAX)] = request;
    sk_claimant_doubt(&program->state);
    *program->suspect = 0;
}

static void hear(model_program *program, sk_ns now)
{
    *program->suspect = 0;
    if (program->is_old) program->state.next_at = now + (strcmp(program->beat, SK_CLAIM_RELEASED) ? old_silence : 0);
    else sk_claimant_hear(&program->state, sk_slice_text(program->beat), now);
}

static void step(model_world *world, model_program *program)
{
    sk_claimant *state = &program->state;
    sk_ns now = clock_of(world, program);
    apply(world, &program->request);
    if (happens(world, 1500)) program->stalled_until = world->now + some_time(world, 7 * SK_S);
    if (world->now < program->stalled_until) return;
    if (program->request.is_open && world->now >= program->request.reply_at) end_request(world, program, now);
    if (program->request.is_open) return;
    if (*program->beat && !state->named) hear(program, now);
    *program->beat = 0;
    if (happens(world, 20000)) {
        start(world, program, program->is_old);
    } else if (!program->is_old && happens(world, 1000)) {
        sk_claim_write write =
            state->named || !*state->seen ? sk_claimant_release(state, now) : sk_claimant_take(state, state->seen);
        if (write.kind) send_request(world, program, write);
    } else if (now >= state->next_at) {
        send_request(world, program, (sk_claim_write){0});
    }
}

// One that stalls counts as acting for as long as it may, since its address stays.
static void run_for(model_world *world, sk_ns time)
{
    for (sk_ns end = world->now + time; world->now < end; world->now += tick) {
        if (happens(world, 1500)) world->loses_beats = !world->loses_beats;
        for (size_t i = 0; world->is_rough && i < LATE_MAX; i++) apply(world, &world->late[i]);
        for (size_t i = 0; i < PROGRAMS; i++) step(world, &world->programs[i]);
        world->actor = NULL;
        for (model_program *program = world->programs; program < world->programs + PROGRAMS; program++) {
            if (!sk_claimant_may_act(&program->state, clock_of(world, program))) continue;
            world->overlaps += world->actor != NULL;
            world->actor = program;
        }
        world->moves += world->actor && world->last_actor && world->actor != world->last_actor;
        if (world->actor) world->last_actor = world->actor;
    }
}

// The first `old_count` are of release 0.5.0. The very first holds the claim.
static void begin(model_world *world, const sk_claim_pace *pace, size_t old_count, uint64_t seed)
{
    *world = (model_world){.pace = *pace, .now = SK_S};
    sk_prng_init(&world->prng, seed);
    for (size_t i = 0; i < PROGRAMS; i++) {
        world->programs[i].rate_ppm = MILLION;
        start(world, &world->programs[i], i < old_count);
    }
    run_for(world, 4 * SK_S + seed % 100 * tick); // so that faults come at each moment between two beats
    assert_ptr_equal(world->actor, world->programs);
    world->writes = 0;
}

// ---- Safety ----

// Release 0.5.0 has no margin for clocks, so they drift only without it.
static unsigned count_overlaps(enum shortcut shortcut)
{
    model_world world;
    unsigned overlaps = 0, moves = 0, answers = 0;
    for (uint64_t seed = 0; seed < SEEDS && !overlaps; seed++) {
        size_t old_count = shortcut ? 0 : seed % 3;
        begin(&world, seed % 5 ? &sk_claim_quick : &sk_claim_steady, old_count, seed);
        for (size_t i = 0; !old_count && i < PROGRAMS; i++) {
            world.programs[i].rate_ppm = i == seed / 3 % PROGRAMS ? MILLION + DRIFT_PPM_MAX : MILLION - DRIFT_PPM_MAX;
            start(&world, &world.programs[i], false);
        }
        if (shortcut == WAITS_TOO_LITTLE) world.pace.wait = SK_CLAIM_HOLD - 100 * SK_MS;
        world.shortcut = shortcut;
        world.is_rough = true;
        run_for(&world, 200 * SK_S);
        world.is_rough = world.loses_beats = false;
        run_for(&world, 20 * SK_S);
        if (!shortcut) assert_non_null(world.actor);
        overlaps += world.overlaps;
        moves += world.moves;
        answers += world.answers;
    }
    if (!overlaps) assert_true(moves > SEEDS && answers > SEEDS);
    return overlaps;
}

static void two_never_act_at_once(void **state)
{
    assert_int_equal(count_overlaps(NONE), 0);
}

static void simpler_rules_fail(void **state)
{
    assert_true(count_overlaps(WAITS_TOO_LITTLE));
    assert_true(count_overlaps(COUNTS_FROM_THE_REPLY));
    assert_true(count_overlaps(REPEATS_ITS_VALUES));
    assert_true(count_overlaps(ANSWERS_EVERY_CHALLENGE));
}

// ---- Times ----

static sk_ns longest_failover(const sk_claim_pace *pace, size_t old_count)
{
    model_world world;
    sk_ns longest = 0;
    for (uint64_t seed = 0; seed < 100; seed += 3) {
        begin(&world, pace, old_count, seed);
        sk_ns died_at = world.now;
        world.programs[0].stalled_until = SK_NEVER;
        while (!world.moves && world.now < died_at + 60 * SK_S) run_for(&world, tick);
        if (world.now - died_at > longest) longest = world.now - died_at;
    }
    return longest;
}

static void a_dead_holder_is_replaced_in_time(void **state)
{
    assert_in_range(longest_failover(&sk_claim_eager, 0), 0, 950 * SK_MS);
    assert_in_range(longest_failover(&sk_claim_quick, 0), 0, 2570 * SK_MS);
    assert_in_range(longest_failover(&sk_claim_steady, 0), 0, 4570 * SK_MS);
    assert_in_range(longest_failover(&sk_claim_quick, 2), 0, 4570 * SK_MS);
}

static unsigned count_moves(size_t old_count, sk_ns stall)
{
    model_world world;
    unsigned moves = 0;
    for (uint64_t seed = 0; seed < 100; seed += 5) {
        begin(&world, &sk_claim_quick, old_count, seed);
        world.programs[0].stalled_until = world.now + stall;
        run_for(&world, 9 * SK_S);
        moves += world.moves;
    }
    return moves;
}

static void a_stall_moves_it_no_sooner_than_it_did(void **state)
{
    assert_int_equal(count_moves(0, 2300 * SK_MS), 0);
    assert_int_equal(count_moves(0, 5 * SK_S), 20);
    for (sk_ns stall = 800 * SK_MS; stall < 2700 * SK_MS; stall += 200 * SK_MS) {
        unsigned before = count_moves(PROGRAMS, stall);
        assert_in_range(count_moves(0, stall), 0, before);
        assert_in_range(count_moves(1, stall), 0, before);
    }
}

static void it_writes_nothing_at_rest_and_little_in_stalls(void **state)
{
    model_world world;
    for (size_t old_count = 0; old_count < PROGRAMS; old_count++) {
        begin(&world, &sk_claim_eager, old_count, 0);
        run_for(&world, 60 * SK_S);
        assert_int_equal(world.writes, 0);
    }
    begin(&world, &sk_claim_quick, 0, 0);
    for (int i = 0; i < 100; i++) {
        world.programs[0].stalled_until = world.now + SK_S;
        run_for(&world, 2 * SK_S);
    }
    assert_int_equal(world.answers, 1);
    assert_int_equal(world.moves, 0);
}

// Each stall is too long for an answer. When they are over, a dead holder is replaced as quickly as before.
static void machines_that_stall_do_not_pass_it_around(void **state)
{
    model_world world;
    begin(&world, &sk_claim_eager, 0, 0);
    for (int i = 0; i < 100; i++) {
        world.actor->stalled_until = world.now + 1400 * SK_MS;
        run_for(&world, 3 * SK_S);
    }
    assert_in_range(world.moves, 1, PROGRAMS - 1);
    run_for(&world, 60 * SK_S);
    world.moves = 0;
    world.actor->stalled_until = SK_NEVER;
    world.actor->state.named = false; // so that it does not count as acting
    run_for(&world, SK_S);
    assert_int_equal(world.moves, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_never_act_at_once),
        cmocka_unit_test(simpler_rules_fail),
        cmocka_unit_test(a_dead_holder_is_replaced_in_time),
        cmocka_unit_test(a_stall_moves_it_no_sooner_than_it_did),
        cmocka_unit_test(it_writes_nothing_at_rest_and_little_in_stalls),
        cmocka_unit_test(machines_that_stall_do_not_pass_it_around),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
