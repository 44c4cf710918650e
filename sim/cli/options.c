// The command line of a run. See --help for what it means.
#include "sim/cli/options.h"

#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "sim/workload/workload.h"

static const char usage[] =
    "usage: skein-sim [--protocol P] [--seed N | --seeds A..B | --seed-file FILE] [--hours H] [options]\n"
    "       skein-sim trace --seed N [--svg FILE] [--before E1 E2] [--from T] [--to T] [--last N] [options]\n"
    "       skein-sim shrink --seed N [--seconds S] [--svg FILE] [options]\n"
    "       skein-sim advise [--help]      compares the protocols on given links and disks\n"
    "       skein-sim detectors [--help]   compares the failure detectors\n"
    "       skein-sim lineage [--help]     old images, replaced cards and lost majorities come back\n"
    "       skein-sim energy [--help]      a day of three solar gateways, with and without care for their batteries\n"
    "       skein-sim chain [--help]       schedules of chain spaces, and the race of a private fork\n"
    "       skein-sim quantum [--help]     a study of agreement with entangled qubits\n"
    "\n"
    "Runs simulated clusters: the node's own code over simulated time, network and disks. One seed is one run, the\n"
    "same bit for bit wherever it is repeated.\n"
    "\n"
    "  --protocol NAME   the protocol of the data (default " SK_PROTOCOL_DEFAULT "); help lists them\n"
    "  --seed N          one run; prints what was drawn first and the trace's hash last\n"
    "  --seeds A..B      many runs, with a summary\n"
    "  --seed-file FILE  the seeds named in a file, one a line, each with --preset, --workload, ... behind it where\n"
    "                    it needs them; # begins a comment\n"
    "  --hours H         as many runs as that time allows (0.5 is half an hour), from the first seed on (--seed N, or\n"
    "                    --seeds A..B for no more than those); the summary says the last one, to go on from there\n"
    "  --preset X[,Y]    one timing and one failure model of the theory, in place of all faults:\n"
    "                    (with ,packed after them, nodes compress their links)\n"
    "                    synchronous            bounds on delay and drift are known, nothing is lost\n"
    "                    partially-synchronous  no bound at first, an unknown one later\n"
    "                    asynchronous           no bound ever; what is sent arrives in the end\n"
    "                    crash-stop             a minority ends for good\n"
    "                    crash-recovery         any process ends, and starts on what its disk has synced\n"
    "                    send-omission, receive-omission   a minority loses what it sends, or what it gets\n"
    "                    churn                  members are added, removed, replaced and moved; short runs\n"
    "                    byzantine              like short, and f members lie (pbft)\n"
    "                    witness, tie-break     crash-recovery with a witness, or of two nodes with the tie-break\n"
    "                    unrecoverable          the disks of a majority are destroyed: the cluster must halt safely\n"
    "                    relays                 like brief, in stars, lines and rings whose wires and relays fail\n"
    "                    brief                  crash-recovery with one short, dense storm\n"
    "                    short                  a still shorter storm, with disk damage too\n"
    "  --workload W      one workload instead of a drawn mixture; help lists them\n"
    "  --durability D    always, group or volatile for a mergeable protocol, instead of a drawn one\n"
    "  --block N         bytes that a power cut may spoil together, instead of a drawn number (1 or 256)\n"
    "  --nodes N         so many nodes instead of a drawn number (1 to 9; up to 16 with --preset churn)\n"
    "  --events N        a run that is longer than so many events is stuck (default 20000000)\n"
    "  --jobs N          processes for many runs (default 2)\n"
    "  --keep-going      with many runs: go on after a failure\n"
    "  --json FILE       append the summary to a file, as one line of JSON\n"
    "  --trace           print what happens (one seed)\n"
    "  --tla FILE        write what the replicas held as a module for TLC (one seed; see script/tla trace)\n"
    "  --tla-lines N     so many states of it (default 250)\n"
    "  --tla-lie WHAT    falsify one of them: vote, role, commit, log or forget\n"
    "  --plant NAME      plant a bug that must be found; --plant help lists them\n"
    "  --shrink          with --seeds: make the first failing run small, as `shrink` does\n"
    "\n" SIM_OVERRIDES_USAGE "\n"
    "trace prints every event, one a line: number, virtual time, process, what, vector time; marks stand between "
    "them.\n"
    "  --svg FILE        draw it as a space-time diagram instead (of the last 150 events unless a window is given)\n"
    "  --before E1 E2    did E1 happen before E2? With the chain of events that proves it. e17, or n2.5: the fifth of "
    "n2\n"
    "  --from T --to T   only this stretch of virtual time, seconds\n"
    "  --last N          only the last N events (of the stretch)\n"
    "shrink makes a failing run small, prints the command that repeats it, and what matters of it (--svg draws that).\n"
    "  --seconds S       stop looking for smaller ones after about so long, in processor time (default 60)\n"
    "\n"
    "Exit status: 0 fine, 2 usage, 3 crash (an assertion), 4 stuck, 5 wrong.\n";

