#include "sim/chain/schedule.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "base/prng.h"
#include "base/ring.h"
#include "node/env/env.h"
#include "protocol/chain/block.h"
#include "protocol/mining.h"
#include "sim/base/stub_signer.h"
#include "wire/codec.h"

enum { NODES_MAX = 7, LIVES_MAX = 1024, HEIGHT_MAX = 1 << 16, BLOCK_MS = 100, CHEAT_SPEED = 8 };

static const sk_ns block_time = BLOCK_MS * SK_MS;

// Requests are (life, number), where lives are counted over the whole schedule.
typedef struct machine {
    uint64_t position, digest;
    uint32_t life[NODES_MAX], number[NODES_MAX];
    uint8_t seen[LIVES_MAX / 8];
    uint8_t state[768 + 5 * 1026];
    uint64_t state_size;
} machine;

typedef struct parcel {
    sk_ns at;
    uint64_t after;
    unsigned to;
    sk_buffer bytes;
    bool is_snapshot;
} parcel;

typedef struct miner_node {
    unsigned member, side;
    sk_signer signer;
    sk_trust trust;
    sk_replica *replica; // NULL: it is down
    sk_mark mark;
    sk_ring records, held, in[NODES_MAX];
    bool linked[NODES_MAX], wants_snapshot;
    size_t synced;
    uint64_t durable, applied_max, reads_open;
    uint32_t life, submitted;
    sk_ns sync_at, start_at, skew, speed;
    machine machine, snapshot, taking;
    size_t backup_records; // how many the backup has; 0: there is no backup
    machine backup;
} miner_node;

typedef struct world {
    const sk_protocol *protocol;
    sk_prng prng;
    sim_chain_totals *totals;
    const char *broken;
    bool cheat, conflict, cut, short_log, healed;
    unsigned members, count, loss; // loss: percent
    uint32_t lives;
    sk_limits limits;
    sk_ns now, delay, notice_at;
    uint64_t top, applied_top, top_at_cut; // heights
    uint64_t mined[NODES_MAX];             // the highest block of each member, on any branch
    uint64_t digests[HEIGHT_MAX];
    sk_effects out;
    miner_node list[NODES_MAX];
} world;

static void require(world *w, bool holds, const char *rule)
{
    if (!holds && !w->broken) w->broken = rule;
}

static bool is_honest(const world *w, const miner_node *p)
{
    return !w->cheat || p->member;
}

static sk_ns draw(world *w, sk_ns most)
{
    return sk_prng_between(&w->prng, 1, most);
}

static bool chance(world *w, unsigned one_in)
{
    return sk_prng_chance(&w->prng, 1, one_in);
}

static sk_digest digest_of(const machine *m)
{
    return sk_digest_of(sk_slice_make(m, sizeof *m));
}

// ---- Effects ----

// True: the batch asks for a snapshot.
static bool execute(world *w, machine *m, sk_slice batch)
{
    sk_reader reader = sk_reader_make(batch);
    sk_slice state = sk_read_sized(&reader);
    SK_ASSERT(state.size && state.size <= sizeof m->state);
    memset(m->state, 0, sizeof m->state);
    memcpy(m->state, state.data, state.size);
    m->state_size = state.size;
    m->position++;
    m->digest = sk_hash64(sk_hash_mix(m->digest, sk_read_varint(&reader)), state.data, state.size);
    bool checkpoint = sk_read_u8(&reader);
    while (sk_reader_left(&reader)) {
        uint64_t origin = sk_read_varint(&reader) - 1;
        for (sk_reader requests = sk_reader_make(sk_read_sized(&reader)); sk_reader_left(&requests);) {
            sk_reader request = sk_reader_make(sk_read_sized(&requests));
            uint32_t life = sk_read_u32(&request), number = sk_read_u32(&request);
            require(w, life < LIVES_MAX && origin < w->members, "a request was forged");
            if (w->broken) return false;
            bool is_new = !(m->seen[life / 8] >> life % 8 & 1);
            require(w, is_new ? number == 1 : life == m->life[origin] && number == m->number[origin] + 1,
                    "a request was applied twice or out of order");
            m->seen[life / 8] |= (uint8_t)(1u << life % 8);
            m->life[origin] = life;
            m->number[origin] = number;
        }
    }
    return checkpoint;
}

