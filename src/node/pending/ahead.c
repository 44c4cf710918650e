#include "node/pending/ahead.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "eval/eval.h"
#include "protocol/quorum.h"
#include "redis/keyspace/data.h"
#include "wire/codec.h"

enum { PIECES_A_WINDOW = 5, PIECE_MAX = 32 * 1024, PARCELS_A_MEMBER = 2, REQUESTS_A_NODE = 2 };

// The sender says when a parcel is of no more use. This is for when that is lost.
static const sk_ns kept_max = 600 * SK_S;

typedef struct taker {
    bool takes;
    size_t given;
    uint64_t queued_to; // the link's `sent` when the last piece has left
} taker;

// The bytes of one command.
typedef struct ahead_parcel {
    sk_list link;
    uint64_t id;
    sk_node_id from; // this node, if it is the origin
    size_t size;
    sk_buffer bytes; // so far
    uint64_t epoch;  // in which it began
    bool awaits_go;  // the origin has not got one, or the leader has not sent one
    bool proposed;
    bool returns; // ours, and the leader's append will leave it out
    sk_ns until;
    taker takers[SK_NODES_MAX]; // by the peers' slots
} ahead_parcel;

void sk_ahead_init(sk_ahead *ahead, sk_space *space)
{
    *ahead = (sk_ahead){.space = space};
    sk_list_init(&ahead->parcels);
}

static bool is_own(const sk_ahead *ahead, const ahead_parcel *one)
{
    return one->from == ahead->space->env->identity.node && !one->proposed;
}

static void drop(sk_ahead *ahead, ahead_parcel *one)
{
    if (is_own(ahead, one)) ahead->own = (sk_slice){0};
    SK_ASSERT(ahead->space->env->ahead_size >= one->size);
    ahead->space->env->ahead_size -= one->size;
    sk_list_remove(&one->link);
    sk_buffer_deinit(&one->bytes);
    sk_free(one);
}

void sk_ahead_deinit(sk_ahead *ahead)
{
    while (sk_ahead_is_busy(ahead)) drop(ahead, SK_CONTAINER(ahead->parcels.next, ahead_parcel, link));
}

size_t sk_ahead_memory(const sk_ahead *ahead)
{
    size_t bytes = 0;
    for (const sk_list *at = ahead->parcels.next; at != &ahead->parcels; at = at->next)
        bytes += SK_CONTAINER(at, ahead_parcel, link)->bytes.size;
    return bytes;
}

static void begin_frame(sk_buffer *out, enum sk_ahead_verb verb, const ahead_parcel *one)
{
    sk_buffer_clear(out);
    sk_write_u8(out, (uint8_t)verb);
    sk_write_u64(out, one->id);
}

static void send_word(sk_ahead *ahead, sk_node_id to, enum sk_ahead_verb verb, const ahead_parcel *one)
{
    sk_buffer frame = {0};
    begin_frame(&frame, verb, one);
    sk_peer_queue(ahead->space->members, to, SK_FRAME_AHEAD, ahead->space->id, sk_buffer_slice(&frame),
                  verb != SK_AHEAD_DROP);
    sk_buffer_deinit(&frame);
}

static void abandon(sk_ahead *ahead, ahead_parcel *one)
{
    const sk_members *members = ahead->space->members;
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        if (one->takers[peer->slot].given) send_word(ahead, peer->id, SK_AHEAD_DROP, one);
    }
    drop(ahead, one);
}

static bool has_room(const sk_env *env, size_t size)
{
    return env->ahead_size + size <= REQUESTS_A_NODE * env->config.request_size_max;
}

static ahead_parcel *add(sk_ahead *ahead, const ahead_parcel *model)
{
    size_t count = 0;
    for (const sk_list *at = ahead->parcels.next; at != &ahead->parcels; at = at->next) count++;
    if (count >= PARCELS_A_MEMBER * ahead->space->members->count)
        abandon(ahead, SK_CONTAINER(ahead->parcels.next, ahead_parcel, link));
    ahead_parcel *one = sk_alloc(sizeof *one);
    *one = *model;
    ahead->space->env->ahead_size += one->size;
    one->epoch = ahead->space->status.epoch;
    sk_list_push_back(&ahead->parcels, &one->link);
    return one;
}

static ahead_parcel *find(const sk_ahead *ahead, sk_node_id from, uint64_t id)
{
    for (sk_list *at = ahead->parcels.next; at != &ahead->parcels; at = at->next) {
        ahead_parcel *one = SK_CONTAINER(at, ahead_parcel, link);
        if (one->from == from && one->id == id) return one;
    }
    return NULL;
}

// ---- Who gets it, and when that is enough ----

