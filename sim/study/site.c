#include "sim/study/site.h"

#include <stdio.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "base/list.h"
#include "base/words.h"

// a: the gateway; for a packet, b: its sender, c: their connection; for a stop, c: the number of its run
enum site_event { SITE_WAKE, SITE_PACKET, SITE_REQUEST, SITE_STOP };

typedef struct packet {
    size_t size;
    uint8_t bytes[];
} packet;

static const sk_ns network_delay = 2 * SK_MS, turn_delay = 20 * SK_US;

static void use_radio(sim_gateway *gateway)
{
    sk_ns now = gateway->site->now;
    gateway->radio_time += now + SIM_RADIO_TAIL - (gateway->radio_until > now ? gateway->radio_until : now);
    gateway->radio_until = now + SIM_RADIO_TAIL;
    gateway->packets++;
}

// ---- The host ----

static sim_gateway *gateway_of(sk_node_host *host)
{
    return SK_CONTAINER(host, sim_gateway, host);
}

static void peer_send(sk_node_host *host, sk_node_id peer, sk_slice frames)
{
    sim_gateway *from = gateway_of(host);
    packet *sent = sk_alloc(sizeof *sent + frames.size);
    sent->size = frames.size;
    memcpy(sent->bytes, frames.data, frames.size);
    use_radio(from);
    sim_site *site = from->site;
    site->bytes_sent += frames.size;
    sk_ns sending = site->bytes_per_s ? frames.size * SK_S / site->bytes_per_s : 0;
    if (from->sending_until[peer] < site->now) from->sending_until[peer] = site->now;
    from->sending_until[peer] += sending;
    sim_queue_push(&site->queue, (sim_event){.time = from->sending_until[peer] + from->delay[peer],
                                             .kind = SITE_PACKET,
                                             .a = peer,
                                             .b = from->id,
                                             .c = from->link[peer],
                                             .pointer = sent});
}

static void peer_cut(sk_node_host *host, sk_node_id peer, const char *why)
{
    SK_UNREACHABLE(); // the load is light
}

static void client_output(sk_node_host *host, void *handle, sk_buffer *out)
{
    use_radio(gateway_of(host));
    if (handle == gateway_of(host)) sk_buffer_append_slice(&gateway_of(host)->replies, sk_buffer_slice(out));
    else if (out->size) ((sim_site_client *)handle)->on_reply(handle, sk_buffer_slice(out));
    sk_buffer_clear(out);
}

static void client_close(sk_node_host *host, void *handle, sk_buffer *out)
{
    SK_ASSERT(handle == gateway_of(host));
    sk_buffer_deinit(out);
    gateway_of(host)->client = NULL;
}

static void client_resume(sk_node_host *host, void *handle) {}

static uint64_t wall_us(sk_node_host *host)
{
    return 1800000000000000 + gateway_of(host)->site->now / SK_US;
}

static sk_profile profile(sk_node_host *host)
{
    return gateway_of(host)->profile;
}

static sk_capacity capacity(sk_node_host *host)
{
    const sim_gateway *gateway = gateway_of(host);
    if (!gateway->disk_size) return (sk_capacity){0};
    uint64_t most = sim_disk_knobs(gateway->disk)->capacity, used = sim_disk_used(gateway->disk);
    return (sk_capacity){.disk_free = most > used ? most - used : 0, .disk_total = gateway->disk_size};
}

static uint64_t folders_stamp(sk_node_host *host)
{
    return gateway_of(host)->disk_size ? sim_disk_names_stamp(gateway_of(host)->disk) : 0;
}

static size_t memory_rss(sk_node_host *host)
{
    return 0;
}

static sk_cpu_time cpu_time(sk_node_host *host)
{
    return (sk_cpu_time){0};
}

static const sk_node_host_ops host_ops = {
    .peer_send = peer_send,
    .peer_cut = peer_cut,
    .client_output = client_output,
    .client_close = client_close,
    .client_resume = client_resume,
    .wall_us = wall_us,
    .profile = profile,
    .capacity = capacity,
    .folders_stamp = folders_stamp,
    .memory_rss = memory_rss,
    .cpu_time = cpu_time,
};

static void log_line(sk_log_sink *sink, enum sk_log_level level, const char *line)
{
    fprintf(stderr, "%.3f s: %s\n", (double)SK_CONTAINER(sink, sim_site, sink)->now / 1e9, line);
}

// ---- A gateway ----

