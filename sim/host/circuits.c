#include "sim/host/circuits.h"

#include <inttypes.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "server/command/command.h"
#include "sim/host/packing.h"
#include "sim/world/computer.h"

enum { RECORD_HEADER_SIZE = 12 }; // the sender's serial, the record's number, its size

typedef struct end {
    bool open;   // between the node's circuit_open and circuit_close
    bool up;     // it is the node's link
    bool cut;    // by this side
    bool lost;   // the node is yet to hear that its link has gone
    bool queued; // an event is in the heap
    bool stalled;
    uint32_t serial, other_serial, sent, received;
    sk_buffer out, in;
} end;

struct sim_circuits {
    sim_world *world;
    sk_prng prng;
    uint32_t serials;
    end ends[SK_NODES_MAX + 1][SK_NODES_MAX + 1]; // [self][peer]
};

static void reset(end *side)
{
    sk_buffer_deinit(&side->out);
    sk_buffer_deinit(&side->in);
    *side = (end){.lost = side->lost || side->up, .queued = side->queued};
}

sim_circuits *sim_circuits_open(sim_world *world, sk_prng prng)
{
    sim_circuits *circuits = sk_alloc_zeroed(sizeof *circuits);
    circuits->world = world;
    circuits->prng = prng;
    return circuits;
}

void sim_circuits_close(sim_circuits *circuits)
{
    for (sk_node_id id = 1; id <= SK_NODES_MAX; id++) sim_circuits_stopped(circuits, id);
    sk_free(circuits);
}

static end *wake(sim_circuits *circuits, sk_node_id self, sk_node_id peer)
{
    end *side = &circuits->ends[self][peer];
    sk_ns wait = circuits->world->computers[self].paused ? 100 * SK_MS : sk_prng_below(&circuits->prng, 100 * SK_US);
    if (!side->queued)
        sim_world_push(circuits->world, circuits->world->now + wait, SIM_WORLD_CIRCUIT, self, peer, 0, NULL);
    side->queued = true;
    return side;
}

static void write_record(end *side, sk_slice frames)
{
    sk_write_u32(&side->out, side->serial);
    sk_write_u32(&side->out, side->sent++);
    sk_write_u32(&side->out, (uint32_t)frames.size);
    sk_buffer_append_slice(&side->out, frames);
}

// ---- The node's calls ----

static end *called(sk_node_host *host, sk_node_id peer)
{
    const sim_computer *computer = SK_CONTAINER(host, sim_computer, host);
    SK_ASSERT(computer->turning);
    return wake(computer->world->circuits, computer->id, peer);
}

static sim_circuits *circuits_of(sk_node_host *host)
{
    return SK_CONTAINER(host, sim_computer, host)->world->circuits;
}

void sim_circuit_open(sk_node_host *host, sk_node_id peer, bool dials)
{
    end *side = called(host, peer);
    SK_ASSERT(!side->open);
    side->open = true;
    side->serial = ++circuits_of(host)->serials;
}

bool sim_circuit_input(sk_node_host *host, sk_node_id peer, sk_slice bytes)
{
    end *side = called(host, peer);
    SK_ASSERT(side->open);
    if (sk_prng_chance(&circuits_of(host)->prng, 1, 20)) return false;
    sk_buffer_append_slice(&side->in, bytes);
    return true;
}

void sim_circuit_resume(sk_node_host *host, sk_node_id peer)
{
    called(host, peer)->stalled = false;
}

void sim_circuit_close(sk_node_host *host, sk_node_id peer)
{
    end *side = called(host, peer);
    SK_ASSERT(side->open);
    reset(side);
}

// ---- The network's calls ----

bool sim_circuits_send(sim_circuits *circuits, sk_node_id self, sk_node_id peer, sk_slice frames)
{
    if (!circuits || !circuits->ends[self][peer].up) return false;
    write_record(wake(circuits, self, peer), frames);
    return true;
}

void sim_circuits_cut(sim_circuits *circuits, sk_node_id self, sk_node_id peer)
{
    if (circuits && circuits->ends[self][peer].up) wake(circuits, self, peer)->cut = true;
}

