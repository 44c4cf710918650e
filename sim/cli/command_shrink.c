#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include "base/alloc.h"
#include "sim/cli/command.h"
#include "sim/cli/summary.h"
#include "sim/explain/diagram.h"
#include "sim/run/attempt.h"
#include "sim/run/shrink.h"

enum {
    LINES_MAX = 50,     // of the timeline at the end
    VARIATIONS_MAX = 8, // of one candidate
    TRY_MS = 600,       // approximate time spent on one candidate
};

typedef struct shrink_search {
    const sim_options *options;
    uint64_t seed;
    const sim_plan *plan;
    sim_attempt_result drawn; // how the run as drawn failed
    sim_attempt_result best;  // how the smallest so far fails
    sim_overrides smallest;
    uint64_t begun, until; // milliseconds of processor time
    uint64_t runs, runs_ms;
} shrink_search;

// ---- Is it the same failure? ----

// The next word of a failure message. All words that contain numbers compare equal.
static const char *next_word(const char *text, char out[64])
{
    while (*text && !isalnum((unsigned char)*text)) text++;
    size_t size = 0;
    bool number = false, hexadecimal = true;
    for (; isalnum((unsigned char)*text); text++) {
        number |= isdigit((unsigned char)*text) != 0;
        hexadecimal &= isxdigit((unsigned char)*text) != 0;
        if (size < 63) out[size++] = *text;
    }
    out[size] = 0;
    if (size && (number || hexadecimal)) strcpy(out, "#");
    return text;
}

// Failures match if their verdicts do, and their messages apart from names and numbers. Stuck runs match by verdict
// alone, since their message depends on timing.
static bool same_failure(const sim_attempt_result *a, const sim_attempt_result *b)
{
    if (a->verdict != b->verdict) return false;
    if (a->verdict == SIM_VERDICT_STUCK) return true;
    const char *x = a->problem, *y = b->problem;
    char word[64], other[64];
    do {
        x = next_word(x, word);
        y = next_word(y, other);
        if (strcmp(word, other) != 0) return false;
    } while (word[0]);
    return true;
}

// ---- Trying ----

static bool fails_so(shrink_search *self, const sim_overrides *candidate, sim_attempt_result *result)
{
    uint64_t begun = sim_attempt_spent_ms();
    sim_attempt attempt = {
        .batch = &self->options->batch, .seed = self->seed, .overrides = candidate, .plan = self->plan};
    sim_attempt_run(&attempt, result);
    self->runs++;
    self->runs_ms += sim_attempt_spent_ms() - begun;
    return same_failure(&self->drawn, result);
}

static void show_progress(const shrink_search *self)
{
    if (!self->options->batch.progress) return;
    fprintf(stderr, "\r%" PRIu64 " runs, %.0f s, %" PRIu64 " events, %" PRIu64 " operations   ", self->runs,
            (double)(sim_attempt_spent_ms() - self->begun) / 1000, self->best.events, self->best.operations);
}

// Removing anything shifts later random draws, which may hide the failure. So a candidate is retried with other values
// of `vary`, as often as time allows.
static bool candidate_fails(void *context, sim_overrides *candidate)
{
    shrink_search *self = context;
    uint64_t each = self->runs ? self->runs_ms / self->runs + 1 : TRY_MS;
    uint64_t variations = each > TRY_MS ? 1 : TRY_MS / each > VARIATIONS_MAX ? VARIATIONS_MAX : TRY_MS / each;
    uint64_t same = candidate->vary;
    for (uint64_t i = 0; i < variations && sim_attempt_spent_ms() < self->until; i++) {
        sim_attempt_result result;
        candidate->vary = i ? (same + i) % VARIATIONS_MAX : same;
        if (!fails_so(self, candidate, &result)) continue;
        self->best = result;
        self->smallest = *candidate;
        show_progress(self);
        return true;
    }
    return false;
}

// Picks the value of `vary` that fails soonest.
static void pick_shortest(shrink_search *self, uint64_t until)
{
    for (uint64_t vary = 0; vary < 4 * VARIATIONS_MAX && sim_attempt_spent_ms() < until; vary++) {
        sim_overrides candidate = self->smallest;
        sim_attempt_result result;
        candidate.vary = vary;
        if (!fails_so(self, &candidate, &result)) continue;
        if (result.verdict != SIM_VERDICT_CRASH && result.events >= self->best.events) continue;
        self->best = result;
        self->smallest = candidate;
    }
}

// ---- What there is to leave out ----

static sim_shrink_subject subject_of(const sim_swarm *swarm, const sim_plan *plan, const sim_attempt_result *drawn)
{
    sim_shrink_subject made = {.nodes = swarm->node_count,
                               .clients = swarm->client_count,
                               .operations = swarm->operations_max,
                               .keys = swarm->keys,
                               .phases = swarm->phase_count,
                               .faults = plan->count};
    bool any = false;
    for (int i = 0; i < SIM_FAULT_END; i++) any |= drawn->faults[i] > 0;
    for (int i = 0; i < SIM_FAULT_END; i++)
        made.habits[i] = swarm->fault[i] && !sim_fault_strikes((enum sim_fault)i) && (!any || drawn->faults[i]);
    for (uint32_t i = 0; i < swarm->phase_count; i++) made.length += swarm->phases[i].length;
    return made;
}

static uint64_t kinds_left(const sim_shrink_subject *subject, const sim_overrides *overrides)
{
    uint64_t count = 0;
    for (int i = 0; i < SIM_FAULT_END; i++) count += subject->habits[i] && !overrides->without[i];
    return count;
}

