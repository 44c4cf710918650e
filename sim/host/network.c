#include "sim/host/network.h"

#include <inttypes.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"
#include "sim/host/circuits.h"
#include "sim/host/packing.h"
#include "sim/host/tamper.h"
#include "sim/invariants/halt.h"
#include "sim/world/computer.h"
#include "sim/world/recorder.h"

typedef struct message {
    sk_list link;
    uint64_t generation; // of the connection it travels on
    sk_node_id from, to;
    bool hello;
    uint32_t event; // recorder: the SEND of its first frame
    size_t size;
    uint8_t bytes[];
} message;

// One direction of a connection.
typedef struct direction {
    sk_list stalled; // messages that were due while the direction was blocked
    sk_ns last;      // delivery of the newest message that keeps order
    bool blocked, clogged;
    sim_network_way way;
    sk_ns busy_until;   // by its bandwidth
    uint32_t under_way; // messages in the heap
    message *old;       // a message of some time ago, to be replayed
} direction;

typedef struct connection {
    uint64_t generation;
    bool open;
    bool dialling; // a DIAL event is in the heap
    bool up[2];    // whether each side (0: the lower id) considers it up
    uint64_t up_generation[2];
    sk_ns refused_until;
    direction to[2]; // towards side 0, towards side 1
} connection;

struct sim_network {
    sim_world *world;
    sk_prng prng;
    bool calm;
    uint32_t event;                                       // recorder: the SEND of what is being posted
    connection pairs[SK_NODES_MAX + 1][SK_NODES_MAX + 1]; // [lower][higher]
};

static connection *pair_of(sim_network *network, sk_node_id a, sk_node_id b)
{
    SK_ASSERT(a != b && a >= 1 && b >= 1 && a <= SK_NODES_MAX && b <= SK_NODES_MAX);
    return a < b ? &network->pairs[a][b] : &network->pairs[b][a];
}

static int side_of(sk_node_id self, sk_node_id other)
{
    return self < other ? 0 : 1;
}

static direction *towards(sim_network *network, sk_node_id from, sk_node_id to)
{
    return &pair_of(network, from, to)->to[side_of(to, from)];
}

static void drop_stalled(direction *way)
{
    while (!sk_list_empty(&way->stalled)) {
        message *first = SK_CONTAINER(way->stalled.next, message, link);
        sk_list_remove(&first->link);
        sk_free(first);
    }
}

sim_network *sim_network_open(sim_world *world, sk_prng prng)
{
    sim_network *network = sk_alloc_zeroed(sizeof *network);
    network->world = world;
    network->prng = prng;
    for (sk_node_id a = 1; a <= SK_NODES_MAX; a++) {
        for (sk_node_id b = a + 1; b <= SK_NODES_MAX; b++) {
            sk_list_init(&network->pairs[a][b].to[0].stalled);
            sk_list_init(&network->pairs[a][b].to[1].stalled);
        }
    }
    return network;
}

void sim_network_close(sim_network *network)
{
    for (sk_node_id a = 1; a <= SK_NODES_MAX; a++) {
        for (sk_node_id b = a + 1; b <= SK_NODES_MAX; b++) {
            for (int side = 0; side < 2; side++) {
                drop_stalled(&network->pairs[a][b].to[side]);
                sk_free(network->pairs[a][b].to[side].old);
            }
        }
    }
    sk_free(network);
}

// ---- Sending ----

static sk_ns draw_delay(sim_network *network)
{
    const sim_swarm *swarm = &network->world->swarm;
    if (swarm->delay_bound) return sk_prng_between(&network->prng, swarm->delay_min, swarm->delay_bound);
    if (network->calm) return swarm->delay_min + sim_swarm_around(&network->prng, 200 * SK_US);
    sk_ns delay = swarm->delay_min + sim_swarm_around(&network->prng, swarm->delay_mean);
    if (swarm->fault[SIM_FAULT_NET_DELAY]) sim_world_count(network->world, SIM_FAULT_NET_DELAY);
    if (swarm->tail && sk_prng_chance(&network->prng, swarm->tail, 1000000)) {
        sim_world_count(network->world, SIM_FAULT_NET_TAIL);
        delay += 100 * swarm->delay_mean;
    }
    return delay;
}

