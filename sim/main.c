// skein-sim: the whole cluster in one process, every fault from one seed. See sim/world/world.h.
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>
#include "base/alloc.h"
#include "sim/cli/command.h"
#include "sim/cli/summary.h"
#include "sim/cli/swarm_print.h"
#include "sim/clients/clients.h"
#include "sim/run/attempt.h"
#include "sim/run/run.h"

static FILE *tla_open(const sim_options *all, sim_world *world)
{
    if (!all->tla_path) return NULL;
    FILE *file = fopen(all->tla_path, "w");
    if (!file) sim_options_fail("cannot write ", all->tla_path);
    world->tla = sim_trace_tla_open(file, world->computer_count, all->tla_lines, all->tla_lie);
    return file;
}

static void tla_close(const sim_options *all, sim_world *world, FILE *file)
{
    bool lied;
    uint32_t lines = sim_trace_tla_close(world->tla, &lied);
    world->tla = NULL;
    fclose(file);
    printf("%" PRIu32 " states for TLC%s\n", lines,
           !all->tla_lie ? ""
           : lied        ? ", one of them false"
                         : ", nothing in them to falsify");
}

static int run_one(const sim_options *all)
{
    uint64_t seed = all->batch.first;
    sim_swarm swarm;
    sim_plan *plan = sim_attempt_draw(&all->batch, seed, &all->overrides, NULL, &swarm);
    sim_swarm_print(&swarm, stdout);
    fflush(stdout);
    sim_world *world = sim_world_open(&swarm, all->batch.plant, all->batch.events_max, all->trace ? stdout : NULL);
    world->plan = plan;
    FILE *tla = tla_open(all, world);
    enum sim_verdict verdict = sim_world_run(world);
    printf("%s: %" PRIu64 " events, %.1f virtual s, %zu operations, %" PRIu64 " digests compared\n",
           sim_verdict_text(verdict), world->events, (double)world->now / 1e9, sim_clients_operations(world->clients),
           world->checked);
    if (world->led_after)
        printf("a leader %" PRIu64 " ms after healing, %" PRIu64 " of %zu operations acknowledged\n",
               world->led_after / SK_MS, sim_clients_acknowledged(world->clients),
               sim_clients_operations(world->clients));
    sim_summary_properties(stdout, all, world->findings, 1);
    if (verdict != SIM_VERDICT_OK) printf("%s\n", world->problem);
    printf("trace hash %016" PRIx64 "\n", world->trace.hash);
    if (tla) tla_close(all, world, tla);
    sim_world_close(world);
    sk_free(plan);
    if (verdict != SIM_VERDICT_OK) sim_summary_replay(stdout, all, seed);
    return (int)verdict;
}

static int run_many(const sim_options *all, sim_batch_report *report)
{
    sim_batch_run(&all->batch, report);
    sim_summary_print(stdout, all, report);
    if (report->failure_count && all->shrink) return sim_command_shrink(all, report->failures[0].seed);
    if (all->json && sim_summary_append_json(all->json, all, report)) {
        fprintf(stderr, "skein-sim: cannot append to %s\n", all->json);
        return 1;
    }
    return report->failure_count ? (int)report->failures[0].verdict : 0;
}

static int run_file(const sim_options *all, sim_batch_report *report)
{
    FILE *file = fopen(all->file, "r");
    if (!file) sim_options_fail("cannot open ", all->file);
    char line[256];
    int status = 0;
    uint64_t count = 0;
    while (fgets(line, sizeof line, file)) {
        if (line[0] < '0' || line[0] > '9') continue;
        sim_options one = *all;
        sim_options_seed_line(&one, line);
        one.batch.jobs = 1;
        sim_batch_run(&one.batch, report);
        count++;
        if (!report->failure_count) continue;
        printf("%s seed %" PRIu64 ": %s\n", sim_verdict_text(report->failures[0].verdict), one.batch.first,
               report->failures[0].problem);
        sim_summary_replay(stdout, &one, one.batch.first);
        if (!status) status = (int)report->failures[0].verdict;
    }
    fclose(file);
    printf("%" PRIu64 " seeds replayed\n", count);
    return status;
}

static void on_abort(int signal)
{
    static const char text[] = "CRASH: see the assertion above; the seed stands at the top\n";
    fflush(stdout); // keep the trace up to the assertion
    ssize_t written = write(STDOUT_FILENO, text, sizeof text - 1);
    (void)written;
    _exit(SIM_VERDICT_CRASH);
}

int main(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "advise") == 0) return sim_command_advise(argc, argv);
    if (argc > 1 && strcmp(argv[1], "detectors") == 0) return sim_command_detectors(argc, argv);
    if (argc > 1 && strcmp(argv[1], "lineage") == 0) return sim_command_lineage(argc, argv);
    if (argc > 1 && strcmp(argv[1], "energy") == 0) return sim_command_energy(argc, argv);
    if (argc > 1 && sk_protocol_find(argv[1]) && sk_protocol_find(argv[1])->mining)
        return sim_command_chain(argc, argv);
    if (argc > 1 && strcmp(argv[1], "quantum") == 0) return sim_command_quantum(argc, argv);
    sim_options all = sim_options_parse(argc, argv);
    all.batch.progress = isatty(STDERR_FILENO);
    if (all.command == SIM_COMMAND_SHRINK) return sim_command_shrink(&all, all.batch.first);
    if (all.command == SIM_COMMAND_TRACE && !all.tla_path) return sim_command_trace(&all);
    if (all.one && !all.file) {
        signal(SIGABRT, on_abort);
        return run_one(&all);
    }
    sim_batch_report *report = calloc(1, sizeof *report);
    if (!report) return 1;
    int status = all.file ? run_file(&all, report) : run_many(&all, report);
    free(report);
    return status;
}
