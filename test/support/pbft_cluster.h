// pbft replicas without the node: a disk, a network and a machine that only hashes. Members are counted from 0. The
// first `members` processes are the members, and each further one is a twin: a second process with a liar's key.
//
// For honest processes it checks all along, and notes the first failure in `wrong`:
//   all apply the same batches; their requests run once, in order, and only if they were submitted and not refused
//   a read sees all that any of them had applied; the time is not ahead by more than the skew
//   no TIMEOUT hides a COMMIT of its sender; only true snapshots are vouched for
#ifndef SK_TEST_SUPPORT_PBFT_CLUSTER_H
#define SK_TEST_SUPPORT_PBFT_CLUSTER_H

#include <stdio.h>
#include "base/alloc.h"
#include "base/hash.h"
#include "protocol/pbft/replica.h"
#include "sim/base/liar.h"
#include "sim/base/stub_signer.h"

enum { PROCESSES_MAX = 10, VIEWS_WATCHED = 64, WALL_START_MS = 1000 * 1000, READ_SHIFT = 32, SUBMIT_REQUEST = 2 };

typedef struct packet {
    unsigned from, to; // processes; in `held`, `to` is a member
    uint64_t after;
    sk_slice bytes; // empty: the sender's snapshot
} packet;

typedef struct machine_state {
    uint64_t position, hash;
    sk_slice state;
} machine_state;

typedef struct process {
    unsigned member;
    bool liar, off, disk_stalled, snapshot_wanted, tells_snapshot;
    unsigned lie_percent;
    sk_signer signer;
    sk_trust trust;
    sk_replica *replica;
    sk_mark mark;
    sk_ring records, held;
    size_t synced;
    uint64_t durable;
    machine_state machine, snapshot;
    uint32_t submitted, first_of_life, executed;                     // request numbers
    unsigned reads;                                                  // unanswered
    uint16_t committed_in[VIEWS_WATCHED], claimed_in[VIEWS_WATCHED]; // claimed: the least position + 1
} process;

typedef struct cluster cluster;

struct cluster {
    const sk_protocol *protocol;
    unsigned members, count;
    sk_limits limits;
    sk_ns now;
    sk_prng prng;
    sk_arena arena;
    sk_effects effects;
    sk_ring network, hashes; // hashes: of the machine, by position - 1
    sk_slice overheard;

    unsigned reach[SK_PBFT_KIND_END][PROCESSES_MAX]; // by kind and sender: the processes that get it
    bool verbose;
    const char *wrong;
    uint64_t steps, lies, installed;
    process processes[PROCESSES_MAX];
};

static inline sk_pbft_replica *replica_at(cluster *c, unsigned i)
{
    return (sk_pbft_replica *)c->processes[i].replica;
}

static inline void demand(cluster *c, bool condition, const char *wrong)
{
    if (!condition && !c->wrong) c->wrong = wrong;
}

static inline sk_digest digest_of_machine(const machine_state *machine)
{
    sk_digest digest = {0};
    sk_put_u64(digest.bytes, machine->hash);
    return digest;
}

// ---- Effects ----

static inline void watch_votes(cluster *c, process *p, sk_slice bytes)
{
    sk_pbft_message message;
    sk_pbft_proofs room;
    if (bytes.data[0] != SK_PBFT_COMMIT && bytes.data[0] != SK_PBFT_TIMEOUT) return;
    demand(c, sk_pbft_message_read(bytes, &message, &room), "an honest message is malformed");
    uint64_t view = message.lock ? message.number : message.point.view;
    if (view >= VIEWS_WATCHED) return;
    uint16_t claim = message.lock && room.lock.point.view == view ? (uint16_t)(room.lock.point.position + 1) : 1;
    if (message.lock && (!p->claimed_in[view] || claim < p->claimed_in[view])) p->claimed_in[view] = claim;
    if (message.point.position > p->committed_in[view]) p->committed_in[view] = (uint16_t)message.point.position;
    demand(c, !p->claimed_in[view] || p->claimed_in[view] > p->committed_in[view], "a TIMEOUT hides a COMMIT");
}

