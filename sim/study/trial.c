#include "sim/study/trial.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "base/list.h"
#include "base/words.h"

enum { REQUESTS = 1500, REQUESTS_A_CLIENT_MIN = 20 };

static const sk_ns client_round_trip = 100 * SK_US, retry_pause = 5 * SK_MS, settling = 5 * SK_S;

typedef struct trial_client {
    sim_site_client connection;
    struct trial_run *run;
    sk_buffer request;
    const char *expected;    // it repeats the request until the reply begins so
    sk_ns began, sent, took; // of its last request; `sent` is the last attempt; took is SK_NEVER if it gave up
    uint32_t left;           // requests of the load, including the one under way
    sk_ns busy;              // with the load
} trial_client;

typedef struct samples {
    sk_ns *list;
    size_t count;
} samples;

typedef struct trial_run {
    const sim_trial_setup *setup;
    sim_site site;
    trial_client *clients; // client i is on node 1 + i % nodes, and key i is its own
    uint32_t count, waiting;
    sk_prng prng; // of the load
    sk_ns patience;
    char *value;
    samples writes, reads;
    sim_trial result;
} trial_run;

// ---- Clients ----

static void begin(trial_client *one, const char *expected)
{
    one->expected = expected;
    one->began = one->sent = one->run->site.now;
    one->run->waiting++;
    sim_site_send(&one->connection, sk_buffer_slice(&one->request), client_round_trip);
}

static void begin_write(trial_client *one, uint32_t key, const char *value)
{
    sk_buffer_clear(&one->request);
    sk_buffer_printf(&one->request, "SET t:%" PRIu32 " %s\r\n", key, value);
    begin(one, "+OK");
}

static void begin_read(trial_client *one, uint32_t key, const char *expected)
{
    sk_buffer_clear(&one->request);
    sk_buffer_printf(&one->request, "GET t:%" PRIu32 "\r\n", key);
    begin(one, expected);
}

static void begin_load(trial_client *one)
{
    trial_run *run = one->run;
    uint32_t key = (uint32_t)(one - run->clients);
    if (sk_prng_chance(&run->prng, run->setup->shared, 100)) key = (uint32_t)sk_prng_below(&run->prng, run->count);
    if (sk_prng_chance(&run->prng, run->setup->reads, 100)) begin_read(one, key, "$");
    else begin_write(one, key, run->value);
}

static void on_reply(sim_site_client *connection, sk_slice reply)
{
    trial_client *one = SK_CONTAINER(connection, trial_client, connection);
    trial_run *run = one->run;
    bool good = sk_text_begins(reply, sk_slice_text(one->expected));
    bool refused = sk_text_begins(reply, sk_slice_text("-ERR "));
    if (!good && !refused && run->site.now - one->began < run->patience) {
        one->sent = run->site.now + retry_pause;
        sim_site_send(connection, sk_buffer_slice(&one->request), retry_pause + client_round_trip);
        return;
    }
    one->took = good ? run->site.now - one->began : SK_NEVER;
    if (!good)
        snprintf(run->result.problem, sizeof run->result.problem, "%.*s", (int)reply.size - 3,
                 (const char *)reply.data + 1);
    if (good && one->left) {
        samples *kind = *one->expected == '$' ? &run->reads : &run->writes;
        kind->list[kind->count++] = one->took;
        one->busy += one->took;
        if (--one->left) begin_load(one);
    }
    if (!--run->waiting) run->site.interrupted = true;
}

// Runs until all clients have finished. False: one has given up. A node answers every request within its timeout.
static bool finish(trial_run *run)
{
    run->result.problem[0] = 0;
    if (run->waiting) sim_site_run(&run->site, 2 * REQUESTS * SIM_TRIAL_PATIENCE);
    SK_ASSERT(!run->waiting);
    return !run->result.problem[0];
}

// ---- Measurements ----

static void raise_to(sk_ns *longest, sk_ns time)
{
    if (time > *longest) *longest = time;
}

static bool write_own_keys(trial_run *run, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) begin_write(&run->clients[i], i, run->value);
    return finish(run);
}

static bool create_space(trial_run *run, sk_slice create)
{
    sim_site_run(&run->site, settling);
    begin_read(&run->clients[0], 0, "$");
    if (!finish(run)) return false;
    sk_buffer_clear(&run->clients[0].request);
    sk_buffer_printf(&run->clients[0].request, "SPACE CREATE trial PREFIX t: PROTOCOL %.*s\r\n", (int)create.size,
                     (const char *)create.data);
    begin(&run->clients[0], "+OK");
    // On slow links the first attempt can time out and still take effect.
    if (!finish(run) && !strstr(run->result.problem, "already")) return false;
    sim_site_run(&run->site, settling);
    return write_own_keys(run, run->count);
}

static int compare(const void *a, const void *b)
{
    return (*(const sk_ns *)a > *(const sk_ns *)b) - (*(const sk_ns *)a < *(const sk_ns *)b);
}

static sim_latency latency_of(samples *all)
{
    if (!all->count) return (sim_latency){0};
    qsort(all->list, all->count, sizeof *all->list, compare);
    return (sim_latency){all->list[all->count / 2], all->list[all->count * 99 / 100]};
}

