// Random schedules of the real Raft code in a small scope: three nodes or five, one leader to begin with, a few dozen
// steps, thousands of schedules a second. What takes two rare faults within the same second is found here, and not by a
// simulator that runs for hours of simulated time: single messages are delivered and lost with their link, disks lose
// their newest records, processes are paused between reading the clock and using it, clocks drift as far as the lease
// allows.
//
//   test-model-raft_search                   as many schedules as script/test has time for; SKEIN_LONG=1: for SKEIN_MODEL_SECONDS (600)
//   test-model-raft_search FIRST LAST        these seeds
//   test-model-raft_search SEED              this one, with every message
//
// After every step test/support/raft_cluster.h checks the replicas' invariants, one leader a term and one entry a
// position; here is checked that no read misses what had been answered when it was asked, and that in the end, with all
// nodes back and connected, what was answered is there and the next write reaches everybody. A schedule that fails is
// shrunk and printed.
//
// Seeds from 1,000,000,000 on also change the members and transfer leadership. They have five nodes, of which one to
// five are founders; some have a witness, some the tie-break. In the end all five must become voters.
//
// A new fault is a function and a line in `moves`. Every move must do something sensible, or nothing, in any state,
// because shrinking takes away what came before.
#define CLUSTER_SCOPE 1024
#include "test/support/raft_members.h"

#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { STEPS_MAX = 64, WITNESS = 3 };

// What script/test runs: the bugs of docs/internals/raft.md, C7 and C8, put back, are found among these.
static const uint64_t FIRST = 1000000, SCHEDULES = 100000;
static const uint64_t FIRST_CHANGING = 1000000000, SCHEDULES_CHANGING = 10000;

typedef struct step {
    uint8_t move; // of `moves`
    uint8_t node, other;
    uint16_t amount;
} step;

typedef struct schedule {
    uint64_t seed;
    size_t count;
    step steps[STEPS_MAX];
} schedule;

typedef struct search {
    cluster *c;
    bool damaged[NODES_MAX + 1];   // lost records and has not been refilled
    bool paused[NODES_MAX + 1];    // its process does nothing at all
    uint64_t answered;             // the greatest position of a write that was
    uint64_t read_floor[ENDS_MAX]; // by request: what any node had applied when the read was asked
    uint64_t losses, refills;
    bool ahead;    // a follower has committed before its leader
    bool changing; // the members change
    bool fixed;    // or could, but this schedule keeps the founders and damages disks instead
} search;

// ---- What every move uses ----

static bool runs(const search *s, sk_node_id id)
{
    return s->c->nodes[id].up && !s->paused[id];
}

static void judge(search *s)
{
    cluster *c = s->c;
    for (sk_node_id id = 1; id <= c->count; id++) {
        if (!s->damaged[id] || !c->nodes[id].up || status_of(c, id).recovering) continue;
        s->damaged[id] = false;
        s->refills++;
    }
    sk_node_id leader = cluster_leader(c);
    s->ahead |= leader && raft_of(c, leader)->announced && c->chosen_max > raft_of(c, leader)->commit;
    for (uint64_t r = 1; r <= c->next_request; r++) {
        const request_end *end = &c->ends[r];
        if (end->kind == END_APPLIED && end->position > s->answered) s->answered = end->position;
        if (end->kind == END_QUERIED && end->position < s->read_floor[r]) {
            fail_msg("a read at %llu misses the write answered at %llu", (unsigned long long)end->position,
                     (unsigned long long)s->read_floor[r]);
        }
    }
}

static bool serve_node(search *s, sk_node_id id)
{
    cluster *c = s->c;
    member *m = &c->nodes[id];
    bool any = m->disk_count && m->disk[m->disk_count - 1].record.number > m->durable_number;
    cluster_durable(c, id);
    for (; m->fetch_count; any = true) cluster_answer_fetch(c, id, 0);
    for (sk_node_id to = 1; to <= c->count; to++) {
        if (!m->offers[to] || s->paused[to]) continue;
        cluster_transfer(c, id, to);
        any = true;
    }
    return cluster_turn(c, id) || any;
}

static bool deliver_next(search *s)
{
    for (size_t i = 0; i < s->c->packet_count; i++) {
        if (!runs(s, s->c->network[i].to)) continue;
        cluster_deliver(s->c, i);
        return true;
    }
    return false;
}

