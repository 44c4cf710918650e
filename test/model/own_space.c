// V6 in protocol/primary/primary.h, on the real replicas: every sequence of a few moves around node 1's own space.
// The node loses power, is cut off, has a hanging disk or an outdated file of the catalogue, while an operator shares
// the space, takes it back, names another primary or forces one.
//
//   - two entries with the same position and epoch are the same entry, on all disks and for all time
//   - once all is healed there is one primary, and each listed copy has its log
//   - that log has every acknowledged write, unless the operator used force
//   - while the operator has changed nothing, node 1 takes writes whenever its disk works
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>
#include "test/support/primary_cluster.h"

enum move { RESTART, CUT, DISK, STALE, SHARE, TAKE_BACK, NAME, FORCE, MOVES };
enum { POSITIONS = 512, EPOCHS = 32, WRITES_MAX = 128 };

typedef struct model {
    test_cluster *c;
    bool cut, stale, altered, forced;
    sk_space_options heard, filed; // node 1's catalogue: in memory, and in its file
    uint8_t entries[EPOCHS][POSITIONS];
    bool acknowledged[WRITES_MAX];
    uint8_t writes;
    char path[128];
} model;

#define REQUIRE(run, condition) \
    if (!(condition)) fail_msg("%s after:%s", #condition, (run)->path)

static void remember_options(model *run)
{
    test_cluster *c = run->c;
    if (!run->cut) {
        sk_slice *words = sk_arena_take(&c->arena, SK_SPACE_OPTION_WORDS_MAX * sizeof *words);
        run->heard = sk_space_options_decode(sk_arena_copy(&c->arena, c->catalogue.records->options), words);
        run->heard.version = c->catalogue.records->version;
    }
    if (!run->stale) run->filed = run->heard;
}

// Only what has reached a disk: an entry that was lost with its node's memory may be written again.
static void check_entries(model *run)
{
    for (sk_node_id id = 1; id <= 2; id++) {
        const test_node *node = &run->c->nodes[id];
        for (size_t i = 0; i < node->synced; i++) {
            const sk_record *record = sk_ring_at(&node->disk, i);
            if (record->kind != SK_RECORD_ENTRY) continue;
            REQUIRE(run, record->epoch < EPOCHS && record->position < POSITIONS);
            uint8_t *known = &run->entries[record->epoch][record->position];
            uint8_t write = record->payload.size ? record->payload.data[0] : UINT8_MAX;
            REQUIRE(run, !*known || *known == write);
            *known = write;
        }
    }
}

// Coarse steps: only the order of events matters.
static void settle(model *run, int steps)
{
    for (int i = 0; i < steps; i++) {
        pass(run->c, 1);
        run->c->now += TIMEOUT / 8;
    }
    remember_options(run);
}

static bool try_write(model *run, sk_node_id id)
{
    test_cluster *c = run->c;
    uint8_t write = ++run->writes;
    uint64_t before = c->nodes[id].answered;
    step(c, id, (sk_event){.kind = SK_EVENT_SUBMIT, .submit = {.request = ++c->requests, .command = {&write, 1}}});
    settle(run, 4);
    return run->acknowledged[write] = c->nodes[id].answered > before;
}

static void make(model *run, enum move move)
{
    static const char *const names[] = {"restart", "cut", "disk", "stale", "share", "take-back", "name", "force"};
    test_cluster *c = run->c;
    size_t used = strlen(run->path);
    snprintf(run->path + used, sizeof run->path - used, " %s", names[move]);
    run->altered |= move >= SHARE;
    run->forced |= move == FORCE;
    if (move == RESTART) {
        crash(c, 1, 0);
        c->nodes[1].disk_hangs = false;
        boot(c, 1, false);
        run->heard = run->filed;
        step(c, 1, (sk_event){.kind = SK_EVENT_OPTIONS, .options = run->filed});
    }
    if (move == CUT) isolate(c, 1, run->cut = !run->cut);
    if (move == DISK) c->nodes[1].disk_hangs ^= true;
    if (move == STALE) run->stale ^= true;
    if (move == SHARE) alter(c, "nodes 1,2 min-copies 1");
    if (move == TAKE_BACK) alter(c, "nodes 1 primary 0 force-primary 0");
    if (move == NAME) alter(c, "nodes 1,2 min-copies 1 primary 2");
    if (move == FORCE) alter(c, "nodes 2 primary 0 force-primary 2");
    settle(run, 12);
    bool taken = try_write(run, 1);
    // A file that is older than the log proves nothing.
    bool lags = run->heard.version < ((sk_primary_replica *)c->nodes[1].replica)->version;
    REQUIRE(run, taken || run->altered || lags || c->nodes[1].disk_hangs);
    try_write(run, 2);
    check_entries(run);
}

static void heal_and_judge(model *run)
{
    test_cluster *c = run->c;
    isolate(c, 1, run->cut = false);
    c->nodes[1].disk_hangs = false;
    settle(run, 40);
    check_entries(run);
    REQUIRE(run, !(leads(c, 1) && leads(c, 2)));
    if (run->forced) return; // the copy that is left may need a snapshot, or to be forced in its turn
    sk_node_id id = leads(c, 1) ? 1 : 2;
    REQUIRE(run, try_write(run, id));
    check_entries(run);
    const sk_raft_log *log = &((sk_primary_replica *)c->nodes[id].replica)->log;
    for (uint64_t index = 1; index <= log->last; index++) {
        uint8_t write = run->entries[sk_raft_log_term(log, index)][index];
        if (write < WRITES_MAX) run->acknowledged[write] = false;
    }
    for (size_t write = 1; write < WRITES_MAX; write++) REQUIRE(run, !run->acknowledged[write]);
}

static void play(const enum move *moves, size_t count)
{
    model run = {.c = open_cluster("nodes 1 failover manual")};
    remember_options(&run);
    for (size_t i = 0; i < count; i++) make(&run, moves[i]);
    heal_and_judge(&run);
    close_cluster(run.c);
}

static void every_short_sequence(void **state)
{
    size_t depth = getenv("SKEIN_LONG") ? 6 : 4;
    enum move moves[6];
    for (uint32_t code = 0; code < 1u << 3 * depth; code++) {
        for (size_t i = 0; i < depth; i++) moves[i] = (enum move)(code >> 3 * i & 7);
        play(moves, depth);
    }
}

static void some_long_sequences(void **state)
{
    sk_prng prng;
    sk_prng_init(&prng, 1);
    for (int left = getenv("SKEIN_LONG") ? 100000 : 1500; left; left--) {
        enum move moves[12];
        for (size_t i = 0; i < 12; i++) moves[i] = (enum move)sk_prng_below(&prng, left % 2 ? FORCE : MOVES);
        play(moves, 12);
    }
}

int main(void)
{
    _Static_assert(MOVES == 8, "a move is three bits");
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_short_sequence), cmocka_unit_test(some_long_sequences)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