static bool is_of_one_log(const sk_space *space)
{
    return sk_protocol_trusts_leader(space->protocol) && !space->protocol->failover_may_lose &&
           space->id != SK_SPACE_SYSTEM;
}

// The bytes of a script are not those of its entry.
bool sk_ahead_suits(const sk_ahead *ahead, sk_slice command)
{
    return ahead->space->env->level >= SK_LEVEL_3 && is_of_one_log(ahead->space) && !sk_eval_is_needed(command);
}

// A peer with a backlog would get the entry too late to use the pieces.
static void choose_takers(const sk_space *space, ahead_parcel *one)
{
    for (size_t i = 0; i < space->members->peer_count; i++) {
        const sk_peer *peer = &space->members->peers[i];
        sk_peer_status status = space->protocol->peer_status(space->replica, peer->id);
        bool needs = sk_space_leads(space) ? status.matched && !status.recovering : peer->id == space->status.leader;
        one->takers[peer->slot].takes = needs && peer->linked && peer->queue.waiting <= 2 * peer->queue.window;
    }
}

// A majority, or all who can, lack no more than their links carry at once.
static bool is_near(const sk_space *space, const ahead_parcel *one)
{
    size_t voters = 1, taking = 1, near = 1;
    for (size_t i = 0; i < space->members->peer_count; i++) {
        const sk_peer *peer = &space->members->peers[i];
        const taker *to = &one->takers[peer->slot];
        if (!space->protocol->peer_status(space->replica, peer->id).votes) continue;
        voters++;
        taking += to->takes;
        near += to->takes && one->size - to->given <= peer->queue.window;
    }
    return near == taking || near >= sk_quorum_majority(voters);
}

// What is left of the time is for the commit, or for a second try if a piece was lost. But all writes wait for the
// rest of the command then, so on a site it times out instead.
static sk_ns last_moment(const sk_ahead *ahead, sk_ns deadline)
{
    const sk_keyspace *keyspace = sk_keyspace_of(ahead->space->machine);
    if (keyspace && sk_keyspace_is_protected(keyspace)) return SK_NEVER;
    return deadline - ahead->space->env->config.request_timeout / 4;
}

static ahead_parcel *own_parcel(const sk_ahead *ahead)
{
    ahead_parcel *own = SK_CONTAINER(ahead->parcels.next, ahead_parcel, link);
    while (!is_own(ahead, own)) own = SK_CONTAINER(own->link.next, ahead_parcel, link);
    return own;
}

static bool own_must_wait(sk_ahead *ahead, bool late)
{
    ahead_parcel *own = own_parcel(ahead);
    if (!late && (own->awaits_go || !is_near(ahead->space, own))) return true;
    own->proposed = true;
    ahead->own = (sk_slice){0};
    return false;
}

bool sk_ahead_holds(sk_ahead *ahead, sk_slice command, sk_ns deadline)
{
    sk_space *space = ahead->space;
    bool late = space->env->now >= last_moment(ahead, deadline);
    // A later command may have the address of one that was refused meanwhile.
    if (ahead->own.data == command.data && own_parcel(ahead)->until == deadline) return own_must_wait(ahead, late);
    ahead_parcel model = {.from = space->env->identity.node,
                          .size = command.size,
                          .awaits_go = !sk_space_leads(space),
                          .until = deadline};
    choose_takers(space, &model);
    if (late || is_near(space, &model)) return false;
    if (ahead->own.data) return true;
    if (!has_room(space->env, command.size)) return false;
    model.id = sk_prng_next(&space->env->prng);
    sk_buffer_append_slice(&add(ahead, &model)->bytes, command);
    ahead->own = command;
    return true;
}

// ---- Sending ----

// How many bytes of pieces may be queued now. If other bulk keeps the link full, they get half of it.
static size_t share(const ahead_parcel *one, const sk_peer *peer)
{
    const sk_send_queue *queue = &peer->queue;
    const taker *to = &one->takers[peer->slot];
    if (!to->takes || one->proposed) return 0;
    uint64_t under_way = queue->sent - queue->arrived + queue->waiting;
    size_t left = one->bytes.size - to->given, most = queue->sent >= to->queued_to ? queue->waiting : 0;
    if (under_way < queue->window) most = queue->window - (size_t)under_way;
    return left < most ? left : most;
}

