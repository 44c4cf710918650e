// The rules of protocol/cache/replica.h on one key, in seeded schedules. With all rules no read is stale, and no write
// runs while a node can serve the key in an older epoch. Without any one of them a stale read is found.
//
// The catalogue is a list of views. A confirmation is asked for, reads the catalogue at some later moment, and arrives
// later still. Half of the clocks are a quarter slow. Links keep order, and lose what is in flight when they break.
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include "base/prng.h"

enum rule {
    ALL_RULES,
    LEASE_NEEDED,
    LEASE_FROM_ASKING,
    LEASE_SHORTER_THAN_WAIT,
    CONFIRMATION_BRINGS_VIEW,
    WRITES_WAIT,
    WAIT_AFTER_SKIP,
    WAIT_AFTER_UNSETTLED,
    ALL_OWNERS_ACKNOWLEDGE,
    UNCHANGED_IS_COPIED,
    OWNERS_HEARD_FIRST,
    OTHER_EPOCH_IGNORED,
    LOST_ARC_DROPPED,
    SKIP_DROPS_ALL,
    RULES
};

enum { NODES = 3, EPOCHS = 6, STEPS = 200, QUEUE = 4, WAIT = 12, HELD = 9 };

typedef struct copy {
    int epoch, value, write; // value 0: absent; write 0: a fill
} copy;

typedef struct node {
    int clock, epoch, value;
    int lease_until, settled_at;
    int asked_at, read; // a confirmation under way (0: none), and the epoch that it has read
    bool blind;
    int heard[NODES];
    int write, missing; // the write that waits, and a bit for each owner that has not acknowledged it
    copy queue[NODES][QUEUE];
    int queued[NODES];
} node;

typedef struct model {
    enum rule without;
    int replicas, epoch, epoch_max, writes, acknowledged;
    int owners[EPOCHS][2];
    node nodes[NODES];
    bool overlap;
} model;

static bool owns(const model *m, int epoch, int id)
{
    return m->owners[epoch][0] == id || (m->replicas > 1 && m->owners[epoch][1] == id);
}

static bool serves(const model *m, int id)
{
    const node *n = &m->nodes[id];
    return owns(m, n->epoch, id) && (m->without == LEASE_NEEDED || n->clock < n->lease_until);
}

static bool is_settled(const model *m, int id)
{
    const node *n = &m->nodes[id];
    bool heard = !n->blind;
    for (int other = 0; other < NODES; other++)
        heard &= other == id || !owns(m, n->epoch - 1, other) || n->heard[other] >= n->epoch;
    return heard || n->clock >= n->settled_at;
}

static void adopt(model *m, int id, int epoch)
{
    node *n = &m->nodes[id];
    if (epoch <= n->epoch) return;
    bool skipped = epoch > n->epoch + 1, kept = owns(m, n->epoch, id) && owns(m, epoch, id);
    n->blind = (skipped && m->without != WAIT_AFTER_SKIP) || (!is_settled(m, id) && m->without != WAIT_AFTER_UNSETTLED);
    if ((skipped && m->without != SKIP_DROPS_ALL) || (!kept && m->without != LOST_ARC_DROPPED)) n->value = 0;
    n->epoch = epoch;
    n->settled_at = n->clock + WAIT;
    n->write = 0;
}

// One owner leaves and the newcomer is last, or the new view only concerns other keys.
static void change_view(model *m, int newcomer, int leaves)
{
    if (m->epoch == m->epoch_max) return;
    const int *old = m->owners[m->epoch];
    bool same = owns(m, m->epoch, newcomer);
    int *owners = m->owners[++m->epoch];
    owners[0] = same ? old[0] : m->replicas > 1 ? old[!leaves] : newcomer;
    owners[1] = same ? old[1] : newcomer;
}

static void confirm(model *m, int id)
{
    node *n = &m->nodes[id];
    if (!n->asked_at) {
        n->asked_at = n->clock;
    } else if (!n->read) {
        n->read = m->epoch;
    } else {
        if (m->without != CONFIRMATION_BRINGS_VIEW) adopt(m, id, n->read);
        n->lease_until = (m->without == LEASE_FROM_ASKING ? n->clock : n->asked_at) +
                         (m->without == LEASE_SHORTER_THAN_WAIT ? WAIT : HELD);
        n->asked_at = n->read = 0;
    }
}

// The second owner, if it can be sent a copy; else -1.
static int second_of(const model *m, int id)
{
    const node *n = &m->nodes[id];
    int second = m->owners[n->epoch][1];
    if (m->replicas < 2 || m->owners[n->epoch][0] != id || n->queued[second] == QUEUE) return -1;
    return n->heard[second] == n->epoch || m->without == OWNERS_HEARD_FIRST ? second : -1;
}

static void run_write(model *m, int id, bool deletes)
{
    node *n = &m->nodes[id];
    int second = second_of(m, id), was = n->value;
    if (m->owners[n->epoch][0] != id || !serves(m, id) || (m->replicas > 1 && second < 0)) return;
    if (m->without != WRITES_WAIT && !is_settled(m, id)) return;
    for (int other = 0; other < NODES; other++) m->overlap |= m->nodes[other].epoch < n->epoch && serves(m, other);
    n->write = ++m->writes;
    n->value = deletes ? 0 : n->write;
    bool copies = second >= 0 && !(m->without == UNCHANGED_IS_COPIED && deletes && !was);
    if (copies) n->queue[second][n->queued[second]++] = (copy){n->epoch, n->value, n->write};
    if (!copies || m->without == ALL_OWNERS_ACKNOWLEDGE) m->acknowledged = n->write;
    n->missing = copies ? 1 << second : 0;
}

