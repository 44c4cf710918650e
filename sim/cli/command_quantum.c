// skein-sim quantum: the options and tables of sim/study/quantum.h.
#include <math.h>
#include <stdlib.h>
#include "sim/cli/command.h"
#include "sim/study/quantum.h"

enum { BOTH = 2, ALL_LIARS = 3, PUBLISHED_STATES = 280 };

static const char help[] =
    "usage: skein-sim quantum broadcast|coin|leader [options]\n"
    "  broadcast  weak broadcast among three, one of whom may lie, from four-qubit singlet states\n"
    "  coin       a common coin, from a GHZ state\n"
    "  leader     the election of a leader, from a W state\n\n"
    "  --states N                   broadcast: singlet states for one bit, 4 to 2000 (280)\n"
    "  --liar none|sender|receiver  broadcast: only this row\n"
    "  --nodes N                    coin, leader: 2 to 12 (5)\n"
    "  --flip P                     the chance that a qubit is read wrongly, 0 to 0.5 (0)\n"
    "  --source quantum|classical   only the circuit's column, or only that of a trusted dealer with dice\n"
    "  --runs N                     1 to 10000000 (20000)\n"
    "  --seed N                     of all randomness (1)\n"
    "  --qasm                       print the circuit as OpenQASM 2 instead\n"
    "  --amplitudes                 print its state instead, with qubit 0 on the left\n"
    "  --gates N                    with these two: only its first N gates\n";

static const char not_shown[] = "\nWhat this does not show. Every qubit is measured in one basis, so a trusted "
                                "classical dealer gives the same figures.\n"
                                "The source is assumed to be honest, and rounds to be synchronous. Signatures solve "
                                "the same problem far more cheaply.\n";

typedef struct study {
    enum sim_quantum_task task;
    unsigned states, nodes, runs, seed, gates, liar, source;
    double flip;
    bool qasm, amplitudes;
} study;

// ---- Options ----

_Noreturn static void fail(const char *what, const char *argument)
{
    fprintf(stderr, "skein-sim: %s%s\n%s", what, argument, help);
    exit(2);
}

static unsigned one_of(const char *word, const char *first, const char *second, const char *third)
{
    if (!strcmp(word, first)) return 0;
    if (!strcmp(word, second)) return 1;
    if (!third || strcmp(word, third) != 0) fail("unknown word: ", word);
    return 2;
}

static double number(const char *name, const char *text, double min, double max)
{
    char *end;
    double value = strtod(text, &end);
    if (end == text || *end || !(value >= min && value <= max) || (max > 1 && value != floor(value)))
        fail("a value out of range for ", name);
    return value;
}

static void take_option(study *all, const char *name, const char *value)
{
    bool broadcast = all->task == SIM_TASK_BROADCAST;
    if (broadcast && !strcmp(name, "--states")) all->states = (unsigned)number(name, value, 4, SIM_STATES_MAX);
    else if (broadcast && !strcmp(name, "--liar")) all->liar = one_of(value, "none", "sender", "receiver");
    else if (!broadcast && !strcmp(name, "--nodes")) all->nodes = (unsigned)number(name, value, 2, SIM_QUBITS_MAX);
    else if (!strcmp(name, "--flip")) all->flip = number(name, value, 0, 0.5);
    else if (!strcmp(name, "--source")) all->source = one_of(value, "quantum", "classical", NULL);
    else if (!strcmp(name, "--runs")) all->runs = (unsigned)number(name, value, 1, 1e7);
    else if (!strcmp(name, "--seed")) all->seed = (unsigned)number(name, value, 0, UINT32_MAX);
    else if (!strcmp(name, "--gates")) all->gates = (unsigned)number(name, value, 0, SIM_GATES_MAX);
    else fail("this task has no option ", name);
}

static study parse(int argc, char **argv)
{
    study all = {.task = one_of(argv[2], "broadcast", "coin", "leader"),
                 .states = PUBLISHED_STATES,
                 .nodes = 5,
                 .runs = 20000,
                 .seed = 1,
                 .gates = SIM_GATES_MAX,
                 .liar = ALL_LIARS,
                 .source = BOTH};
    for (int at = 3; at < argc; at++) {
        const char *name = argv[at];
        if (!strcmp(name, "--qasm")) all.qasm = true;
        else if (!strcmp(name, "--amplitudes")) all.amplitudes = true;
        else take_option(&all, name, ++at < argc ? argv[at] : "");
    }
    if (all.gates != SIM_GATES_MAX && !all.qasm && !all.amplitudes) fail("--gates needs --qasm or ", "--amplitudes");
    return all;
}

// ---- Tables ----

static void print_chance(double chance)
{
    if (isnan(chance)) printf(" %10s", "-");
    else printf(" %10.4f", chance);
}

