// skein-sim detectors, skein-sim energy: measurements that print a table. skein-sim lineage.
#include <inttypes.h>
#include <stdlib.h>
#include "sim/cli/command.h"
#include "sim/study/detectors.h"
#include "sim/study/returns.h"
#include "sim/study/solar.h"
#include "sim/study/warnings.h"

typedef struct study_option {
    const char *name, *help;
    uint32_t value, min, max;
} study_option;

// Prints the options and exits, unless all arguments are valid.
static void parse(int argc, char **argv, study_option *options, size_t count)
{
    for (int at = 2; at < argc; at += 2) {
        size_t i = 0;
        while (i < count && strcmp(options[i].name, argv[at]) != 0) i++;
        char *end = NULL;
        unsigned long long value = at + 1 < argc ? strtoull(argv[at + 1], &end, 10) : 0;
        if (i < count && end && end != argv[at + 1] && !*end && value >= options[i].min && value <= options[i].max) {
            options[i].value = (uint32_t)value;
            continue;
        }
        bool help = strcmp(argv[at], "--help") == 0;
        for (i = 0; i < count; i++)
            fprintf(help ? stdout : stderr, "  %-15s %s: %" PRIu32 " to %" PRIu32 " (now %" PRIu32 ")\n",
                    options[i].name, options[i].help, options[i].min, options[i].max, options[i].value);
        if (help) exit(0);
        sim_options_fail("unknown option, or a value out of range: ", argv[at]);
    }
}

int sim_command_detectors(int argc, char **argv)
{
    study_option options[] = {{"--nodes", "the size of the cluster", 32, 3, 300},
                              {"--minutes", "virtual time for each row", 60, 3, 100000},
                              {"--seed", "of all randomness", 1, 0, UINT32_MAX}};
    parse(argc, argv, options, sizeof options / sizeof options[0]);
    sim_detection_print(stdout, options[0].value, options[1].value, options[2].value);
    sim_warnings_print(stdout, options[2].value);
    return 0;
}

int sim_command_lineage(int argc, char **argv)
{
    study_option options[] = {{"--seed", "the first one", 1, 0, UINT32_MAX},
                              {"--seeds", "how many to run", 100, 1, UINT32_MAX},
                              {"--blind", "1 hides the lineage from the nodes, so that the runs fail", 0, 0, 1}};
    parse(argc, argv, options, sizeof options / sizeof options[0]);
    uint32_t failed = 0;
    for (uint64_t seed = options[0].value; seed < (uint64_t)options[0].value + options[1].value; seed++) {
        const char *problem = sim_returns_run(seed, options[2].value);
        if (problem) printf("WRONG seed %" PRIu64 " (%s): %s\n", seed, sim_returns_story(seed), problem);
        failed += problem != NULL;
    }
    printf("%" PRIu32 " of %" PRIu32 " seeds failed\n", failed, options[1].value);
    return failed ? SIM_VERDICT_WRONG : 0;
}

int sim_command_energy(int argc, char **argv)
{
    study_option options[] = {{"--battery-wh", "each battery's capacity", 5, 1, 1000},
                              {"--idle-mw", "a gateway's power while its radio sleeps", 250, 0, 10000},
                              {"--speed", "seconds of the day for each second of the nodes", 10, 1, 300},
                              {"--heartbeat-ms", "the setting heartbeat-active", 100, 10, 1000},
                              {"--seed", "of all randomness", 1, 0, UINT32_MAX}};
    parse(argc, argv, options, sizeof options / sizeof options[0]);
    sim_solar_print(stdout, (sim_solar_setup){.battery_wh = options[0].value,
                                              .idle_mw = options[1].value,
                                              .speed = options[2].value,
                                              .heartbeat_ms = options[3].value,
                                              .seed = options[4].value});
    return 0;
}