// All goes well for a while: `deliveries` messages arrive in the order sent, and disks write. When all is quiet, time
// passes, as often as `waits` says, and so heartbeats follow.
static void go_on(search *s, size_t deliveries, size_t waits)
{
    cluster *c = s->c;
    while (deliveries) {
        bool any = false;
        for (sk_node_id id = 1; id <= c->count; id++) any |= runs(s, id) && serve_node(s, id);
        if (deliver_next(s)) {
            deliveries--;
        } else if (!any) {
            if (!waits--) return;
            c->now += 50 * SK_MS;
        }
    }
}

// What is under way between them is lost, whatever it waited for.
static void unlink_nodes(search *s, sk_node_id a, sk_node_id b)
{
    cluster *c = s->c;
    if (a == b || c->cut[a][b]) return;
    cluster_drop(c, a, b);
    cluster_drop(c, b, a);
    for (int way = 0; way < 2; way++) {
        member *m = &c->nodes[way ? a : b];
        size_t kept = 0;
        for (size_t i = 0; i < m->held_count; i++) {
            if (m->held[i].to == (way ? b : a)) {
                slice_drop(m->held[i].bytes);
            } else {
                m->held[kept++] = m->held[i];
            }
        }
        m->held_count = kept;
    }
    c->cut[a][b] = c->cut[b][a] = true;
    cluster_link(c, a, b, false);
    cluster_link(c, b, a, false);
}

static void link_nodes(search *s, sk_node_id a, sk_node_id b)
{
    cluster *c = s->c;
    if (a == b || !c->cut[a][b] || !c->nodes[a].up || !c->nodes[b].up) return;
    c->cut[a][b] = c->cut[b][a] = false;
    cluster_link(c, a, b, true);
    cluster_link(c, b, a, true);
}

static void end_process(search *s, sk_node_id id, size_t kept)
{
    for (sk_node_id other = 1; other <= s->c->count; other++) unlink_nodes(s, id, other);
    cluster_kill_keeping(s->c, id, kept);
    s->paused[id] = false;
    s->c->nodes[id].clock_read = 0;
}

static void start_process(search *s, sk_node_id id)
{
    if (!s->c->nodes[id].up) cluster_start(s->c, id, s->damaged[id]);
}

static void ask(search *s, sk_node_id id)
{
    if (s->c->next_request + 1 >= ENDS_MAX) return;
    s->read_floor[s->c->next_request + 1] = s->c->chosen_max;
    cluster_read(s->c, id);
}

static void submit(search *s, sk_node_id id)
{
    sk_node_id origin = (sk_node_id)(1 + s->c->steps % s->c->count);
    if (runs(s, id) && s->c->next_request + 1 < ENDS_MAX) cluster_submit_for(s->c, id, origin, "w");
}

static void stand(search *s, sk_node_id id)
{
    cluster *c = s->c;
    if (!runs(s, id) || raft_of(c, id)->recovering || raft_of(c, id)->role != SK_RAFT_FOLLOWER) return;
    cluster_campaign(c, id);
    cluster_turn(c, id);
}

// ---- Moves ----

static void move_deliver(search *s, step how) // the oldest message between two: links keep their order
{
    for (size_t i = 0; i < s->c->packet_count; i++) {
        const packet *p = &s->c->network[i];
        if (p->from != how.node || p->to != how.other || !runs(s, p->to)) continue;
        cluster_deliver(s->c, i);
        return;
    }
}

static void move_go_on(search *s, step how)
{
    go_on(s, how.amount % 40, how.amount / 64 % 5);
}

static void move_write_disk(search *s, step how)
{
    if (runs(s, how.node)) cluster_durable(s->c, how.node);
}

static void move_pass_time(search *s, step how)
{
    s->c->now += how.amount % 800 * SK_MS;
    if (runs(s, how.node)) cluster_turn(s->c, how.node);
}

static void move_write(search *s, step how)
{
    sk_node_id leader = cluster_leader(s->c);
    sk_node_id id = how.amount % 3 && leader ? leader : how.node;
    submit(s, id);
    go_on(s, how.amount % 16, 0);
}

static void move_read(search *s, step how)
{
    if (!runs(s, how.node)) return;
    ask(s, how.node);
    cluster_turn(s->c, how.node);
    go_on(s, how.amount % 12, 0);
}

static void move_unlink(search *s, step how)
{
    unlink_nodes(s, how.node, how.other);
}

