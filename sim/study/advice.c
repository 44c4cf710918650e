#include "base/phrases.h"
#include "sim/study/advice.h"

#include <inttypes.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "base/words.h"

enum { CANDIDATES_MAX = 64 };

typedef struct candidate {
    const sk_protocol *protocol;
    sk_buffer words; // after PROTOCOL in SPACE CREATE
    char name[80];
    bool linearizable, may_lose;
    sim_trial trial;
    const char *unfit; // the need that it does not meet; NULL: none
    double score;
} candidate;

typedef struct advice {
    const sim_trial_setup *setup;
    const sim_needs *needs;
    candidate list[CANDIDATES_MAX];
    size_t count;
    sk_node_id ranked[SIM_SITE_NODES_MAX]; // the best place for a copy first
} advice;

// ---- Candidates ----

// Of a write that this node orders, summed over all origins.
static sk_ns cost_at(const sim_trial_setup *setup, sk_node_id id)
{
    sk_ns cost = 0;
    for (sk_node_id origin = 1; origin <= setup->nodes; origin++)
        cost += setup->round_trip[origin][id] + setup->sync[id];
    return cost;
}

static void rank_nodes(advice *all)
{
    for (sk_node_id id = 1; id <= all->setup->nodes; id++) {
        size_t at = id - 1;
        for (; at && cost_at(all->setup, all->ranked[at - 1]) > cost_at(all->setup, id); at--)
            all->ranked[at] = all->ranked[at - 1];
        all->ranked[at] = id;
    }
}

// `numbers`: what to call the nodes; NULL: their simulated ids.
static void write_words(sk_buffer *out, const advice *all, const sk_protocol *protocol, sk_protocol_variant variant,
                        bool session, const uint32_t *numbers)
{
    sk_buffer_printf(out, "%s%s%s", protocol->name, *variant.words ? " " : "", variant.words);
    for (size_t i = 0; i < variant.nodes; i++)
        sk_buffer_printf(out, "%c%" PRIu32, i ? ',' : ' ', numbers ? numbers[all->ranked[i]] : all->ranked[i]);
    if (session) sk_buffer_append_text(out, " reads session");
}

// The table shows only the values of options.
static void abbreviate(candidate *one)
{
    for (sk_slice rest = sk_buffer_slice(&one->words), word; sk_text_next_word(&rest, &word);) {
        size_t used = strlen(one->name);
        if (sk_slice_equal_nocase(word, "option")) (void)sk_text_next_word(&rest, &word);
        else
            snprintf(one->name + used, sizeof one->name - used, "%s%.*s", used ? " " : "", (int)word.size,
                     (const char *)word.data);
    }
}

static const char *unmet_need(const candidate *one, const sim_needs *needs)
{
    if (one->trial.problem[0]) return one->trial.problem;
    if (!one->linearizable && (!needs->staleness || one->trial.staleness > needs->staleness)) return "--staleness";
    if (one->may_lose && !needs->allow_loss) return "--allow-loss";
    if (one->protocol->kind != SK_KIND_KEYS && !needs->single_key) return "--single-key";
    return NULL;
}

static void try_candidate(advice *all, const sk_protocol *protocol, sk_protocol_variant variant, bool session)
{
    SK_ASSERT(all->count < CANDIDATES_MAX);
    candidate *one = &all->list[all->count++];
    *one = (candidate){
        .protocol = protocol, .linearizable = !protocol->mergeable && !session, .may_lose = variant.may_lose};
    sk_buffer create = {0};
    write_words(&create, all, protocol, variant, session, NULL);
    write_words(&one->words, all, protocol, variant, session, all->setup->numbers);
    if (protocol->byzantine)
        one->trial = (sim_trial){.problem = "choose it if, and only if, the nodes' owners distrust each other"};
    else if (protocol->kind == SK_KIND_CACHE)
        one->trial = (sim_trial){.problem = "choose it only for data that can be made again"};
    else one->trial = sim_trial_run(all->setup, sk_buffer_slice(&create));
    sk_buffer_deinit(&create);
    abbreviate(one);
    one->unfit = unmet_need(one, all->needs);
}

static void try_protocol(advice *all, const sk_protocol *protocol)
{
    sk_protocol_variant variant;
    for (size_t i = 0; sk_protocol_variant_at(protocol, i, &variant); i++) {
        if (variant.nodes > all->setup->nodes) continue;
        try_candidate(all, protocol, variant, false);
        if (all->list[all->count - 1].trial.problem[0]) continue;
        if (!protocol->mergeable && all->needs->staleness) try_candidate(all, protocol, variant, true);
    }
}

// ---- Scores, each from 0 to 1 ----

static double consistency(const candidate *one)
{
    double order = one->linearizable ? 1 : !one->protocol->mergeable ? 0.75 : one->protocol->causal_order ? 0.5 : 0.25;
    return one->may_lose ? order / 2 : order;
}

static double availability(const sim_trial *trial, uint32_t nodes)
{
    double after_kill = 1 / (1 + (double)trial->pause / (double)(100 * SK_MS));
    return (after_kill + (double)trial->write_alone / nodes) / 2;
}