_Noreturn void sim_options_fail(const char *what, const char *argument)
{
    fprintf(stderr, "skein-sim: %s%s\n%s", what, argument, usage);
    exit(2);
}

static uint64_t number(const char *text, const char *after, const char **rest)
{
    char *end;
    if (*text < '0' || *text > '9') sim_options_fail("not a number: ", text);
    uint64_t value = strtoull(text, &end, 10);
    if (strncmp(end, after, strlen(after)) != 0 || (!*after && *end)) sim_options_fail("not a number: ", text);
    if (rest) *rest = end + strlen(after);
    return value;
}

static enum sim_plant plant_of(const char *name)
{
    enum sim_plant plant = sim_plant_find(name);
    if (!strcmp(name, "help")) {
        for (int i = 1; i < SIM_PLANT_END; i++)
            printf("%-16s %s\n", sim_plant_name((enum sim_plant)i), sim_plant_help((enum sim_plant)i));
        exit(0);
    }
    if (plant == SIM_PLANT_END) sim_options_fail("no such plant: ", name);
    return plant;
}

static uint32_t nodes_of(const char *text)
{
    uint64_t nodes = number(text, "", NULL);
    if (nodes < 1 || nodes > SK_NODES_MAX) sim_options_fail("not 1 to 16: ", text);
    return (uint32_t)nodes;
}

static uint32_t block_of(const char *text)
{
    uint64_t block = number(text, "", NULL);
    if (block != 1 && block != 256) sim_options_fail("not 1 or 256: ", text);
    return (uint32_t)block;
}

static const char *protocol_of(const char *name)
{
    if (!strcmp(name, "help")) {
        for (size_t i = 0; i < sk_protocol_count(); i++) {
            if (!sk_protocol_at(i)->mining) puts(sk_protocol_at(i)->name);
        }
        exit(0);
    }
    if (!sk_protocol_find(name)) sim_options_fail("no such protocol: ", name);
    if (sk_protocol_find(name)->mining) sim_options_fail("mining has schedules of its own: skein-sim ", name);
    return name;
}

static uint32_t workload_of(const char *name)
{
    if (!strcmp(name, "help")) {
        for (uint32_t i = 0; sim_workload_at(i); i++)
            printf("%-16s%s\n", sim_workload_at(i)->name, sim_workload_at(i)->help);
        exit(0);
    }
    uint32_t index = sim_workload_find(name);
    if (index == SIM_WORKLOADS_MAX) sim_options_fail("no such workload: ", name);
    return index + 1;
}

static uint32_t durability_of(const char *text)
{
    for (enum sk_durability i = SK_DURABILITY_ALWAYS; i <= SK_DURABILITY_VOLATILE; i++) {
        if (!strcmp(text, sk_durability_name(i))) return i + 1;
    }
    sim_options_fail("not always, group or volatile: ", text);
    return 0;
}

static sim_preset preset_of(const char *text, const char *protocol)
{
    sim_preset preset;
    char problem[400];
    if (sim_preset_parse(text, protocol, &preset, problem, sizeof problem)) return preset;
    fprintf(stderr, "skein-sim: %s\n", problem);
    exit(2);
}

static uint32_t seconds_of(const char *hours)
{
    char *end;
    double seconds = strtod(hours, &end) * 3600;
    if (*end || !(seconds >= 1) || seconds > 1e9) sim_options_fail("not a number of hours: ", hours);
    return (uint32_t)seconds;
}

void sim_options_seed_line(sim_options *options, char *line)
{
    char *word = strtok(line, " \n");
    options->batch.first = options->batch.last = number(word, "", NULL);
    while ((word = strtok(NULL, " \n")) && word[0] != '#') {
        const char *value = strtok(NULL, " \n");
        if (!value) sim_options_fail("a seed's option without a value: ", word);
        if (!strcmp(word, "--preset"))
            options->batch.given.preset = preset_of(options->preset = value, options->protocol);
        else if (!strcmp(word, "--workload")) options->batch.given.workload = workload_of(value);
        else if (!strcmp(word, "--durability")) options->batch.given.durability = durability_of(value);
        else if (!strcmp(word, "--block")) options->batch.given.block = block_of(value);
        else if (!strcmp(word, "--nodes")) options->batch.given.nodes = nodes_of(value);
        else sim_options_fail("not an option of a seed: ", word);
    }
}