static void note_applied(world *w, miner_node *p)
{
    uint64_t position = p->machine.position;
    require(w, position < HEIGHT_MAX, "mining never ends");
    if (position > p->applied_max) p->applied_max = position;
    if (w->broken || !is_honest(w, p)) return;
    const sk_terms *terms = &p->trust.terms;
    uint32_t power = 0;
    for (unsigned i = 0; i < w->members; i++)
        power += w->mined[i] + 1 >= position + terms->confirmations ? terms->power[i] : 0;
    require(w, 2 * power > terms->power_total, "a block was applied that no majority has buried");
    if (!w->digests[position]) w->digests[position] = p->machine.digest;
    w->conflict |= w->digests[position] != p->machine.digest;
    require(w, w->cheat || !w->conflict, "honest members made conflicting blocks final");
    if (position > w->applied_top) w->applied_top = position;
}

// The process that stands for a node at the other end of a link; `count` if there is none.
static unsigned peer_of(const world *w, const miner_node *p, sk_node_id node)
{
    unsigned i = 0;
    while (i < w->count && (!p->linked[i] || w->list[i].member + 1 != node)) i++;
    return i;
}

static void transmit(world *w, miner_node *p, parcel one)
{
    miner_node *to = &w->list[one.to];
    if (!p->linked[one.to] || p->side != to->side || sk_prng_chance(&w->prng, w->loss, 100)) {
        sk_buffer_deinit(&one.bytes);
        return;
    }
    if (!is_honest(w, p) && !w->healed && chance(w, 30))
        one.bytes.data[sk_prng_below(&w->prng, one.bytes.size)] ^= (uint8_t)draw(w, 255);
    one.at = w->now + draw(w, w->delay) + (one.is_snapshot ? draw(w, block_time) : 0);
    *(parcel *)sk_ring_push(&to->in[p - w->list]) = one;
}

static void post(world *w, miner_node *p, sk_node_id node, sk_slice bytes, uint64_t after, bool is_snapshot)
{
    parcel one = {.to = peer_of(w, p, node), .after = after, .is_snapshot = is_snapshot};
    if (one.to == w->count) return;
    sk_buffer_append_slice(&one.bytes, bytes);
    if (after <= p->durable) transmit(w, p, one);
    else *(parcel *)sk_ring_push(&p->held) = one;
}

static void carry_out(world *w, miner_node *p, const sk_effect *effect)
{
    if (effect->kind == SK_EFFECT_SEND) {
        post(w, p, effect->send.to, effect->send.message, effect->send.after, false);
    } else if (effect->kind == SK_EFFECT_SNAPSHOT_OFFERED) {
        post(w, p, effect->snapshot_offered.to, sk_slice_make(&p->snapshot, sizeof p->snapshot), 0, true);
    } else if (effect->kind == SK_EFFECT_PERSIST) {
        sk_buffer copy = {0};
        sk_buffer_append_slice(&copy, effect->persist.record.payload);
        sk_record *record = sk_ring_push(&p->records);
        *record = effect->persist.record;
        record->payload = sk_slice_make(copy.data, copy.size);
        sk_reader reader = sk_reader_make(record->payload);
        sk_chain_header header;
        if (record->kind == SK_RECORD_ENTRY && sk_chain_header_read(&reader, &header) &&
            header.point.height > w->mined[header.miner])
            w->mined[header.miner] = header.point.height;
        if (p->sync_at == SK_NEVER) p->sync_at = w->now + draw(w, chance(w, 50) ? 3 * block_time : block_time / 10);
    } else if (effect->kind == SK_EFFECT_APPLY) {
        require(w, effect->apply.position == p->machine.position + 1, "a height was skipped or repeated");
        bool checkpoint = execute(w, &p->machine, effect->apply.payload);
        note_applied(w, p);
        if (checkpoint) p->taking = p->machine;
        p->wants_snapshot |= checkpoint;
    } else if (effect->kind == SK_EFFECT_SNAPSHOT_WANTED) {
        p->taking = p->machine;
        p->wants_snapshot = true;
    } else if (effect->kind ==
               SK_EFFECT_QUERY) { // its request names a height plus one, and a write of this node, to see
        require(w, w->cheat || p->machine.position + 1 >= (uint32_t)effect->query.request, "a read was stale");
        uint32_t own = p->machine.life[p->member] == p->life ? p->machine.number[p->member] : 0;
        require(w, own >= effect->query.request >> 32, "a read overtook a write");
        p->reads_open--;
    }
}

