#include "node/relay/circuits.h"

#include "base/alloc.h"
#include "base/assert.h"

enum circuit_frame { OPEN = 1, DATA, CREDIT, CLOSE };
enum { FORTH, BACK };
enum { DATA_MAX = 16 * 1024, CREDIT_MIN = SK_CIRCUIT_WINDOW / 8 };

typedef struct header {
    sk_node_id first, last;
    uint32_t number;
} header;

static sk_circuit *circuit_at(const sk_list *link)
{
    return SK_CONTAINER(link, sk_circuit, link);
}

static header header_of(const sk_circuit *circuit)
{
    return (header){circuit->path.ids[0], circuit->path.ids[circuit->path.count - 1], circuit->number};
}

// 0: this is the end.
static sk_node_id next_hop(const sk_circuit *circuit, int way)
{
    if (way == BACK) return circuit->place ? circuit->path.ids[circuit->place - 1] : 0;
    return circuit->place + 1 < circuit->path.count ? circuit->path.ids[circuit->place + 1] : 0;
}

static int way_out(const sk_circuit *circuit)
{
    SK_ASSERT(circuit->peer);
    return circuit->place ? BACK : FORTH;
}

static sk_circuit *find(const sk_circuits *circuits, sk_node_id first, sk_node_id last)
{
    for (const sk_list *at = circuits->list.next; at != &circuits->list; at = at->next) {
        header its = header_of(circuit_at(at));
        if (its.first == first && its.last == last && !circuit_at(at)->closed) return circuit_at(at);
    }
    return NULL;
}

sk_circuit *sk_circuits_to(const sk_circuits *circuits, sk_node_id peer)
{
    sk_node_id self = circuits->members->self->id;
    return self < peer ? find(circuits, self, peer) : find(circuits, peer, self);
}

static bool carries(sk_circuits *circuits, sk_node_id id)
{
    const sk_peer *peer = sk_members_peer(circuits->members, id);
    return peer && sk_link_carries_circuits(peer);
}

// ---- Sending ----

static sk_buffer *begin_frame(sk_circuits *circuits, enum circuit_frame kind, header head)
{
    sk_buffer *frame = &circuits->frame;
    sk_buffer_clear(frame);
    sk_buffer_append(frame, (uint8_t[]){(uint8_t)kind, (uint8_t)head.first, (uint8_t)head.last}, 3);
    sk_write_u32(frame, head.number);
    return frame;
}

static void send_frame(sk_circuits *circuits, sk_node_id to, sk_slice payload)
{
    if (carries(circuits, to)) sk_peer_queue(circuits->members, to, SK_FRAME_CIRCUIT, 0, payload, true);
}

static void send_close(sk_circuits *circuits, sk_node_id to, header head)
{
    send_frame(circuits, to, sk_buffer_slice(begin_frame(circuits, CLOSE, head)));
}

size_t sk_circuit_write(sk_circuits *circuits, sk_circuit *circuit, sk_slice bytes)
{
    SK_ASSERT(circuit->known && !circuit->closed);
    sk_circuit_flow *flow = &circuit->flows[way_out(circuit)];
    size_t room = SK_CIRCUIT_WINDOW - (size_t)(flow->sent - flow->credited);
    size_t taken = bytes.size < room ? bytes.size : room;
    for (size_t at = 0; at < taken; at += DATA_MAX) {
        size_t size = taken - at < DATA_MAX ? taken - at : DATA_MAX;
        sk_buffer *frame = begin_frame(circuits, DATA, header_of(circuit));
        sk_write_varint(frame, flow->sent);
        sk_buffer_append(frame, bytes.data + at, size);
        send_frame(circuits, next_hop(circuit, way_out(circuit)), sk_buffer_slice(frame));
        flow->sent += size;
    }
    circuit->stalled = taken < bytes.size;
    return taken;
}

// ---- Beginning and end ----