// Acknowledgements are cumulative: one covers every copy that has left the queue, whether taken or ignored.
static void hear(model *m, int id, int from)
{
    node *n = &m->nodes[id];
    n->heard[from] = m->nodes[from].epoch;
    if (!n->write || n->missing != 1 << from || n->queued[from] || n->heard[from] != n->epoch) return;
    if (n->write > m->acknowledged) m->acknowledged = n->write;
}

static void deliver(model *m, int from, int to)
{
    node *n = &m->nodes[from];
    if (!n->queued[to]) return;
    copy one = n->queue[to][0];
    memmove(n->queue[to], n->queue[to] + 1, (size_t)--n->queued[to] * sizeof one);
    int epoch = m->nodes[to].epoch;
    if (one.epoch == epoch || (m->without == OTHER_EPOCH_IGNORED && one.epoch < epoch)) m->nodes[to].value = one.value;
}

static void break_link(model *m, int from, int to)
{
    node *n = &m->nodes[from];
    n->queued[to] = n->heard[to] = n->write = 0;
}

// It has forgotten all but a view, perhaps an older one.
static void restart(model *m, int id, bool older)
{
    node *n = &m->nodes[id];
    *n = (node){.clock = n->clock, .epoch = n->epoch - (older && n->epoch > 1), .blind = true};
    n->settled_at = n->epoch > 1 ? n->clock + WAIT : 0;
    for (int other = 0; other < NODES; other++) break_link(m, other, id);
}

static void move(model *m, uint64_t lot)
{
    int id = (int)(lot >> 8 & 0xffff) % NODES, other = (int)(lot >> 24 & 0xffff) % NODES, second = second_of(m, id);
    bool coin = lot >> 40 & 1;
    node *n = &m->nodes[id];
    int kind = (int)(lot & 31);
    if (kind < 3 && coin == (lot >> 41 & 1)) kind = 31;
    if (kind < 3) change_view(m, id, coin);
    else if (kind < 6) adopt(m, id, coin && n->epoch < m->epoch ? n->epoch + 1 : m->epoch);
    else if (kind < 15) confirm(m, id);
    else if (kind < 21) run_write(m, id, coin);
    else if (kind < 25) hear(m, id, second >= 0 && coin ? second : other);
    else if (kind < 28) deliver(m, id, second >= 0 && coin ? second : other);
    else if (kind == 28 && second >= 0 && n->value)
        n->queue[second][n->queued[second]++] = (copy){n->epoch, n->value, 0};
    else if (kind == 29 && lot >> 41 & 3) n->value = 0; // eviction
    else if (kind == 29 && lot >> 43 & 1) break_link(m, id, other);
    else if (kind == 29) restart(m, id, coin);
    for (int i = 0; kind > 29 && i < NODES; i++) m->nodes[i].clock += i % 2 ? 4 : 3;
}

static bool is_stale(enum rule without, uint64_t seed)
{
    model m = {.without = without, .replicas = 1 + (seed % 4 > 0), .epoch = 1, .owners = {{-1, -1}, {0, 1}}};
    m.writes = m.acknowledged = 1;
    m.epoch_max = 2 + (int)(seed / 4 % 4); // views that keep changing would leave no time for anything else
    for (int id = 0; id < NODES; id++) {
        m.nodes[id] = (node){.clock = 1, .epoch = 1, .lease_until = 1 + HELD, .heard = {1, 1, 1}};
        m.nodes[id].value = owns(&m, 1, id);
    }
    sk_prng prng;
    sk_prng_init(&prng, seed);
    uint64_t stalled = 0; // a bit for each node that does nothing for a while
    for (int step = 0; step < STEPS; step++) {
        uint64_t lot = sk_prng_next(&prng);
        if (step % 16 == 0) stalled = lot >> 44 & lot >> 54;
        if (!(stalled >> (lot >> 8 & 0xffff) % NODES & 1) || (lot & 31) > 29) move(&m, lot);
        for (int id = 0; id < NODES; id++) {
            if (serves(&m, id) && m.nodes[id].value && m.nodes[id].value < m.acknowledged) return true;
        }
    }
    return without == ALL_RULES && m.overlap;
}

static void nothing_is_stale(void **state)
{
    for (uint64_t seed = getenv("SKEIN_LONG") ? 10000000 : 50000; seed; seed--) {
        if (is_stale(ALL_RULES, seed)) fail_msg("seed %llu", (unsigned long long)seed);
    }
}

static void every_rule_is_needed(void **state)
{
    for (enum rule without = LEASE_NEEDED; without < RULES; without++) {
        uint64_t seed = 1;
        while (!is_stale(without, seed)) assert_in_range(++seed, 1, 300000);
        print_message("without rule %d: stale in schedule %llu\n", (int)without, (unsigned long long)seed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(nothing_is_stale), cmocka_unit_test(every_rule_is_needed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
