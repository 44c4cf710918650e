#include "sim/clients/sensors.h"

#include <inttypes.h>
#include "base/alloc.h"
#include "base/text.h"
#include "mqtt/packet.h"
#include "server/command/command.h"
#include "sim/clients/rogue.h"
#include "sim/invariants/conservation.h"
#include "sim/world/computer.h"
#include "site/broker/state/table.h"

enum { CLIENTS = SIM_SENSORS + SIM_SUBSCRIBERS, FLIGHTS = 8, SUBSCRIBE_ID = 1, FILTERS_MAX = 3 };

typedef struct unanswered {
    sim_reading *reading;
    uint16_t id;
    bool released;
} unanswered;

typedef struct sensor {
    uint32_t number;
    enum sim_place place; // a subscriber's; SIM_PLACES: it publishes
    sk_mqtt_version version;
    uint8_t qos;
    bool stored, registered, reuses_ids;
    uint32_t edge, restless; // percent of its readings; of its actions
    sk_node_id gateway;

    uint64_t connection; // its number; 0: none
    sk_node_id node;
    sk_ns accepted_at; // 0: not yet
    sk_ns waits_since; // for an answer
    bool present;      // its session
    bool in_effect;    // its session has had its filters
    bool subscribed, announced, finished, has_been_away;
    uint32_t failures; // connections since it was last served
    uint16_t last_id;
    unanswered flights[FLIGHTS]; // oldest first
    uint32_t flight_count;
    uint8_t unreleased[(UINT16_MAX + 1) / 8]; // ids of QoS 2 that it has received
    uint64_t wake;
} sensor;

struct sim_sensors {
    sim_connections *connections;
    sim_world *world;
    sim_conservation *books;
    sk_prng prng;
    uint32_t client;
    sk_buffer bytes, payload; // to be sent
    sensor list[CLIENTS];
    sim_rogue_device rogue;
};

static uint32_t draw(sim_sensors *sensors, uint64_t bound)
{
    return (uint32_t)sk_prng_below(&sensors->prng, bound);
}

static bool subscribes(const sensor *one)
{
    return one->place != SIM_PLACES;
}

static void wake_after(sim_sensors *sensors, sensor *one, sk_ns time)
{
    sim_world_push(sensors->world, sensors->world->now + time, SIM_WORLD_CLIENT, one->number, SIM_SENSORS_WAKE,
                   ++one->wake, NULL);
}

static void wake_within(sim_sensors *sensors, sensor *one, sk_ns time)
{
    wake_after(sensors, one, 1 + sk_prng_below(&sensors->prng, time));
}

static void run_rogue(sim_sensors *sensors)
{
    sk_ns pause = sim_rogue_act(&sensors->rogue);
    if (pause)
        sim_world_push(sensors->world, sensors->world->now + pause, SIM_WORLD_CLIENT, SIM_ROGUE_CLIENT,
                       SIM_SENSORS_WAKE, 0, NULL);
}

static void draw_sensor(sim_sensors *sensors, sensor *one)
{
    static const enum sim_place places[] = {SIM_PLACE_SUBSCRIBER_A, SIM_PLACE_SUBSCRIBER_B, SIM_PLACE_GROUP,
                                            SIM_PLACE_GROUP};
    static const uint32_t restless[] = {0, 0, 3, 15}, edge[] = {0, 50, 100};
    const sim_swarm *swarm = &sensors->world->swarm;
    one->place = one->number < SIM_SENSORS ? SIM_PLACES : places[one->number - SIM_SENSORS];
    one->version = draw(sensors, 3) ? SK_MQTT_5 : SK_MQTT_3_1_1;
    one->qos = (uint8_t)(1 + draw(sensors, 2));
    one->stored = draw(sensors, 2) || one->qos == 2 || subscribes(one);
    one->registered = !one->number && sim_swarm_has_place(swarm, SIM_PLACE_TWIN);
    one->reuses_ids = draw(sensors, 2);
    one->edge = swarm->site.edge_topics ? edge[swarm->site.scene > SIM_SCENE_STUCK_DISK ? 2 : draw(sensors, 3)] : 0;
    one->restless = swarm->site.scene && subscribes(one) ? 0 : restless[draw(sensors, 4)];
    one->gateway = 1 + draw(sensors, sensors->world->computer_count);
    if (swarm->site.scene == SIM_SCENE_FLOOD) one->gateway = subscribes(one) ? 1 : sensors->world->computer_count;
}