static void add(sk_circuits *circuits, const sk_id_list *path, size_t place, uint32_t number)
{
    SK_ASSERT(path->count >= 3 && place < path->count);
    sk_circuit *circuit = sk_alloc(sizeof *circuit);
    *circuit = (sk_circuit){.path = *path, .place = place, .number = number, .since = circuits->members->env->now};
    if (place == 0 || place + 1 == path->count) circuit->peer = path->ids[path->count - 1 - place];
    sk_list_init(&circuit->link);
    sk_list_push_back(&circuits->list, &circuit->link);
    sk_write_sized(begin_frame(circuits, OPEN, header_of(circuit)), sk_slice_make(path->ids, path->count));
    send_frame(circuits, next_hop(circuit, FORTH), sk_buffer_slice(&circuits->frame));
}

void sk_circuit_open(sk_circuits *circuits, const sk_id_list *path)
{
    SK_ASSERT(path->ids[0] == circuits->members->self->id && !sk_circuits_to(circuits, path->ids[path->count - 1]));
    add(circuits, path, 0, (uint32_t)sk_prng_next(&circuits->members->env->prng));
}

static void destroy(sk_circuit *circuit)
{
    sk_list_remove(&circuit->link);
    sk_buffer_deinit(&circuit->input);
    sk_free(circuit);
}

// `aware`: the neighbor that need not be told.
static void end(sk_circuits *circuits, sk_circuit *circuit, sk_node_id aware)
{
    SK_ASSERT(!circuit->closed);
    for (int way = FORTH; way <= BACK; way++) {
        if (next_hop(circuit, way) != aware) send_close(circuits, next_hop(circuit, way), header_of(circuit));
    }
    if (circuit->known) circuit->closed = true;
    else destroy(circuit);
}

void sk_circuit_close(sk_circuits *circuits, sk_circuit *circuit)
{
    end(circuits, circuit, 0);
}

void sk_circuits_lose(sk_circuits *circuits, sk_node_id neighbor)
{
    for (sk_list *at = circuits->list.next, *next; at != &circuits->list; at = next) {
        next = at->next;
        sk_circuit *circuit = circuit_at(at);
        if (!circuit->closed && (next_hop(circuit, FORTH) == neighbor || next_hop(circuit, BACK) == neighbor))
            end(circuits, circuit, neighbor);
    }
}

// ---- Receiving ----

static bool may_open(sk_circuits *circuits, sk_node_id from, header head, const sk_id_list *path, size_t place)
{
    const sk_members *members = circuits->members;
    if (path->count < 3 || place == 0 || place == path->count || path->ids[place - 1] != from) return false;
    if (path->ids[0] != head.first || path->ids[path->count - 1] != head.last || head.first > head.last) return false;
    for (size_t i = 0; i < path->count; i++) {
        if (!sk_member_table_find(&members->table, path->ids[i])) return false;
    }
    if (place + 1 == path->count) return !carries(circuits, head.first);
    return members->env->config.relay && carries(circuits, path->ids[place + 1]);
}

static void on_open(sk_circuits *circuits, sk_node_id from, header head, sk_reader *reader)
{
    sk_id_list path;
    bool valid = sk_id_list_read(&path, reader);
    size_t place = sk_id_list_find(&path, circuits->members->self->id);
    if (!valid || !may_open(circuits, from, head, &path, place)) {
        send_close(circuits, from, head);
        return;
    }
    sk_circuit *older = find(circuits, head.first, head.last);
    bool repeated = older && older->number == head.number;
    if (older) sk_circuit_close(circuits, older);
    if (!repeated) add(circuits, &path, place, head.number);
}

