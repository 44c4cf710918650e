#include "sim/study/detectors.h"

#include <inttypes.h>
#include <stdlib.h>
#include "base/alloc.h"
#include "base/list.h"

// In each round one healthy node crashes, and restarts DOWN_S later.
enum { ROUND_S = 180, DOWN_S = 90, STALL_S_MAX = 30, RUN_S_MEAN = 5 };

typedef struct trial {
    sim_mesh mesh;
    enum sim_condition condition;
    uint32_t troubled; // nodes 1 to this are slow or paused; the others are healthy
    uint32_t victim;   // of this round
    sk_ns crashed_at;
    sk_ns *dead_at; // by observer: when it last called the victim dead
    sk_ns *delays;
    size_t delay_count;
    sim_detection result;
} trial;

static void on_change(sim_mesh *mesh, uint32_t observer, uint32_t about, enum sk_liveness verdict)
{
    trial *run = SK_CONTAINER(mesh, trial, mesh);
    if (about == run->victim) {
        if (verdict == SK_DEAD) run->dead_at[observer] = mesh->now;
    } else if (about > run->troubled) {
        run->result.false_suspicions += verdict == SK_SUSPECT;
        run->result.false_deaths += verdict == SK_DEAD;
    }
}

static void run_seconds(trial *run, uint32_t seconds)
{
    sim_mesh *mesh = &run->mesh;
    while (seconds--) {
        for (uint32_t id = 1; id <= run->troubled; id++) {
            sk_ns *until = run->condition == SIM_SLOW ? &mesh->nodes[id].slow_until : &mesh->nodes[id].paused_until;
            if (*until < mesh->now && sk_prng_chance(&mesh->prng, 1, RUN_S_MEAN))
                *until = mesh->now + sk_prng_between(&mesh->prng, SK_S, STALL_S_MAX * SK_S);
        }
        sim_mesh_run(mesh, SK_S);
    }
}

static void run_round(trial *run)
{
    sim_mesh *mesh = &run->mesh;
    sk_ns offset = sk_prng_below(&mesh->prng, 2 * SK_S); // so that crashes are not in step with probes
    sim_mesh_run(mesh, offset);
    run->victim = (uint32_t)sk_prng_between(&mesh->prng, run->troubled + 1, mesh->count);
    run->crashed_at = mesh->now;
    mesh->nodes[run->victim].down = true;
    run_seconds(run, DOWN_S);
    for (uint32_t id = run->troubled + 1; id <= mesh->count; id++) {
        if (id == run->victim) continue;
        if (sk_detector_peer(&mesh->nodes[id].detector, run->victim)->verdict != SK_DEAD) run->result.missed++;
        else if (run->dead_at[id] > run->crashed_at)
            run->delays[run->delay_count++] = run->dead_at[id] - run->crashed_at;
    }
    sim_mesh_restart(mesh, run->victim);
    run_seconds(run, ROUND_S - DOWN_S - 2);
    sim_mesh_run(mesh, 2 * SK_S - offset);
}

static int compare_times(const void *a, const void *b)
{
    sk_ns left = *(const sk_ns *)a, right = *(const sk_ns *)b;
    return (left > right) - (left < right);
}

sim_detection sim_detection_measure(const sk_detect_method *method, enum sim_condition condition, uint32_t nodes,
                                    uint32_t minutes, uint64_t seed)
{
    uint32_t rounds = minutes * 60 / ROUND_S, tenth = nodes < 10 ? 1 : nodes / 10;
    trial run = {.condition = condition, .troubled = condition == SIM_SLOW || condition == SIM_PAUSED ? tenth : 0};
    run.dead_at = sk_alloc_zeroed((nodes + 1) * sizeof *run.dead_at);
    run.delays = sk_alloc_zeroed((size_t)rounds * nodes * sizeof *run.delays);
    sim_mesh_init(&run.mesh, method, nodes, seed);
    run.mesh.changed = on_change;
    if (condition == SIM_LOSSY) run.mesh.loss_percent = 10;
    for (uint32_t round = 0; round < rounds; round++) {
        for (uint32_t id = 1; condition == SIM_ONE_WAY && id <= tenth; id++)
            run.mesh.nodes[id].deaf_to = (uint32_t)sk_prng_between(&run.mesh.prng, tenth + 1, nodes);
        run_round(&run);
    }
    qsort(run.delays, run.delay_count, sizeof *run.delays, compare_times);
    run.result.p50 = run.delays[run.delay_count / 2];
    run.result.p99 = run.delays[run.delay_count * 99 / 100];
    run.result.messages = run.mesh.messages;
    sim_mesh_deinit(&run.mesh);
    sk_free(run.dead_at);
    sk_free(run.delays);
    return run.result;
}

void sim_detection_print(FILE *out, uint32_t nodes, uint32_t minutes, uint64_t seed)
{
    static const char *const conditions[SIM_CONDITION_END] = {"calm", "10 % loss", "one-way", "slow", "paused"};
    const sk_detect_method *methods[] = {&sk_detect_timeout, &sk_detect_phi, &sk_detect_plain_swim, &sk_detect_swim};
    minutes -= minutes % (ROUND_S / 60);
    double hours = minutes / 60.0;
    fprintf(out, "%" PRIu32 " nodes, %" PRIu32 " minutes a row, seed %" PRIu64 "\n\n", nodes, minutes, seed);
    fprintf(
        out,
        "| network   | detector   | p50 s | p99 s | missed | false suspicions/h | false deaths/h | messages/node/s |\n"
        "|---|---|--:|--:|--:|--:|--:|--:|\n");
    for (enum sim_condition condition = SIM_CALM; condition < SIM_CONDITION_END; condition++) {
        for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++) {
            sim_detection row = sim_detection_measure(methods[i], condition, nodes, minutes, seed);
            fprintf(out, "| %-9s | %-10s | %5.1f | %5.1f | %6" PRIu64 " | %18.0f | %14.0f | %15.1f |\n",
                    conditions[condition], methods[i]->name, (double)row.p50 / 1e9, (double)row.p99 / 1e9, row.missed,
                    (double)row.false_suspicions / hours, (double)row.false_deaths / hours,
                    (double)row.messages / nodes / (hours * 3600));
        }
    }
}