sim_sensors *sim_sensors_open(sim_connections *connections, uint32_t client)
{
    sim_world *world = connections->world;
    if (!world->conservation) return NULL;
    sim_sensors *sensors = sk_alloc_zeroed(sizeof *sensors);
    sensors->connections = connections;
    sensors->world = world;
    sensors->books = world->conservation;
    sensors->client = client;
    sk_prng_init(&sensors->prng, ~world->swarm.seed ^ (world->swarm.vary + 1) << 32);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        sensor *one = &sensors->list[i];
        one->number = i;
        draw_sensor(sensors, one);
        if (subscribes(one) && !sim_swarm_has_place(&world->swarm, one->place)) continue;
        sim_conservation_waits(sensors->books, i, "has not begun");
        wake_within(sensors, one, SK_S);
    }
    sim_rogue_init(&sensors->rogue, connections, client);
    if (world->swarm.site.rogue) run_rogue(sensors);
    return sensors;
}

void sim_sensors_close(sim_sensors *sensors)
{
    if (!sensors) return;
    sk_buffer_deinit(&sensors->bytes);
    sk_buffer_deinit(&sensors->payload);
    sk_free(sensors);
}

// ---- Sending ----

static void flush(sim_sensors *sensors, const sensor *one, bool end)
{
    if (!one->connection || (!sensors->bytes.size && !end)) return;
    sim_connection *connection = sim_connection_find(sensors->connections, one->connection);
    sk_ns delay = sk_prng_below(&sensors->prng, !sensors->world->healed && !draw(sensors, 40) ? 300 * SK_MS : SK_MS);
    sim_connection_send(sensors->connections, connection, true, sk_buffer_slice(&sensors->bytes), end, delay);
    connection->client_open = !end;
    sk_buffer_clear(&sensors->bytes);
}

static void put_ack(sim_sensors *sensors, const sensor *one, sk_mqtt_type type, uint16_t id)
{
    sk_mqtt_put_ack(&sensors->bytes, one->version, type, id, SK_MQTT_SUCCESS);
}

static void put_flight(sim_sensors *sensors, const sensor *one, const unanswered *at, bool dup)
{
    char topic[SIM_TOPIC_SIZE];
    sk_buffer_clear(&sensors->payload);
    sim_conservation_payload(sensors->books, at->reading, &sensors->payload);
    sim_conservation_sent(sensors->books, at->reading, one->node);
    sk_mqtt_put_publish(&sensors->bytes, one->version,
                        &(sk_mqtt_publish){.topic = sim_reading_topic(at->reading, topic),
                                           .payload = sk_buffer_slice(&sensors->payload),
                                           .id = at->id,
                                           .qos = at->reading->qos,
                                           .retain = at->reading->kind == SIM_READING_ONLINE,
                                           .dup = dup});
}

static unanswered *flight_of(sensor *one, uint16_t id)
{
    for (uint32_t i = 0; i < one->flight_count; i++) {
        if (one->flights[i].id == id) return &one->flights[i];
    }
    return NULL;
}

static void end_flight(sensor *one, unanswered *at)
{
    memmove(at, at + 1, (size_t)(one->flights + --one->flight_count - at) * sizeof *at);
}

static bool publish(sim_sensors *sensors, sensor *one, enum sim_reading_kind kind)
{
    if (one->flight_count == FLIGHTS) return false;
    uint8_t qos = kind == SIM_READING_ONLINE ? 1 : one->qos;
    sim_reading *reading = sim_conservation_add(sensors->books, kind, one->number, qos);
    if (!reading) return false;
    if (one->reuses_ids) one->last_id = 0;
    while (flight_of(one, ++one->last_id)) continue;
    if (!one->flight_count) one->waits_since = sensors->world->now;
    unanswered *at = &one->flights[one->flight_count++];
    *at = (unanswered){reading, one->last_id, false};
    put_flight(sensors, one, at, false);
    return true;
}

