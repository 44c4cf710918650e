// Why raft spaces refuse DURABILITY group. In a mergeable space that costs one window of writes in a power cut, and
// nothing else. Here is every state of three abstract replicas under each way of giving it to raft. Terms and votes are
// always synced, and messages take no time, so a real cluster can only do worse.
//
//     always      today's rule: a copy counts once it is on disk. Nothing goes wrong
//     memory      it counts in memory. One restart of one node, and two replicas have applied different entries
//     early       only the client's answer counts copies in memory. One restart, and a leader lacks an answered write
//     abstain     as memory, but a node that restarts does not vote until a leader has refilled it. Nothing is lost,
//                 but when two have lost power no leader is ever elected again
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "base/bytes.h"
#include "base/hash.h"

enum { NODES = 3, ENTRIES = 2, TERMS = 2, STATES_MAX = 1 << 17 };
enum rule { ALWAYS, MEMORY, EARLY, ABSTAIN };
enum fault { LOST, DIVERGED, STUCK, FAULTS };
enum move { ELECT, COPY, WRITE, SYNC, COMMIT, RESTART, MOVES };

// An entry is known by its term; 0: none.
typedef struct replica {
    uint8_t term, leads, abstains, synced, log[ENTRIES], applied[ENTRIES];
} replica;

typedef struct state {
    replica nodes[NODES];
    uint8_t term, restarts, answered[ENTRIES];
} state;

typedef struct visit {
    state state;
    uint8_t move, a, b;
    uint32_t from;
} visit;

static uint8_t length_of(const uint8_t *log)
{
    uint8_t length = 0;
    while (length < ENTRIES && log[length]) length++;
    return length;
}

static uint8_t shared(const uint8_t *a, const uint8_t *b)
{
    uint8_t length = 0;
    while (length < ENTRIES && a[length] && a[length] == b[length]) length++;
    return length;
}

// The last term, then the length.
static int freshness(const replica *node)
{
    uint8_t length = length_of(node->log);
    return length ? node->log[length - 1] * (ENTRIES + 1) + length : 0;
}

static bool elect(state *s, replica *candidate, replica *voter)
{
    if (s->term == TERMS || candidate->abstains || voter->abstains || freshness(candidate) < freshness(voter))
        return false;
    candidate->term = voter->term = ++s->term;
    candidate->leads = true;
    voter->leads = false;
    return true;
}

static bool copy(const state *s, const replica *leader, replica *follower)
{
    if (!leader->leads || follower->term > leader->term) return false;
    uint8_t same = shared(leader->log, follower->log);
    if (same < length_of(leader->log)) {
        memcpy(follower->log, leader->log, ENTRIES);
        if (follower->synced > same) follower->synced = same;
    }
    follower->term = leader->term;
    follower->leads = false;
    if (leader->term == s->term) follower->abstains = false;
    return true;
}

// The longest part of the leader's log that ends in its own term, and that a majority holds in this term.
static uint8_t held(const state *s, const replica *leader, bool on_disk)
{
    for (uint8_t length = length_of(leader->log); length && leader->log[length - 1] == leader->term; length--) {
        int copies = 0;
        for (const replica *node = s->nodes; node < s->nodes + NODES; node++) {
            copies += node->term == leader->term && !node->abstains && shared(leader->log, node->log) >= length &&
                      (!on_disk || node->synced >= length);
        }
        if (2 * copies > NODES) return length;
    }
    return 0;
}

// False: the move is not possible.
static bool make_move(state *s, enum rule rule, enum move move, replica *a, replica *b)
{
    uint8_t length = length_of(a->log);
    if ((a == b) != (move > COPY)) return false;
    switch (move) {
    case ELECT: return elect(s, a, b);
    case COPY: return copy(s, a, b);
    case WRITE:
        if (a->leads && length < ENTRIES) a->log[length] = a->term;
        return true;
    case SYNC: a->synced = length; return true;
    case COMMIT:
        if (!a->leads) return false;
        memcpy(s->answered, a->log, held(s, a, rule == ALWAYS));
        memcpy(a->applied, a->log, held(s, a, rule == ALWAYS || rule == EARLY));
        return true;
    default:
        memset(a->log + a->synced, 0, (size_t)(ENTRIES - a->synced));
        memset(a->applied, 0, ENTRIES);
        a->leads = false;
        a->abstains = rule == ABSTAIN;
        s->restarts++;
        return true;
    }
}

