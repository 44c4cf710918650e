#include "sim/study/mesh.h"

#include "base/alloc.h"

// a: the node; for a message, b: its sender, c: its size
enum mesh_event { MESH_TICK, MESH_MESSAGE, MESH_STOP };

static void send_all(sim_mesh *mesh, uint32_t id)
{
    sim_mesh_node *node = &mesh->nodes[id];
    sk_slice message;
    for (uint32_t to; sk_detector_next(&node->detector, &to, &message);) {
        mesh->messages++;
        if (message.size > mesh->message_size_max) mesh->message_size_max = message.size;
        if (mesh->nodes[to].side != node->side || mesh->nodes[to].deaf_to == id) continue;
        if (sk_prng_chance(&mesh->prng, mesh->loss_percent, 100)) continue;
        sk_ns leaves = node->slow_until > mesh->now ? node->slow_until : mesh->now;
        sim_queue_push(&mesh->queue,
                       (sim_event){.time = leaves + sk_prng_between(&mesh->prng, SK_MS, 10 * SK_MS),
                                   .kind = MESH_MESSAGE,
                                   .a = to,
                                   .b = id,
                                   .c = message.size,
                                   .pointer = memcpy(sk_alloc(message.size), message.data, message.size)});
    }
}

static void report_changes(sim_mesh *mesh, uint32_t id)
{
    const sk_detector *detector = &mesh->nodes[id].detector;
    uint8_t *seen = &mesh->verdicts[(size_t)(id - 1) * mesh->count];
    for (size_t i = 0; mesh->changed && i < detector->peer_count; i++) {
        const sk_monitored *peer = &detector->peers[i];
        if (seen[i] == peer->verdict) continue;
        seen[i] = (uint8_t)peer->verdict;
        mesh->changed(mesh, id, peer->id, peer->verdict);
    }
}

void sim_mesh_restart(sim_mesh *mesh, uint32_t id)
{
    sk_detector *detector = &mesh->nodes[id].detector;
    mesh->nodes[id].down = false;
    sk_detector_deinit(detector);
    sk_detector_init(detector, mesh->method, id, SK_S, sk_prng_next(&mesh->prng), mesh->now);
    for (uint32_t peer = 1; peer <= mesh->count; peer++) {
        if (peer == id) continue;
        sk_detector_add(detector, peer);
        sk_detector_connect(detector, mesh->now, peer, true);
    }
    send_all(mesh, id);
}

void sim_mesh_init(sim_mesh *mesh, const sk_detect_method *method, uint32_t count, uint64_t seed)
{
    *mesh = (sim_mesh){.method = method, .count = count};
    mesh->nodes = sk_alloc_zeroed((count + 1) * sizeof *mesh->nodes);
    mesh->verdicts = sk_alloc_zeroed((size_t)count * count);
    sk_prng_init(&mesh->prng, seed);
    for (uint32_t id = 1; id <= count; id++) {
        sim_mesh_restart(mesh, id);
        sim_queue_push(&mesh->queue, (sim_event){.time = sk_prng_below(&mesh->prng, SK_S), .kind = MESH_TICK, .a = id});
    }
}

void sim_mesh_deinit(sim_mesh *mesh)
{
    for (sim_event event; sim_queue_pop(&mesh->queue, &event);) sk_free(event.pointer);
    sim_queue_deinit(&mesh->queue);
    for (uint32_t id = 1; id <= mesh->count; id++) sk_detector_deinit(&mesh->nodes[id].detector);
    sk_free(mesh->nodes);
    sk_free(mesh->verdicts);
}

static void handle(sim_mesh *mesh, sim_event event)
{
    sim_mesh_node *node = &mesh->nodes[event.a];
    event.time = node->paused_until;
    if (event.kind == MESH_MESSAGE && node->slow_until > event.time) event.time = node->slow_until;
    if (event.time > mesh->now) {
        sim_queue_push(&mesh->queue, event);
        return;
    }
    if (event.kind == MESH_TICK) {
        if (!node->down) sk_detector_tick(&node->detector, mesh->now);
        event.time = mesh->now + SK_S;
        sim_queue_push(&mesh->queue, event);
    } else {
        sk_slice message = sk_slice_make(event.pointer, (size_t)event.c);
        if (!node->down) sk_detector_receive(&node->detector, mesh->now, event.b, message);
        sk_free(event.pointer);
    }
    send_all(mesh, event.a);
    report_changes(mesh, event.a);
}

void sim_mesh_run(sim_mesh *mesh, sk_ns length)
{
    sim_queue_push(&mesh->queue, (sim_event){.time = mesh->now + length, .kind = MESH_STOP});
    for (sim_event event; sim_queue_pop(&mesh->queue, &event);) {
        mesh->now = event.time;
        if (event.kind == MESH_STOP) return;
        handle(mesh, event);
    }
}