static void step(world *w, miner_node *p, sk_event event)
{
    event.now = w->now * p->speed;
    event.wall_ms = (w->now + p->skew) / SK_MS;
    sk_effects_reset(&w->out);
    w->protocol->step(p->replica, &event, &w->out);
    w->protocol->check(p->replica);
    for (size_t i = 0; i < w->out.count; i++) carry_out(w, p, &w->out.list[i]);
    uint64_t tip = w->protocol->status(p->replica).last;
    if (tip > w->top) w->top = tip;
    uint32_t power = 0;
    for (unsigned i = 0; i < w->members; i++) power += w->list[i].side == p->side ? p->trust.terms.power[i] : 0;
    require(w, w->cheat || 2 * power > p->trust.terms.power_total || tip <= w->top_at_cut + 2,
            "a minority went on mining");
}

static void tell_snapshot(world *w, miner_node *p)
{
    sk_digest digest = digest_of(&p->snapshot);
    step(w, p,
         (sk_event){.kind = SK_EVENT_SNAPSHOT_TAKEN,
                    .snapshot = {.position = p->snapshot.position, .digest = &digest, .size = sizeof(machine)}});
}

// ---- Links, disks, starts and crashes ----

static void drop_parcels(sk_ring *parcels)
{
    for (; parcels->count; sk_ring_pop_front(parcels, 1)) sk_buffer_deinit(&((parcel *)sk_ring_at(parcels, 0))->bytes);
}

static void drop_records(miner_node *p, size_t kept)
{
    for (; p->records.count > kept; sk_ring_pop_back(&p->records, 1))
        sk_free((void *)(uintptr_t)((sk_record *)sk_ring_at(&p->records, p->records.count - 1))->payload.data);
    p->synced = kept;
}

static void set_link(world *w, unsigned a, unsigned b, bool up)
{
    miner_node *ends[] = {&w->list[a], &w->list[b]};
    if (ends[0]->linked[b] == up) return;
    ends[0]->linked[b] = ends[1]->linked[a] = up;
    drop_parcels(&ends[0]->in[b]);
    drop_parcels(&ends[1]->in[a]);
    for (unsigned i = 0; i < 2; i++) {
        if (ends[i]->replica)
            step(w, ends[i], (sk_event){.kind = SK_EVENT_LINK, .link = {.peer = ends[1 - i]->member + 1, .up = up}});
    }
}

// Links go down first, since the cheat's two processes have one name.
static void notice_links(world *w)
{
    for (unsigned up = 0; up < 2; up++) {
        for (unsigned pair = 0; pair < w->count * w->count; pair++) {
            const miner_node *a = &w->list[pair / w->count], *b = &w->list[pair % w->count];
            bool possible = a->replica && b->replica && a->side == b->side && a->member != b->member;
            if (a < b && possible == (bool)up) set_link(w, pair / w->count, pair % w->count, possible);
        }
    }
    w->notice_at = SK_NEVER;
}

static void start(world *w, miner_node *p)
{
    sk_member first = {.id = p->member + 1, .mark = 1};
    p->machine = p->snapshot;
    p->life = ++w->lives;
    p->submitted = 0;
    p->reads_open = 0;
    p->start_at = SK_NEVER;
    p->replica = w->protocol->open(
        &(sk_setup){.self = first.id,
                    .mark = p->mark,
                    .members = &first,
                    .member_count = 1,
                    .boot = p->life,
                    .seed = sk_prng_next(&w->prng),
                    .limits = w->limits,
                    .trust = &p->trust,
                    .recovery = {.snapshot_position = p->snapshot.position,
                                 .snapshot_seats = sk_slice_make(p->snapshot.state, (size_t)p->snapshot.state_size)}});
    for (size_t i = 0; i < p->records.count; i++) w->protocol->recover(p->replica, sk_ring_at(&p->records, i));
    p->durable = p->records.count;
    uint64_t before = p->applied_max;
    sk_effects_reset(&w->out);
    w->protocol->start(p->replica, w->now * p->speed, false, &w->out);
    for (size_t i = 0; i < w->out.count; i++) carry_out(w, p, &w->out.list[i]);
    require(w, p->machine.position >= before, "a node's final height fell");
    if (p->snapshot.position) tell_snapshot(w, p);
    w->notice_at = sk_earlier(w->notice_at, w->now + draw(w, block_time));
}