static enum sim_reading_kind draw_kind(sim_sensors *sensors, const sensor *one)
{
    if (one->registered && !draw(sensors, 3)) return SIM_READING_REPORT;
    return draw(sensors, 100) < one->edge ? SIM_READING_EDGE : SIM_READING_PLAIN;
}

// Without its session it forgets QoS 2 [MQTT-3.2.2-5], and sends QoS 1 as new messages.
static void put_flights_again(sim_sensors *sensors, sensor *one)
{
    for (unanswered *at = one->flights; at < one->flights + one->flight_count;) {
        if (!one->present && at->reading->qos == 2) {
            end_flight(one, at);
            continue;
        }
        if (at->released) put_ack(sensors, one, SK_MQTT_PUBREL, at->id);
        else put_flight(sensors, one, at, one->present);
        at++;
    }
}

static size_t filters_of(const sensor *one, sk_mqtt_subscription wanted[FILTERS_MAX])
{
    bool shared = one->place == SIM_PLACE_GROUP;
    wanted[0] = (sk_mqtt_subscription){.text = sk_slice_text(shared ? "$share/g/+/r/+" : "+/r/#"), .qos = 2};
    size_t count = 1;
    if (!shared) wanted[count++] = (sk_mqtt_subscription){.text = sk_slice_text("edge/on/+"), .qos = 1};
    if (one->place == SIM_PLACE_SUBSCRIBER_A)
        wanted[count++] = (sk_mqtt_subscription){.text = sk_slice_text("alarm/+"), .qos = 1};
    return count;
}

static void subscribe(sim_sensors *sensors, const sensor *one)
{
    sk_mqtt_subscription wanted[FILTERS_MAX];
    size_t count = filters_of(one, wanted);
    sk_mqtt_put_subscribe(&sensors->bytes, one->version, SK_MQTT_SUBSCRIBE, SUBSCRIBE_ID, (sk_slice){0}, wanted, count);
}

// A subscriber trusts the SUBACK of a node that is cut off. That node must then get the filters into the session.
static bool session_has_filters(const sim_sensors *sensors, const sensor *one)
{
    const sk_node *node = one->subscribed ? sensors->world->computers[one->node].node : NULL;
    char id[] = {'s', (char)('0' + one->number), 0};
    sk_mqtt_session session;
    if (!node || !node->broker.keyspace || !sk_mqtt_session_get(node->broker.keyspace, sk_slice_text(id), &session))
        return false;
    sk_mqtt_subscription wanted[FILTERS_MAX];
    return sk_mqtt_count(node->broker.keyspace, SK_MQTT_KEY1(SUBSCRIPTION, session.number)) == filters_of(one, wanted);
}

// ---- Coming and going ----

static void come(sim_sensors *sensors, sensor *one)
{
    sim_world *world = sensors->world;
    one->node = draw(sensors, 4) > one->failures++ / 2 ? one->gateway : 1 + draw(sensors, world->computer_count);
    if (!sim_computer_up(&world->computers[one->node])) return;
    char id[] = {'s', (char)('0' + one->number), 0}, topic[SIM_TOPIC_SIZE];
    sk_mqtt_connect connect = {
        .version = one->version,
        .clean_start = !one->stored,
        .session_expiry_s = one->stored ? SK_MQTT_NEVER : 0,
        .client_id = sk_slice_text(id),
        .has_user = one->registered,
        .has_password = one->registered,
        .user = sk_slice_text(id),
        .password = sk_slice_text(SIM_SENSOR_SECRET),
        .has_will = world->swarm.site.wills && !subscribes(one),
        .will = {.topic = sim_reading_topic(&(sim_reading){.kind = SIM_READING_ONLINE, .sensor = one->number}, topic),
                 .payload = sk_slice_text("offline"),
                 .qos = 1,
                 .retain = true}};
    sim_connection *connection = sim_connection_open(sensors->connections, sensors->client, one->node);
    connection->sensor = one->number + 1;
    one->connection = connection->number;
    one->waits_since = world->now;
    one->announced = !connect.has_will;
    SIM_TRACE(&world->trace, "sensor %" PRIu32 " (MQTT %s%s) connects to node %" PRIu32, one->number,
              one->version == SK_MQTT_5 ? "5" : "3.1.1", one->stored ? ", stored" : "", one->node);
    sk_mqtt_put_connect(&sensors->bytes, &connect);
}