static message *message_make(const connection *pair, sk_node_id from, sk_node_id to, sk_slice bytes)
{
    message *made = sk_alloc(sizeof *made + bytes.size);
    *made = (message){.generation = pair->generation, .from = from, .to = to, .size = bytes.size};
    if (bytes.size) memcpy(made->bytes, bytes.data, bytes.size);
    sk_list_init(&made->link);
    return made;
}

// Schedules a delivery; if `ordered`, after all earlier ones.
static void post(sim_network *network, message *sent, bool ordered)
{
    direction *way = towards(network, sent->from, sent->to);
    if (!sent->event) sent->event = network->event;
    sk_ns now = network->world->now, time = now + draw_delay(network) + way->way.extra;
    if (way->way.bandwidth) {
        sk_ns begin = way->busy_until > now ? way->busy_until : now;
        way->busy_until = begin + sent->size * SK_S / way->way.bandwidth;
        if (time < way->busy_until) time = way->busy_until;
    }
    if (way->way.capacity && way->under_way >= way->way.capacity && time < way->last) time = way->last + (time - now);
    if (ordered) {
        if (time <= way->last) time = way->last + 1;
        way->last = time;
    }
    way->under_way++;
    sim_world_push(network->world, time, SIM_WORLD_DELIVER, sent->to, sent->from, sent->generation, sent);
}

static void damage(sim_network *network, message *sent)
{
    const bool *on = network->world->swarm.fault;
    bool cut = on[SIM_FAULT_NET_TRUNCATE] && (!on[SIM_FAULT_NET_CORRUPT] || sk_prng_chance(&network->prng, 1, 2));
    if (cut) {
        sent->size = (size_t)sk_prng_below(&network->prng, sent->size);
        sim_world_count(network->world, SIM_FAULT_NET_TRUNCATE);
        return;
    }
    size_t flips = (size_t)sk_prng_between(&network->prng, 1, 3);
    size_t last = sent->size;
    for (size_t i = 0; i < flips; i++) {
        size_t at = (size_t)sk_prng_below(&network->prng, sent->size);
        if (at == last) continue; // never undo a flip
        sent->bytes[at] ^= (uint8_t)(1u << sk_prng_below(&network->prng, 8));
        last = at;
        break;
    }
    sim_world_count(network->world, SIM_FAULT_NET_CORRUPT);
}

static void post_late(sim_network *network, message *sent, sk_ns delay)
{
    direction *way = towards(network, sent->from, sent->to);
    way->way.extra += delay;
    post(network, sent, false);
    way->way.extra -= delay;
}

static bool draw(sim_network *network, uint32_t of_a_million, enum sim_fault fault)
{
    if (!of_a_million || !sk_prng_chance(&network->prng, of_a_million, 1000000)) return false;
    sim_world_count(network->world, fault);
    return true;
}

// Keeps one message in a while, and sends the one it kept again much later.
static void replay_old(sim_network *network, const connection *pair, direction *way, const message *sent)
{
    if (way->old && way->old->generation == pair->generation) {
        message *copy =
            message_make(pair, way->old->from, way->old->to, sk_slice_make(way->old->bytes, way->old->size));
        copy->event = way->old->event;
        post(network, copy, false);
    }
    sk_free(way->old);
    way->old = message_make(pair, sent->from, sent->to, sk_slice_make(sent->bytes, sent->size));
    way->old->event = network->event;
}

// The frame's kind, or for a protocol's message, that of the message: its first byte.
static uint32_t kind_bit(const sk_frame *frame)
{
    uint32_t kind = (uint32_t)frame->kind;
    if (frame->kind == SK_FRAME_PROTOCOL && frame->payload.size) kind = SIM_FRAME_KINDS + frame->payload.data[0];
    return kind < SIM_NETWORK_KINDS ? 1u << kind : 0;
}