static void move_link(search *s, step how)
{
    link_nodes(s, how.node, how.other);
    if (how.amount % 2) link_nodes(s, how.node, 1 + how.other % (sk_node_id)s->c->count);
    go_on(s, how.amount / 2 % 4, 0);
}

// A link that there is breaks, and is there again at once.
static void move_relink(search *s, step how)
{
    sk_node_id other = how.other;
    for (size_t i = 0; i < s->c->count && (other == how.node || s->c->cut[how.node][other]); i++) {
        other = 1 + other % (sk_node_id)s->c->count;
    }
    if (other == how.node || s->c->cut[how.node][other]) return;
    unlink_nodes(s, how.node, other);
    link_nodes(s, how.node, other);
    go_on(s, how.amount % 4, 0);
}

static void move_stand(search *s, step how)
{
    stand(s, how.node);
    go_on(s, how.amount % 24, 0);
}

// Whoever leads is cut off; somebody else stands, and perhaps is elected and takes a write.
static void move_depose(search *s, step how)
{
    cluster *c = s->c;
    sk_node_id leader = cluster_leader(c);
    if (!leader) return;
    for (sk_node_id id = 1; id <= c->count; id++) {
        unlink_nodes(s, leader, id);
        for (sk_node_id other = 1; other <= c->count; other++) {
            if (id != leader && other != leader) link_nodes(s, id, other);
        }
    }
    c->now += SK_MS;
    sk_node_id next = how.node != leader ? how.node : 1 + how.node % (sk_node_id)c->count;
    stand(s, next);
    go_on(s, how.amount % 32, 0);
    if (how.amount & 32) submit(s, next);
    go_on(s, how.amount / 64 % 16, 0);
}

static void move_crash(search *s, step how)
{
    if (s->c->nodes[how.node].up) end_process(s, how.node, how.amount % 3);
}

static void move_start(search *s, step how)
{
    start_process(s, how.node);
    for (sk_node_id other = 1; other <= s->c->count; other++) {
        if (how.amount >> other & 1) link_nodes(s, how.node, other);
    }
}

// The disk loses what it wrote last, or its snapshot, too; that is found at the start. Never more than a minority at a
// time.
static void move_lose_records(search *s, step how)
{
    cluster *c = s->c;
    size_t damaged = 1;
    for (sk_node_id other = 1; other <= c->count; other++) damaged += other != how.node && s->damaged[other];
    if (2 * damaged >= c->members || (s->changing && !s->fixed)) return;
    // While one voter is absent, the other has the only copy.
    if (c->nodes[WITNESS].witness && how.node != WITNESS) return;
    member *m = &c->nodes[how.node];
    if (m->up) end_process(s, how.node, 0);
    for (size_t i = how.amount % 7; i > 0 && m->disk_count; i--) slice_drop(m->disk[--m->disk_count].record.payload);
    if (how.amount % 5 == 0) m->snapshot = (image){0};
    s->damaged[how.node] = true;
    s->losses++;
    start_process(s, how.node);
}

static void move_snapshot(search *s, step how)
{
    const member *m = &s->c->nodes[how.node];
    if (runs(s, how.node) && m->machine.position > m->snapshot.position) cluster_take_snapshot(s->c, how.node);
}

// The process does nothing from here on. It had just read the clock.
static void move_pause(search *s, step how)
{
    member *m = &s->c->nodes[how.node];
    if (!runs(s, how.node)) return;
    m->clock_read = cluster_clock(s->c, m);
    s->paused[how.node] = true;
}

// It wakes, takes a few messages and a read at the time of before, and reads the clock again at the end of its turn.
static void move_wake(search *s, step how)
{
    if (!s->paused[how.node]) return;
    s->paused[how.node] = false;
    for (size_t i = 0, taken = how.amount % 3; i < s->c->packet_count && taken; i++) {
        if (s->c->network[i].to != how.node) continue;
        cluster_deliver(s->c, i--);
        taken--;
    }
    ask(s, how.node);
    cluster_turn(s->c, how.node);
}