static uint64_t strikes_left(const sim_plan *plan, const sim_overrides *overrides)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < plan->count; i++)
        count += plan->list[i].fault < SIM_FAULT_END && sim_overrides_keeps(overrides, plan->list[i].number);
    return count;
}

static uint32_t phases_left(uint32_t drawn, const sim_overrides *overrides)
{
    return overrides->phases ? (uint32_t)__builtin_popcount(overrides->phases) : drawn;
}

// ---- Telling ----

static void print_size(const char *name, uint64_t drawn, uint64_t shrunk)
{
    printf("  %-18s %10" PRIu64 " %10" PRIu64 "\n", name, drawn, shrunk);
}

static void print_sizes(const shrink_search *self, const sim_shrink_subject *subject)
{
    const sim_overrides *left = &self->smallest, none = {0};
    printf("shrunk by %" PRIu64 " runs in %.1f s of processor time\n  %-18s %10s %10s\n", self->runs,
           (double)(sim_attempt_spent_ms() - self->begun) / 1000, "", "as drawn", "shrunk");
    if (self->drawn.events) {
        print_size("events simulated", self->drawn.events, self->best.events);
        print_size("virtual ms", self->drawn.virtual_ns / SK_MS, self->best.virtual_ns / SK_MS);
        print_size("operations", self->drawn.operations, self->best.operations);
    }
    print_size("faults that strike", strikes_left(self->plan, &none), strikes_left(self->plan, left));
    print_size("other fault kinds", kinds_left(subject, &none), kinds_left(subject, left));
    print_size("phases", subject->phases, phases_left(subject->phases, left));
    print_size("nodes", subject->nodes, left->nodes ? left->nodes : subject->nodes);
    print_size("clients", subject->clients, left->clients ? left->clients : subject->clients);
}

static void write_picture(const shrink_search *self, const sim_timeline *timeline, const sim_selection *selection)
{
    FILE *out = fopen(self->options->svg_path, "w");
    if (!out) sim_options_fail("cannot write ", self->options->svg_path);
    char title[200];
    snprintf(title, sizeof title, "skein-sim, seed %" PRIu64 ", shrunk: %s", self->seed,
             sim_verdict_text(self->best.verdict));
    sim_diagram_write(timeline, selection, title, self->best.problem, out);
    fclose(out);
}

// Reruns the smallest run with a recorder and prints an excerpt.
static void tell(shrink_search *self)
{
    FILE *recorder = tmpfile();
    if (!recorder) sim_options_fail("no temporary file", "");
    sim_attempt attempt = {.batch = &self->options->batch,
                           .seed = self->seed,
                           .overrides = &self->smallest,
                           .plan = self->plan,
                           .recorder = recorder};
    sim_attempt_run(&attempt, &self->best);
    sim_timeline timeline;
    bool readable = sim_timeline_read(&timeline, recorder);
    fclose(recorder);
    if (!readable) return;
    uint32_t failure = sim_timeline_failure(&timeline, self->best.problem), past = 0;
    for (uint32_t event = 1; event < failure; event++)
        past += sim_causality_before(&timeline.causality, event, failure);
    sim_selection selection = sim_select_excerpt(&timeline, failure, self->best.problem, LINES_MAX);
    printf("\nwhat matters, of %" PRIu32 " events of which %" PRIu32 " happened before the failing one, e%" PRIu32
           ":\n\n",
           timeline.causality.count, past, failure);
    uint32_t lines = sim_print_excerpt(&timeline, &selection, stdout);
    printf("\n%" PRIu32 " lines\n%s: %s\n", lines, sim_verdict_text(self->best.verdict), self->best.problem);
    if (self->options->svg_path) write_picture(self, &timeline, &selection);
    sim_selection_deinit(&selection);
    sim_timeline_deinit(&timeline);
}

static void search_all(shrink_search *self, const sim_swarm *swarm)
{
    sim_shrink_subject subject = subject_of(swarm, self->plan, &self->drawn);
    sim_overrides best = self->options->overrides;
    for (uint32_t number = self->plan->count + 1; number <= SIM_PLAN_FAULTS_MAX; number++)
        sim_overrides_keep(&best, number, false); // there are none of these
    uint64_t limit_ms = self->options->shrink_seconds * 1000ull;
    self->until = self->begun + limit_ms * 9 / 10;
    if (candidate_fails(self, &best)) {
        sim_shrink(&subject, candidate_fails, self, &best);
        pick_shortest(self, self->begun + limit_ms);
    }
    if (self->options->batch.progress) fprintf(stderr, "\r%70s\r", "");
    print_sizes(self, &subject);
}

int sim_command_shrink(const sim_options *options, uint64_t seed)
{
    shrink_search self = {
        .options = options, .seed = seed, .begun = sim_attempt_spent_ms(), .smallest = options->overrides};
    sim_plan *plan = sim_attempt_plan(&options->batch, seed, &self.drawn);
    self.plan = plan;
    if (sim_overrides_any(&options->overrides)) fails_so(&self, &options->overrides, &self.drawn);
    printf("seed %" PRIu64 ": %s %s\n", seed, sim_verdict_text(self.drawn.verdict), self.drawn.problem);
    fflush(stdout);
    int status = (int)self.drawn.verdict;
    if (self.drawn.verdict == SIM_VERDICT_OK) {
        printf("it does not fail: there is nothing to shrink\n");
    } else {
        sim_swarm swarm;
        sk_free(sim_attempt_draw(&options->batch, seed, &options->overrides, plan, &swarm));
        self.best = self.drawn;
        search_all(&self, &swarm);
        sim_options smaller = *options;
        smaller.overrides = self.smallest;
        sim_summary_replay(stdout, &smaller, seed);
        tell(&self);
    }
    sk_free(plan);
    return status;
}