static void send_pieces(sk_ahead *ahead, ahead_parcel *one, sk_peer *peer)
{
    sk_space *space = ahead->space;
    sk_buffer *frame = &space->env->scratch;
    taker *to = &one->takers[peer->slot];
    size_t most = peer->queue.window / PIECES_A_WINDOW + 1;
    if (most > PIECE_MAX) most = PIECE_MAX;
    for (size_t end = to->given + share(one, peer); to->given < end;) {
        size_t size = one->bytes.size - to->given < most ? one->bytes.size - to->given : most;
        begin_frame(frame, is_own(ahead, one) && !sk_space_leads(space) ? SK_AHEAD_ASK : SK_AHEAD_PIECE, one);
        sk_write_varint(frame, one->size);
        sk_write_varint(frame, to->given);
        sk_buffer_append(frame, one->bytes.data + to->given, size);
        sk_peer_queue(space->members, peer->id, SK_FRAME_AHEAD, space->id, sk_buffer_slice(frame), false);
        to->given += size;
        to->queued_to = peer->queue.sent + peer->queue.waiting;
    }
}

// False: the payload does not have what the peer was given of this parcel.
static bool send_splice(sk_ahead *ahead, ahead_parcel *one, const sk_peer *peer, enum sk_frame_kind kind,
                        sk_slice payload)
{
    size_t given = one->takers[peer->slot].given;
    if (!one->proposed || !given || payload.size < one->size) return false;
    const uint8_t *cut = memmem(payload.data, payload.size, one->bytes.data, given);
    if (!cut) return false;
    size_t at = (size_t)(cut - payload.data);
    sk_buffer frame = {0};
    begin_frame(&frame, SK_AHEAD_SPLICE, one);
    sk_write_u8(&frame, (uint8_t)kind);
    sk_write_varint(&frame, at);
    sk_write_varint(&frame, given);
    sk_buffer_append(&frame, payload.data, at);
    sk_buffer_append(&frame, cut + given, payload.size - at - given);
    sk_peer_queue(ahead->space->members, peer->id, SK_FRAME_AHEAD, ahead->space->id, sk_buffer_slice(&frame), false);
    sk_buffer_deinit(&frame);
    one->takers[peer->slot] = (taker){0};
    if (kind == SK_FRAME_FORWARD) {
        one->returns = true;
        one->until = ahead->space->env->now + kept_max;
    }
    return true;
}

void sk_ahead_queue(sk_ahead *ahead, sk_node_id to, enum sk_frame_kind kind, sk_slice payload)
{
    sk_space *space = ahead->space;
    for (sk_list *at = ahead->parcels.next; at != &ahead->parcels; at = at->next) {
        const sk_peer *peer = sk_members_peer(space->members, to);
        if (peer && send_splice(ahead, SK_CONTAINER(at, ahead_parcel, link), peer, kind, payload)) return;
    }
    sk_peer_queue(space->members, to, kind, space->id, payload, false);
}

// ---- Receiving ----

static void on_piece(sk_ahead *ahead, const sk_peer *from, uint64_t id, bool asks, sk_reader *reader)
{
    sk_space *space = ahead->space;
    uint64_t size = sk_read_varint(reader), offset = sk_read_varint(reader);
    if (reader->bad || size > SK_FRAME_SIZE_MAX) return;
    ahead_parcel *one = find(ahead, from->id, id);
    if (!one) {
        // Without its start, or without room, it stays empty: as if its pieces were lost.
        bool takes = !offset && has_room(space->env, (size_t)size);
        ahead_parcel model = {.id = id, .from = from->id, .size = takes ? (size_t)size : 0, .awaits_go = asks};
        one = add(ahead, &model);
        if (!takes && space->env->level >= SK_LEVEL_4) send_word(ahead, from->id, SK_AHEAD_REFUSE, one);
        if (asks && sk_space_leads(space)) choose_takers(space, one);
    }
    one->until = space->env->now + kept_max;
    if (offset == one->bytes.size && sk_reader_left(reader) <= one->size - one->bytes.size) {
        sk_buffer_append(&one->bytes, reader->at, sk_reader_left(reader));
        if (asks) one->takers[from->slot].given = one->bytes.size; // the origin needs none back
    } else {
        for (size_t slot = 0; slot < SK_NODES_MAX; slot++) one->takers[slot].takes = false; // nobody waits for the rest
    }
}

static bool on_splice(sk_ahead *ahead, ahead_parcel *one, sk_reader *reader, sk_buffer *room, sk_frame *whole)
{
    uint8_t kind = sk_read_u8(reader);
    uint64_t at = sk_read_varint(reader), given = sk_read_varint(reader);
    if (is_own(ahead, one) || reader->bad || (kind != SK_FRAME_PROTOCOL && kind != SK_FRAME_FORWARD)) return false;
    one->proposed = true;
    one->returns = false;
    one->until = ahead->space->env->now + ahead->space->env->config.request_timeout;
    size_t rest = sk_reader_left(reader);
    if (at > rest || given > one->bytes.size || rest + given > SK_FRAME_SIZE_MAX) return false;
    (void)sk_buffer_reserve(room, rest + (size_t)given);
    sk_buffer_append(room, reader->at, (size_t)at);
    sk_buffer_append(room, one->bytes.data, (size_t)given);
    sk_buffer_append(room, reader->at + at, rest - (size_t)at);
    *whole = (sk_frame){.kind = (enum sk_frame_kind)kind, .space = ahead->space->id, .payload = sk_buffer_slice(room)};
    ahead->spliced++;
    return true;
}