static void wake_by(sim_gateway *gateway, sk_ns time)
{
    sim_site *site = gateway->site;
    if (time <= site->now) time = site->now + turn_delay;
    if (time >= gateway->wake_at) return;
    gateway->wake_at = time;
    sim_queue_push(&site->queue, (sim_event){.time = time, .kind = SITE_WAKE, .a = gateway->id});
}

static void set_time(sim_gateway *gateway)
{
    sk_node_time(gateway->node, gateway->site->now);
    sim_disk_time(gateway->disk, gateway->site->now);
}

void sim_gateway_wake(sim_gateway *gateway)
{
    set_time(gateway);
    wake_by(gateway, 0);
}

static void turn(sim_gateway *gateway)
{
    gateway->wake_at = SK_NEVER;
    gateway->turns++;
    set_time(gateway);
    sim_disk_run_until(gateway->disk, gateway->site->now);
    sk_ns node_at = sk_node_turn(gateway->node), disk_at = sim_disk_next(gateway->disk);
    wake_by(gateway, node_at < disk_at ? node_at : disk_at);
}

static void deliver(sim_gateway *to, sk_node_id from, const packet *arrived)
{
    use_radio(to);
    sim_gateway_wake(to);
    for (size_t at = 0, used; at < arrived->size; at += used) {
        sk_frame frame;
        int parsed = sk_frame_parse(sk_slice_make(arrived->bytes + at, arrived->size - at), &frame, &used);
        SK_ASSERT(parsed == 1);
        sk_node_peer_receive(to->node, from, &frame);
    }
}

void sim_gateway_start(sim_gateway *gateway)
{
    sim_site *site = gateway->site;
    sk_identity identity;
    char problem[240];
    gateway->config.seed = sk_prng_next(&site->prng);
    gateway->wake_at = SK_NEVER;
    sim_disk_time(gateway->disk, site->now);
    int error = sk_identity_load(sim_disk_face(gateway->disk), &identity);
    if (sim_disk_file(gateway->disk, "stopped").data) sk_identity_load_stop(sim_disk_face(gateway->disk), &identity);
    if (!error)
        error = sk_node_open(&gateway->node, &gateway->config, &identity, &gateway->host, sim_disk_face(gateway->disk),
                             &site->sink, site->now, problem, sizeof problem);
    SK_ASSERT(error == 0);
    sim_gateway_wake(gateway);
    for (sk_node_id peer = 1; !site->links_by_hand && peer <= site->count; peer++)
        sim_site_link(site, gateway->id, peer, true);
}

void sim_gateway_power_off(sim_gateway *gateway)
{
    for (sk_node_id peer = 1; peer <= gateway->site->count; peer++)
        sim_site_link(gateway->site, gateway->id, peer, false);
    sim_disk_crash(gateway->disk);
    sk_node_close(gateway->node);
    sim_disk_kill(gateway->disk); // drops requests submitted while closing
    gateway->node = NULL;
    gateway->client = NULL;
    gateway->wake_at = SK_NEVER;
}

sk_status sim_gateway_status(const sim_gateway *gateway)
{
    if (!gateway->node) return (sk_status){0};
    sk_space_progress space = sk_node_space_progress(gateway->node, SK_SPACE_DEFAULT);
    return space.protocol->status(space.replica);
}

bool sim_gateway_request(sim_gateway *gateway, const char *command)
{
    if (gateway->client && sk_node_client_busy(gateway->client)) return false;
    char line[200];
    snprintf(line, sizeof line, "%s\r\n", command);
    sk_buffer_clear(&gateway->replies);
    use_radio(gateway);
    sim_gateway_wake(gateway);
    if (!gateway->client) gateway->client = sk_node_client_open(gateway->node, gateway, "10.0.0.9:50000");
    return sk_node_client_receive(gateway->node, gateway->client, sk_slice_text(line)) == strlen(line);
}

void sim_site_send(sim_site_client *client, sk_slice request, sk_ns delay)
{
    sim_site *site = client->gateway->site;
    client->request = request;
    sim_queue_push(&site->queue, (sim_event){.time = site->now + delay, .kind = SITE_REQUEST, .pointer = client});
}

static void deliver_request(sim_site_client *client)
{
    sk_node *node = client->gateway->node;
    sim_gateway_wake(client->gateway);
    if (!client->client) client->client = sk_node_client_open(node, client, "10.0.0.9:50001");
    size_t used = sk_node_client_receive(node, client->client, client->request);
    if (used < client->request.size)
        sim_site_send(client, sk_text_after(client->request, used), SK_MS); // it is stalled
}