static void crash(world *w, miner_node *p)
{
    sk_mining_facts facts;
    w->protocol->mining->facts(p->replica, &facts);
    w->totals->blocks += facts.mined;
    w->totals->reorganisations += facts.reorganisations;
    w->totals->refused += facts.refused;
    require(w, w->cheat || !facts.refused, "an honest member's block was refused");
    w->protocol->close(p->replica);
    p->replica = NULL;
    p->sync_at = SK_NEVER;
    p->wants_snapshot = false;
    drop_parcels(&p->held);
    drop_records(p, (size_t)sk_prng_between(&w->prng, p->synced, p->records.count));
    for (unsigned i = 0; i < w->count; i++) set_link(w, (unsigned)(p - w->list), i, false);
}

static void sync_disk(world *w, miner_node *p)
{
    p->sync_at = SK_NEVER;
    p->durable = p->synced = p->records.count;
    for (; p->held.count; sk_ring_pop_front(&p->held, 1)) transmit(w, p, *(parcel *)sk_ring_at(&p->held, 0));
    step(w, p, (sk_event){.kind = SK_EVENT_DURABLE, .durable.number = p->durable});
}

static void deliver(world *w, miner_node *p, unsigned from)
{
    parcel one = *(parcel *)sk_ring_at(&p->in[from], 0);
    sk_ring_pop_front(&p->in[from], 1);
    sk_node_id node = w->list[from].member + 1;
    machine offered = {0};
    if (one.is_snapshot) memcpy(&offered, one.bytes.data, sizeof offered);
    else
        step(w, p,
             (sk_event){.kind = SK_EVENT_RECEIVE, .receive = {.from = node, .message = sk_buffer_slice(&one.bytes)}});
    sk_buffer_deinit(&one.bytes);
    if (offered.position <= p->machine.position) return;
    const sk_digest *vouched = w->protocol->vouched(p->replica, node, offered.position, sizeof offered);
    sk_digest digest = digest_of(&offered);
    if (!vouched || !sk_digest_equal(vouched, &digest)) return;
    p->machine = p->snapshot = offered;
    w->totals->snapshots++;
    note_applied(w, p);
    step(w, p,
         (sk_event){.kind = SK_EVENT_SNAPSHOT_RECEIVED,
                    .snapshot.seats = sk_slice_make(offered.state, (size_t)offered.state_size)});
    tell_snapshot(w, p);
}

// Does what is due, and returns when it next has something to do.
static sk_ns turn(world *w, miner_node *p)
{
    if (p->start_at <= w->now) start(w, p);
    if (!p->replica) return p->start_at;
    if (p->sync_at <= w->now) sync_disk(w, p);
    for (unsigned i = 0; i < w->count; i++) {
        while (p->in[i].count && ((parcel *)sk_ring_at(&p->in[i], 0))->at <= w->now) deliver(w, p, i);
    }
    if (w->protocol->deadline(p->replica) <= w->now * p->speed) step(w, p, (sk_event){.kind = SK_EVENT_TICK});
    if (p->wants_snapshot && p->taking.position > p->snapshot.position) {
        p->snapshot = p->taking;
        tell_snapshot(w, p);
    }
    sk_ns at = w->protocol->deadline(p->replica);
    return sk_earlier(p->sync_at, at == SK_NEVER ? at : at / p->speed + 1);
}

// True: all has fallen silent before then.
static bool run_until(world *w, sk_ns end)
{
    for (sk_ns next = w->now; !w->broken;) {
        w->now = sk_earlier(next > w->now ? next : w->now + SK_US, end);
        if (w->notice_at <= w->now) notice_links(w);
        next = SK_NEVER;
        for (unsigned i = 0; i < w->count; i++) next = sk_earlier(next, turn(w, &w->list[i]));
        for (unsigned pair = 0; pair < w->count * w->count; pair++) {
            const sk_ring *in = &w->list[pair / w->count].in[pair % w->count];
            if (in->count) next = sk_earlier(next, ((parcel *)sk_ring_at(in, 0))->at);
        }
        next = sk_earlier(next, w->notice_at);
        if (w->now == end) return next == SK_NEVER;
    }
    return false;
}

// ---- Clients and faults ----