// Options of how it is run and what is written. False: not one of these.
static bool take_other(sim_options *all, int letter)
{
    switch (letter) {
    case 'k': all->batch.keep_going = true; break;
    case 't': all->trace = true; break;
    case 'H': all->batch.seconds = seconds_of(optarg); break;
    case 'o': all->json = optarg; break;
    case 'T': all->tla_path = optarg; break;
    case 'L': all->tla_lines = (uint32_t)number(optarg, "", NULL); break;
    case 'l':
        all->tla_lie = sim_trace_tla_lie_find(optarg);
        if (all->tla_lie == SIM_TRACE_TLA_LIE_END) sim_options_fail("no such lie: ", optarg);
        break;
    default: return false;
    }
    return true;
}

static void read_seconds(const char *text, sk_ns *out)
{
    if (!sim_overrides_seconds(text, out)) sim_options_fail("not a time in seconds: ", text);
}

// The options of `trace` and `shrink`. False: it is none of them.
static bool parse_telling(int letter, int argc, char **argv, sim_options *all)
{
    switch (letter) {
    case 'v': all->svg_path = optarg; return true;
    case 'b':
        if (optind >= argc) sim_options_fail("--before needs two events: ", optarg);
        all->before[0] = optarg;
        all->before[1] = argv[optind++];
        return true;
    case 'F': read_seconds(optarg, &all->window.from); return true;
    case 'O': read_seconds(optarg, &all->window.to); return true;
    case 'N': all->window.last = (uint32_t)number(optarg, "", NULL); return true;
    case 'r': all->shrink = true; return true;
    case 'R': all->shrink_seconds = (uint32_t)number(optarg, "", NULL); return true;
    default: return false;
    }
}

// Whether spaces of this protocol have the commands that the workload uses.
static bool can_run(const sk_protocol *protocol, uint32_t workload)
{
    const char *name = sim_workload_at(workload)->name;
    if (protocol->kind == SK_KIND_CACHE) return workload == SIM_WORKLOADS_REGISTER;
    if (workload == SIM_WORKLOADS_OPERATOR && protocol->per_key) return true;
    if (sim_workload_merges(workload) != protocol->mergeable) return false;
    if (!strcmp(name, "bank") || !strcmp(name, "transaction") || !strcmp(name, "types")) return !protocol->created_only;
    if (!strcmp(name, "acks")) return protocol->primary_backup;
    if (!strcmp(name, "once") || !strcmp(name, "alarms"))
        return protocol->kind == SK_KIND_KEYS && sk_protocol_trusts_leader(protocol);
    if (!strcmp(name, "collections") || !strcmp(name, "uplink")) return !protocol->per_key;
    return strcmp(name, "transfers") != 0 || !protocol->byzantine;
}

static void check_together(const sim_options *all)
{
    uint32_t workload = all->batch.given.workload;
    bool merges = sk_protocol_find(all->protocol)->mergeable;
    if (workload && !can_run(sk_protocol_find(all->protocol), workload - 1))
        sim_options_fail("this workload is not for spaces of protocol ", all->protocol);
    enum sim_preset_failure failure = all->batch.given.preset.failure;
    bool plain = failure == SIM_FAILURE_DRAWN || failure == SIM_FAILURE_CRASH_RECOVERY ||
                 failure == SIM_FAILURE_REPLACED_DISKS || failure == SIM_FAILURE_NONE;
    bool site = workload == SIM_WORKLOADS_SITE + 1 || workload == SIM_WORKLOADS_SITE_READINGS + 1 ||
                workload == SIM_WORKLOADS_SITE_ROOM + 1;
    if ((site || workload == SIM_WORKLOADS_READINGS + 1) && strcmp(all->protocol, SK_PROTOCOL_DEFAULT) != 0)
        sim_options_fail("this workload is not for spaces of protocol ", all->protocol);
    if (site && !plain) sim_options_fail("this workload is not for preset ", all->preset);
    if (all->batch.given.nodes > SK_FOUNDERS_MAX && (!all->preset || strcmp(all->preset, "churn") != 0))
        sim_options_fail("more than 9 nodes cannot found a cluster: they join it with --preset ", "churn");
    if (all->batch.given.durability && !merges)
        sim_options_fail("there is no --durability but always for protocol ", all->protocol);
    bool one = all->one && !all->file;
    if (all->command != SIM_COMMAND_RUN && !one) sim_options_fail("trace and shrink take one --seed", "");
    if (sim_overrides_any(&all->overrides) && !one) sim_options_fail("what is left out is left out of one --seed", "");
    if (all->command == SIM_COMMAND_RUN && (all->svg_path || all->before[0]))
        sim_options_fail("--svg and --before belong to `skein-sim trace`", "");
    if (all->shrink && one) sim_options_fail("--shrink goes with --seeds; for one seed: skein-sim shrink --seed N", "");
}