// Any set of voters is wanted next. The leader hears of it, and perhaps the others.
static void move_want(search *s, step how)
{
    cluster *c = s->c;
    if (s->fixed) return;
    char letters[NODES_MAX + 1] = {0};
    for (sk_node_id id = 1; id <= c->count; id++) {
        bool votes = id == how.node || how.amount >> id & 1;
        letters[id - 1] = votes ? "vw"[c->nodes[id].witness] : "lllx-"[(how.amount / 64 + id) % 5];
    }
    members_decide(c, letters);
    for (sk_node_id id = 1; id <= c->count; id++) {
        if (how.amount & 1 || id == cluster_leader(c)) members_tell(c, id);
    }
    go_on(s, how.amount / 1024, 0);
}

static void move_transfer(search *s, step how)
{
    sk_node_id leader = cluster_leader(s->c);
    if (!leader || !runs(s, leader)) return;
    cluster_step(s->c, leader, (sk_event){.kind = SK_EVENT_TRANSFER, .transfer.to = how.amount & 64 ? how.node : 0});
    go_on(s, how.amount % 40, 0);
}

// The nodes fall into two groups, and each tries to elect and to write.
static void move_split(search *s, step how)
{
    for (sk_node_id a = 1; a <= s->c->count; a++) {
        for (sk_node_id b = 1; b < a; b++)
            ((how.amount >> a ^ how.amount >> b) & 1 ? unlink_nodes : link_nodes)(s, a, b);
    }
    stand(s, how.node);
    go_on(s, how.amount / 64 % 32, 0);
    for (sk_node_id id = 1; id <= s->c->count; id++) submit(s, id);
    go_on(s, how.amount / 2048, 0);
}

static const struct move {
    const char *name;
    uint32_t weight; // how often, beside the others
    void (*make)(search *s, step how);
} moves[] = {
    {"deliver", 10, move_deliver},
    {"go on", 18, move_go_on},
    {"write disk", 3, move_write_disk},
    {"pass time", 5, move_pass_time},
    {"write", 10, move_write},
    {"read", 10, move_read},
    {"unlink", 5, move_unlink},
    {"link", 15, move_link},
    {"relink", 10, move_relink},
    {"stand", 8, move_stand},
    {"depose", 10, move_depose},
    {"crash", 2, move_crash},
    {"start", 3, move_start},
    {"lose records", 10, move_lose_records},
    {"snapshot", 4, move_snapshot},
    {"pause", 2, move_pause},
    {"wake", 3, move_wake},
    // Only where the members change:
    {"want", 20, move_want},
    {"transfer", 6, move_transfer},
    {"split", 15, move_split},
};
enum { MOVES = sizeof moves / sizeof *moves, MOVES_FIXED = MOVES - 3 };

// ---- A schedule ----

static uint8_t draw_move(sk_prng *prng, size_t count)
{
    uint32_t all = 0, at = 0;
    for (size_t i = 0; i < count; i++) all += moves[i].weight;
    uint64_t drawn = sk_prng_below(prng, all);
    while (drawn >= moves[at].weight) drawn -= moves[at++].weight;
    return (uint8_t)at;
}

static size_t node_count(uint64_t seed)
{
    return seed % 4 && seed < FIRST_CHANGING ? 3 : 5;
}

static schedule draw(uint64_t seed)
{
    uint64_t count = node_count(seed);
    schedule plan = {.seed = seed};
    sk_prng prng;
    sk_prng_init(&prng, seed);
    sk_node_id unlucky = (sk_node_id)sk_prng_between(&prng, 1, count); // one machine is worse than the others
    plan.count = 8 + sk_prng_below(&prng, STEPS_MAX - 8);
    for (size_t i = 0; i < plan.count; i++) {
        step *at = &plan.steps[i];
        at->move = draw_move(&prng, seed < FIRST_CHANGING ? MOVES_FIXED : MOVES);
        at->node = (uint8_t)(sk_prng_chance(&prng, 1, 2) ? unlucky : sk_prng_between(&prng, 1, count));
        at->other = (uint8_t)(1 + (at->node + sk_prng_below(&prng, count - 1)) % count);
        at->amount = (uint16_t)sk_prng_next(&prng);
    }
    return plan;
}

static cluster *changing_cluster(search *s, uint64_t seed)
{
    s->changing = true;
    s->fixed = seed % 7 == 0;
    cluster *c = members_new(s->fixed ? 3 : 1 + seed % 11 % 5, node_count(seed), seed);
    c->nodes[WITNESS].witness = seed % 13 < 6;
    for (sk_node_id id = 1; id <= c->count; id++) c->nodes[id].tie_break = seed % 17 < 3;
    return c;
}

