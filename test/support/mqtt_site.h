// Three whole nodes with small bounds, and MQTT clients that answer what they get. Nothing happens but by `step`.
#ifndef SK_TEST_SUPPORT_MQTT_SITE_H
#define SK_TEST_SUPPORT_MQTT_SITE_H

#include "base/alloc.h"
#include "site/broker/node/attachment.h"
#include "site/broker/node/mqtt.h"
#include "test/support/group.h"

enum { NODES = 3, DEVICES = 24, IDENTIFIERS = 5, KB = 1024 };
enum { QUOTA = 256 * KB, CLIENTS_MEMORY = 1024 * KB, OUTPUT = 512 * KB, LANE = 32 * KB, PAYLOAD_MAX = 48 * KB };

typedef struct device {
    connection c;
    sk_node_id node;
    char id[16];
    bool accepted, present, mute;
    uint8_t granted; // by its last SUBACK
    uint16_t last_id;
    uint32_t subacks, unsubacks, pubacks, closed;
    uint8_t open[(UINT16_MAX + 1) / 8]; // ids of QoS 2 that it has received and that are not released
    void (*hear)(struct device *self, const sk_mqtt_publish *message);
    uint32_t heard[IDENTIFIERS]; // the last number, by identifier
    uint32_t messages;
} device;

typedef struct site {
    group g;
    sk_prng prng;
    device devices[DEVICES];
} site;

static inline sk_node *node_of(site *s, sk_node_id id)
{
    return s->g.nodes[id].w.node;
}

static inline uint64_t below(site *s, uint64_t bound)
{
    return sk_prng_below(&s->prng, bound);
}

// `level` 0: the program's.
static inline site *open_site_at(uint64_t seed, uint16_t level)
{
    static const uint32_t steps[] = {2, 600, 256 * KB};
    static const uint16_t ranges[] = {8, 64, 32768};
    site *s = sk_alloc_zeroed(sizeof *s);
    sk_prng_init(&s->prng, seed);
    group_prepare(&s->g, NODES);
    s->g.level = level;
    for (sk_node_id id = 1; id <= NODES; id++) {
        sk_node_config *config = &s->g.nodes[id].config;
        config->clients_max = 2 * DEVICES;
        config->space_memory_max = 4 * QUOTA;
        config->clients_memory_max = CLIENTS_MEMORY;
        config->client_output_max = OUTPUT;
        config->origin_bytes_max = LANE;
        config->mqtt.on = true;
        config->mqtt.window = 8;
        config->mqtt.steps_max = steps[seed % 3];
        config->mqtt.id_range = ranges[seed / 3 % 3];
        config->mqtt.progress_interval = 50 * SK_MS;
        config->mqtt.save_interval = 300 * SK_MS;
    }
    group_open(&s->g);
    for (sk_node_id id = 1; id <= NODES; id++)
        GROUP_UNTIL(&s->g,
                    node_of(s, id)->broker.peers.count == NODES - 1 && sk_mqtt_is_ready(&node_of(s, id)->broker));
    for (size_t i = 0; i < DEVICES; i++) snprintf(s->devices[i].id, sizeof s->devices[i].id, "device%zu", i);
    return s;
}

static inline site *open_site(uint64_t seed)
{
    return open_site_at(seed, 0);
}

// ---- A device ----

static inline void drop(site *s, device *one)
{
    if (one->node) disconnect(&s->g.nodes[one->node].w, &one->c);
    one->c = (connection){0};
    one->accepted = false;
}

static inline void close_site(site *s)
{
    for (size_t i = 0; i < DEVICES; i++) drop(s, &s->devices[i]);
    group_close(&s->g);
    sk_free(s);
}

static inline void dial(site *s, device *one, sk_node_id node, sk_mqtt_connect connect)
{
    drop(s, one);
    one->node = node;
    one->c.client = sk_node_client_open_as(node_of(s, node), &sk_mqtt_dialect, &one->c, "10.0.1.1:1");
    assert_non_null(one->c.client);
    connect.version = SK_MQTT_5;
    connect.client_id = sk_slice_text(one->id);
    sk_mqtt_put_connect(&one->c.input, &connect);
}

static inline uint16_t new_id(device *one)
{
    return one->last_id = (uint16_t)(one->last_id % UINT16_MAX + 1);
}

static inline void change(device *one, sk_mqtt_type type, sk_slice filter, uint8_t qos, uint32_t identifier)
{
    sk_buffer properties = {0};
    if (identifier) sk_mqtt_property_put_number(&properties, SK_MQTT_SUBSCRIPTION_ID, identifier);
    sk_mqtt_put_subscribe(&one->c.input, SK_MQTT_5, type, new_id(one), sk_buffer_slice(&properties),
                          &(sk_mqtt_subscription){.text = filter, .qos = qos}, 1);
    sk_buffer_deinit(&properties);
}

