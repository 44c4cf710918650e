// skein-sim advise: which protocol suits these links, disks and requests? `skein space advise` runs it with what it has
// measured.
#include <stdlib.h>
#include "sim/cli/command.h"
#include "sim/study/advice.h"

enum {
    NODES,
    NUMBERS,
    ROUND_TRIP,
    SYNC,
    BANDWIDTH,
    CLIENTS,
    READS,
    SHARED,
    VALUE,
    STALENESS,
    WEIGHTS,
    SEED,
    ALLOW_LOSS,
    SINGLE_KEY,
    OPTION_END
};
enum { PAIRS_MAX = SIM_SITE_NODES_MAX * (SIM_SITE_NODES_MAX - 1) / 2 };

static const struct {
    const char *name, *usual; // usual is NULL for an option without a value
    double min, max;
    const char *help;
} options[OPTION_END] = {
    [NODES] = {"--nodes", "3", 1, SIM_SITE_NODES_MAX, "voters"},
    [NUMBERS] = {"--numbers", "1,2,...", 1, SK_NODE_ID_MAX, "of the voters"},
    [ROUND_TRIP] = {"--round-trip", "1", 0, 5000, "ms, for all links or for 1-2,1-3,...,2-3,..."},
    [SYNC] = {"--sync", "1", 0, 5000, "ms, for all disks or for each"},
    [BANDWIDTH] = {"--bandwidth", "100", 0.01, 100000, "Mbit/s of each link"},
    [CLIENTS] = {"--clients", "4", 1, SIM_TRIAL_CLIENTS_MAX, "connections on each node"},
    [READS] = {"--reads", "50", 0, 100, "percent of the requests"},
    [SHARED] = {"--shared", "10", 0, 100, "percent of the requests that are for other clients' keys"},
    [VALUE] = {"--value", "256", 1, SIM_TRIAL_VALUE_MAX, "bytes"},
    [STALENESS] = {"--staleness", "0", 0, 86400000, "ms that a read may be behind"},
    [WEIGHTS] = {"--weights", "1,1,1,1", 0, 1000, "of throughput, consistency, availability and latency"},
    [SEED] = {"--seed", "1", 0, UINT32_MAX, "of all randomness"},
    [ALLOW_LOSS] = {.name = "--allow-loss", .help = "the newest answered writes may be lost with one node"},
    [SINGLE_KEY] = {.name = "--single-key", .help = "no command, transaction or script uses several keys"},
};

static _Noreturn void fail(const char *what, const char *option)
{
    fprintf(stderr, "advise: %s%s\n", what, option);
    exit(2);
}

static void print_options(void)
{
    for (int i = 0; i < OPTION_END; i++) {
        printf("  %-13s %s", options[i].name, options[i].help);
        if (options[i].usual) printf(" (default %s)", options[i].usual);
        putchar('\n');
    }
}

// Reads `count` numbers, or one that stands for all. Exits if they are invalid.
static void read_list(const char *const *given, int option, double *out, size_t count)
{
    const char *text = given[option] ? given[option] : options[option].usual;
    for (size_t i = 0; i < count; i++) {
        char *end;
        out[i] = strtod(text, &end);
        bool in_range = end != text && out[i] >= options[option].min && out[i] <= options[option].max;
        if (in_range && i == 0 && !*end) {
            while (++i < count) out[i] = out[0];
        } else if (!in_range || *end != (i + 1 < count ? ',' : 0)) {
            char what[120];
            snprintf(what, sizeof what, "expected %zu number%s from %.10g to %.10g after ", count, count > 1 ? "s" : "",
                     options[option].min, options[option].max);
            fail(what, options[option].name);
        }
        text = end + 1;
    }
}

// In units of 1 / `scale`.
static uint64_t read_number(const char *const *given, int option, double scale)
{
    double number;
    read_list(given, option, &number, 1);
    return (uint64_t)(number * scale);
}

static sim_trial_setup read_setup(const char *const *given)
{
    sim_trial_setup setup = {.nodes = (uint32_t)read_number(given, NODES, 1),
                             .bytes_per_s = read_number(given, BANDWIDTH, 1e6 / 8),
                             .clients = (uint32_t)read_number(given, CLIENTS, 1),
                             .reads = (uint32_t)read_number(given, READS, 1),
                             .shared = (uint32_t)read_number(given, SHARED, 1),
                             .value_size = (uint32_t)read_number(given, VALUE, 1),
                             .seed = read_number(given, SEED, 1)};
    double trips[PAIRS_MAX] = {0}, syncs[SIM_SITE_NODES_MAX] = {0};
    read_list(given, ROUND_TRIP, trips, setup.nodes * (setup.nodes - 1) / 2);
    double numbers[SIM_SITE_NODES_MAX] = {0};
    if (given[NUMBERS]) read_list(given, NUMBERS, numbers, setup.nodes);
    read_list(given, SYNC, syncs, setup.nodes);
    for (uint32_t a = 1, pair = 0; a <= setup.nodes; a++) {
        setup.numbers[a] = given[NUMBERS] ? (uint32_t)numbers[a - 1] : a;
        setup.sync[a] = (sk_ns)(syncs[a - 1] * 1e6);
        for (uint32_t b = a + 1; b <= setup.nodes; b++)
            setup.round_trip[a][b] = setup.round_trip[b][a] = (sk_ns)(trips[pair++] * 1e6);
    }
    return setup;
}

int sim_command_advise(int argc, char **argv)
{
    const char *given[OPTION_END] = {0};
    for (int at = 2; at < argc; at++) {
        if (!strcmp(argv[at], "--help")) {
            print_options();
            return 0;
        }
        int i = 0;
        while (i < OPTION_END && strcmp(options[i].name, argv[at]) != 0) i++;
        if (i == OPTION_END) fail("unknown option: ", argv[at]);
        if (options[i].usual && ++at == argc) fail("expected a value after ", options[i].name);
        given[i] = argv[at];
    }
    sim_trial_setup setup = read_setup(given);
    sim_needs needs = {.staleness = read_number(given, STALENESS, 1e6),
                       .allow_loss = given[ALLOW_LOSS] != NULL,
                       .single_key = given[SINGLE_KEY] != NULL};
    read_list(given, WEIGHTS, needs.weights, SIM_GOAL_END);
    double sum = 0;
    for (int goal = 0; goal < SIM_GOAL_END; goal++) sum += needs.weights[goal];
    if (sum <= 0) fail("expected a number above 0 in ", options[WEIGHTS].name);
    return sim_advice_print(stdout, &setup, &needs) ? 0 : 1;
}