static search *search_open(uint64_t seed)
{
    search *s = sk_alloc_zeroed(sizeof *s);
    cluster *c = s->c = seed >= FIRST_CHANGING ? changing_cluster(s, seed) : cluster_new_idle(node_count(seed), seed);
    c->latency = 0;
    if (seed % 3 == 0) c->limits.window_bytes_max = 300;
    if (seed % 5 == 0) c->limits.message_bytes_max = 60;
    if (seed % 2) {
        c->lease = (sk_lease){.length = c->timing.election_min, .drift_ppm = 200000};
        for (sk_node_id id = 1; id <= c->count; id++)
            c->nodes[id].clock_ppm = (uint32_t)sk_prng_between(&c->prng, 800000, 1200000);
    }
    cluster_start_all(c);
    cluster_make_leader(c, 1);
    cluster_submit(c, 1, "x");
    cluster_settle(c);
    lab_freeze(c);
    for (sk_node_id id = 1; id <= c->count; id++) c->nodes[id].snapshot_auto = c->nodes[id].fetch_auto = false;
    return s;
}

static bool all_have(cluster *c, uint64_t request)
{
    if (c->ends[request].kind != END_APPLIED) return false;
    for (sk_node_id id = 1; id <= c->count; id++) {
        if (status_of(c, id).recovering) return false;
        if (c->nodes[id].witness) continue;
        if (c->nodes[id].machine.position < c->ends[request].position) return false;
        if (c->wanted.version && (!members_of(c, id).settled || members_of(c, id).version != c->wanted.version))
            return false;
    }
    return true;
}

// Everybody comes back, and in the end all have the same, what was answered included.
static void come_back(search *s)
{
    cluster *c = s->c;
    for (sk_node_id id = 1; id <= c->count; id++) {
        s->paused[id] = false;
        start_process(s, id);
        c->nodes[id].disk_auto = c->nodes[id].snapshot_auto = c->nodes[id].fetch_auto = true;
        c->nodes[id].durable_due = c->now;
        for (sk_node_id other = 1; other < id; other++) link_nodes(s, id, other);
    }
    c->latency = SK_MS;
    if (s->changing) members_want(c, c->nodes[WITNESS].witness ? "vvwvv" : "vvvvv");
    uint64_t last = 0;
    for (int tries = 0; !all_have(c, last); tries++) {
        if (tries == 30) fail_msg("a minute after all came back, writes do not reach everybody");
        if (c->ends[last].kind != END_NONE || !last) last = cluster_submit(c, cluster_elect(c), "last");
        cluster_run(c, 2 * SK_S);
    }
    judge(s);
    for (sk_node_id id = 1; id <= c->count; id++) {
        if (!c->nodes[id].witness && c->nodes[id].machine.position < s->answered)
            fail_msg("a write that was answered is gone");
    }
}

// What the schedules have come to: a search that never gets there shows nothing.
typedef struct tally {
    uint64_t seed; // of the schedule under way
    uint64_t schedules, writes, reads, terms, damaged, refilled, installed, ahead;
} tally;

static void count(const search *s, tally *all)
{
    all->schedules++;
    all->ahead += s->ahead;
    all->damaged += s->losses;
    all->refilled += s->refills;
    for (uint64_t r = 1; r <= s->c->next_request; r++) {
        all->writes += s->c->ends[r].kind == END_APPLIED;
        all->reads += s->c->ends[r].kind == END_QUERIED;
    }
    for (size_t term = 0; term < TERMS_MAX; term++) all->terms += s->c->leader_of[term] != 0;
    for (sk_node_id id = 1; id <= s->c->count; id++) all->installed += s->c->nodes[id].installs;
}

static void run(const schedule *plan, tally *all, FILE *trace)
{
    search *s = search_open(plan->seed);
    s->c->trace = trace;
    for (size_t i = 0; i < plan->count; i++) {
        step at = plan->steps[i];
        if (trace)
            fprintf(trace, "%zu. %s: node %u, other %u, amount %u\n", i + 1, moves[at.move].name, at.node, at.other,
                    at.amount);
        moves[at.move].make(s, at);
        judge(s);
    }
    if (trace) fprintf(trace, "All come back.\n");
    come_back(s);
    count(s, all);
    cluster_close(s->c);
    sk_free(s);
}

// ---- Many schedules ----

