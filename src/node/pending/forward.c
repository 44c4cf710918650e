#include "node/pending/forward.h"

#include "base/alloc.h"
#include "base/assert.h"

enum { ANSWER_BYTES_MAX = 1024 * 1024, ANSWER_BYTES_KEPT = 64 * 1024 };

void sk_forward_init(sk_forwards *forwards, sk_space *space)
{
    *forwards = (sk_forwards){.space = space};
}

void sk_forward_deinit(sk_forwards *forwards)
{
    for (size_t i = 0; i < forwards->count; i++) sk_buffer_deinit(&forwards->peers[i].answers);
    sk_free(forwards->peers);
}

static sk_forwarding *forwarding(sk_forwards *forwards, sk_node_id origin)
{
    for (size_t i = 0; i < forwards->count; i++) {
        if (forwards->peers[i].origin == origin) return &forwards->peers[i];
    }
    return NULL;
}

static void flush_peer(sk_forwards *forwards, sk_forwarding *peer)
{
    if (!peer->answers.size) return;
    sk_peer_queue(forwards->space->members, peer->origin, SK_FRAME_ANSWER, forwards->space->id,
                  sk_buffer_slice(&peer->answers), false);
    sk_buffer_reset(&peer->answers, ANSWER_BYTES_KEPT);
}

void sk_forward_flush(sk_forwards *forwards)
{
    for (size_t i = 0; i < forwards->count; i++) flush_peer(forwards, &forwards->peers[i]);
}

void sk_forward_answer(sk_forwards *forwards, sk_node_id origin, uint64_t life, uint64_t number, int error,
                       sk_slice reply)
{
    SK_ASSERT(error <= 0);
    if (reply.size > ANSWER_BYTES_MAX || !sk_dedup_reply_kept(reply)) {
        // An origin that has a copy gets a large reply by applying the entry itself, which spares the link.
        const sk_space *space = forwards->space;
        if (!space->protocol->peer_status(space->replica, origin).remote) return;
        if (reply.size > sk_remote_reply_max(&space->env->config)) reply = sk_dedup_not_kept();
    }
    sk_forwarding *peer = forwarding(forwards, origin);
    if (!peer || peer->life != life) return; // the number means another request by now
    if (!peer->answers.size) sk_write_varint(&peer->answers, life);
    sk_write_varint(&peer->answers, number);
    sk_write_varint(&peer->answers, (uint64_t)-error);
    if (!error) sk_write_sized(&peer->answers, reply);
    if (peer->answers.size > ANSWER_BYTES_MAX) flush_peer(forwards, peer);
}

void sk_forward_refuse(sk_forwards *forwards, sk_node_id origin, uint64_t number, int why)
{
    sk_forwarding *forward = forwarding(forwards, origin);
    if (!forward) return;
    forward->accept = number;
    sk_forward_answer(forwards, origin, forward->life, number, why, sk_slice_make(NULL, 0));
}

void sk_forward_gap(sk_forwards *forwards, sk_node_id origin, uint64_t life)
{
    sk_forwarding *forward = forwarding(forwards, origin);
    if (forward && forward->life == life) forward->accept = 0;
}

static void begin_life(sk_forwarding *peer, uint64_t life)
{
    peer->life = life;
    peer->accept = 0;
    sk_buffer_reset(&peer->answers, ANSWER_BYTES_KEPT);
}

void sk_forward_peer_up(sk_forwards *forwards, sk_node_id id)
{
    sk_forwarding *peer = forwarding(forwards, id);
    if (peer) {
        begin_life(peer, 0);
        return;
    }
    forwards->peers = sk_realloc(forwards->peers, (forwards->count + 1) * sizeof *forwards->peers);
    forwards->peers[forwards->count++] = (sk_forwarding){.origin = id};
}

void sk_forward_forget(sk_forwards *forwards)
{
    for (size_t i = 0; i < forwards->count; i++) forwards->peers[i].accept = 0;
}