// The peer gets the command whole, in its turn.
static void on_refuse(sk_ahead *ahead, ahead_parcel *one, const sk_peer *peer)
{
    if (!one->takers[peer->slot].takes) return;
    one->takers[peer->slot] = (taker){0};
    send_word(ahead, peer->id, SK_AHEAD_DROP, one);
}

// Only a leader passes on the parcels of others.
static ahead_parcel *find_sent(const sk_ahead *ahead, uint64_t id)
{
    for (sk_list *at = ahead->parcels.next; at != &ahead->parcels; at = at->next) {
        ahead_parcel *one = SK_CONTAINER(at, ahead_parcel, link);
        if (one->id == id) return one;
    }
    return NULL;
}

bool sk_ahead_receive(sk_ahead *ahead, sk_node_id from, sk_slice payload, sk_buffer *room, sk_frame *whole)
{
    const sk_peer *peer = sk_members_peer(ahead->space->members, from);
    SK_ASSERT(!room->size && peer);
    sk_reader reader = sk_reader_make(payload);
    uint8_t verb = sk_read_u8(&reader);
    uint64_t id = sk_read_u64(&reader);
    if (reader.bad || !is_of_one_log(ahead->space)) return false;
    if (verb == SK_AHEAD_PIECE || verb == SK_AHEAD_ASK) on_piece(ahead, peer, id, verb == SK_AHEAD_ASK, &reader);
    ahead_parcel *one = find(ahead, from, id);
    if (!one) one = find(ahead, ahead->space->env->identity.node, id);
    if (!one && verb == SK_AHEAD_REFUSE) one = find_sent(ahead, id);
    if (one && verb == SK_AHEAD_REFUSE) on_refuse(ahead, one, peer);
    if (one && verb == SK_AHEAD_GO) one->awaits_go = false;
    if (one && verb == SK_AHEAD_DROP) one->until = ahead->space->env->now;
    return one && verb == SK_AHEAD_SPLICE && on_splice(ahead, one, &reader, room, whole);
}

// Ours begins again if it was on its way to that peer alone.
void sk_ahead_link_down(sk_ahead *ahead, sk_node_id id)
{
    const sk_peer *peer = sk_members_peer(ahead->space->members, id);
    for (sk_list *at = ahead->parcels.next; at != &ahead->parcels;) {
        ahead_parcel *one = SK_CONTAINER(at, ahead_parcel, link);
        at = at->next;
        if (peer) one->takers[peer->slot] = (taker){0};
        if (one->from == id || id == ahead->space->status.leader) abandon(ahead, one);
    }
}

// ---- Turns ----

static bool is_done(const sk_space *space, const ahead_parcel *one)
{
    if (one->until <= space->env->now || one->epoch != space->status.epoch) return true;
    for (size_t slot = 0; slot < SK_NODES_MAX; slot++) {
        if (one->takers[slot].given) return false;
    }
    return one->proposed && !one->returns;
}

void sk_ahead_turn(sk_ahead *ahead)
{
    sk_space *space = ahead->space;
    for (sk_list *at = ahead->parcels.next; at != &ahead->parcels;) {
        ahead_parcel *one = SK_CONTAINER(at, ahead_parcel, link);
        at = at->next;
        SK_ASSERT(one->bytes.size <= one->size);
        if (is_done(space, one)) {
            abandon(ahead, one);
            continue;
        }
        for (size_t i = 0; i < space->members->peer_count; i++) send_pieces(ahead, one, &space->members->peers[i]);
        if (!one->awaits_go || one->from == space->env->identity.node || !is_near(space, one)) continue;
        send_word(ahead, one->from, SK_AHEAD_GO, one);
        one->awaits_go = false;
    }
}

sk_ns sk_ahead_deadline(const sk_ahead *ahead)
{
    const sk_space *space = ahead->space;
    sk_ns now = space->env->now, soonest = SK_NEVER;
    for (const sk_list *at = ahead->parcels.next; at != &ahead->parcels; at = at->next) {
        const ahead_parcel *one = SK_CONTAINER(at, ahead_parcel, link);
        if (is_done(space, one)) return now;
        for (size_t i = 0; i < space->members->peer_count; i++) {
            if (share(one, &space->members->peers[i])) return now;
        }
        sk_ns last = last_moment(ahead, one->until);
        soonest = sk_earlier(soonest, is_own(ahead, one) && last > now ? sk_earlier(last, one->until) : one->until);
    }
    return soonest;
}