static inline void transmit(cluster *c, unsigned from, unsigned member, sk_slice bytes)
{
    process *p = &c->processes[from];
    unsigned reach = c->reach[bytes.size ? bytes.data[0] : 0][from];
    if (member == p->member) {
        if (!p->liar) watch_votes(c, p, bytes);
        *(packet *)sk_ring_push(&c->network) = (packet){from, from, 0, bytes};
        return;
    }
    if (p->lie_percent && bytes.size && sk_prng_chance(&c->prng, p->lie_percent, 100)) {
        sk_buffer lie = {0};
        sk_buffer_append_slice(&lie, bytes);
        sim_liar_alter(&p->trust, p->member, &c->prng, c->overheard, &lie);
        bytes = sk_arena_copy(&c->arena, sk_buffer_slice(&lie));
        sk_buffer_deinit(&lie);
        c->lies++;
    }
    if (c->steps % 29 == 0) c->overheard = bytes;
    for (unsigned to = 0; to < c->count; to++) {
        if (c->processes[to].member == member && (reach >> to & 1))
            *(packet *)sk_ring_push(&c->network) = (packet){from, to, 0, bytes};
    }
}

// A request is its process, its number, and the first number of its life. A crash may lose the end of a life.
static inline void check_requests(cluster *c, sk_reader *batch)
{
    while (sk_reader_left(batch)) {
        uint64_t origin = sk_read_varint(batch) - 1;
        sk_reader requests = sk_reader_make(sk_read_sized(batch));
        demand(c, origin < c->members, "a stranger's request ran");
        while (!c->wrong && !c->processes[origin].liar && sk_reader_left(&requests)) {
            process *p = &c->processes[origin];
            sk_reader request = sk_reader_make(sk_read_sized(&requests));
            uint32_t from = sk_read_u32(&request), number = sk_read_u32(&request), first = sk_read_u32(&request);
            demand(c, from == origin && number <= p->submitted, "a request ran that nobody submitted");
            demand(c, number > p->executed, "a request ran twice");
            demand(c, number == p->executed + 1 || number == first, "a request was skipped");
            p->executed = number;
        }
    }
}

static inline void on_apply(cluster *c, process *p, const sk_effect *effect)
{
    sk_reader batch = sk_reader_make(effect->apply.payload);
    demand(c, effect->apply.position == ++p->machine.position, "a position was skipped");
    p->machine.hash = sk_hash64(p->machine.hash, effect->apply.payload.data, effect->apply.payload.size);
    p->machine.state = sk_arena_copy(&c->arena, sk_read_sized(&batch));
    uint64_t clock_ms = sk_read_varint(&batch);
    if (sk_read_u8(&batch)) {
        p->snapshot = p->machine;
        p->tells_snapshot = true;
    }
    if (p->liar) return;
    while (c->hashes.count < p->machine.position) *(uint64_t *)sk_ring_push(&c->hashes) = 0;
    uint64_t *hash = sk_ring_at(&c->hashes, p->machine.position - 1);
    demand(c, !*hash || *hash == p->machine.hash, "two histories are committed");
    demand(c, clock_ms <= WALL_START_MS + c->now / SK_MS + SK_PBFT_SKEW_MS, "the clock ran ahead");
    if (!*hash) check_requests(c, &batch);
    *hash = p->machine.hash;
}

static inline bool has_full_bundle(const sk_pbft_replica *r)
{
    return r->outbox.count == SK_BUNDLE_COUNT_MAX || r->outbox.requests.size > r->limits.message_bytes_max;
}