static const char *what_it_waits_for(const sensor *one)
{
    if (!one->accepted_at) return "gets no connection";
    if (subscribes(one) && !one->subscribed) return "gets no SUBACK";
    if (subscribes(one)) return one->in_effect ? NULL : "has a session that lacks its filters";
    return one->flight_count || !one->announced || !one->finished ? "gets no reading through" : NULL;
}

static void report(sim_sensors *sensors, sensor *one)
{
    one->in_effect = one->in_effect || session_has_filters(sensors, one);
    sim_conservation_waits(sensors->books, one->number, what_it_waits_for(one));
    if (subscribes(one)) sim_conservation_subscriber(sensors->books, one->place, one->accepted_at, one->present);
}

static void forget_connection(sim_sensors *sensors, sensor *one)
{
    SIM_TRACE(&sensors->world->trace, "sensor %" PRIu32 " has no connection", one->number);
    one->connection = one->accepted_at = 0;
    one->present = false;
    report(sensors, one);
}

// It closes its connection, or just falls silent.
static void go(sim_sensors *sensors, sensor *one)
{
    flush(sensors, one, draw(sensors, 2));
    forget_connection(sensors, one);
}

void sim_sensors_closed(sim_sensors *sensors, sim_connection *connection)
{
    sensor *one = connection->sensor <= CLIENTS ? &sensors->list[connection->sensor - 1] : NULL;
    sim_rogue_closed(&sensors->rogue, connection);
    if (one && one->connection == connection->number) {
        forget_connection(sensors, one);
        wake_within(sensors, one, (one->failures < 4 ? 100 : 500) * SK_MS);
    }
    connection->client_open = false;
    sim_connection_let_go(connection);
}

// ---- Working ----

// Returns the longest time until it acts again.
static sk_ns work(sim_sensors *sensors, sensor *one)
{
    const sim_world *world = sensors->world;
    bool waits = !one->accepted_at || one->flight_count;
    if (one->accepted_at && !subscribes(one)) {
        for (uint32_t left = draw(sensors, 3) ? 1 : 2 + draw(sensors, 4); left; left--)
            publish(sensors, one, draw_kind(sensors, one));
    }
    bool impatient = waits && world->now > one->waits_since + 3 * world->swarm.request_timeout && !draw(sensors, 3);
    if (!impatient && draw(sensors, 100) >= one->restless) return world->swarm.mqtt.think;
    go(sensors, one);
    if (!draw(sensors, 2)) one->gateway = 1 + draw(sensors, world->computer_count);
    return subscribes(one) && !draw(sensors, 3) ? 3 * SK_S : 50 * SK_MS;
}

void sim_sensors_wake(sim_sensors *sensors, const sim_event *event)
{
    if (event->a == SIM_ROGUE_CLIENT) {
        run_rogue(sensors);
        return;
    }
    sensor *one = &sensors->list[event->a];
    if (event->c != one->wake) return;
    bool begun = sim_conservation_has_begun(sensors->books), healed = sensors->world->healed;
    sk_ns pause = 200 * SK_MS;
    report(sensors, one);
    if (one->accepted_at && !one->announced) one->announced = publish(sensors, one, SIM_READING_ONLINE);
    if (begun && subscribes(one) && sensors->world->swarm.site.scene == SIM_SCENE_BACKLOG && !one->has_been_away) {
        one->has_been_away = true;
        flush(sensors, one, true);
        forget_connection(sensors, one);
        wake_after(sensors, one, sensors->world->swarm.phases[1].length - SK_S);
        return;
    }
    if (!one->connection) {
        if (begun || (subscribes(one) && sim_conservation_is_set_up(sensors->books))) come(sensors, one);
    } else if (begun && !healed) {
        pause = work(sensors, one);
    } else if (one->accepted_at && !subscribes(one) && !one->finished && !one->flight_count) {
        publish(sensors, one, draw_kind(sensors, one));
    }
    flush(sensors, one, false);
    wake_within(sensors, one, pause);
}

