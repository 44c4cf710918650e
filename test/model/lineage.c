// The rules of docs/internals/lineage.md, on the real comparisons: every sequence of a few moves.
// Each model also runs with a simpler rule, which must fail. That shows that the checks can fail.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>
#include "node/members/ancestry.h"
#include "node/members/runs.h"

enum shortcut { NONE, REPORTS_EARLY, COMPARES_RUNS_ONLY, COMPARES_POSITIONS_ONLY, DECIDES_AT_ONCE };

typedef struct tally {
    enum shortcut shortcut;
    uint64_t states, found, wronged, missed;
} tally;

// ---- One directory, an image of it, and a peer ----

typedef struct card {
    sk_runs runs;
    uint64_t boot, batches;
    uint32_t writes; // the truth: a bit for each write that it has
} card;

typedef struct cards {
    card disk, image;
    sk_runs running; // in memory
    sk_sighting sighting;
    uint32_t sighted_writes;
    uint64_t used_boots;
} cards;

enum card_move { START_LOW, START_HIGH, WRITE, REPORT, TAKE_IMAGE, PUT_BACK_LOW, PUT_BACK_HIGH, CARD_MOVES };

// The step is random, so a copy's boot may fall below or above one that it has forgotten, but does not repeat it.
static void start(cards *world, bool is_high)
{
    world->disk.boot += is_high ? 4 : 1;
    while (world->used_boots >> world->disk.boot & 1) world->disk.boot++;
    world->used_boots |= UINT64_C(1) << world->disk.boot;
    world->running = world->disk.runs;
    sk_runs_begin(&world->running, world->disk.boot, world->disk.batches);
}

static bool is_accused(const cards *world)
{
    return sk_runs_have_forgotten(&world->running, 1, &world->sighting);
}

static bool move_cards(cards *world, enum card_move move, unsigned depth, enum shortcut shortcut)
{
    card *disk = &world->disk;
    if (move == WRITE) {
        disk->runs = world->running;
        disk->batches++;
        disk->writes |= 1u << depth;
    } else if (move == REPORT) {
        bool is_recorded = disk->runs.list[disk->runs.count - 1].boot == disk->boot;
        if (is_accused(world) || (!is_recorded && shortcut != REPORTS_EARLY)) return false;
        world->sighting = (sk_sighting){1, 1, disk->boot, shortcut == COMPARES_RUNS_ONLY ? 0 : disk->batches};
        world->sighted_writes = disk->writes;
    } else if (move == TAKE_IMAGE) {
        world->image = *disk;
    } else {
        if (move >= PUT_BACK_LOW) *disk = world->image;
        start(world, move == START_HIGH || move == PUT_BACK_HIGH);
    }
    return true;
}

static void search_cards(const cards *world, unsigned depth, tally *sum)
{
    bool has_forgotten = world->sighted_writes & ~world->disk.writes;
    sum->states++;
    sum->found += has_forgotten && is_accused(world);
    sum->wronged += !has_forgotten && is_accused(world);
    sum->missed += has_forgotten && !is_accused(world);
    for (enum card_move move = 0; depth && move < CARD_MOVES; move++) {
        cards next = *world;
        if (move_cards(&next, move, depth, sum->shortcut)) search_cards(&next, depth - 1, sum);
    }
}

static tally model_cards(enum shortcut shortcut, unsigned depth)
{
    tally sum = {.shortcut = shortcut};
    cards world = {0};
    start(&world, false);
    move_cards(&world, WRITE, 0, NONE);
    world.image = world.disk;
    search_cards(&world, depth, &sum);
    return sum;
}

static void a_directory_is_accused_exactly_if_it_lacks_what_it_has_reported(void **state)
{
    tally sum = model_cards(NONE, 8);
    printf("%llu states\n", (unsigned long long)sum.states);
    assert_true(sum.found && !sum.wronged && !sum.missed);
    assert_true(model_cards(REPORTS_EARLY, 4).wronged);
    assert_true(model_cards(COMPARES_RUNS_ONLY, 4).missed);
}

static void no_number_of_starts_accuses_a_sound_directory(void **state)
{
    sk_runs runs = {0};
    for (uint64_t boot = 1; boot < 3 * SK_RUNS_MAX; boot++) {
        sk_runs_begin(&runs, boot, boot - 1);
        for (uint64_t seen = 1; seen <= boot; seen++)
            assert_false(sk_runs_have_forgotten(&runs, 1, &(sk_sighting){1, 1, seen, seen}));
    }
}

// ---- Two nodes of a site whose third has been recovered ----

typedef struct old_node {
    sk_successor known, saved;
    sk_fork_point stored; // the last reading that it has applied in this run
} old_node;