// Is the frame lost to a send omission, or to a partition by kind or by space?
static bool omitted(sim_network *network, sk_node_id from, sk_node_id to, const sk_frame *frame)
{
    uint32_t omits = network->world->computers[from].omit_send;
    if (omits && sk_prng_chance(&network->prng, omits, 1000000)) return true;
    const sim_network_way *way = &towards(network, from, to)->way;
    if (way->lost == UINT32_MAX) return true; // also the kinds that have no bit
    return (way->lost & kind_bit(frame)) || (way->cut_space && frame->space == way->cut_space);
}

// What a node asks of all at one instant reaches a bare majority in time, and each time another.
static bool straggles(sim_network *network, sk_node_id from, sk_node_id to, const sk_frame *frame)
{
    sim_world *world = network->world;
    if (!world->swarm.straggle || network->calm || frame->space != world->swarm.data_space) return false;
    if (kind_bit(frame) != 1u << (SIM_FRAME_KINDS + world->swarm.straggle_kind)) return false;
    uint64_t peers = world->computer_count - 1, first = sk_hash_mix(world->now, from) % peers;
    if ((first + to - (to > from)) % peers >= peers / 2) return false;
    sim_world_count(world, SIM_FAULT_NET_REORDER);
    return true;
}

static void send_honest(sim_network *network, const connection *pair, sk_node_id from, sk_node_id to,
                        const sk_frame *frame, sk_slice bytes)
{
    const sim_swarm *swarm = &network->world->swarm;
    bool may_suffer = frame->kind == SK_FRAME_PROTOCOL || swarm->hostile_frames;
    bool ordered = true;
    if (omitted(network, from, to, frame)) return;
    message *sent = message_make(pair, from, to, bytes);
    sim_plant_frame(network->world->plant, network->world, &network->prng, sent->bytes, sent->size, &sent->from);
    if (sent->from == to) sent->from = from;
    if (sent->from != from) { // a planted bug: it claims to come from somebody else
        sent->generation = pair_of(network, sent->from, to)->generation;
        post(network, sent, false);
        return;
    }
    if (!network->calm) {
        if (may_suffer && draw(network, swarm->loss, SIM_FAULT_NET_LOSS)) {
            sk_free(sent);
            return;
        }
        if (may_suffer && draw(network, swarm->duplicate, SIM_FAULT_NET_DUPLICATE))
            post(network, message_make(pair, from, to, bytes), false);
        if (may_suffer && draw(network, swarm->replay, SIM_FAULT_NET_REPLAY))
            replay_old(network, pair, towards(network, from, to), sent);
        if (may_suffer && draw(network, swarm->reorder, SIM_FAULT_NET_REORDER)) ordered = false;
        if (swarm->corrupt && sk_prng_chance(&network->prng, swarm->corrupt, 1000000)) damage(network, sent);
    }
    // Otherwise the broker's direct lane would hardly ever be slower than its log.
    bool overtaken = frame->kind == SK_FRAME_MQTT_BATCH && !network->calm &&
                     draw(network, swarm->mqtt.late_batches, SIM_FAULT_NET_REORDER);
    if (overtaken) post_late(network, sent, sk_prng_below(&network->prng, 4 * swarm->request_timeout));
    else if (straggles(network, from, to, frame))
        post_late(network, sent, sk_prng_below(&network->prng, swarm->straggle));
    else post(network, sent, ordered);
}

static void send_frame(sim_network *network, const connection *pair, sk_node_id from, sk_node_id to,
                       const sk_frame *frame, sk_slice bytes)
{
    sim_world *world = network->world;
    if (!world->lie || from > world->liars) {
        send_honest(network, pair, from, to, frame, bytes);
        return;
    }
    sk_buffer lie = {0};
    sk_frame told;
    size_t used;
    sk_buffer_append_slice(&lie, bytes);
    bool sent = world->lie(world, &network->prng, from, to, &lie);
    if (sent && sk_frame_parse(sk_buffer_slice(&lie), &told, &used) == 1)
        send_honest(network, pair, from, to, &told, sk_buffer_slice(&lie));
    sk_buffer_deinit(&lie);
}