static inline void carry_out(cluster *c, unsigned i)
{
    process *p = &c->processes[i];
    sk_slice original = {0}, copy = {0};
    for (size_t k = 0; k < c->effects.count; k++) {
        const sk_effect *effect = &c->effects.list[k];
        if (effect->kind == SK_EFFECT_SEND) {
            if (effect->send.message.data != original.data) copy = sk_arena_copy(&c->arena, effect->send.message);
            original = effect->send.message;
            if (effect->send.after <= p->durable) transmit(c, i, effect->send.to - 1, copy);
            else *(packet *)sk_ring_push(&p->held) = (packet){i, effect->send.to - 1, effect->send.after, copy};
        } else if (effect->kind == SK_EFFECT_PERSIST) {
            sk_record *record = sk_ring_push(&p->records);
            *record = effect->persist.record;
            record->payload = sk_arena_copy(&c->arena, record->payload);
        } else if (effect->kind == SK_EFFECT_APPLY) {
            on_apply(c, p, effect);
        } else if (effect->kind == SK_EFFECT_QUERY) {
            demand(c, p->liar || p->machine.position >= effect->query.request >> READ_SHIFT, "a read is stale");
            p->reads--;
        } else if (effect->kind == SK_EFFECT_REFUSE) {
            // The node would submit it again. If the refused one ran too, its number would run twice.
            demand(c, effect->refuse.why == SK_EBUSY && effect->refuse.request == SUBMIT_REQUEST, "a wrong refusal");
            demand(c, p->liar || has_full_bundle(replica_at(c, i)), "a request was refused though there was room");
            p->submitted--;
        } else if (effect->kind == SK_EFFECT_SNAPSHOT_OFFERED) {
            transmit(c, i, effect->snapshot_offered.to - 1, (sk_slice){0});
        }
        p->snapshot_wanted |= effect->kind == SK_EFFECT_SNAPSHOT_WANTED;
    }
    sk_effects_reset(&c->effects);
}

static inline void step_once(cluster *c, unsigned i, sk_event *event)
{
    event->now = c->now;
    event->wall_ms = WALL_START_MS + c->now / SK_MS;
    event->disk_behind = c->processes[i].disk_stalled;
    c->steps++;
    c->protocol->step(c->processes[i].replica, event, &c->effects);
    carry_out(c, i);
#ifdef SK_VERIFY
    c->protocol->check(c->processes[i].replica);
#endif
}

static inline void sync_disk(cluster *c, unsigned i)
{
    process *p = &c->processes[i];
    if (p->synced == p->records.count || p->disk_stalled) return;
    p->synced = p->records.count;
    p->durable = ((sk_record *)sk_ring_at(&p->records, p->synced - 1))->number;
    for (size_t k = 0; k < p->held.count; k++) {
        const packet *held = sk_ring_at(&p->held, k);
        transmit(c, i, held->to, held->bytes);
    }
    sk_ring_pop_front(&p->held, p->held.count);
    step_once(c, i, &(sk_event){.kind = SK_EVENT_DURABLE, .durable.number = p->durable});
}

static inline void step(cluster *c, unsigned i, sk_event event)
{
    process *p = &c->processes[i];
    step_once(c, i, &event);
    if (!p->snapshot_wanted && !p->tells_snapshot) return;
    if (!p->tells_snapshot) p->snapshot = p->machine;
    p->snapshot_wanted = p->tells_snapshot = false;
    sync_disk(c, i);
    sk_digest digest = digest_of_machine(&p->snapshot);
    step_once(c, i,
              &(sk_event){.kind = SK_EVENT_SNAPSHOT_TAKEN,
                          .snapshot = {.position = p->snapshot.position, .digest = &digest, .size = 1}});
}

// ---- Processes ----

static inline void set_link(cluster *c, unsigned i, unsigned member, bool up)
{
    step(c, i, (sk_event){.kind = SK_EVENT_LINK, .link = {.peer = member + 1, .up = up}});
}

// Starts it again with the first `kept` records.
static inline void restart_with(cluster *c, unsigned i, size_t kept)
{
    process *p = &c->processes[i];
    if (p->replica) c->protocol->close(p->replica);
    sk_ring_pop_back(&p->records, p->records.count - kept);
    sk_ring_pop_front(&p->held, p->held.count);
    for (size_t left = c->network.count; left; left--) { // its messages to itself die with it
        packet one = *(packet *)sk_ring_at(&c->network, 0);
        sk_ring_pop_front(&c->network, 1);
        if (one.from != i || one.to != i) *(packet *)sk_ring_push(&c->network) = one;
    }
    p->synced = p->durable = kept;
    p->machine = p->snapshot;
    p->tells_snapshot = p->snapshot.position > 0;
    p->first_of_life = p->submitted + 1;
    p->reads = 0;
    sk_setup setup = {.self = p->member + 1,
                      .mark = p->mark,
                      .times = p->mark > 0,
                      .seed = sk_prng_next(&c->prng),
                      .limits = c->limits,
                      .timing = {100 * SK_MS, SK_S, 300 * SK_MS, 2 * SK_S},
                      .recovery = {.snapshot_position = p->snapshot.position, .snapshot_seats = p->snapshot.state},
                      .trust = &p->trust};
    p->replica = c->protocol->open(&setup);
    for (size_t k = 0; k < kept; k++) c->protocol->recover(p->replica, sk_ring_at(&p->records, k));
    c->protocol->start(p->replica, c->now, false, &c->effects);
    carry_out(c, i);
    for (unsigned member = 0; member < c->members; member++) {
        if (member != p->member) set_link(c, i, member, true);
    }
}