static inline void publish(device *one, sk_mqtt_publish message)
{
    message.id = message.qos ? new_id(one) : 0;
    sk_mqtt_put_publish(&one->c.input, SK_MQTT_5, &message);
}

static inline void publish_number(device *one, const char *topic, uint32_t number, uint8_t qos, bool retain)
{
    publish(one, (sk_mqtt_publish){sk_slice_text(topic), sk_slice_make(&number, sizeof number), .qos = qos,
                                   .retain = retain});
}

static inline uint32_t number_in(const sk_mqtt_publish *message)
{
    uint32_t number;
    assert_int_equal(message->payload.size, sizeof number);
    memcpy(&number, message->payload.data, sizeof number);
    return number;
}

static inline void on_packet(device *one, const sk_mqtt_packet *packet)
{
    sk_mqtt_type answer = 0;
    uint8_t *open = &one->open[packet->id / 8], bit = (uint8_t)(1 << packet->id % 8);
    one->accepted |= packet->type == SK_MQTT_CONNACK && !packet->reason;
    if (packet->type == SK_MQTT_CONNACK) one->present = packet->session_present;
    if (packet->type == SK_MQTT_SUBACK) one->granted = packet->codes.data[0];
    one->unsubacks += packet->type == SK_MQTT_UNSUBACK;
    one->subacks += packet->type == SK_MQTT_SUBACK;
    one->pubacks += packet->type == SK_MQTT_PUBACK || packet->type == SK_MQTT_PUBCOMP;
    one->closed += packet->type == SK_MQTT_DISCONNECT;
    if (packet->type == SK_MQTT_PUBREC && !sk_mqtt_failed(packet->reason)) answer = SK_MQTT_PUBREL;
    if (packet->type == SK_MQTT_PUBREL) {
        *open &= (uint8_t)~bit;
        answer = SK_MQTT_PUBCOMP;
    } else if (packet->type == SK_MQTT_PUBLISH) {
        uint8_t qos = packet->publish.qos;
        if (one->hear && !(qos == 2 && (*open & bit))) one->hear(one, &packet->publish);
        if (qos == 2) *open |= bit;
        if (qos) answer = qos == 1 ? SK_MQTT_PUBACK : SK_MQTT_PUBREC;
    }
    if (answer && !one->mute) sk_mqtt_put_ack(&one->c.input, SK_MQTT_5, answer, packet->id, SK_MQTT_SUCCESS);
}

static inline void serve(site *s, device *one)
{
    size_t used = 0;
    for (sk_mqtt_frame frame; used < one->c.output.size; used += frame.size) {
        sk_mqtt_packet packet;
        assert_false(
            sk_mqtt_frame_read(sk_buffer_part(&one->c.output, used, one->c.output.size - used), SIZE_MAX, &frame));
        assert_true(frame.whole);
        assert_false(sk_mqtt_decode(&frame, SK_MQTT_5, SK_MQTT_FROM_SERVER, &packet));
        on_packet(one, &packet);
    }
    sk_buffer_clear(&one->c.output);
    if (one->c.client && one->c.input.size && (one->c.resumed || !one->c.client->stalled))
        feed(&s->g.nodes[one->node].w, &one->c);
}

static inline void step(site *s)
{
    for (size_t i = 0; i < DEVICES; i++) serve(s, &s->devices[i]);
    group_turn(&s->g);
}

// As group_run, while the devices answer.
static inline void run_site(site *s, sk_ns time)
{
    for (sk_ns end = s->g.now + time; s->g.now < end;) {
        step(s);
        bool is_busy = false;
        for (device *one = s->devices; one < s->devices + DEVICES; one++)
            is_busy |= one->c.output.size || (one->c.client && one->c.input.size);
        if (!is_busy) group_sleep(&s->g, end);
    }
}

#define UNTIL(s, condition)                                                     \
    do {                                                                        \
        for (int turns_ = 0; turns_ < 60000 && !(condition); turns_++) step(s); \
        if (!(condition)) fail_msg("waited in vain for: %s", #condition);       \
    } while (0)

static inline void join(site *s, device *one, sk_node_id node, bool stored, uint16_t window)
{
    dial(s, one, node,
         (sk_mqtt_connect){.clean_start = !stored, .session_expiry_s = stored ? 3600 : 0, .receive_max = window});
    UNTIL(s, one->accepted);
}

static inline void subscribe(site *s, device *one, const char *filter, uint8_t qos, uint32_t identifier)
{
    uint32_t before = one->subacks;
    change(one, SK_MQTT_SUBSCRIBE, sk_slice_text(filter), qos, identifier);
    UNTIL(s, one->subacks > before);
}

#endif