void sim_network_send(sim_network *network, sk_node_id from, sk_node_id to, sk_slice frames)
{
    connection *pair = pair_of(network, from, to);
    int side = side_of(from, to);
    if (!pair->up[side] || !pair->open || pair->up_generation[side] != pair->generation) return;
    sim_trace_mix(&network->world->trace, SIM_WORLD_DELIVER, from, sk_hash64(to, frames.data, frames.size));
    if (network->world->recorder) network->event = sim_recorder_send(network->world->recorder, from, to, frames);
    const sim_swarm *swarm = &network->world->swarm;
    bool whole = network->calm || !(swarm->loss || swarm->duplicate || swarm->replay || swarm->reorder ||
                                    swarm->corrupt || swarm->straggle);
    if (network->world->disaster_at) sim_halt_tap(network->world, from, frames);
    const sim_network_way *way = &towards(network, from, to)->way;
    bool picky = network->world->computers[from].omit_send || way->lost || way->cut_space || network->world->lie;
    if (whole && !picky && network->world->plant == SIM_PLANT_NONE) {
        post(network, message_make(pair, from, to, frames), true);
        return;
    }
    while (frames.size) {
        sk_frame frame;
        size_t used;
        int complete = sk_frame_parse(frames, &frame, &used);
        SK_ASSERT(complete == 1); // the node hands over whole, right frames
        send_frame(network, pair, from, to, &frame, sk_slice_make(frames.data, used));
        if (network->event) network->event++;
        frames = sk_slice_make(frames.data + used, frames.size - used);
    }
}

// ---- Connections ----

static void dial_later(sim_network *network, sk_node_id a, sk_node_id b, sk_ns wait)
{
    connection *pair = pair_of(network, a, b);
    if (pair->dialling) return;
    pair->dialling = true;
    sim_world_push(network->world, network->world->now + wait, SIM_WORLD_DIAL, a < b ? a : b, a < b ? b : a, 0, NULL);
}

static void redial(sim_network *network, sk_node_id a, sk_node_id b)
{
    sk_ns longest = network->calm ? 50 * SK_MS : network->world->swarm.redial_max;
    dial_later(network, a, b, SK_MS + sk_prng_below(&network->prng, longest));
}

static void notify_down(sim_network *network, sk_node_id self, sk_node_id peer)
{
    connection *pair = pair_of(network, self, peer);
    int side = side_of(self, peer);
    if (!pair->up[side]) return;
    pair->up[side] = false;
    sim_computer *computer = &network->world->computers[self];
    if (!sim_computer_up(computer)) return;
    if (network->world->recorder)
        sim_recorder_node(network->world->recorder, self, SIM_TOPIC_LINK, "link to n%" PRIu32 " is down", peer);
    SIM_TRACE(&network->world->trace, "link %" PRIu32 " sees %" PRIu32 " down", self, peer);
    sim_trace_mix(&network->world->trace, SIM_WORLD_NOTICE, self, peer);
    sim_computer_input(computer);
    sk_node_peer_down(computer->node, peer);
}

void sim_network_break(sim_network *network, sk_node_id a, sk_node_id b, sk_ns notice)
{
    connection *pair = pair_of(network, a, b);
    if (pair->open) {
        pair->open = false;
        drop_stalled(&pair->to[0]);
        drop_stalled(&pair->to[1]);
    }
    for (int side = 0; side < 2; side++) {
        sk_node_id self = (side == 0) == (a < b) ? a : b, peer = self == a ? b : a;
        if (!pair->up[side] || notice == SK_NEVER) continue;
        sk_ns wait = notice ? sk_prng_below(&network->prng, notice) : 0;
        sim_world_push(network->world, network->world->now + wait, SIM_WORLD_NOTICE, self, peer,
                       pair->up_generation[side], NULL);
    }
    redial(network, a, b);
}