sk_forward_frame sk_forward_begin(sk_forwards *forwards, const sk_peer *peer, sk_slice payload)
{
    sk_node_id from = peer->id;
    sk_forwarding *forward = forwarding(forwards, from);
    SK_ASSERT(forward); // its link is up
    sk_peer_status status = forwards->space->protocol->peer_status(forwards->space->replica, from);
    bool holder = status.seat ? status.seat == peer->mark : !status.vacant;
    sk_reader reader = sk_reader_make(payload);
    uint64_t life = sk_read_varint(&reader);
    if (life != forward->life) begin_life(forward, life);
    bool seated = holder && life == sk_space_life(forwards->space, from, peer->boot);
    uint64_t answered = sk_read_varint(&reader);
    // A request that we refused may have been answered through an earlier copy, and will not come again.
    if (!reader.bad && forward->accept && forward->accept <= answered) forward->accept = answered + 1;
    return (sk_forward_frame){.from = forward, .reader = reader, .answered = answered, .seated = seated};
}

static sk_caller read_caller(const sk_space *space, uint8_t flags, sk_reader *reader)
{
    // A node that knows no users sends its clients' requests to the other spaces, and mostly its own to the system
    // space.
    if (!(flags & SK_FORWARD_CALLER))
        return (sk_caller){.user = space->id == SK_SPACE_SYSTEM ? SK_USER_NODE : SK_USER_ANONYMOUS};
    uint32_t user = (uint32_t)sk_read_varint(reader);
    return (sk_caller){.user = user, .version = (uint32_t)sk_read_varint(reader)};
}

// An origin without a copy has no other way to get an answer that was lost.
static void answer_again(sk_forwards *forwards, const sk_forwarding *from, uint64_t number)
{
    const sk_space *space = forwards->space;
    sk_slice reply;
    if (space->protocol->primary_backup && !space->diverged &&
        sk_dedup_look(&space->dedup, from->origin, from->life, number, &reply) == SK_DEDUP_REPEAT)
        sk_forward_answer(forwards, from->origin, from->life, number, 0, reply);
}

bool sk_forward_next(sk_forwards *forwards, sk_forward_frame *frame, sk_envelope *out)
{
    sk_forwarding *forward = frame->from;
    while (sk_reader_left(&frame->reader)) {
        uint64_t number = sk_read_varint(&frame->reader);
        uint8_t flags = sk_read_u8(&frame->reader);
        uint64_t routing = flags & SK_FORWARD_ROUTED ? sk_read_varint(&frame->reader) : 0;
        sk_caller caller = read_caller(forwards->space, flags, &frame->reader);
        sk_slice command = sk_read_sized(&frame->reader);
        // malformed
        if (frame->reader.bad || number <= frame->answered || number >> 40 || (flags & 3) < 2 ||
            flags > SK_FORWARD_FLAGS)
            return false;
        // Leaderless spaces take no forwarded requests, and a node without its seat must wait.
        if (!sk_space_leads(forwards->space) || forwards->space->protocol->leaderless || !frame->seated) {
            sk_forward_answer(forwards, forward->origin, forward->life, number, SK_ENOTLEADER, sk_slice_make(NULL, 0));
            return false;
        }
        if (forward->accept && number > forward->accept) {
            sk_forward_answer(forwards, forward->origin, forward->life, number, SK_EPROTOCOL, sk_slice_make(NULL, 0));
            return false;
        }
        // Already submitted in this term. The origin gets its answer when that entry is applied.
        if (forward->accept && number < forward->accept) {
            answer_again(forwards, forward, number);
            continue;
        }
        forward->accept = number + 1;
        *out = (sk_envelope){.origin = forward->origin,
                             .boot = forward->life,
                             .number = number,
                             .answered = frame->answered,
                             .routing = routing,
                             .caller = caller,
                             .command = command};
        if ((flags & 3) == 3) out->flags |= SK_ENVELOPE_RESP3;
        if (flags & SK_FORWARD_CONTROL) out->flags |= SK_ENVELOPE_CONTROL;
        return true;
    }
    return false;
}
