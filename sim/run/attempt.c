#include "sim/run/attempt.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "sim/clients/clients.h"
#include "sim/run/run.h"
#include "sim/world/recorder.h"

static FILE *temporary_file(void)
{
    FILE *file = tmpfile();
    if (file) return file;
    perror("skein-sim: no temporary file");
    exit(1);
}

sim_plan *sim_attempt_draw(const sim_batch_options *batch, uint64_t seed, const sim_overrides *overrides,
                           const sim_plan *plan, sim_swarm *swarm)
{
    sim_swarm_draw(swarm, seed, &batch->given);
    if (!overrides || !sim_overrides_any(overrides)) return NULL;
    sim_plan *left;
    if (plan) {
        left = sk_alloc(sizeof *left);
        *left = *plan;
    } else {
        sim_attempt_result unused;
        left = sim_attempt_plan(batch, seed, &unused);
    }
    sim_overrides_apply(overrides, swarm, left);
    return left;
}

uint64_t sim_attempt_spent_ms(void)
{
    struct rusage own, runs;
    getrusage(RUSAGE_SELF, &own);
    getrusage(RUSAGE_CHILDREN, &runs);
    uint64_t seconds =
        (uint64_t)(own.ru_utime.tv_sec + own.ru_stime.tv_sec + runs.ru_utime.tv_sec + runs.ru_stime.tv_sec);
    uint64_t us =
        (uint64_t)(own.ru_utime.tv_usec + own.ru_stime.tv_usec + runs.ru_utime.tv_usec + runs.ru_stime.tv_usec);
    return seconds * 1000 + us / 1000;
}

// Flushes the recordings when an assertion fails.
static void on_abort(int number)
{
    fflush(NULL);
    _exit(SIM_VERDICT_CRASH);
}

static _Noreturn void run_here(const sim_attempt *attempt, FILE *said, sim_attempt_result *shared)
{
    dup2(fileno(said), STDERR_FILENO);
    signal(SIGABRT, on_abort);
    struct itimerval limit = {.it_value.tv_sec = attempt->batch->seconds_max};
    setitimer(ITIMER_PROF, &limit, NULL);
    sim_swarm swarm;
    sim_plan *plan = sim_attempt_draw(attempt->batch, attempt->seed, attempt->overrides, attempt->plan, &swarm);
    sim_world *world = sim_world_open(&swarm, attempt->batch->plant, attempt->batch->events_max, NULL);
    world->plan = plan;
    world->plan_notes = attempt->plan_notes;
    if (attempt->recorder) world->recorder = sim_recorder_open(attempt->recorder, world);
    enum sim_verdict verdict = sim_world_run(world);
    *shared = (sim_attempt_result){.verdict = verdict,
                                   .events = world->events,
                                   .virtual_ns = world->now,
                                   .operations = sim_clients_operations(world->clients)};
    memcpy(shared->faults, world->faults, sizeof shared->faults);
    memcpy(shared->problem, world->problem, sizeof shared->problem);
    fflush(NULL);
    _exit(0); // its memory goes with it
}

// The line that says what was wrong: an assertion, a sanitizer's finding, else the first.
static void read_said(FILE *said, char *problem, size_t size)
{
    static const char *const signs[] = {"assertion failed", "runtime error:", "ERROR: AddressSanitizer"};
    char line[400];
    bool found = false;
    rewind(said);
    while (!found && fgets(line, sizeof line, said)) {
        line[strcspn(line, "\n")] = 0;
        for (size_t i = 0; i < sizeof signs / sizeof signs[0]; i++) found |= strstr(line, signs[i]) != NULL;
        if (found || !problem[0]) snprintf(problem, size, "%s", line);
    }
}

static void judge(int status, uint32_t seconds_max, FILE *said, sim_attempt_result *result)
{
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0) return;
    memset(result, 0, sizeof *result);
    if (WIFSIGNALED(status) && WTERMSIG(status) == SIGPROF) {
        result->verdict = SIM_VERDICT_STUCK;
        snprintf(result->problem, sizeof result->problem, "no end within %u s of processor time",
                 (unsigned)seconds_max);
        return;
    }
    result->verdict = SIM_VERDICT_CRASH;
    read_said(said, result->problem, sizeof result->problem);
    if (result->problem[0]) return;
    if (WIFSIGNALED(status))
        snprintf(result->problem, sizeof result->problem, "the process died of signal %d", WTERMSIG(status));
    else snprintf(result->problem, sizeof result->problem, "the process ended with status %d", WEXITSTATUS(status));
}

void sim_attempt_run(const sim_attempt *attempt, sim_attempt_result *result)
{
    sim_attempt_result *shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED) {
        perror("skein-sim: mmap");
        exit(1);
    }
    FILE *said = temporary_file();
    fflush(NULL);
    pid_t pid = fork();
    if (pid == 0) run_here(attempt, said, shared);
    if (pid < 0) {
        perror("skein-sim: fork");
        exit(1);
    }
    int status;
    while (waitpid(pid, &status, 0) < 0) SK_ASSERT(errno == EINTR);
    *result = *shared;
    judge(status, attempt->batch->seconds_max, said, result);
    fclose(said);
    munmap(shared, sizeof *shared);
}

sim_plan *sim_attempt_plan(const sim_batch_options *batch, uint64_t seed, sim_attempt_result *result)
{
    FILE *notes = temporary_file();
    sim_attempt attempt = {.batch = batch, .seed = seed, .plan_notes = notes};
    sim_attempt_run(&attempt, result);
    sim_plan *plan = sk_alloc(sizeof *plan);
    sim_plan_read(plan, notes);
    fclose(notes);
    return plan;
}
