// The node of one_node.h with a wall clock that runs, and can be set.
#ifndef SK_TEST_SUPPORT_TIMED_NODE_H
#define SK_TEST_SUPPORT_TIMED_NODE_H

#include <inttypes.h>
#include <stdlib.h>
#include "node/space/timekeeper.h"
#include "server/command/command.h"
#include "site/series/format/batch.h"
#include "test/support/one_node.h"

#define MINUTE ((int64_t)60 * 1000)
#define DAY    (24 * 60 * MINUTE)
#define YEAR   (365 * DAY)
#define EPOCH  ((int64_t)1800000000000)

static struct {
    world w;
    connection client;
    sk_node_host_ops ops;
    int64_t error_ms; // of the node's clock
    bool serves_mqtt; // from its next start on
} site;

static inline int64_t true_ms(void)
{
    return EPOCH + (int64_t)(site.w.now / SK_MS);
}

static inline uint64_t running_wall_us(sk_node_host *host)
{
    return (uint64_t)(true_ms() + site.error_ms) * 1000;
}

// In up to a hundred turns, and a few more for what became due.
static inline void wait_ms(int64_t ms)
{
    int64_t turns = ms < 100 ? ms : 100;
    if (turns > 0) turn_often(&site.w, turns, (sk_ns)ms * SK_MS / (sk_ns)turns);
    turn_often(&site.w, 20, SK_MS);
}

__attribute__((format(printf, 1, 2))) static inline const char *say(const char *format, ...)
{
    char line[1000];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    return ask(&site.w, &site.client, line);
}

#define MUST(...)                                              \
    do {                                                       \
        const char *said = say(__VA_ARGS__);                   \
        if (said[0] == '-') fail_msg("the reply is %s", said); \
    } while (0)

// Steps the node's clock. Where the site does not follow it back by itself, the owner confirms the time.
static inline void site_step_time(int64_t step_ms)
{
    site.error_ms += step_ms;
    if (!sk_timekeeper_refuses_clocks(site.w.node->spaces.list[SK_SPACE_DEFAULT])) return;
    MUST("NODE SETTIME %" PRId64 " FORCE", true_ms() + site.error_ms);
    wait_ms(10);
}

static inline int site_open(void **state)
{
    sk_node_config config;
    world_prepare(&config);
    world_open(&site.w, &config);
    site.error_ms = 0;
    site.serves_mqtt = false;
    site.ops = host_ops;
    site.ops.wall_us = running_wall_us;
    site.w.host.ops = &site.ops;
    connect_client(&site.w, &site.client, "10.0.0.2:1");
    wait_ms(3000);
    MUST("NODE LEVEL RAISE");
    return 0;
}

static inline int site_close(void **state)
{
    disconnect(&site.w, &site.client);
    world_close(&site.w);
    return 0;
}

static inline void site_cut_power(sk_ns duration)
{
    world *w = &site.w;
    sk_node_config config;
    sk_identity identity = {.cluster = cluster_of_tests(), .node = 1, .founder_count = 1};
    char problem[256];
    identity.founders[0] = (sk_founder){.id = 1, .address = "10.0.0.1:7380"};
    disconnect(w, &site.client);
    while (sim_disk_step(w->disk)) continue;
    sk_node_close(w->node);
    sim_disk_crash(w->disk);
    w->now += duration;
    sim_disk_time(w->disk, w->now);
    world_prepare(&config);
    config.mqtt.on = site.serves_mqtt;
    assert_int_equal(sk_node_open(&w->node, &config, &identity, &w->host, sim_disk_face(w->disk), &w->sink, w->now,
                                  problem, sizeof problem),
                     0);
    connect_client(w, &site.client, "10.0.0.2:1");
    wait_ms(3000);
}

// A number in a reply that is a list of names and values.
static inline int64_t field_of(const char *request, const char *name)
{
    sk_resp_value value = ask_value(&site.w, &site.client, request);
    assert_int_equal(sk_resp_field(&value, name)->type, SK_RESP_INTEGER);
    int64_t number = sk_resp_field(&value, name)->integer;
    sk_resp_value_deinit(&value);
    return number;
}

// One TS.INGEST of samples `step` apart, whose values alternate.
static inline const char *ingest(const char *key, sk_batch_head head, int64_t first, int64_t step, int count,
                                 double even, double odd)
{
    sk_buffer batch = {0};
    sk_batch_begin(&batch, &head);
    for (int i = 0; i < count; i++)
        sk_batch_add(&batch, i ? (uint64_t)(first + (i - 1) * step) : 0,
                     (sk_sample){(uint64_t)(first + i * step), i % 2 ? odd : even});
    sk_reply request = {.out = &site.client.input, .resp = 2};
    sk_reply_array(&request, 3);
    sk_reply_text(&request, "TS.INGEST");
    sk_reply_text(&request, key);
    sk_reply_bulk(&request, sk_buffer_slice(&batch));
    sk_buffer_deinit(&batch);
    return ask(&site.w, &site.client, "");
}

#endif