static const struct option list[] = {
    {"protocol", required_argument, NULL, 'p'},
    {"seed", required_argument, NULL, 's'},
    {"seeds", required_argument, NULL, 'S'},
    {"nodes", required_argument, NULL, 'n'},
    {"block", required_argument, NULL, 'B'},
    {"events", required_argument, NULL, 'e'},
    {"jobs", required_argument, NULL, 'j'},
    {"keep-going", no_argument, NULL, 'k'},
    {"trace", no_argument, NULL, 't'},
    {"plant", required_argument, NULL, 'P'},
    {"preset", required_argument, NULL, 'x'},
    {"workload", required_argument, NULL, 'w'},
    {"durability", required_argument, NULL, 'd'},
    {"hours", required_argument, NULL, 'H'},
    {"json", required_argument, NULL, 'o'},
    {"seed-file", required_argument, NULL, 'f'},
    {"tla", required_argument, NULL, 'T'},
    {"tla-lines", required_argument, NULL, 'L'},
    {"tla-lie", required_argument, NULL, 'l'},
    {"svg", required_argument, NULL, 'v'},
    {"before", required_argument, NULL, 'b'},
    {"from", required_argument, NULL, 'F'},
    {"to", required_argument, NULL, 'O'},
    {"last", required_argument, NULL, 'N'},
    {"shrink", no_argument, NULL, 'r'},
    {"seconds", required_argument, NULL, 'R'},
#define X(name, text) {text, required_argument, NULL, SIM_OVERRIDES_##name},
    SIM_OVERRIDES_OPTIONS(X)
#undef X
        {"help", no_argument, NULL, 'h'},
    {NULL, 0, NULL, 0},
};

sim_options sim_options_parse(int argc, char **argv)
{
    sim_options all = {.one = true,
                       .protocol = SK_PROTOCOL_DEFAULT,
                       .tla_lines = 250,
                       .shrink_seconds = 60,
                       .window = {.to = SK_NEVER},
                       .batch = {.first = 1, .last = 1, .jobs = 2, .events_max = 20000000, .seconds_max = 120}};
    if (argc > 1 && (!strcmp(argv[1], "trace") || !strcmp(argv[1], "shrink"))) {
        all.command = argv[1][0] == 't' ? SIM_COMMAND_TRACE : SIM_COMMAND_SHRINK;
        argv++;
        argc--;
    }
    for (int letter; (letter = getopt_long(argc, argv, "h", list, NULL)) != -1;) {
        const char *rest;
        if (letter > SIM_OVERRIDES_FIRST) {
            if (!sim_overrides_set(&all.overrides, (enum sim_overrides_option)letter, optarg))
                sim_options_fail("this cannot be left out, or makes no sense: ", optarg);
            continue;
        }
        if (parse_telling(letter, argc, argv, &all)) continue;
        if (take_other(&all, letter)) continue;
        switch (letter) {
        case 'p': all.protocol = all.batch.given.protocol = protocol_of(optarg); break;
        case 's': all.batch.first = all.batch.last = number(optarg, "", NULL); break;
        case 'S':
            all.one = false;
            all.batch.first = number(optarg, "..", &rest);
            all.batch.last = number(rest, "", NULL);
            if (all.batch.first > all.batch.last) sim_options_fail("no seeds: ", optarg);
            break;
        case 'n': all.batch.given.nodes = nodes_of(optarg); break;
        case 'B': all.batch.given.block = block_of(optarg); break;
        case 'e': all.batch.events_max = number(optarg, "", NULL); break;
        case 'j':
            all.batch.jobs = (uint32_t)number(optarg, "", NULL);
            if (all.batch.jobs < 1 || all.batch.jobs > SIM_BATCH_JOBS_MAX) sim_options_fail("not 1 to 64: ", optarg);
            break;
        case 'P': all.batch.plant = plant_of(optarg); break;
        case 'x': all.preset = optarg; break;
        case 'w': all.batch.given.workload = workload_of(optarg); break;
        case 'd': all.batch.given.durability = durability_of(optarg); break;
        case 'f': all.file = optarg; break;
        case 'h': fputs(usage, stdout); exit(0);
        default: fputs(usage, stderr); exit(2);
        }
    }
    if (optind < argc) sim_options_fail("unexpected: ", argv[optind]);
    if (all.preset) all.batch.given.preset = preset_of(all.preset, all.protocol);
    if (all.batch.seconds && all.one) all.batch.last = UINT64_MAX;
    if (all.batch.seconds) all.one = false;
    if (all.file && (all.batch.seconds || all.json))
        sim_options_fail("--seed-file goes with neither --hours nor --json", "");
    if (all.json && all.one) sim_options_fail("--json needs many runs: --seeds or --hours", "");
    uint32_t nodes = all.batch.given.nodes;
    if (sk_protocol_find(all.protocol)->byzantine && nodes && (nodes < 4 || nodes > 7))
        sim_options_fail("--nodes is 4 to 7 for ", all.protocol);
    check_together(&all);
    return all;
}