static void act(world *w, miner_node *p)
{
    if (!p->replica || w->protocol->status(p->replica).why) return;
    w->totals->requests++;
    if (chance(w, 5)) {
        p->reads_open++;
        step(w, p,
             (sk_event){.kind = SK_EVENT_READ, .read.request = (uint64_t)p->submitted << 32 | (w->applied_top + 1)});
        machine fork = p->machine;
        sk_buffer batch = {0};
        for (; !w->broken && w->protocol->mining->batch(p->replica, fork.position + 1, &batch); sk_buffer_clear(&batch))
            execute(w, &fork, sk_buffer_slice(&batch));
        sk_buffer_deinit(&batch);
        require(w, fork.position == w->protocol->status(p->replica).last, "a tentative read does not reach the tip");
        return;
    }
    uint8_t request[8];
    sk_put_u32(sk_put_u32(request, p->life), ++p->submitted);
    step(w, p,
         (sk_event){.kind = SK_EVENT_SUBMIT,
                    .submit = {.request = p->submitted, .command = sk_slice_make(request, sizeof request)}});
}

static void partition(world *w, bool cut)
{
    for (unsigned i = 0; i < w->count; i++) w->list[i].side = w->cheat ? (i ? i % 2 : 0) : cut && chance(w, 2);
    if (w->cheat) w->list[w->members].side = 1;
    for (unsigned i = 0; !cut && i < w->count; i++) w->list[i].side = 0;
    w->totals->partitions += cut;
    w->top_at_cut = w->top;
    w->notice_at = w->now + draw(w, cut ? 12 * block_time : block_time);
}

static void back_up_all(world *w)
{
    for (miner_node *p = w->list; p < w->list + w->count; p++) {
        p->backup_records = p->synced;
        p->backup = p->snapshot;
    }
}

// The directory is emptied, or a backup is copied over it. Either draws a new mark.
static void lose_disk(world *w, miner_node *p)
{
    bool restores = p->backup_records && !chance(w, 3);
    w->totals->backups += restores;
    w->totals->lost_disks += !restores;
    drop_records(p, restores ? p->backup_records : 0);
    p->snapshot = restores ? p->backup : (machine){0};
    p->applied_max = 0;
    p->mark++;
}

// One disk is lost at most, and never the only copy of a final block.
static void fault(world *w, bool *may_lose_disk)
{
    miner_node *p = &w->list[sk_prng_below(&w->prng, w->members)];
    if (!w->cheat && chance(w, 2)) {
        partition(w, w->cut = !w->cut || chance(w, 3));
        return;
    }
    if (!p->replica) return;
    crash(w, p);
    w->totals->crashes++;
    p->start_at = w->now + draw(w, chance(w, 3) ? 60 * block_time : 5 * block_time);
    if (!*may_lose_disk || !chance(w, 3) || 2 * p->trust.terms.power[p->member] > p->trust.terms.power_total) return;
    *may_lose_disk = false;
    lose_disk(w, p);
}

static void populate(world *w)
{
    static const unsigned sizes[] = {2, 3, 3, 3, 4, 5, 5};
    w->members = w->cheat ? 3 : sizes[sk_prng_below(&w->prng, sizeof sizes / sizeof *sizes)];
    w->count = w->members + w->cheat;
    sk_trust trust = {
        .count = w->members, .domain = {{1}}, .terms = {.confirmations = 6, .block_ms = BLOCK_MS, .power_min = 51}};
    bool unequal = !w->cheat && chance(w, 4);
    for (unsigned i = 0; i < w->members; i++) {
        trust.nodes[i] = i + 1;
        trust.keys[i] = sim_stub_signer(i + 1).pair.public_key;
        trust.terms.power_total += trust.terms.power[i] = unequal ? (uint32_t)draw(w, 3) : 1;
    }
    for (unsigned i = 0; i < w->count; i++) {
        miner_node *p = &w->list[i];
        *p = (miner_node){
            .member = i < w->members ? i : 0, .trust = trust, .mark = 1, .sync_at = SK_NEVER, .skew = draw(w, SK_S)};
        p->speed = is_honest(w, p) ? 1 : CHEAT_SPEED;
        p->signer = sim_stub_signer(p->member + 1);
        p->trust.signer = &p->signer;
        sk_ring_init(&p->records, sizeof(sk_record));
        sk_ring_init(&p->held, sizeof(parcel));
        for (unsigned k = 0; k < NODES_MAX; k++) sk_ring_init(&p->in[k], sizeof(parcel));
    }
    w->short_log = chance(w, 2);
    w->limits = (sk_limits){.window_bytes_max = 8192,
                            .message_bytes_max = chance(w, 2) ? 512 : 1 << 20,
                            .pending_max = 1 << 16,
                            .log_entries_max = w->short_log ? 10 : HEIGHT_MAX,
                            .log_bytes_max = 1 << 30};
    w->delay = draw(w, block_time / 2);
    w->loss = chance(w, 3) ? (unsigned)draw(w, 10) : 0;
}