// How often something happened, from the circuit and from the dealer. Every row of a table sees the same measurements.
static void print_runs(const study *all, bool (*happens)(const study *all, sim_source *source, unsigned row),
                       unsigned row)
{
    for (unsigned classical = 0; classical < 2; classical++) {
        sim_source source;
        unsigned count = 0;
        bool wanted = all->source == BOTH || all->source == classical;
        sim_source_init(&source, all->task, all->nodes, classical, all->flip, all->seed);
        for (unsigned i = 0; wanted && i < all->runs; i++) count += happens(all, &source, row);
        print_chance(wanted ? (double)count / all->runs : (double)NAN);
    }
}

static double standard_error(const study *all, double chance)
{
    return sqrt(fmax(0, chance * (1 - chance)) / all->runs);
}

static bool broadcast_fails(const study *all, sim_source *source, unsigned liar)
{
    return sim_broadcast_fails(source, all->states, liar);
}

static void print_broadcast(const study *all)
{
    static const char *const names[] = {"nobody", "sender", "receiver"};
    // For 280 states, from the authors' data: github.com/akosbudai/quantum-byzantine, monte_carlo/data.
    static const double published[] = {0.015281, 0.048352, 0.049643};
    printf("Weak broadcast (Guba et al., Quantum 8, 1324, 2024): the chance that it fails.\n"
           "%u states, flips %g, %u runs. 'least' states bring it below 5 %% without noise.\n\n",
           all->states, all->flip, all->runs);
    printf("%-10s %10s %10s %10s %10s %10s %6s\n", "liar", "published", "exact", "quantum", "classical", "error",
           "least");
    for (unsigned liar = 0; liar < ALL_LIARS; liar++) {
        if (all->liar != ALL_LIARS && all->liar != liar) continue;
        double exact = sim_broadcast_bound(all->states, liar);
        if (all->flip > 0) exact = liar ? (double)NAN : sim_broadcast_noisy(all->states, all->flip);
        printf("%-10s", names[liar]);
        print_chance(all->states == PUBLISHED_STATES && all->flip == 0 ? published[liar] : (double)NAN);
        print_chance(exact);
        print_runs(all, broadcast_fails, liar);
        print_chance(isnan(exact) ? exact : standard_error(all, exact));
        printf(" %6u\n", sim_broadcast_least_states(liar, 0.05));
    }
}

// Row 0 is agreement; the others say on what.
static bool agrees(const study *all, sim_source *source, unsigned row)
{
    unsigned outcome = sim_source_measure(source), ones = (1u << all->nodes) - 1;
    if (all->task == SIM_TASK_COIN) return outcome == ones || (!row && !outcome);
    return row ? outcome == 1u << (row - 1) : __builtin_popcount(outcome) == 1;
}

static void print_agreement(const study *all)
{
    bool coin = all->task == SIM_TASK_COIN;
    double n = all->nodes, p = all->flip;
    // One node leads if nothing is flipped, or the leader's qubit and one other are.
    double agreed = pow(1 - p, n) + (coin ? pow(p, n) : (n - 1) * p * p * pow(1 - p, n - 2));
    unsigned choices = coin ? 2 : all->nodes;
    printf("%s (D'Hondt and Panangaden): %u nodes, flips %g, %u runs.\n\n",
           coin ? "A common coin from a GHZ state" : "A leader from a W state", all->nodes, p, all->runs);
    printf("%-10s %10s %10s %10s %10s %10s\n", "outcome", "published", "exact", "quantum", "classical", "error");
    for (unsigned row = 0; row <= (coin ? 1 : choices); row++) {
        double share = row ? 1.0 / choices : 1;
        if (row && !coin) printf("node-%-5u", row);
        else printf("%-10s", row ? "all-ones" : coin ? "all-equal" : "one-leads");
        print_chance(p == 0 ? share : (double)NAN);
        print_chance(agreed * share);
        print_runs(all, agrees, row);
        print_chance(standard_error(all, agreed * share));
        putchar('\n');
    }
}

int sim_command_quantum(int argc, char **argv)
{
    if (argc < 3 || !strcmp(argv[2], "--help") || !strcmp(argv[argc - 1], "--help")) {
        fputs(help, stdout);
        return 0;
    }
    study all = parse(argc, argv);
    sim_circuit circuit = sim_quantum_circuit(all.task, all.nodes);
    if (all.gates < circuit.count) circuit.count = all.gates;
    if (all.qasm) sim_circuit_print_qasm(stdout, &circuit);
    if (all.amplitudes) sim_circuit_print_amplitudes(stdout, &circuit);
    if (all.qasm || all.amplitudes) return 0;
    if (all.task == SIM_TASK_BROADCAST) print_broadcast(&all);
    else print_agreement(&all);
    fputs(not_shown, stdout);
    return 0;
}