void sim_circuits_replaced(sim_circuits *circuits, sk_node_id self, sk_node_id peer)
{
    if (!circuits) return;
    end *side = &circuits->ends[self][peer];
    if (side->up) sim_world_reach(circuits->world, SIM_SOMETIMES_DIRECT_AGAIN);
    if (side->open) wake(circuits, self, peer)->cut = true;
    side->up = side->lost = false;
}

void sim_circuits_stopped(sim_circuits *circuits, sk_node_id self)
{
    for (sk_node_id peer = 1; circuits && peer <= SK_NODES_MAX; peer++) {
        reset(&circuits->ends[self][peer]);
        circuits->ends[self][peer].lost = false;
    }
}

// ---- Between turns ----

static void on_hello(sim_computer *computer, sk_node_id peer, end *side, const sk_frame *frame)
{
    sk_hello hello;
    char why[160];
    int error = frame->kind == SK_FRAME_HELLO ? sk_hello_read(frame->payload, &hello) : SK_EPROTOCOL;
    SK_ASSERT(error == 0 && hello.node == peer);
    side->cut = sk_node_peer_judge(computer->node, &hello, why, sizeof why) != 0 ||
                sk_peer_linked(&computer->node->members, peer);
    if (side->cut) return;
    side->up = true;
    SIM_TRACE(&computer->world->trace, "link %" PRIu32 " sees %" PRIu32 " up, relayed", computer->id, peer);
    sim_world_reach(computer->world, SIM_SOMETIMES_RELAYED);
    sk_node_peer_up_relayed(computer->node, &hello);
}

// False: the bytes are not what the other end has written.
static bool read_records(sim_computer *computer, sk_node_id peer, end *side)
{
    while (!side->cut && side->in.size >= RECORD_HEADER_SIZE) {
        sk_reader reader = sk_reader_make(sk_buffer_slice(&side->in));
        uint32_t serial = sk_read_u32(&reader), number = sk_read_u32(&reader), size = sk_read_u32(&reader);
        if (!side->received) side->other_serial = serial;
        if (serial != side->other_serial || number != side->received) return false;
        if (sk_reader_left(&reader) < size) break;
        side->received++;
        for (sk_slice left = sk_read_bytes(&reader, size); left.size;) {
            sk_frame frame;
            size_t used;
            if (sk_frame_parse(left, &frame, &used) != 1) return false;
            if (side->up) sim_packing_deliver(computer, peer, &frame);
            else on_hello(computer, peer, side, &frame);
            left = sk_slice_make(left.data + used, left.size - used);
        }
        sk_buffer_consume(&side->in, RECORD_HEADER_SIZE + size);
    }
    return true;
}

static void write_hello(sim_computer *computer, end *side)
{
    sk_hello hello;
    sk_buffer frame = {0};
    sk_node_hello(computer->node, &hello);
    sk_hello_write(&frame, &hello);
    write_record(side, sk_buffer_slice(&frame));
    sk_buffer_deinit(&frame);
}

void sim_circuits_event(sim_circuits *circuits, sk_node_id self, sk_node_id peer)
{
    sim_computer *computer = &circuits->world->computers[self];
    end *side = &circuits->ends[self][peer];
    side->queued = false;
    if (computer->paused) wake(circuits, self, peer);
    if (!sim_computer_running(computer)) return;
    sim_computer_input(computer);
    if (side->lost) sk_node_peer_down(computer->node, peer);
    side->lost = false;
    if (!side->open) return;
    if (!side->sent) write_hello(computer, side);
    if (!read_records(computer, peer, side))
        sim_world_fail(circuits->world, SIM_VERDICT_WRONG,
                       "a circuit gave node %" PRIu32 " other bytes than node %" PRIu32 " wrote to it", self, peer);
    if (side->cut) {
        sk_node_circuit_end(computer->node, peer);
    } else if (side->out.size && !side->stalled) {
        sk_buffer_consume(&side->out, sk_node_circuit_write(computer->node, peer, sk_buffer_slice(&side->out)));
        side->stalled = side->out.size != 0;
    }
}