static void heal_and_judge(world *w)
{
    for (unsigned i = 0; i < w->count; i++) {
        miner_node *p = &w->list[i];
        if (!is_honest(w, p) && p->replica) crash(w, p);
        if (!p->replica) p->start_at = is_honest(w, p) ? w->now : SK_NEVER;
    }
    // A snapshot needs the signatures of both others. So one half of the cheat comes back: if all are to go on, the one
    // that has the blocks.
    if (w->cheat && w->short_log) {
        miner_node *one = &w->list[0], *other = &w->list[w->members];
        bool first = w->conflict ? chance(w, 2) : one->applied_max > other->applied_max;
        (first ? one : other)->start_at = w->now;
    }
    w->healed = true;
    partition(w, false);
    w->loss = 0;
    bool silent = run_until(w, w->now + 5000 * block_time);
    require(w, silent, "after healing it does not fall silent");
    unsigned halted = 0, disputes = 0;
    for (miner_node *p = w->list; p < w->list + w->count && !w->broken; p++) {
        if (!is_honest(w, p)) continue;
        sk_status status = w->protocol->status(p->replica);
        halted += status.role == SK_ROLE_HALTED;
        sk_mining_facts facts;
        w->protocol->mining->facts(p->replica, &facts);
        bool disputed = w->short_log && facts.disputed_by;
        disputes += disputed;
        if ((status.role == SK_ROLE_HALTED && status.why) || disputed) continue;
        require(w, !w->conflict, "a conflict was not reported");
        bool ended =
            !p->submitted || (p->machine.life[p->member] == p->life && p->machine.number[p->member] == p->submitted);
        require(w, ended && !p->reads_open && !status.why, "after healing a request does not end");
        require(w, p->machine.position == w->applied_top, "after healing a node stays behind");
    }
    require(w, w->cheat || !(halted + disputes), "honest members halted");
    w->totals->conflicts += w->conflict;
    w->totals->halts += halted > 0;
    w->totals->disputes += disputes && !halted;
}

const char *sim_chain_schedule(uint64_t seed, bool cheat, sim_chain_totals *totals)
{
    world *w = sk_alloc_zeroed(sizeof *w);
    w->protocol = sk_protocol_find("chain");
    w->totals = totals;
    w->cheat = cheat;
    w->now = SK_S;
    sk_prng_init(&w->prng, seed);
    populate(w);
    partition(w, cheat);
    bool may_lose_disk = !cheat && chance(w, 2);
    sk_ns end = w->now + (cheat ? draw(w, w->short_log ? 120 : 40) : 200) * block_time, think = draw(w, 4) * block_time;
    for (sk_ns fault_at = w->now + draw(w, 20 * block_time); w->now < end && !w->broken;) {
        run_until(w, sk_earlier(w->now + draw(w, think), fault_at));
        act(w, &w->list[sk_prng_below(&w->prng, w->count)]);
        if (w->now < fault_at) continue;
        fault(w, &may_lose_disk);
        if (may_lose_disk && chance(w, 2)) back_up_all(w);
        fault_at = w->now + draw(w, 25 * block_time);
    }
    if (!w->broken) heal_and_judge(w);
    for (miner_node *p = w->list; p < w->list + w->count; p++) {
        if (p->replica) crash(w, p);
    }
    for (miner_node *p = w->list; p < w->list + w->count; p++) {
        drop_records(p, 0);
        sk_ring_deinit(&p->records);
        sk_ring_deinit(&p->held);
        for (unsigned k = 0; k < NODES_MAX; k++) sk_ring_deinit(&p->in[k]);
    }
    const char *broken = w->broken;
    sk_effects_deinit(&w->out);
    sk_free(w);
    return broken;
}