static void on_notice(sim_network *network, sk_node_id self, sk_node_id peer, uint64_t generation)
{
    connection *pair = pair_of(network, self, peer);
    int side = side_of(self, peer);
    if (!pair->up[side] || pair->up_generation[side] != generation) return;
    if (network->world->computers[self].paused) { // it will notice when it runs again
        sim_world_push(network->world, network->world->now + 10 * SK_MS, SIM_WORLD_NOTICE, self, peer, generation,
                       NULL);
        return;
    }
    notify_down(network, self, peer);
}

static void send_hello(sim_network *network, const connection *pair, sk_node_id from, sk_node_id to)
{
    sk_hello hello;
    sk_node_hello(network->world->computers[from].node, &hello);
    sk_buffer bytes = {0};
    sk_hello_write(&bytes, &hello);
    message *sent = message_make(pair, from, to, sk_buffer_slice(&bytes));
    sent->hello = true;
    if (network->world->recorder)
        network->event = sim_recorder_send(network->world->recorder, from, to, sk_buffer_slice(&bytes));
    sk_buffer_deinit(&bytes);
    post(network, sent, true);
}

static bool knows_address(const sim_computer *from, const sim_computer *to)
{
    return !to->gone && strcmp(to->address, SK_ADDRESS_NONE) != 0 && !strcmp(from->dials[to->id], to->address);
}

// In the end the operator gives the members' addresses to a node whose peers have all been replaced.
static bool can_dial(const sim_world *world, sk_node_id from, sk_node_id to)
{
    if (!world->swarm.voters_min || knows_address(&world->computers[from], &world->computers[to])) return true;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        if (knows_address(&world->computers[from], &world->computers[id])) return false;
    }
    return world->healed;
}

static void on_dial(sim_network *network, sk_node_id a, sk_node_id b)
{
    connection *pair = pair_of(network, a, b);
    sim_world *world = network->world;
    pair->dialling = false;
    if (pair->open || (world->unwired[a] >> b & 1)) return;
    if (!world->computers[a].node || !world->computers[b].node) return; // it dials when it starts
    bool possible = sim_computer_running(&world->computers[a]) && sim_computer_running(&world->computers[b]) &&
                    !pair->to[0].blocked && !pair->to[1].blocked && (can_dial(world, a, b) || can_dial(world, b, a));
    if (sk_node_peer_shunned(world->computers[a].node, b) && sk_node_peer_shunned(world->computers[b].node, a))
        possible = false;
    if (possible && pair->refused_until > world->now) {
        sim_world_count(world, SIM_FAULT_NET_REFUSED);
        possible = false;
    }
    if (!possible) {
        redial(network, a, b);
        return;
    }
    notify_down(network, a, b); // if it still considered the old connection up
    notify_down(network, b, a);
    pair->open = true;
    pair->generation++;
    pair->to[0].last = pair->to[1].last = world->now;
    pair->to[0].busy_until = pair->to[1].busy_until = world->now;
    if (!network->calm && world->swarm.fault[SIM_FAULT_NET_SLOW_ACCEPT] && sk_prng_chance(&network->prng, 1, 3)) {
        pair->to[0].last = pair->to[1].last = world->now + sk_prng_below(&network->prng, 2 * SK_S);
        sim_world_count(world, SIM_FAULT_NET_SLOW_ACCEPT);
    }
    send_hello(network, pair, a, b);
    send_hello(network, pair, b, a);
}

// ---- Delivering ----