// ---- The site ----

void sim_site_init(sim_site *site, uint32_t count, uint64_t seed)
{
    SK_ASSERT(count >= 1 && count <= SIM_SITE_NODES_MAX);
    *site = (sim_site){.count = count, .now = SK_S, .sink = {.write = log_line, .level = SK_LOG_ERROR}};
    sk_prng_init(&site->prng, seed);
    sk_identity founding = {.cluster = {"simulated site"}, .founder_count = count};
    for (uint32_t i = 0; i < count; i++) {
        founding.founders[i].id = i + 1;
        snprintf(founding.founders[i].address, SK_ADDRESS_SIZE_MAX, "10.0.0.%u:7380", i + 1);
    }
    sim_disk_config card;
    sim_disk_config_default(&card);
    card.sync_min = 5 * SK_MS;
    card.sync_max = 15 * SK_MS;
    for (sk_node_id id = 1; id <= count; id++) {
        sim_gateway *gateway = &site->gateways[id];
        *gateway = (sim_gateway){.host = {&host_ops}, .site = site, .id = id};
        for (sk_node_id to = 1; to <= count; to++) gateway->delay[to] = network_delay;
        gateway->disk = sim_disk_open(sk_prng_split(&site->prng), &card);
        sk_node_config_default(&gateway->config);
        gateway->config.wal.segment_size = 256 * 1024; // the disks are in memory
        gateway->config.wal.size_max = 4 * gateway->config.wal.segment_size;
        gateway->config.limits.window_bytes_max = 16 * 1024;
        snprintf(gateway->config.client_address, SK_ADDRESS_SIZE_MAX, "10.0.0.%u:7379", id);
        sk_identity identity = founding;
        identity.node = id;
        int error = sk_identity_found(sim_disk_face(gateway->disk), &identity);
        SK_ASSERT(error == 0);
    }
}

void sim_site_deinit(sim_site *site)
{
    for (sim_gateway *gateway = site->gateways + 1; gateway <= site->gateways + site->count; gateway++) {
        if (gateway->node) sim_gateway_power_off(gateway);
        sim_disk_close(gateway->disk);
        sk_buffer_deinit(&gateway->replies);
    }
    for (sim_event event; sim_queue_pop(&site->queue, &event);) {
        if (event.kind == SITE_PACKET) sk_free(event.pointer);
    }
    sim_queue_deinit(&site->queue);
}

void sim_site_link(sim_site *site, sk_node_id a, sk_node_id b, bool up)
{
    sim_gateway *ends[2] = {&site->gateways[a], &site->gateways[b]};
    if (a == b || !ends[0]->node || !ends[1]->node) return;
    ends[0]->link[b] = ends[1]->link[a] = up ? ++site->links : 0;
    for (int i = 0; i < 2; i++) {
        sk_hello hello;
        sk_node_hello(ends[!i]->node, &hello);
        sim_gateway_wake(ends[i]);
        if (up) sk_node_peer_up(ends[i]->node, &hello);
        else sk_node_peer_down(ends[i]->node, hello.node);
    }
}

sim_gateway *sim_site_leader(sim_site *site)
{
    for (sk_node_id id = 1; id <= site->count; id++) {
        if (sim_gateway_status(&site->gateways[id]).role == SK_ROLE_LEADER) return &site->gateways[id];
    }
    return NULL;
}

void sim_site_skip(sim_site *site, sk_ns length)
{
    site->now += length;
}

void sim_site_run(sim_site *site, sk_ns length)
{
    sim_queue_push(&site->queue, (sim_event){.time = site->now + length, .kind = SITE_STOP, .c = ++site->runs});
    site->interrupted = false;
    for (sim_event event; !site->interrupted && sim_queue_pop(&site->queue, &event);) {
        sim_gateway *gateway = &site->gateways[event.a];
        if (event.time > site->now) site->now = event.time;
        if (event.kind == SITE_STOP && event.c == site->runs) return;
        if (event.kind == SITE_REQUEST) deliver_request(event.pointer);
        if (event.kind == SITE_WAKE && event.time == gateway->wake_at) turn(gateway);
        if (event.kind == SITE_PACKET && event.c == gateway->link[event.b] && !gateway->deaf_to[event.b])
            deliver(gateway, event.b, event.pointer);
        if (event.kind == SITE_PACKET) sk_free(event.pointer);
    }
}