static inline void restart(cluster *c, unsigned i)
{
    restart_with(c, i, c->processes[i].synced);
}

static inline void replace_disk(cluster *c, unsigned i)
{
    c->processes[i].mark++;
    c->processes[i].snapshot = (machine_state){0};
    restart_with(c, i, 0);
}

static inline void connect_all(cluster *c)
{
    memset(c->reach, 0xff, sizeof c->reach);
}

// `twins` are the liars that have one, a bit each. `snapshots`: every so many batches.
static inline cluster *cluster_open(unsigned members, unsigned twins, uint64_t snapshots, uint64_t seed)
{
    cluster *c = sk_alloc_zeroed(sizeof *c);
    c->protocol = sk_protocol_find("pbft");
    c->members = c->count = members;
    c->now = SK_S;
    c->limits = (sk_limits){
        .message_bytes_max = 400, .pending_max = 10000, .log_entries_max = snapshots, .log_bytes_max = SIZE_MAX};
    sk_prng_init(&c->prng, seed);
    sk_ring_init(&c->network, sizeof(packet));
    sk_ring_init(&c->hashes, sizeof(uint64_t));
    sk_trust trust = {.count = members, .domain.bytes = {1}};
    for (unsigned i = 0; i < members; i++) {
        process *p = &c->processes[i];
        p->member = i;
        p->liar = twins >> i & 1;
        p->signer = sim_stub_signer(i + 1);
        trust.nodes[i] = i + 1;
        trust.keys[i] = p->signer.pair.public_key;
        if (p->liar) c->processes[c->count++] = *p;
    }
    for (unsigned i = 0; i < c->count; i++) {
        process *p = &c->processes[i];
        p->trust = trust;
        p->trust.signer = &p->signer;
        sk_ring_init(&p->records, sizeof(sk_record));
        sk_ring_init(&p->held, sizeof(packet));
        restart(c, i);
    }
    connect_all(c);
    return c;
}

static inline void cluster_close(cluster *c)
{
    for (unsigned i = 0; i < c->count; i++) {
        c->protocol->close(c->processes[i].replica);
        sk_ring_deinit(&c->processes[i].records);
        sk_ring_deinit(&c->processes[i].held);
    }
    sk_ring_deinit(&c->network);
    sk_ring_deinit(&c->hashes);
    sk_effects_deinit(&c->effects);
    sk_arena_deinit(&c->arena);
    sk_free(c);
}

// ---- Running ----

// False: the replica has refused it.
static inline bool submit(cluster *c, unsigned i)
{
    process *p = &c->processes[i];
    uint8_t request[12];
    uint32_t number = ++p->submitted;
    sk_put_u32(sk_put_u32(sk_put_u32(request, i), number), p->first_of_life);
    step(c, i, (sk_event){.kind = SK_EVENT_SUBMIT, .submit = {SUBMIT_REQUEST, .command = {request, sizeof request}}});
    return p->submitted == number;
}

static inline void begin_read(cluster *c, unsigned i)
{
    c->processes[i].reads++;
    step(c, i, (sk_event){.kind = SK_EVENT_READ, .read.request = (uint64_t)c->hashes.count << READ_SHIFT | 1});
}