static void on_hello(sim_network *network, const message *got)
{
    sim_world *world = network->world;
    connection *pair = pair_of(network, got->from, got->to);
    sim_computer *computer = &world->computers[got->to];
    sk_frame frame;
    sk_hello hello;
    size_t used;
    char why[160] = "";
    int complete = sk_frame_parse(sk_slice_make(got->bytes, got->size), &frame, &used);
    SK_ASSERT(complete == 1 && frame.kind == SK_FRAME_HELLO);
    if (world->recorder) sim_recorder_receive(world->recorder, got->from, got->to, got->event, &frame);
    int error = sk_hello_read(frame.payload, &hello);
    SK_ASSERT(error == 0);
    if (hello.members_size || hello.lineage_size) sim_computer_input(computer);
    error = sk_node_peer_judge(computer->node, &hello, why, sizeof why);
    if (error) {
        SIM_TRACE(&world->trace, "link %" PRIu32 " refuses %" PRIu32 ": %s", got->to, got->from, why);
        sim_network_break(network, got->from, got->to, 0);
        return;
    }
    int side = side_of(got->to, got->from);
    SK_ASSERT(!pair->up[side]);
    pair->up[side] = true;
    pair->up_generation[side] = pair->generation;
    SIM_TRACE(&world->trace, "link %" PRIu32 " sees %" PRIu32 " up", got->to, got->from);
    sim_computer_input(computer);
    sim_circuits_replaced(world->circuits, got->to, got->from);
    sk_node_peer_up(computer->node, &hello);
}

static void receive(sim_network *network, const message *got)
{
    sim_world *world = network->world;
    sim_computer *computer = &world->computers[got->to];
    connection *pair = pair_of(network, got->from, got->to);
    sim_trace_mix(&world->trace, SIM_WORLD_DELIVER, got->to, got->size);
    if (got->hello) {
        on_hello(network, got);
        return;
    }
    if (!pair->up[side_of(got->to, got->from)]) return; // overtook the hello
    sim_computer_input(computer);
    sk_slice left = sk_slice_make(got->bytes, got->size);
    for (uint32_t event = got->event; left.size; event++) {
        sk_frame frame;
        size_t used;
        int result = sk_frame_parse(left, &frame, &used);
        if (result != 1 && world->recorder) sim_recorder_receive(world->recorder, got->from, got->to, event, NULL);
        if (result != 1) { // detected corruption breaks the connection
            SIM_TRACE(&world->trace, "link %" PRIu32 " got a damaged frame from %" PRIu32, got->to, got->from);
            sim_network_break(network, got->from, got->to, world->swarm.notice_max);
            return;
        }
        bool omits = computer->omit_receive && sk_prng_chance(&network->prng, computer->omit_receive, 1000000);
        if (!omits && world->recorder) sim_recorder_receive(world->recorder, got->from, got->to, event, &frame);
        if (!omits) sim_packing_deliver(computer, got->from, &frame);
        left = sk_slice_make(left.data + used, left.size - used);
    }
}

static bool flows(const sim_network *network, const direction *way, sk_node_id to)
{
    return !way->blocked && !way->clogged && !network->world->computers[to].paused;
}

static bool fits(const direction *way, const message *one)
{
    return !way->way.mtu || one->size <= way->way.mtu;
}

static void on_deliver(sim_network *network, message *got)
{
    connection *pair = pair_of(network, got->from, got->to);
    direction *way = towards(network, got->from, got->to);
    SK_ASSERT(way->under_way > 0);
    way->under_way--;
    bool alive =
        pair->open && pair->generation == got->generation && sim_computer_up(&network->world->computers[got->to]);
    if (alive && (!flows(network, way, got->to) || !fits(way, got) || !sk_list_empty(&way->stalled))) {
        sk_list_push_back(&way->stalled, &got->link);
        return;
    }
    if (alive) receive(network, got);
    sk_free(got);
}

static void on_drain(sim_network *network, sk_node_id from, sk_node_id to)
{
    connection *pair = pair_of(network, from, to);
    direction *way = towards(network, from, to);
    uint64_t generation = pair->generation;
    while (!sk_list_empty(&way->stalled) && flows(network, way, to)) {
        message *first = SK_CONTAINER(way->stalled.next, message, link);
        if (!fits(way, first)) break;
        sk_list_remove(&first->link);
        bool alive = pair->open && pair->generation == generation && first->generation == generation;
        if (alive) receive(network, first);
        sk_free(first);
    }
}

static void drain_soon(sim_network *network, sk_node_id from, sk_node_id to)
{
    if (sk_list_empty(&towards(network, from, to)->stalled)) return;
    sim_world_push(network->world, network->world->now + sk_prng_below(&network->prng, SK_MS), SIM_WORLD_DRAIN, from,
                   to, 0, NULL);
}