typedef struct sites {
    old_node nodes[2];
    sk_fork_point end, reading; // of the committed log, and its last reading
    sk_successor successor;
    bool has_stored; // the truth: since the fork
} sites;

enum site_move { STORE, APPLY, MEET, TELL, SAVE, CRASH, SITE_MOVES };

static void look(old_node *node, enum shortcut shortcut)
{
    sk_fork_point entry = node->stored;
    if (shortcut == COMPARES_POSITIONS_ONLY) entry.term = 0;
    if (node->known.successions && sk_site_fork_lacks(&node->known.fork, entry)) node->known.has_gone_on = true;
}

static bool move_sites(sites *world, enum site_move move, unsigned who, enum shortcut shortcut)
{
    old_node *node = &world->nodes[who];
    if (move == STORE) {
        if (sk_successor_retires(&node->known)) return false;
        world->end.position++;
        world->reading = world->end;
        world->has_stored = true;
    } else if (move == CRASH) { // the election adds an entry that is no reading
        *node = (old_node){.known = node->saved, .saved = node->saved};
        world->end.term++;
        world->end.position++;
    }
    if (move == APPLY) node->stored = world->reading;
    if (move == SAVE) node->saved = node->known;
    if (move == MEET && !sk_successor_merge(&node->known, &world->successor)) return false;
    if (move == TELL && !sk_successor_merge(&node->known, &world->nodes[!who].known)) return false;
    if (move == MEET || shortcut != DECIDES_AT_ONCE) look(node, shortcut);
    return true;
}

// From any state it is enough that one node meets the successor, that the other applies the log, and that they talk.
static void judge_sites(sites world, tally *sum)
{
    move_sites(&world, MEET, 0, sum->shortcut);
    move_sites(&world, APPLY, 1, sum->shortcut);
    move_sites(&world, TELL, 1, sum->shortcut);
    move_sites(&world, TELL, 0, sum->shortcut);
    sum->states++;
    for (unsigned who = 0; who < 2; who++) {
        bool retires = sk_successor_retires(&world.nodes[who].known);
        sum->found += retires && !world.has_stored;
        sum->wronged += retires && world.has_stored;
        sum->missed += !retires && !world.has_stored;
    }
}

static void search_sites(const sites *world, unsigned depth, tally *sum)
{
    judge_sites(*world, sum);
    for (unsigned choice = 0; depth && choice < 2 * SITE_MOVES; choice++) {
        sites next = *world;
        if (move_sites(&next, (enum site_move)(choice / 2), choice % 2, sum->shortcut))
            search_sites(&next, depth - 1, sum);
    }
}

// A survivor with a tail was the leader, and has entries that were never committed. The others have a new term then.
static tally model_sites(enum shortcut shortcut, unsigned depth)
{
    tally sum = {.shortcut = shortcut};
    for (uint64_t tail = 0; tail <= 3; tail += 3) {
        sites world = {.end = {1, tail ? 2 : 1, 5}, .reading = {1, 1, 5}};
        world.successor = (sk_successor){.successions = 1, .fork = {.count = 1, .points = {{1, 1, 5 + tail}}}};
        search_sites(&world, depth, &sum);
    }
    return sum;
}

static void a_site_retires_exactly_if_it_has_stored_nothing_since_the_fork(void **state)
{
    tally sum = model_sites(NONE, 6);
    printf("%llu states\n", (unsigned long long)sum.states);
    assert_true(sum.found && !sum.wronged && !sum.missed);
    assert_true(model_sites(COMPARES_POSITIONS_ONLY, 3).wronged);
    assert_true(model_sites(DECIDES_AT_ONCE, 3).wronged);
}

static void only_the_very_site_is_an_ancestor(void **state)
{
    const sk_ancestor parent = {.cluster = {"parent"}, .founding = 7}, child = {.cluster = {"child"}, .founding = 8};
    sk_ancestry line = {0}, sibling = {0};
    sk_ancestry_succeed(&line, &parent, 0);
    assert_false(sk_ancestries_meet(&line, &sibling));
    assert_null(sk_ancestry_find(&line, child.cluster.bytes, 7));
    sk_ancestry_succeed(&line, &child, 0);
    assert_non_null(sk_ancestry_find(&line, parent.cluster.bytes, 7));
    assert_null(sk_ancestry_find(&line, parent.cluster.bytes, 9));
    sk_ancestry_succeed(&sibling, &parent, line.successions);
    assert_true(sk_ancestries_meet(&line, &sibling) && sibling.successions > line.successions);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_directory_is_accused_exactly_if_it_lacks_what_it_has_reported),
        cmocka_unit_test(no_number_of_starts_accuses_a_sound_directory),
        cmocka_unit_test(a_site_retires_exactly_if_it_has_stored_nothing_since_the_fork),
        cmocka_unit_test(only_the_very_site_is_an_ancestor),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