// No score makes up for stopping when a node dies, unless availability does not count at all.
static bool is_better(const sim_needs *needs, const candidate *one, const candidate *other)
{
    bool resumes = one->trial.pause != SK_NEVER, other_resumes = other->trial.pause != SK_NEVER;
    if (needs->weights[SIM_GOAL_AVAILABILITY] > 0 && resumes != other_resumes) return resumes;
    return one->score > other->score;
}

// Returns the best candidate, or NULL.
static const candidate *score_all(advice *all)
{
    uint64_t most = 1;
    sk_ns fastest = SK_NEVER;
    for (const candidate *one = all->list; one < all->list + all->count; one++) {
        if (one->unfit) continue;
        if (one->trial.per_second > most) most = one->trial.per_second;
        if (one->trial.mean < fastest) fastest = one->trial.mean;
    }
    const candidate *best = NULL;
    for (candidate *one = all->list; one < all->list + all->count; one++) {
        if (one->unfit) continue;
        const double scores[SIM_GOAL_END] = {
            [SIM_GOAL_THROUGHPUT] = (double)one->trial.per_second / (double)most,
            [SIM_GOAL_CONSISTENCY] = consistency(one),
            [SIM_GOAL_AVAILABILITY] = availability(&one->trial, all->setup->nodes),
            [SIM_GOAL_LATENCY] = (double)fastest / (double)one->trial.mean,
        };
        double sum = 0, weights = 0;
        for (int goal = 0; goal < SIM_GOAL_END; goal++) {
            sum += all->needs->weights[goal] * scores[goal];
            weights += all->needs->weights[goal];
        }
        one->score = sum / weights;
        if (!best || is_better(all->needs, one, best)) best = one;
    }
    return best;
}

// ---- The table ----

static void print_ms(FILE *out, sk_ns time)
{
    if (time == SK_NEVER || !time) fprintf(out, " %6s", time ? "stuck" : "-");
    else fprintf(out, " %6.*f", time < 10 * SK_MS ? 1 : 0, (double)time / 1e6);
}

static void print_row(FILE *out, const candidate *one, int width)
{
    const sim_trial *trial = &one->trial;
    const sk_ns times[] = {trial->write.p50, trial->write.p99, trial->read.p50,
                           trial->read.p99,  trial->staleness, trial->pause};
    fprintf(out, "%-*s", width, one->name);
    for (size_t i = 0; i < sizeof times / sizeof *times; i++) print_ms(out, times[i]);
    fprintf(out, " %6" PRIu32 " %9" PRIu64 " %6" PRIu64, trial->write_alone, trial->per_second, trial->link_bytes);
    if (one->unfit) fprintf(out, "  needs %s\n", one->unfit);
    else fprintf(out, "  %.2f\n", one->score);
}

static void print_table(FILE *out, const advice *all)
{
    int width = 8;
    for (size_t i = 0; i < all->count; i++) {
        if ((int)strlen(all->list[i].name) > width) width = (int)strlen(all->list[i].name);
    }
    fprintf(out, "%-*s      write ms       read ms  stale  pause  write  requests   link\n", width, "");
    fprintf(out, "%-*s    p50    p99    p50    p99     ms     ms  alone  a second  bytes  score\n", width, "protocol");
    for (const candidate *one = all->list; one < all->list + all->count; one++) {
        if (!one->trial.problem[0]) print_row(out, one, width);
    }
    fputs("\nstale: until all nodes show a write.  pause: the longest write after a node is killed.\n"
          "write alone: nodes that take writes while cut off.  link bytes: per request.\n"
          "stuck: it did not end.  These are simulated figures, without processor time.\n",
          out);
    for (const candidate *one = all->list; one < all->list + all->count; one++) {
        if (one->trial.problem[0]) fprintf(out, "Not compared: %s: %s\n", one->name, one->trial.problem);
    }
}

bool sim_advice_print(FILE *out, const sim_trial_setup *setup, const sim_needs *needs)
{
    advice *all = sk_alloc_zeroed(sizeof *all);
    all->setup = setup;
    all->needs = needs;
    rank_nodes(all);
    for (size_t i = 0; i < sk_protocol_count(); i++) try_protocol(all, sk_protocol_at(i));
    const candidate *best = score_all(all);
    bool found = best != NULL;
    print_table(out, all);
    if (found) {
        fprintf(out, SK_PHRASE_ADVICE "  skein space create NAME prefix PREFIX protocol %.*s\n", (int)best->words.size,
                (const char *)best->words.data);
        if (!best->linearizable) fputs("While a link is cut, its reads can be stale without bound.\n", out);
        if (needs->staleness >= SK_MS && !best->protocol->leaderless)
            fprintf(out, "With READMODE bounded %llu, reads are local and never further behind.\n",
                    (unsigned long long)(needs->staleness / SK_MS));
        if (best->protocol->mergeable) fputs("Concurrent writes are merged: it cannot hold locks.\n", out);
        if (best->may_lose) fputs("The newest answered writes can be lost with one node.\n", out);
    } else {
        fputs("\nNo protocol meets these needs on these links and disks.\n", out);
    }
    for (size_t i = 0; i < all->count; i++) sk_buffer_deinit(&all->list[i].words);
    sk_free(all);
    return found;
}