// ---- Receiving ----

// A subscriber keeps the ids that it has received, even if a node that is cut off knows of no session. No node could
// tell later that it had forgotten them, and would send again what it has not seen answered.
static void on_connack(sim_sensors *sensors, sensor *one, bool present)
{
    one->accepted_at = one->waits_since = sensors->world->now;
    one->present = present;
    if (subscribes(one) && (!present || !one->subscribed)) subscribe(sensors, one);
    if (subscribes(one) && present) one->failures = 0;
    put_flights_again(sensors, one);
    wake_within(sensors, one, 10 * SK_MS);
}

// False: nothing waits for it.
static bool on_answer(sim_sensors *sensors, sensor *one, const sk_mqtt_packet *packet)
{
    unanswered *at = flight_of(one, packet->id);
    if (!at) return false;
    sim_reading *reading = at->reading;
    if (packet->type != (reading->qos == 1 ? SK_MQTT_PUBACK : at->released ? SK_MQTT_PUBCOMP : SK_MQTT_PUBREC))
        return false;
    bool taken = !at->released && !sk_mqtt_failed(packet->reason);
    one->waits_since = sensors->world->now;
    if (taken) {
        sim_conservation_acknowledged(sensors->books, reading);
        one->failures = 0;
        one->finished |= sensors->world->healed && reading->kind != SIM_READING_ONLINE &&
                         sim_conservation_clocks_were_right(sensors->books, 2 * SK_S);
        if (!sk_members_reach_majority(&sensors->world->computers[one->node].node->members))
            sim_world_reach(sensors->world, SIM_SOMETIMES_SITE_CUT_OFF);
    } else if (reading->kind == SIM_READING_ONLINE) {
        one->announced = false;
    }
    at->released = taken && reading->qos == 2;
    if (at->released) put_ack(sensors, one, SK_MQTT_PUBREL, at->id);
    else end_flight(one, at);
    return true;
}

static void take_message(sim_sensors *sensors, const sensor *one, const sk_mqtt_publish *publish)
{
    sk_slice topic = publish->topic, payload = publish->payload;
    uint32_t connection = (uint32_t)one->connection;
    if (sk_text_begins(topic, sk_slice_text("edge/on/"))) {
        sim_conservation_heard_presence(sensors->books, one->place, sim_value_in(topic),
                                        sk_slice_equal(payload, sk_slice_text("online")));
    } else if (sk_text_begins(topic, sk_slice_text("alarm/"))) {
        bool far = sk_slice_equal(topic, sk_slice_text("alarm/far"));
        if (sim_text_has(payload, "\"firing\""))
            sim_conservation_heard(sensors->books, far ? SIM_PLACE_FAR_PAGER : SIM_PLACE_PAGER,
                                   sim_value_in(sim_text_from(payload, "\"value\"")), connection);
    } else if (!sk_slice_equal(topic, sk_slice_text(SIM_ROGUE_TOPIC))) {
        sim_conservation_heard(sensors->books, one->place, sim_value_in(payload), connection);
    }
}

static void on_publish(sim_sensors *sensors, sensor *one, const sk_mqtt_publish *publish)
{
    uint8_t *unreleased = &one->unreleased[publish->id / 8], bit = (uint8_t)(1 << publish->id % 8);
    if (publish->qos < 2 || !(*unreleased & bit)) take_message(sensors, one, publish);
    if (publish->qos == 2) *unreleased |= bit;
    if (publish->qos) put_ack(sensors, one, publish->qos == 1 ? SK_MQTT_PUBACK : SK_MQTT_PUBREC, publish->id);
}