// All clients send equally many requests, so that fast nodes do not hide slow ones.
static bool measure_load(trial_run *run)
{
    uint32_t each = REQUESTS / run->count + REQUESTS_A_CLIENT_MIN, total = each * run->count;
    sk_ns began = run->site.now, busy = 0;
    run->writes.list = sk_alloc(total * sizeof(sk_ns));
    run->reads.list = sk_alloc(total * sizeof(sk_ns));
    for (uint32_t i = 0; i < run->count; i++) {
        run->clients[i].left = each;
        begin_load(&run->clients[i]);
    }
    if (!finish(run)) return false;
    for (uint32_t i = 0; i < run->count; i++) busy += run->clients[i].busy;
    run->result.mean = busy / total;
    run->result.per_second = total * SK_S / (run->site.now - began);
    run->result.write = latency_of(&run->writes);
    run->result.read = latency_of(&run->reads);
    return true;
}

// It follows the load at once, so that it includes any backlog of replication.
static void measure_staleness(trial_run *run)
{
    for (uint32_t writer = 0; writer < run->setup->nodes; writer++) {
        begin_write(&run->clients[writer], writer, "new");
        bool written = finish(run);
        for (uint32_t i = 0; i < run->setup->nodes; i++) begin_read(&run->clients[i], writer, "$3\r\nnew");
        if (!finish(run) || !written) run->result.staleness = SK_NEVER;
        for (const trial_client *one = run->clients; one < run->clients + run->setup->nodes; one++)
            raise_to(&run->result.staleness, one->sent - one->began);
    }
}

static void measure_kill(trial_run *run, sk_node_id victim)
{
    uint32_t nodes = run->setup->nodes;
    (void)write_own_keys(run, nodes);
    sim_gateway_power_off(&run->site.gateways[victim]);
    for (uint32_t i = victim - 1; i < run->count; i += nodes) run->clients[i].connection.client = NULL;
    for (uint32_t i = 0; i < nodes; i++) {
        if (i + 1 != victim) begin_write(&run->clients[i], i, run->value);
    }
    (void)finish(run);
    for (uint32_t i = 0; i < nodes; i++) {
        if (i + 1 != victim) raise_to(&run->result.pause, run->clients[i].took);
    }
    if (nodes == 1) run->result.pause = SK_NEVER;
    sim_gateway_start(&run->site.gateways[victim]);
    sim_site_run(&run->site, settling);
}

static void measure_cut(trial_run *run, sk_node_id victim)
{
    for (sk_node_id id = 1; id <= run->setup->nodes; id++) sim_site_link(&run->site, victim, id, false);
    sim_site_run(&run->site, settling);
    run->patience = 0;
    begin_write(&run->clients[victim - 1], victim - 1, run->value);
    run->result.write_alone += finish(run);
    run->patience = SIM_TRIAL_PATIENCE;
    for (sk_node_id id = 1; id <= run->setup->nodes; id++) sim_site_link(&run->site, victim, id, true);
    sim_site_run(&run->site, settling);
}

// ---- A trial ----

static void start_site(sim_site *site, const sim_trial_setup *setup)
{
    sim_site_init(site, setup->nodes, setup->seed);
    site->bytes_per_s = setup->bytes_per_s;
    sk_node_config usual;
    sk_node_config_default(&usual);
    for (sk_node_id id = 1; id <= setup->nodes; id++) {
        sim_gateway *gateway = &site->gateways[id];
        gateway->config.limits = usual.limits;
        gateway->config.wal.segment_size = 1024 * 1024;
        gateway->config.wal.size_max = usual.wal.size_max;
        sim_disk_knobs(gateway->disk)->sync_min = setup->sync[id] * 3 / 4;
        sim_disk_knobs(gateway->disk)->sync_max = setup->sync[id] * 5 / 4;
        for (sk_node_id to = 1; to <= setup->nodes; to++) gateway->delay[to] = setup->round_trip[id][to] / 2;
        sim_gateway_start(gateway);
    }
}

sim_trial sim_trial_run(const sim_trial_setup *setup, sk_slice create)
{
    SK_ASSERT(setup->clients && setup->value_size);
    trial_run *run = sk_alloc_zeroed(sizeof *run);
    run->setup = setup;
    run->patience = SIM_TRIAL_PATIENCE;
    sk_prng_init(&run->prng, setup->seed);
    run->value = memset(sk_alloc_zeroed(setup->value_size + 1), 'v', setup->value_size);
    run->count = setup->nodes * setup->clients;
    run->clients = sk_alloc(run->count * sizeof *run->clients);
    for (uint32_t i = 0; i < run->count; i++)
        run->clients[i] = (trial_client){
            .run = run, .connection = {.gateway = &run->site.gateways[1 + i % setup->nodes], .on_reply = on_reply}};
    start_site(&run->site, setup);
    bool created = create_space(run, create);
    uint64_t bytes = run->site.bytes_sent;
    if (created && measure_load(run)) {
        measure_staleness(run);
        run->result.link_bytes = (run->site.bytes_sent - bytes) / (run->writes.count + run->reads.count);
        for (sk_node_id id = 1; id <= setup->nodes; id++) measure_kill(run, id);
        for (sk_node_id id = 1; id <= setup->nodes; id++) measure_cut(run, id);
        run->result.problem[0] = 0; // refusals during these faults are part of the result
    }
    sim_trial result = run->result;
    sim_site_deinit(&run->site);
    for (uint32_t i = 0; i < run->count; i++) sk_buffer_deinit(&run->clients[i].request);
    sk_free(run->writes.list);
    sk_free(run->reads.list);
    sk_free(run->clients);
    sk_free(run->value);
    sk_free(run);
    return result;
}
