// skein-sim chain: many schedules of sim/chain/schedule.h, or the table of sim/chain/race.h.
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include "sim/chain/race.h"
#include "sim/chain/schedule.h"
#include "sim/cli/command.h"

static const char help[] = "usage: skein-sim chain [--seeds A..B] [--cheat] | --races N\n"
                           "  --seeds A..B  schedules with partitions, crashes, lost disks and old backups (1..100)\n"
                           "  --cheat       one of three members mines on both sides of a partition, and too fast\n"
                           "  --races N     instead, N races of a private fork for each row of a table\n";

static int run_schedules(uint64_t first, uint64_t last, bool cheat)
{
    sim_chain_totals all = {0};
    uint64_t failed = 0;
    for (uint64_t seed = first; seed <= last; seed++) {
        const char *broken = sim_chain_schedule(seed, cheat, &all);
        if (broken)
            printf("%s: skein-sim chain --seeds %" PRIu64 "..%" PRIu64 "%s\n", broken, seed, seed,
                   cheat ? " --cheat" : "");
        failed += broken != NULL;
    }
    printf("schedules %" PRIu64 " failed %" PRIu64 " conflicts %" PRIu64 " halts %" PRIu64 " requests %" PRIu64
           " blocks %" PRIu64 " reorganisations %" PRIu64 " partitions %" PRIu64 " crashes %" PRIu64
           " lost-disks %" PRIu64 " backups %" PRIu64 " snapshots %" PRIu64 " refused %" PRIu64 " disputes %" PRIu64
           "\n",
           last - first + 1, failed, all.conflicts, all.halts, all.requests, all.blocks, all.reorganisations,
           all.partitions, all.crashes, all.lost_disks, all.backups, all.snapshots, all.refused, all.disputes);
    return failed > 0;
}

// Fails if a row is more than four standard errors off.
static int run_races(uint64_t races)
{
    static const unsigned rows[][2] = {{10, 2}, {10, 6}, {30, 6}};
    sk_prng prng;
    sk_prng_init(&prng, 1);
    bool good = true;
    printf("%8s %13s %10s %10s %10s\n", "percent", "confirmations", "formula", "races", "error");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        uint64_t won = 0;
        for (uint64_t race = 0; race < races; race++) won += sim_chain_race(&prng, rows[i][0], rows[i][1]);
        double exact = sim_chain_rosenfeld(rows[i][0], rows[i][1]), found = (double)won / (double)races;
        double error = sqrt(exact * (1 - exact) / (double)races);
        printf("%8u %13u %10.6f %10.6f %10.6f\n", rows[i][0], rows[i][1], exact, found, error);
        good &= fabs(found - exact) <= 4 * error;
    }
    return !good;
}

// Takes a number from 1 to a billion off `*text`; 0: there is none.
static uint64_t take_number(char **text)
{
    uint64_t number = strtoull(*text, text, 10);
    return number <= 1000000000 ? number : 0;
}

int sim_command_chain(int argc, char **argv)
{
    uint64_t first = 1, last = 100, races = 0;
    bool cheat = false, good = true;
    for (int at = 2; at < argc && good; at++) {
        char *value = at + 1 < argc ? argv[at + 1] : NULL;
        if (!strcmp(argv[at], "--help")) return fputs(help, stdout) < 0;
        if (!strcmp(argv[at], "--cheat")) {
            cheat = true;
        } else if (value && !strcmp(argv[at], "--races")) {
            races = take_number(&value);
            good = races && !*value;
            at++;
        } else if (value && !strcmp(argv[at], "--seeds")) {
            first = take_number(&value);
            good = first && !strncmp(value, "..", 2);
            if (good) value += 2;
            last = take_number(&value);
            good = good && last >= first && !*value;
            at++;
        } else {
            good = false;
        }
    }
    if (good) return races ? run_races(races) : run_schedules(first, last, cheat);
    fputs(help, stderr);
    return 2;
}