// A liar offers whatever would be accepted.
static inline void deliver_snapshot(cluster *c, const process *from, unsigned to)
{
    process *p = &c->processes[to];
    const sk_digest *vouched = c->protocol->vouched(p->replica, from->member + 1, from->snapshot.position, 1);
    if (!vouched || from->snapshot.position <= p->machine.position) return;
    sk_digest digest = digest_of_machine(&from->snapshot);
    demand(c, p->liar || sk_digest_equal(vouched, &digest), "a false snapshot would be accepted");
    if (from->liar || !sk_digest_equal(vouched, &digest)) return;
    p->machine = p->snapshot = from->snapshot;
    p->tells_snapshot = true;
    c->installed++;
    step(c, to, (sk_event){.kind = SK_EVENT_SNAPSHOT_RECEIVED, .snapshot.seats = p->snapshot.state});
}

static inline void deliver(cluster *c, packet one)
{
    const process *from = &c->processes[one.from];
    if (one.from != one.to && (from->off || c->processes[one.to].off)) return;
    if (c->verbose) {
        sk_buffer text = {0};
        sk_buffer_printf(&text, "%6u ms %u -> %u ", (unsigned)(c->now / SK_MS), one.from, one.to);
        sk_pbft_describe(one.bytes, &text);
        printf("%.*s\n", (int)text.size, (const char *)text.data);
        sk_buffer_deinit(&text);
    }
    if (!one.bytes.size) deliver_snapshot(c, from, one.to);
    else
        step(c, one.to,
             (sk_event){.kind = SK_EVENT_RECEIVE, .receive = {.from = from->member + 1, .message = one.bytes}});
}

static inline packet take_packet(cluster *c, size_t index)
{
    packet *at = sk_ring_at(&c->network, index), one = *at;
    *at = *(packet *)sk_ring_at(&c->network, 0);
    sk_ring_pop_front(&c->network, 1);
    return one;
}

static inline bool tick(cluster *c, unsigned i)
{
    if (c->processes[i].off || c->protocol->deadline(c->processes[i].replica) > c->now) return false;
    step(c, i, (sk_event){.kind = SK_EVENT_TICK});
    return true;
}

// Runs until only the passing of time could make something happen. Disks sync when a message waits.
static inline void settle(cluster *c)
{
    uint64_t limit = c->steps + 100000;
    for (uint64_t before = 0; before != c->steps && !c->wrong;) {
        before = c->steps;
        for (unsigned i = 0; i < c->count; i++) {
            tick(c, i);
            if (c->processes[i].held.count) sync_disk(c, i);
        }
        while (c->network.count && c->steps < limit) deliver(c, take_packet(c, 0));
        demand(c, c->steps < limit, "the replicas never come to rest");
    }
}

static inline sk_ns next_deadline(cluster *c)
{
    sk_ns next = SK_NEVER;
    for (unsigned i = 0; i < c->count; i++) {
        sk_ns at = c->processes[i].off ? SK_NEVER : c->protocol->deadline(c->processes[i].replica);
        if (at < next) next = at;
    }
    return next;
}

static inline void run_for(cluster *c, sk_ns length)
{
    sk_ns end = c->now + length;
    for (settle(c); c->now < end && !c->wrong; settle(c)) {
        sk_ns next = next_deadline(c);
        c->now = next < end ? next : end;
    }
}

static inline bool is_done(cluster *c)
{
    for (unsigned i = 0; i < c->members; i++) {
        const process *p = &c->processes[i];
        if (p->liar || p->off) continue;
        if (p->executed != p->submitted || p->reads || p->machine.position != c->hashes.count) return false;
        if (replica_at(c, i)->recovering) return false;
    }
    return true;
}

// Liveness: once the network is calm, every honest member gets a write through, whatever the liars go on to do.
static inline void heal(cluster *c)
{
    unsigned refused = 0;
    connect_all(c);
    for (unsigned i = 0; i < c->members; i++) {
        for (unsigned member = 0; member < c->members; member++) set_link(c, i, member, true);
        if (!c->processes[i].liar && !c->processes[i].off && !submit(c, i)) refused |= 1u << i;
    }
    for (sk_ns end = c->now + 300 * SK_S; (refused || !is_done(c)) && c->now < end && !c->wrong;) {
        run_for(c, 50 * SK_MS);
        for (unsigned i = 0; i < c->members; i++) {
            if ((refused >> i & 1) && submit(c, i)) refused ^= 1u << i;
        }
    }
    demand(c, !refused && is_done(c), "stuck after healing");
}

#endif