// A failed check ends its process: schedules run in one of their own.
static pid_t begin_process(bool quiet)
{
    fflush(stdout);
    pid_t pid = fork();
    if (pid < 0) abort();
    if (pid) return pid;
    setenv("CMOCKA_TEST_ABORT", "1", 1);
    if (quiet && !freopen("/dev/null", "w", stderr)) abort();
    return 0;
}

static bool failed(pid_t pid)
{
    int status;
    if (waitpid(pid, &status, 0) != pid) abort();
    return status != 0;
}

enum { SECONDS_MAX = 60 }; // a schedule takes less than a thousandth of one

static bool fails(const schedule *plan, FILE *trace)
{
    pid_t pid = begin_process(!trace);
    if (!pid) {
        tally none = {0};
        alarm(SECONDS_MAX);
        run(plan, &none, trace);
        exit(0);
    }
    return failed(pid);
}

// Takes away what is not needed to fail: half of the steps at once to begin with, then fewer.
static void shrink(schedule *plan)
{
    for (size_t size = plan->count / 2, removed = 0; size > 0; size = size > 1 || !removed ? size / 2 : 1) {
        removed = 0;
        for (size_t at = 0; at + size <= plan->count;) {
            schedule less = *plan;
            less.count -= size;
            memmove(less.steps + at, less.steps + at + size, (less.count - at) * sizeof *less.steps);
            if (fails(&less, NULL)) {
                *plan = less;
                removed++;
            } else {
                at += size;
            }
        }
    }
}

// The first seed from `first` to `last` whose schedule fails; 0: none does.
static uint64_t search_seeds(uint64_t first, uint64_t last, tally *all)
{
    pid_t pid = begin_process(true);
    if (pid) return failed(pid) ? all->seed : 0;
    for (uint64_t seed = first; seed <= last; seed++) {
        schedule plan = draw(seed);
        all->seed = seed;
        alarm(SECONDS_MAX);
        run(&plan, all, NULL);
    }
    exit(0);
}

static bool search_and_show(uint64_t first, uint64_t last, tally *all)
{
    uint64_t seed = search_seeds(first, last, all);
    if (!seed) return true;
    schedule plan = draw(seed);
    shrink(&plan);
    printf("Seed %llu fails, after %llu schedules that did not. All that it takes:\n", (unsigned long long)seed,
           (unsigned long long)(seed - first));
    fails(&plan, stdout);
    return false;
}

static tally *tally_open(void) // seen by all processes
{
    tally *all = mmap(NULL, sizeof *all, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (all == MAP_FAILED) abort();
    return all;
}

static void search_from(uint64_t start, uint64_t schedules)
{
    const char *wanted = getenv("SKEIN_LONG"), *seconds = getenv("SKEIN_MODEL_SECONDS");
    bool is_long = wanted && *wanted == '1';
    time_t end = time(NULL) + (is_long ? (seconds ? atol(seconds) : 600) / 2 : 0);
    tally *all = tally_open();
    for (uint64_t first = start; first == start || time(NULL) < end; first += schedules) {
        if (!search_and_show(first, first + schedules - 1, all)) fail();
    }
    printf("%llu schedules: %llu writes and %llu reads answered, %llu terms, %llu times records lost, %llu refilled, "
           "%llu snapshots installed\n",
           (unsigned long long)all->schedules, (unsigned long long)all->writes, (unsigned long long)all->reads,
           (unsigned long long)all->terms, (unsigned long long)all->damaged, (unsigned long long)all->refilled,
           (unsigned long long)all->installed);
    assert_true(all->writes && all->reads && all->terms > all->schedules && all->refilled && all->installed);
    assert_true(all->ahead);
}

static void no_schedule_breaks_raft(void **state)
{
    search_from(FIRST, SCHEDULES);
}

static void no_schedule_with_changing_members_does(void **state)
{
    search_from(FIRST_CHANGING, SCHEDULES_CHANGING);
}

int main(int argc, char **argv)
{
    setvbuf(stdout, NULL, _IOLBF, 0); // what a process that fails has said is not lost
    if (argc > 1) {
        uint64_t first = strtoull(argv[1], NULL, 10);
        if (argc > 2) return !search_and_show(first, strtoull(argv[2], NULL, 10), tally_open());
        schedule plan = draw(first);
        return fails(&plan, stdout);
    }
    const struct CMUnitTest tests[] = {cmocka_unit_test(no_schedule_breaks_raft),
                                       cmocka_unit_test(no_schedule_with_changing_members_does)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