// A cut-off node takes no group, and no new filter while its space is full.
static bool has_refusal(sk_slice codes)
{
    for (size_t i = 0; i < codes.size; i++) {
        if (sk_mqtt_failed(codes.data[i])) return true;
    }
    return false;
}

// False: the packet must not come now.
static bool on_packet(sim_sensors *sensors, sensor *one, const sk_mqtt_packet *packet)
{
    if ((packet->type == SK_MQTT_CONNACK) == (one->accepted_at != 0)) return false;
    if (packet->reason == SK_MQTT_QUOTA_EXCEEDED) sim_conservation_pushed_back(sensors->books, one->number);
    switch (packet->type) {
    case SK_MQTT_CONNACK:
        if (!packet->reason) on_connack(sensors, one, packet->session_present);
        return true;
    case SK_MQTT_PUBLISH:
        if (subscribes(one)) on_publish(sensors, one, &packet->publish);
        return subscribes(one);
    case SK_MQTT_PUBREL:
        one->unreleased[packet->id / 8] &= (uint8_t)~(1 << packet->id % 8);
        put_ack(sensors, one, SK_MQTT_PUBCOMP, packet->id);
        return subscribes(one);
    case SK_MQTT_PUBACK:
    case SK_MQTT_PUBREC:
    case SK_MQTT_PUBCOMP: return on_answer(sensors, one, packet);
    case SK_MQTT_SUBACK:
        if (has_refusal(packet->codes)) return subscribes(one);
        one->present |= !one->subscribed; // its first connection has made the session
        one->subscribed = true;
        return subscribes(one);
    case SK_MQTT_DISCONNECT:
        return packet->reason != SK_MQTT_PROTOCOL_ERROR && packet->reason != SK_MQTT_MALFORMED_PACKET &&
               packet->reason != SK_MQTT_RECEIVE_MAXIMUM_EXCEEDED;
    default: return false;
    }
}

static void trace(const sim_sensors *sensors, const sensor *one, const sk_mqtt_packet *packet)
{
    sim_trace *lines = &sensors->world->trace;
    sim_trace_mix(lines, SIM_WORLD_REPLY, one->connection, (uint64_t)packet->type << 16 | packet->id);
    sk_mqtt_publish publish = packet->type == SK_MQTT_PUBLISH ? packet->publish : (sk_mqtt_publish){0};
    SIM_TRACE(lines, "sensor %" PRIu32 " from node %" PRIu32 ": %s id %u reason %#x%s%s %.*s %.*s", one->number,
              one->node, sk_mqtt_type_name(packet->type), packet->id, (unsigned)packet->reason,
              packet->type == SK_MQTT_CONNACK && packet->session_present ? " present" : "", publish.dup ? " dup" : "",
              (int)publish.topic.size, publish.topic.size ? (const char *)publish.topic.data : "",
              (int)(publish.payload.size < 12 ? publish.payload.size : 12),
              publish.payload.size ? (const char *)publish.payload.data : "");
}

void sim_sensors_output(sim_sensors *sensors, sim_connection *connection, sk_buffer *out)
{
    if (connection->sensor - 1 == SIM_ROGUE_CLIENT) {
        sim_rogue_output(&sensors->rogue, connection, out);
        return;
    }
    sensor *one = &sensors->list[connection->sensor - 1];
    bool listens = one->connection == connection->number, right = true;
    for (sk_slice rest = sk_buffer_slice(out); listens && right && rest.size;) {
        sk_mqtt_frame frame;
        sk_mqtt_packet packet;
        right = !sk_mqtt_frame_read(rest, SIZE_MAX, &frame) && frame.whole &&
                !sk_mqtt_decode(&frame, one->version, SK_MQTT_FROM_SERVER, &packet);
        if (!right) break;
        rest = sk_slice_make(rest.data + frame.size, rest.size - frame.size);
        trace(sensors, one, &packet);
        right = on_packet(sensors, one, &packet);
    }
    if (!right)
        sim_world_fail(sensors->world, SIM_VERDICT_WRONG, "sensor %" PRIu32 " got a packet out of place", one->number);
    sk_buffer_consume(out, out->size);
    if (listens) flush(sensors, one, false);
}