// These two return false if the frame breaks the rules.
static bool on_data(sk_circuit *circuit, int way, sk_reader *reader)
{
    sk_circuit_flow *flow = &circuit->flows[way];
    uint64_t offset = sk_read_varint(reader);
    sk_slice bytes = sk_read_bytes(reader, sk_reader_left(reader));
    if (reader->bad || offset != flow->sent || !bytes.size) return false;
    if (flow->sent - flow->credited + bytes.size > SK_CIRCUIT_WINDOW) return false;
    flow->sent += bytes.size;
    if (circuit->peer) sk_buffer_append_slice(&circuit->input, bytes);
    return true;
}

static bool on_credit(sk_circuit *circuit, int way, sk_reader *reader)
{
    sk_circuit_flow *flow = &circuit->flows[!way];
    uint64_t taken = sk_read_varint(reader);
    if (reader->bad || taken <= flow->credited || taken > flow->sent) return false;
    flow->credited = taken;
    return true;
}

void sk_circuits_receive(sk_circuits *circuits, sk_node_id from, sk_slice payload)
{
    sk_reader reader = sk_reader_make(payload);
    uint8_t kind = sk_read_u8(&reader);
    header head = {.first = sk_read_u8(&reader)};
    head.last = sk_read_u8(&reader);
    head.number = sk_read_u32(&reader);
    if (reader.bad || kind < OPEN || kind > CLOSE) return;
    if (kind == OPEN) {
        on_open(circuits, from, head, &reader);
        return;
    }
    sk_circuit *circuit = find(circuits, head.first, head.last);
    int way = circuit && next_hop(circuit, BACK) == from ? FORTH : BACK;
    if (!circuit || circuit->number != head.number || next_hop(circuit, !way) != from) {
        if (kind != CLOSE) send_close(circuits, from, head);
    } else if (kind == CLOSE) {
        end(circuits, circuit, from);
    } else if (kind == DATA ? on_data(circuit, way, &reader) : on_credit(circuit, way, &reader)) {
        send_frame(circuits, next_hop(circuit, way), payload);
    } else {
        sk_circuit_close(circuits, circuit);
    }
}

// ---- The host ----

static void serve(sk_circuits *circuits, sk_circuit *circuit)
{
    sk_node_host *host = circuits->members->env->host;
    if (!circuit->known) host->ops->circuit_open(host, circuit->peer, circuit->place == 0);
    circuit->known = true;
    if (circuit->input.size && host->ops->circuit_input(host, circuit->peer, sk_buffer_slice(&circuit->input)))
        sk_buffer_deinit(&circuit->input);
    if (circuit->closed) {
        host->ops->circuit_close(host, circuit->peer);
        destroy(circuit);
        return;
    }
    sk_circuit_flow *in = &circuit->flows[!way_out(circuit)], *out = &circuit->flows[way_out(circuit)];
    if (!circuit->input.size && in->sent - in->credited >= CREDIT_MIN) {
        in->credited = in->sent;
        sk_write_varint(begin_frame(circuits, CREDIT, header_of(circuit)), in->credited);
        send_frame(circuits, next_hop(circuit, way_out(circuit)), sk_buffer_slice(&circuits->frame));
    }
    if (circuit->stalled && out->sent - out->credited < SK_CIRCUIT_WINDOW) {
        circuit->stalled = false;
        host->ops->circuit_resume(host, circuit->peer);
    }
}

// The list is in order of age, so a closed circuit goes before its successor comes.
void sk_circuits_turn(sk_circuits *circuits)
{
    for (sk_list *at = circuits->list.next, *next; at != &circuits->list; at = next) {
        next = at->next;
        if (circuit_at(at)->peer) serve(circuits, circuit_at(at));
    }
}

void sk_circuits_init(sk_circuits *circuits, sk_members *members)
{
    *circuits = (sk_circuits){.members = members};
    sk_list_init(&circuits->list);
}

void sk_circuits_deinit(sk_circuits *circuits)
{
    for (sk_list *at = circuits->list.next, *next; at != &circuits->list; at = next) {
        next = at->next;
        destroy(circuit_at(at));
    }
    sk_buffer_deinit(&circuits->frame);
}
