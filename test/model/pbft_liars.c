// pbft against liars, with the real replicas and stub signatures (test/support/pbft_cluster.h has the checks).
//
//   test-model-pbft_liars                             a few of each kind; f + 1 liars must break it
//   test-model-pbft_liars twins|random FIRST COUNT    those seeds; a single one prints its messages
//
// twins    (Bano et al.) Four members, one of which runs twice. Each of five rounds has a partition of its own, may cut
//          a phase short for some receivers, and ends when the timers run out. One scenario in 64 is healed.
//          Scenarios form trees: each round has four continuations, and a shared beginning runs only once.
// random   4 to 7 members. Messages are lost, repeated and reordered; processes crash and lose their disks; liars have
//          twins, alter messages and get old disks back. Then the network heals, and the liars go on or fall silent.
#include <inttypes.h>
#include <stdlib.h>
#include "test/support/pbft_fork.h"

enum { TWINS_ROUNDS = 5, BRANCH_BITS = 2, RANDOM_ACTIONS = 1000 };

typedef struct campaign {
    unsigned extra_liars; // beyond f
    bool verbose;
    uint64_t failed, split, steps, batches, changed_view, healed, lies, installed;
    cluster *after[TWINS_ROUNDS - 1];    // the last scenario after each round,
    uint64_t branches[TWINS_ROUNDS - 1]; // and the branches that it took
    unsigned depth;
} campaign;

static unsigned draw(cluster *c, uint64_t bound)
{
    return (unsigned)sk_prng_below(&c->prng, bound);
}

static void partition(cluster *c, unsigned side)
{
    for (unsigned i = 0; i < c->count; i++) c->reach[0][i] = side >> i & 1 ? side : ~side;
    for (unsigned kind = 1; kind < SK_PBFT_KIND_END; kind++) memcpy(c->reach[kind], c->reach[0], sizeof c->reach[0]);
}

static void restrict_kind(cluster *c, enum sk_pbft_kind kind, unsigned receivers)
{
    for (unsigned i = 0; i < c->count; i++) c->reach[kind][i] &= receivers;
}

// Most partitions separate each liar from its twin, and leave a quorum on one side.
static void draw_partition(cluster *c)
{
    unsigned side = draw(c, 1u << c->count);
    for (unsigned twin = c->members; twin < c->count && draw(c, 8); twin++) {
        if ((side >> twin & 1) == (side >> c->processes[twin].member & 1)) side ^= 1u << twin;
    }
    partition(c, side);
    if (!draw(c, 4)) restrict_kind(c, SK_PBFT_PREPARE, draw(c, 1u << c->count));
    if (!draw(c, 2)) restrict_kind(c, SK_PBFT_COMMIT, 1u << draw(c, c->count));
    if (draw(c, 8)) restrict_kind(c, SK_PBFT_STATUS, 0);
}

static uint64_t branch_of(uint64_t seed, unsigned round)
{
    return seed >> BRANCH_BITS * (TWINS_ROUNDS - 1 - round);
}

static cluster *run_round(const campaign *all, unsigned round, uint64_t branch)
{
    cluster *c = round ? cluster_fork(all->after[round - 1])
                       : cluster_open(4, (all->extra_liars ? 3u : 1u) << branch % 3, 1000, ~branch);
    c->verbose = all->verbose;
    sk_prng_init(&c->prng, branch * TWINS_ROUNDS + round);
    draw_partition(c);
    if (!draw(c, 8)) restart(c, draw(c, c->count));
    for (unsigned i = 0; i < c->count; i++) {
        if (!sk_pbft_is_due(replica_at(c, i), c->processes[i].member) && (round || c->processes[i].liar)) submit(c, i);
    }
    settle(c);
    c->now += 20 * SK_S;
    return c;
}

static cluster *run_twins(campaign *all, uint64_t seed)
{
    while (all->depth && all->branches[all->depth - 1] != branch_of(seed, all->depth - 1))
        cluster_close(all->after[--all->depth]);
    for (; all->depth < TWINS_ROUNDS - 1; all->depth++) {
        all->branches[all->depth] = branch_of(seed, all->depth);
        all->after[all->depth] = run_round(all, all->depth, all->branches[all->depth]);
    }
    cluster *c = run_round(all, all->depth, seed);
    if (seed % 64 || all->extra_liars) return c;
    for (unsigned i = 0; i < c->count; i++) c->processes[i].off = c->processes[i].liar;
    heal(c);
    all->healed++;
    return c;
}

// ---- Random schedules ----

static void crash(cluster *c, unsigned i, bool may_lose_disk)
{
    process *p = &c->processes[i];
    if (c->verbose) printf("%u restarts\n", i);
    if (p->liar && !draw(c, 2)) {
        p->snapshot = (machine_state){0};
        restart_with(c, i, draw(c, p->synced + 1));
    } else if (may_lose_disk && !draw(c, 2)) {
        replace_disk(c, i);
    } else {
        restart_with(c, i, p->synced + draw(c, p->records.count - p->synced + 1));
    }
}