static bool shows(const state *s, enum fault fault)
{
    int voters = 0, leaders = 0;
    for (const replica *a = s->nodes; a < s->nodes + NODES; a++) {
        bool newest = a->leads && a->term == s->term;
        if (fault == LOST && newest && shared(a->log, s->answered) < length_of(s->answered)) return true;
        for (const replica *b = s->nodes; fault == DIVERGED && b < a; b++) {
            uint8_t same = shared(a->applied, b->applied);
            if (same < length_of(a->applied) && same < length_of(b->applied)) return true;
        }
        voters += !a->abstains;
        leaders += newest;
    }
    return fault == STUCK && !leaders && 2 * voters <= NODES;
}

static void tell(const visit *visits, uint32_t at, sk_buffer *out)
{
    static const char *const names[] = {"is elected by", "copies to", "writes", "syncs", "commits", "restarts"};
    uint32_t path[64], count = 0;
    for (; at && count < 64; at = visits[at].from) path[count++] = at;
    while (count--) {
        const visit *one = &visits[path[count]];
        sk_buffer_printf(out, " %c %s", 'A' + one->a, names[one->move]);
        if (one->a != one->b) sk_buffer_printf(out, " %c", 'A' + one->b);
        sk_buffer_append_byte(out, count ? ',' : '.');
    }
}

// `slots` is a hash table of indexes into `visits`, plus one.
static bool is_new(const visit *visits, uint32_t count, uint32_t *slots, const state *s)
{
    size_t at = (size_t)(sk_hash64(0, s, sizeof *s) % (2 * STATES_MAX));
    for (; slots[at]; at = (at + 1) % (2 * STATES_MAX)) {
        if (!memcmp(&visits[slots[at] - 1].state, s, sizeof *s)) return false;
    }
    slots[at] = count + 1;
    return true;
}

// Breadth first. Returns the faults that can happen, as bits, and prints a shortest way to each.
static unsigned explore(enum rule rule, int restarts_max)
{
    static const char *const faults[] = {"an answered write is lost", "replicas diverge", "no leader ever again"};
    visit *visits = sk_alloc_zeroed(STATES_MAX * sizeof *visits);
    uint32_t *slots = sk_alloc_zeroed(2 * STATES_MAX * sizeof *slots), count = 1;
    unsigned found = 0;
    for (uint32_t at = 0; at < count; at++) {
        for (int fault = 0; fault < FAULTS; fault++) {
            if ((found & 1u << fault) || !shows(&visits[at].state, (enum fault)fault)) continue;
            found |= 1u << fault;
            sk_buffer way = {0};
            tell(visits, at, &way);
            print_message("%s:%.*s\n", faults[fault], (int)way.size, (const char *)way.data);
            sk_buffer_deinit(&way);
        }
        for (int i = 0; i < MOVES * NODES * NODES; i++) {
            visit next = {visits[at].state, (uint8_t)(i / NODES / NODES), (uint8_t)(i / NODES % NODES),
                          (uint8_t)(i % NODES), at};
            state *s = &next.state;
            if (next.move == ELECT && !s->term && (next.a != 0 || next.b != 1)) continue; // the nodes are alike
            if (!make_move(s, rule, (enum move)next.move, &s->nodes[next.a], &s->nodes[next.b])) continue;
            if (s->restarts > restarts_max || !is_new(visits, count, slots, s)) continue;
            assert_true(count < STATES_MAX);
            visits[count++] = next;
        }
    }
    print_message("%u states\n", (unsigned)count);
    sk_free(visits);
    sk_free(slots);
    return found;
}

static void copies_on_disk_survive_a_power_cut_of_all(void **unused)
{
    assert_int_equal(explore(ALWAYS, NODES), 0);
}

static void copies_in_memory_diverge_after_one_restart(void **unused)
{
    assert_int_equal(explore(MEMORY, 0), 0);
    assert_int_equal(explore(MEMORY, 1), 1u << LOST | 1u << DIVERGED);
}

static void early_answers_are_lost_after_one_restart(void **unused)
{
    assert_int_equal(explore(EARLY, 1), 1u << LOST);
}

static void abstaining_is_safe_but_does_not_outlive_a_power_cut(void **unused)
{
    assert_int_equal(explore(ABSTAIN, 1), 0);
    assert_int_equal(explore(ABSTAIN, 2), 1u << STUCK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(copies_on_disk_survive_a_power_cut_of_all),
        cmocka_unit_test(copies_in_memory_diverge_after_one_restart),
        cmocka_unit_test(early_answers_are_lost_after_one_restart),
        cmocka_unit_test(abstaining_is_safe_but_does_not_outlive_a_power_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