void sim_network_event(sim_network *network, const sim_event *event)
{
    switch ((enum sim_world_event)event->kind) {
    case SIM_WORLD_DELIVER: on_deliver(network, event->pointer); break;
    case SIM_WORLD_DRAIN: on_drain(network, event->a, event->b); break;
    case SIM_WORLD_DIAL: on_dial(network, event->a, event->b); break;
    case SIM_WORLD_NOTICE: on_notice(network, event->a, event->b, event->c); break;
    default: SK_UNREACHABLE();
    }
}

// ---- What others do to it ----

void sim_network_started(sim_network *network, sk_node_id id)
{
    for (sk_node_id other = 1; other <= network->world->computer_count; other++) {
        if (other != id) dial_later(network, id, other, SK_MS);
    }
}

void sim_network_stopped(sim_network *network, sk_node_id id)
{
    for (sk_node_id other = 1; other <= network->world->computer_count; other++) {
        if (other == id) continue;
        pair_of(network, id, other)->up[side_of(id, other)] = false;
        sim_network_break(network, id, other, network->calm ? SK_MS : network->world->swarm.notice_max);
    }
}

void sim_network_resumed(sim_network *network, sk_node_id id)
{
    for (sk_node_id other = 1; other <= network->world->computer_count; other++) {
        if (other != id) drain_soon(network, other, id);
    }
}

void sim_network_block(sim_network *network, sk_node_id from, sk_node_id to, bool blocked)
{
    direction *way = towards(network, from, to);
    if (network->world->recorder && way->blocked != blocked)
        sim_recorder_mark(network->world->recorder, blocked ? SIM_MARK_CUT : SIM_MARK_UNCUT, from, to,
                          "n%" PRIu32 " -> n%" PRIu32, from, to);
    way->blocked = blocked;
    if (!blocked) drain_soon(network, from, to);
}

void sim_network_clog(sim_network *network, sk_node_id from, sk_node_id to, bool clogged)
{
    towards(network, from, to)->clogged = clogged;
    if (!clogged) drain_soon(network, from, to);
}

sim_network_way *sim_network_way_of(sim_network *network, sk_node_id from, sk_node_id to)
{
    return &towards(network, from, to)->way;
}

void sim_network_way_mended(sim_network *network, sk_node_id from, sk_node_id to)
{
    const direction *way = towards(network, from, to);
    if (way->last > network->world->now + 200 * SK_MS) sim_network_break(network, from, to, SK_MS);
    drain_soon(network, from, to);
}

void sim_network_refuse(sim_network *network, sk_node_id a, sk_node_id b, sk_ns until)
{
    pair_of(network, a, b)->refused_until = until;
}

void sim_network_narrow(sim_network *network, uint64_t bandwidth)
{
    for (sk_node_id from = 1; from <= network->world->computer_count; from++) {
        for (sk_node_id to = 1; to <= network->world->computer_count; to++) {
            if (from != to) towards(network, from, to)->way.bandwidth = bandwidth;
        }
    }
}

void sim_network_calm(sim_network *network, bool calm)
{
    network->calm = calm;
}

void sim_network_heal(sim_network *network)
{
    for (sk_node_id a = 1; a <= network->world->computer_count; a++) {
        for (sk_node_id b = a + 1; b <= network->world->computer_count; b++) {
            connection *pair = pair_of(network, a, b);
            pair->refused_until = 0;
            sim_network_block(network, a, b, false);
            sim_network_block(network, b, a, false);
            sim_network_clog(network, a, b, false);
            sim_network_clog(network, b, a, false);
            *sim_network_way_of(network, a, b) = *sim_network_way_of(network, b, a) = (sim_network_way){0};
            sim_network_way_mended(network, a, b);
            sim_network_way_mended(network, b, a);
            if (!pair->open) sim_network_break(network, a, b, SK_MS);
        }
    }
}