static void move_packet(cluster *c, unsigned disorder)
{
    if (!c->network.count) {
        c->now += draw(c, 40) * SK_MS;
        return;
    }
    packet one = take_packet(c, draw(c, 100) < 4 * disorder ? draw(c, c->network.count) : 0);
    if (one.from != one.to && draw(c, 100) < disorder) {
        if (draw(c, 2)) return;
        *(packet *)sk_ring_push(&c->network) = one;
    }
    deliver(c, one);
    if (draw(c, 4)) tick(c, one.to);
    if (c->processes[one.to].held.count && !draw(c, 3)) sync_disk(c, one.to);
}

// Enough for a large batch.
static void submit_many(cluster *c, unsigned i)
{
    for (int k = 0; k < 30; k++) submit(c, i);
}

static void storm(cluster *c, unsigned unlucky)
{
    unsigned disorder = draw(c, 4) * 5, crashes = draw(c, 3) * 3, scale = c->members * c->members / 16;
    if (draw(c, 2)) draw_partition(c);
    for (unsigned action = 0; action < RANDOM_ACTIONS * scale && !c->wrong; action++) {
        unsigned i = draw(c, c->count), what = draw(c, 1000 * scale);
        if (what < crashes) crash(c, i, i == unlucky);
        else if (what >= 320) move_packet(c, disorder);
        else if (what >= 300) settle(c);
        else if (what >= 160) sync_disk(c, i);
        else if (what >= 80) tick(c, i);
        else if (what >= 34) submit(c, i);
        else if (what >= 30) submit_many(c, i);
        else if (what >= 22) begin_read(c, i);
        else if (what >= 18) c->now += draw(c, 1500) * SK_MS;
        else if (what >= 12) draw_partition(c);
        else if (what >= 9) connect_all(c);
        else if (what >= 6) set_link(c, i, draw(c, c->members), what > 6);
    }
}

static cluster *run_random(campaign *all, uint64_t seed)
{
    uint64_t bits = sk_hash_mix(7, seed);
    unsigned members = seed % 8 < 5 ? 4 : (unsigned)(seed % 8), faults = (members - 1) / 3, liars = 0;
    unsigned count = faults + all->extra_liars - (bits % 5 == 0), first = (unsigned)(bits >> 8) % members;
    for (unsigned i = 0; i < count; i++) liars |= 1u << (first + i) % members;
    cluster *c = cluster_open(members, liars, bits >> 40 & 1 ? 2 : 1000, seed);
    c->verbose = all->verbose;
    for (unsigned i = 0; i < c->count; i++)
        c->processes[i].lie_percent = c->processes[i].liar ? (1u << draw(c, 7)) - 1 : 0;
    // A lost disk never costs safety. For liveness it counts as a fault.
    unsigned unlucky = count < faults || !draw(c, 8) ? (first + count) % members : PROCESSES_MAX;
    storm(c, unlucky);
    if (all->extra_liars || (count == faults && unlucky < members && c->processes[unlucky].mark)) return c;
    for (unsigned i = 0; i < c->count; i++) c->processes[i].off = c->processes[i].liar && draw(c, 3);
    heal(c);
    all->healed++;
    return c;
}

// ---- Campaigns ----

static campaign run(const char *kind, uint64_t first, uint64_t count, unsigned extra_liars)
{
    campaign all = {.extra_liars = extra_liars, .verbose = count == 1};
    for (uint64_t seed = first; seed < first + count && (extra_liars || all.failed < 10); seed++) {
        cluster *c = strcmp(kind, "twins") ? run_random(&all, seed) : run_twins(&all, seed);
        if (c->wrong && !extra_liars) printf("FAILED %s %" PRIu64 ": %s\n", kind, seed, c->wrong);
        all.failed += c->wrong != NULL;
        all.split += c->wrong && !strcmp(c->wrong, "two histories are committed");
        all.steps += c->steps;
        all.batches += c->hashes.count;
        all.lies += c->lies;
        all.installed += c->installed;
        bool changed = false;
        for (unsigned i = 0; i < c->members; i++) changed |= !c->processes[i].liar && replica_at(c, i)->view > 1;
        all.changed_view += changed;
        cluster_close(c);
    }
    while (all.depth) cluster_close(all.after[--all.depth]);
    printf("%s, f%s liars: %" PRIu64 " runs, %" PRIu64 " failed (%" PRIu64 " with two histories); %" PRIu64
           " changed view, %" PRIu64 " healed; %" PRIu64 " steps, %" PRIu64 " batches, %" PRIu64 " lies, %" PRIu64
           " snapshots installed\n",
           kind, extra_liars ? " + 1" : "", count, all.failed, all.split, all.changed_view, all.healed, all.steps,
           all.batches, all.lies, all.installed);
    return all;
}

int main(int argc, char **argv)
{
    if (argc == 4 && (!strcmp(argv[1], "twins") || !strcmp(argv[1], "random")))
        return run(argv[1], strtoull(argv[2], NULL, 10), strtoull(argv[3], NULL, 10), 0).failed != 0;
    if (argc != 1) {
        fprintf(stderr, "usage: %s [twins|random FIRST COUNT]\n", argv[0]);
        return 64;
    }
    campaign twins = run("twins", 1, 8000, 0), random = run("random", 1, 300, 0);
    bool safe = !twins.failed && !random.failed && twins.changed_view && random.lies && random.installed;
    return !(safe && run("twins", 1, 2000, 1).split && run("random", 1, 100, 1).split);
}
