#include "sim/clients/devices.h"

#include <inttypes.h>
#include "base/alloc.h"
#include "sim/invariants/mqtt.h"
#include "sim/world/computer.h"

enum {
    FLIGHTS = 4,
    WATCHER = 0,         // stays to the end, and subscribes to the wills
    WORK_MESSAGES = 600, // the rest is for the end
    NO_TOPIC = SIM_MQTT_TOPICS,
};

enum devices_stage { STAGE_WORK, STAGE_SETTLE, STAGE_AWAY, STAGE_CLEAR, STAGE_DONE };

// Its packet id is its index plus 1.
typedef struct publication {
    sim_message *message; // NULL: free
    bool released;
} publication;

typedef struct answer {
    sk_mqtt_type type;
    uint16_t id;
} answer;

typedef struct device {
    uint32_t number;
    enum sim_device_kind kind;
    uint32_t restless; // percent of its actions
    bool lazy;         // it answers only when it wakes
    sim_link *link;    // NULL: none
    publication flights[FLIGHTS];
    sk_buffer answers;
    bool changing, subscribing;
    enum sim_filter filter; // that is being changed
    unsigned hint;          // a topic on which it should act next, or NO_TOPIC
    bool asleep;            // its node has closed it, and it does not come back
    bool finished;          // its part of this stage
    uint64_t wake;
} device;

struct sim_devices {
    sim_connections *connections;
    sim_world *world;
    sim_mqtt *mqtt;
    sk_prng prng;
    uint32_t client, published;
    enum devices_stage stage;
    bool hurry;       // what is sent now arrives at once
    sk_ns good_since; // all that the stage waits for has held since then; 0: it does not
    char missing[160];
    sk_buffer bytes; // to be sent
    device list[SIM_DEVICES];
};

static uint32_t draw(sim_devices *devices, uint64_t bound)
{
    return (uint32_t)sk_prng_below(&devices->prng, bound);
}

// Wills and groups need the log.
static bool has_wills(const sim_devices *devices)
{
    return !devices->world->swarm.mqtt.plain && !devices->world->swarm.mergeable;
}

static void wake_within(sim_devices *devices, device *one, sk_ns time)
{
    sim_world_push(devices->world, devices->world->now + 1 + sk_prng_below(&devices->prng, time), SIM_WORLD_CLIENT,
                   one->number, SIM_DEVICES_WAKE, ++one->wake, NULL);
}

sim_devices *sim_devices_open(sim_connections *connections, uint32_t client)
{
    sim_world *world = connections->world;
    if (!world->swarm.mqtt.on || world->swarm.site.on) return NULL;
    sim_devices *devices = sk_alloc(sizeof *devices);
    *devices = (sim_devices){.connections = connections, .world = world, .client = client, .missing = "devices work"};
    sk_prng_init(&devices->prng, ~world->swarm.seed ^ world->swarm.vary << 32);
    enum sim_device_kind kinds[SIM_DEVICES];
    for (uint32_t i = 0; i < SIM_DEVICES; i++) {
        static const uint32_t restless[] = {0, 5, 15, 40};
        kinds[i] = i == WATCHER ? SIM_DEVICE_STORED : (enum sim_device_kind)(draw(devices, 5) % 3);
        if (world->swarm.mqtt.plain || (world->swarm.mergeable && kinds[i] == SIM_DEVICE_FICKLE))
            kinds[i] = SIM_DEVICE_CLEAN;
        device *one = &devices->list[i];
        *one = (device){.number = i, .kind = kinds[i], .restless = restless[draw(devices, 4)], .hint = NO_TOPIC};
        one->lazy = !draw(devices, 3);
        wake_within(devices, one, SK_S / 2);
    }
    world->mqtt = devices->mqtt = sim_mqtt_open(world, kinds);
    return devices;
}

void sim_devices_close(sim_devices *devices)
{
    if (!devices) return;
    for (size_t i = 0; i < SIM_DEVICES; i++) sk_buffer_deinit(&devices->list[i].answers);
    sk_buffer_deinit(&devices->bytes);
    sim_mqtt_close(devices->mqtt);
    sk_free(devices);
}

// ---- Sending ----

static void trace(const sim_devices *devices, const sim_link *link, sk_mqtt_direction sender,
                  const sk_mqtt_packet *packet)
{
    const sim_trace *lines = &devices->world->trace;
    if (!lines->lines) return;
    char rest[120] = "";
    const sk_mqtt_publish *publish = packet->type == SK_MQTT_CONNECT ? &packet->connect.will : &packet->publish;
    sk_slice filters = packet->filters.rest;
    sk_mqtt_subscription first;
    if (packet->type == SK_MQTT_PUBLISH || (packet->type == SK_MQTT_CONNECT && packet->connect.has_will))
        snprintf(rest, sizeof rest, " %.*s qos %u%s%s%s message %.*s", (int)publish->topic.size, publish->topic.data,
                 publish->qos, publish->retain ? " retain" : "", publish->dup ? " dup" : "",
                 publish->expires ? " expires" : "", publish->payload.size < 5 ? (int)publish->payload.size : 5,
                 publish->payload.data);
    else if ((packet->type == SK_MQTT_SUBSCRIBE || packet->type == SK_MQTT_UNSUBSCRIBE) &&
             sk_mqtt_subscription_next(&filters, packet->type, &first))
        snprintf(rest, sizeof rest, " %.*s qos %u", (int)first.text.size, first.text.data, first.qos);
    sim_trace_line(lines, "device %" PRIu32 " link %" PRIu32 "%s%s %s node %" PRIu32 ": %s id %u reason %#x%s",
                   link->device, link->number, link->stored ? " stored" : "", link->left ? " left" : "",
                   sender == SK_MQTT_FROM_CLIENT ? "to" : "from", link->node, sk_mqtt_type_name(packet->type),
                   packet->id, (unsigned)packet->reason, rest);
}

static bool next_packet(sk_slice *rest, const sim_link *link, sk_mqtt_direction sender, sk_mqtt_packet *packet)
{
    sk_mqtt_frame frame;
    if (!rest->size || sk_mqtt_frame_read(*rest, SIZE_MAX, &frame) || !frame.whole ||
        sk_mqtt_decode(&frame, link->version, sender, packet))
        return false;
    *rest = sk_slice_make(rest->data + frame.size, rest->size - frame.size);
    return true;
}

static sim_connection *connection_of(sim_devices *devices, const sim_link *link)
{
    return sim_connection_find(devices->connections, link->connection);
}

// A long delay lets a connection's last packets arrive after its successor's first.
static void flush(sim_devices *devices, sim_link *link, bool end)
{
    sk_slice bytes = sk_buffer_slice(&devices->bytes), rest = bytes;
    if (!bytes.size && !end) return;
    for (sk_mqtt_packet packet; devices->world->trace.lines && next_packet(&rest, link, SK_MQTT_FROM_CLIENT, &packet);)
        trace(devices, link, SK_MQTT_FROM_CLIENT, &packet);
    bool slow = devices->stage == STAGE_WORK && !draw(devices, 30);
    sk_ns delay = sk_prng_below(&devices->prng, devices->hurry ? SK_US : slow ? 300 * SK_MS : SK_MS);
    size_t part = bytes.size && !draw(devices, 20) ? draw(devices, bytes.size) : 0;
    sim_connection *connection = connection_of(devices, link);
    if (part) sim_connection_send(devices->connections, connection, true, sk_slice_make(bytes.data, part), false, 0);
    sim_connection_send(devices->connections, connection, true,
                        sk_buffer_part(&devices->bytes, part, bytes.size - part), end, delay);
    connection->client_open = !end;
    link->bytes_sent += bytes.size;
    sk_buffer_clear(&devices->bytes);
}

static sk_mqtt_publish packet_of(const sim_devices *devices, const sim_message *message, char *text, size_t size)
{
    int width = devices->world->swarm.space_memory_max && message->number % 2 ? (int)size - 1 : 0;
    snprintf(text, size, "%-*" PRIu32, width, message->number);
    return (sk_mqtt_publish){.topic = sk_slice_text(sim_topic_names[message->topic]),
                             .payload = sk_slice_text(message->removes ? "" : text),
                             .qos = message->qos,
                             .retain = sim_filters_of(message->topic) == 1u << SIM_FILTER_RETAINED,
                             .expires = message->expires,
                             .expiry_s = SIM_MQTT_SOON_S};
}

static void put_message(sim_devices *devices, const sim_link *link, sim_message *message, uint16_t id)
{
    char text[1200];
    sk_mqtt_publish packet = packet_of(devices, message, text, sizeof text);
    packet.id = id;
    packet.dup = message->sends++ > 0;
    sk_mqtt_put_publish(&devices->bytes, link->version, &packet);
}

static void put_answers(sim_devices *devices, device *one)
{
    const answer *list = (const answer *)(const void *)one->answers.data;
    for (size_t i = 0; i < one->answers.size / sizeof *list; i++) {
        sk_mqtt_put_ack(&devices->bytes, one->link->version, list[i].type, list[i].id, SK_MQTT_SUCCESS);
        if (list[i].type == SK_MQTT_PUBACK || list[i].type == SK_MQTT_PUBCOMP) sim_mqtt_finish(one->link, list[i].id);
    }
    sk_buffer_clear(&one->answers);
}

// In their first order [MQTT-4.6.0-1].
static void put_flights_again(sim_devices *devices, device *one)
{
    for (uint32_t after = 0;;) {
        publication *next = NULL;
        for (publication *at = one->flights; at < one->flights + FLIGHTS; at++) {
            if (at->message && at->message->number > after && (!next || at->message->number < next->message->number))
                next = at;
        }
        if (!next) return;
        after = next->message->number;
        uint16_t id = (uint16_t)(next - one->flights + 1);
        if (next->released) sk_mqtt_put_ack(&devices->bytes, one->link->version, SK_MQTT_PUBREL, id, SK_MQTT_SUCCESS);
        else put_message(devices, one->link, next->message, id);
    }
}

// ---- Coming and going ----

static void add_will(sim_devices *devices, sim_link *link, sk_mqtt_connect *connect, char *text, size_t size)
{
    static const uint32_t delays[] = {0, 0, SIM_MQTT_SOON_S, SIM_MQTT_NEVER_S};
    if (devices->published >= SIM_MQTT_MESSAGES_MAX - 100) return;
    devices->published++;
    link->will = sim_mqtt_message(devices->mqtt, link, SIM_MQTT_TOPIC_WILL, (uint8_t)((1 + draw(devices, 5)) % 3));
    if (link->version == SK_MQTT_5) connect->will_delay_s = link->will_delay_s = delays[draw(devices, 4)];
    connect->has_will = true;
    connect->will = packet_of(devices, link->will, text, size);
}

static void come(sim_devices *devices, device *one)
{
    static const uint16_t windows[] = {1, 2, 3, SIM_MQTT_WINDOW_MAX};
    sim_world *world = devices->world;
    sk_node_id to = 1 + draw(devices, world->computer_count);
    if (!sim_computer_up(&world->computers[to])) return;
    char id[] = {'d', (char)('0' + one->number), 0}, text[8];
    bool clearing = devices->stage == STAGE_CLEAR, fickle = one->kind == SIM_DEVICE_FICKLE;
    sk_mqtt_connect connect = {.version = fickle || draw(devices, 3) ? SK_MQTT_5 : SK_MQTT_3_1_1,
                               .clean_start = one->kind == SIM_DEVICE_CLEAN || clearing || (fickle && draw(devices, 2)),
                               .client_id = sk_slice_text(id)};
    if (one->kind == SIM_DEVICE_STORED && !clearing) connect.session_expiry_s = SK_MQTT_NEVER;
    if (fickle && draw(devices, 2)) connect.session_expiry_s = SIM_MQTT_SOON_S;
    if (one->restless && devices->stage == STAGE_WORK && !draw(devices, 8)) connect.keep_alive_s = 1;
    connect.receive_max = connect.version == SK_MQTT_5 ? windows[draw(devices, 4)] : SIM_MQTT_WINDOW_MAX;
    sim_connection *connection = sim_connection_open(devices->connections, devices->client, to);
    one->link = connection->device = sim_mqtt_link(devices->mqtt, (sim_link){.device = one->number,
                                                                             .node = to,
                                                                             .connection = connection->number,
                                                                             .version = connect.version,
                                                                             .window = connect.receive_max,
                                                                             .stored = connect.session_expiry_s > 0});
    if (!clearing && has_wills(devices) && draw(devices, 2)) add_will(devices, one->link, &connect, text, sizeof text);
    sk_mqtt_put_connect(&devices->bytes, &connect);
    flush(devices, one->link, false);
}

static void forget_link(sim_devices *devices, device *one)
{
    SIM_TRACE(&devices->world->trace, "device %" PRIu32 " link %" PRIu32 " is left", one->number, one->link->number);
    sim_mqtt_leave(devices->mqtt, one->link);
    one->link = NULL;
    one->changing = false;
    sk_buffer_clear(&one->answers);
    if (one->kind != SIM_DEVICE_STORED) memset(one->flights, 0, sizeof one->flights);
}

enum parting { PARTING_DISCONNECT, PARTING_CLOSE, PARTING_SILENCE, PARTINGS };

static void go(sim_devices *devices, device *one, enum parting parting)
{
    one->link->clean_disconnect = parting == PARTING_DISCONNECT && one->link->accepted;
    if (one->link->clean_disconnect)
        sk_mqtt_put_disconnect(&devices->bytes, one->link->version, SK_MQTT_SUCCESS, (sk_slice){0});
    flush(devices, one->link, parting != PARTING_SILENCE);
    forget_link(devices, one);
}

static bool has_other_connection(sim_devices *devices, const sim_link *link)
{
    for (sk_list *at = devices->connections->all.next; at != &devices->connections->all; at = at->next) {
        const sim_link *other = SK_CONTAINER(at, sim_connection, link)->device;
        if (other && other != link && other->device == link->device) return true;
    }
    return false;
}

void sim_devices_closed(sim_devices *devices, sim_connection *connection)
{
    device *one = &devices->list[connection->device->device];
    if (one->link == connection->device) {
        // Its will and its share of a group then depend on the others' noticing that its node is gone.
        one->asleep = one->kind != SIM_DEVICE_STORED && one->link->accepted && one->link->will && !draw(devices, 3) &&
                      !has_other_connection(devices, one->link);
        forget_link(devices, one);
        wake_within(devices, one, 100 * SK_MS);
    }
    connection->client_open = false;
    sim_connection_let_go(connection);
}

// ---- Working ----

// False: it has no free packet id.
static bool publish(sim_devices *devices, device *one, enum sim_mqtt_topic topic, uint8_t qos)
{
    // It could not know which ids a session that it resumes still holds.
    if ((one->kind == SIM_DEVICE_FICKLE || devices->world->swarm.mergeable) && qos == 2) qos = 1;
    uint16_t slot = 0;
    while (qos && slot < FLIGHTS && one->flights[slot].message) slot++;
    sim_message *message = slot < FLIGHTS ? sim_mqtt_message(devices->mqtt, one->link, topic, qos) : NULL;
    if (!message) return false;
    devices->published++;
    message->removes = topic == SIM_MQTT_TOPIC_REMOVED && !draw(devices, 3);
    message->expires = topic == SIM_MQTT_TOPIC_QUEUED_B && one->link->version == SK_MQTT_5 && !draw(devices, 3);
    if (qos) one->flights[slot] = (publication){.message = message};
    put_message(devices, one->link, message, qos ? slot + 1 : 0);
    return true;
}

static void publish_some(sim_devices *devices, device *one)
{
    unsigned topics = devices->world->swarm.mqtt.plain ? SIM_MQTT_TOPIC_RETAINED : SIM_MQTT_TOPIC_WILL;
    if (devices->world->swarm.mergeable) topics = SIM_MQTT_TOPIC_SHARED;
    unsigned topic = one->hint == NO_TOPIC ? draw(devices, topics) : one->hint;
    for (uint32_t left = draw(devices, 2) ? 1 : 2 + draw(devices, 3); left && devices->published < WORK_MESSAGES;
         left--) {
        publish(devices, one, (enum sim_mqtt_topic)topic, (uint8_t)((1 + draw(devices, 5)) % 3));
        if (draw(devices, 2)) topic = draw(devices, draw(devices, 2) ? topics : SIM_MQTT_TOPIC_QUEUED_A);
    }
}

static void change(sim_devices *devices, device *one, enum sim_filter filter)
{
    bool lasting = filter == SIM_FILTER_SHARED || filter == SIM_FILTER_WILL;
    bool has = sim_mqtt_is_subscribed(devices->mqtt, one->number, filter);
    // A node that is cut off only adds to a session, and takes no group.
    if (one->kind == SIM_DEVICE_STORED && !one->link->attachment && (has || filter == SIM_FILTER_SHARED)) return;
    if (one->changing || (has && lasting) || (filter <= SIM_FILTER_PLAIN_A && one->kind != SIM_DEVICE_CLEAN)) return;
    sk_mqtt_subscription wanted = {.text = sk_slice_text(sim_filter_names[filter]),
                                   .qos = (uint8_t)(1 + draw(devices, 2))};
    if (!lasting && !draw(devices, 6)) wanted.qos = 0;
    // QoS 2 would end with the session of the member that was chosen.
    if (filter == SIM_FILTER_SHARED && one->kind != SIM_DEVICE_STORED) wanted.qos = 1;
    one->changing = true;
    one->filter = filter;
    one->subscribing = !has || !draw(devices, 3);
    if (one->subscribing) sim_mqtt_subscribe(devices->mqtt, one->link, filter, wanted.qos);
    else sim_mqtt_unsubscribe(devices->mqtt, one->link, filter);
    sk_mqtt_put_subscribe(&devices->bytes, one->link->version,
                          one->subscribing ? SK_MQTT_SUBSCRIBE : SK_MQTT_UNSUBSCRIBE, FLIGHTS + 1, (sk_slice){0},
                          &wanted, 1);
}

// SIM_FILTERS: it changes none now. A clean device wants to hear both lanes.
static enum sim_filter choose_filter(sim_devices *devices, const device *one)
{
    static const enum sim_filter usual[] = {SIM_FILTER_PLAIN, SIM_FILTER_QUEUED, SIM_FILTER_WILL};
    unsigned filters = devices->world->swarm.mqtt.plain ? SIM_FILTER_RETAINED : SIM_FILTER_SHARED;
    if (has_wills(devices)) filters = SIM_FILTERS;
    if (one->hint != NO_TOPIC) return one->hint == SIM_MQTT_TOPIC_RETAINED ? SIM_FILTER_RETAINED : SIM_FILTERS;
    for (size_t i = 0; i < sizeof usual / sizeof *usual; i++) {
        bool wanted =
            one->kind == SIM_DEVICE_CLEAN ? draw(devices, 3) : one->number == WATCHER && usual[i] == SIM_FILTER_WILL;
        if (wanted && usual[i] < filters && !sim_mqtt_is_subscribed(devices->mqtt, one->number, usual[i]))
            return usual[i];
    }
    if (draw(devices, 3)) return SIM_FILTERS;
    if (one->kind == SIM_DEVICE_STORED && !draw(devices, 3)) return SIM_FILTER_QUEUED_A; // its route comes and goes
    return draw(devices, 4) ? (enum sim_filter)draw(devices, filters) : one->filter;
}

// Returns the longest time until it acts again.
static sk_ns work(sim_devices *devices, device *one)
{
    const sim_swarm_mqtt *shape = &devices->world->swarm.mqtt;
    if (!one->link->accepted) {
        if (!draw(devices, devices->world->swarm.mergeable ? 12 : 4))
            go(devices, one, (enum parting)draw(devices, PARTINGS));
        return one->link ? 2 * shape->think : SK_MS;
    }
    if (draw(devices, 4)) put_answers(devices, one);
    enum sim_filter filter = choose_filter(devices, one);
    if (filter < SIM_FILTERS) change(devices, one, filter);
    bool soon = one->changing && draw(devices, 2); // devices subscribe to several filters when they come
    if (!one->changing || !draw(devices, 4)) publish_some(devices, one);
    if (draw(devices, 100) >= one->restless) return soon ? 30 * SK_MS : 2 * shape->think;
    go(devices, one, (enum parting)draw(devices, PARTINGS));
    return draw(devices, 2) ? SK_MS : draw(devices, 4) ? shape->think : 3 * SK_S;
}

// Another device acts at once on what this one was told, at a node that may not know it yet.
static void tell_another(sim_devices *devices, unsigned topic)
{
    device *other = &devices->list[draw(devices, SIM_DEVICES)];
    if (devices->stage != STAGE_WORK || !other->link || !other->link->accepted || draw(devices, 2)) return;
    other->hint = topic;
    wake_within(devices, other, SK_US);
}

// ---- The end ----

static bool is_busy(const device *one)
{
    for (size_t i = 0; i < FLIGHTS; i++) {
        if (one->flights[i].message) return true;
    }
    return !one->link || !one->link->attachment || one->changing;
}

static bool has_stray_link(sim_devices *devices)
{
    for (sk_list *at = devices->connections->all.next; at != &devices->connections->all; at = at->next) {
        const sim_link *link = SK_CONTAINER(at, sim_connection, link)->device;
        if (!link || !link->left) continue;
        snprintf(devices->missing, sizeof devices->missing,
                 "device %" PRIu32 " stays connected twice (link %" PRIu32 ")", link->device, link->number);
        return true;
    }
    return false;
}

static bool stage_is_done(sim_devices *devices)
{
    char *why = devices->missing;
    size_t size = sizeof devices->missing;
    if (devices->stage == STAGE_WORK) return devices->world->healed;
    for (const device *one = devices->list; one < devices->list + SIM_DEVICES; one++) {
        snprintf(why, size, "device %" PRIu32 " gets no answer", one->number);
        if (!one->asleep && (!one->finished || (devices->stage == STAGE_SETTLE && is_busy(one)))) return false;
    }
    if (devices->stage == STAGE_CLEAR) return sim_mqtt_is_empty(devices->mqtt, why, size);
    if (has_stray_link(devices) || !sim_mqtt_is_delivered(devices->mqtt, why, size)) return false;
    return devices->stage == STAGE_AWAY || sim_mqtt_is_settled(devices->mqtt, why, size);
}

// The end of a closed connection may still be on its way to the log, so a stage must be done for a moment.
static void advance(sim_devices *devices)
{
    sk_ns now = devices->world->now;
    if (!stage_is_done(devices)) devices->good_since = 0;
    else if (!devices->good_since) devices->good_since = now;
    if (!devices->good_since || (devices->stage == STAGE_SETTLE && now < devices->good_since + 100 * SK_MS)) return;
    devices->stage++;
    devices->good_since = 0;
    SIM_TRACE(&devices->world->trace, "devices: stage %d", (int)devices->stage);
    if (devices->stage == STAGE_CLEAR) sim_mqtt_end_sessions(devices->mqtt);
    for (device *one = devices->list; one < devices->list + SIM_DEVICES; one++) {
        one->finished = devices->stage == STAGE_CLEAR ? one->kind != SIM_DEVICE_STORED : devices->stage >= STAGE_AWAY;
        if (!one->link || devices->stage == STAGE_SETTLE || (devices->stage == STAGE_AWAY && one->number == WATCHER))
            continue;
        const sim_link *link = one->link;
        go(devices, one, PARTING_CLOSE);
        sim_mqtt_stays_away(devices->mqtt, link);
    }
}

// Nobody gives up any more, so a packet that is never answered makes the run stuck.
static void finish(sim_devices *devices, device *one)
{
    if (!one->link->attachment) return;
    put_answers(devices, one);
    if (one->finished) return;
    one->finished = devices->stage == STAGE_CLEAR || publish(devices, one, SIM_MQTT_TOPIC_PLAIN_A, 1);
    if (devices->stage == STAGE_CLEAR) go(devices, one, PARTING_DISCONNECT);
}

void sim_devices_wake(sim_devices *devices, const sim_event *event, bool founded)
{
    device *one = &devices->list[event->a];
    if (event->c != one->wake || devices->stage == STAGE_DONE) return;
    if (one->number == WATCHER) advance(devices);
    bool stays = devices->stage <= STAGE_SETTLE || (devices->stage == STAGE_AWAY && one->number == WATCHER);
    sk_ns pause = 150 * SK_MS;
    devices->hurry = one->hint != NO_TOPIC;
    if (!one->link && founded && !one->asleep && (stays || !one->finished)) come(devices, one);
    else if (one->link && devices->stage == STAGE_WORK) pause = work(devices, one);
    else if (one->link) finish(devices, one);
    if (one->link) flush(devices, one->link, false);
    devices->hurry = false;
    one->hint = NO_TOPIC;
    wake_within(devices, one, pause);
}

const char *sim_devices_missing(const sim_devices *devices)
{
    return devices && devices->stage != STAGE_DONE ? devices->missing : NULL;
}

// ---- Receiving ----

static void owe(device *one, sk_mqtt_type type, uint16_t id)
{
    sk_buffer_append(&one->answers, &(answer){type, id}, sizeof(answer));
}

// False: nothing of the device's waits for it.
static bool on_answer(sim_devices *devices, device *one, const sk_mqtt_packet *packet)
{
    publication *found = packet->id <= FLIGHTS ? &one->flights[packet->id - 1] : NULL;
    if (!found || !found->message) return false;
    sim_message *message = found->message;
    if (packet->type != (message->qos == 1 ? SK_MQTT_PUBACK : found->released ? SK_MQTT_PUBCOMP : SK_MQTT_PUBREC))
        return false;
    bool taken = !found->released && !sk_mqtt_failed(packet->reason);
    if (taken) sim_mqtt_on_acknowledged(devices->mqtt, one->link, message);
    if (taken && message->topic == SIM_MQTT_TOPIC_RETAINED) tell_another(devices, message->topic);
    found->released = taken && message->qos == 2;
    if (found->released) owe(one, SK_MQTT_PUBREL, packet->id);
    else found->message = NULL;
    return true;
}

static bool on_suback(sim_devices *devices, device *one, const sk_mqtt_packet *packet)
{
    if (!one->changing || one->subscribing != (packet->type == SK_MQTT_SUBACK)) return false;
    one->changing = false;
    if (packet->codes.size && sk_mqtt_failed(packet->codes.data[0])) return devices->world->swarm.space_memory_max;
    sim_mqtt_on_suback(devices->mqtt, one->link, one->filter, one->subscribing);
    unsigned topic = 0;
    while (!(sim_filters_of((enum sim_mqtt_topic)topic) >> one->filter & 1)) topic++;
    if (one->subscribing && topic != SIM_MQTT_TOPIC_WILL && topic != SIM_MQTT_TOPIC_RETAINED)
        tell_another(devices, topic);
    return true;
}

// False: the packet must not come now.
static bool on_packet(sim_devices *devices, sim_link *link, const sk_mqtt_packet *packet)
{
    device *one = &devices->list[link->device];
    if ((packet->type == SK_MQTT_CONNACK) == (link->accepted != 0)) return false;
    switch (packet->type) {
    case SK_MQTT_CONNACK:
        if (packet->reason) return sim_mqtt_may_refuse(devices->mqtt, link);
        sim_mqtt_on_connack(devices->mqtt, link, packet->session_present);
        if (link->left) return true;
        put_flights_again(devices, one);
        wake_within(devices, one, SK_MS);
        return true;
    case SK_MQTT_PUBLISH:
        sim_mqtt_on_publish(devices->mqtt, link, &packet->publish);
        if (!link->left && packet->publish.qos)
            owe(one, packet->publish.qos == 1 ? SK_MQTT_PUBACK : SK_MQTT_PUBREC, packet->publish.id);
        return true;
    case SK_MQTT_PUBREL:
        sim_mqtt_on_release(devices->mqtt, link, packet->id);
        if (!link->left) owe(one, SK_MQTT_PUBCOMP, packet->id);
        return true;
    case SK_MQTT_PUBACK:
    case SK_MQTT_PUBREC:
    case SK_MQTT_PUBCOMP: return link->left || on_answer(devices, one, packet);
    case SK_MQTT_SUBACK:
    case SK_MQTT_UNSUBACK: return link->left || on_suback(devices, one, packet);
    case SK_MQTT_DISCONNECT:
        return packet->reason != SK_MQTT_PROTOCOL_ERROR && packet->reason != SK_MQTT_MALFORMED_PACKET &&
               packet->reason != SK_MQTT_RECEIVE_MAXIMUM_EXCEEDED;
    default: return false;
    }
}

void sim_devices_output(sim_devices *devices, sim_connection *connection, sk_buffer *out)
{
    sim_link *link = connection->device;
    device *one = &devices->list[link->device];
    sk_slice rest = sk_buffer_slice(out);
    bool right = true;
    for (sk_mqtt_packet packet; right && next_packet(&rest, link, SK_MQTT_FROM_SERVER, &packet);) {
        trace(devices, link, SK_MQTT_FROM_SERVER, &packet);
        sim_trace_mix(&devices->world->trace, SIM_WORLD_REPLY, link->number, (uint64_t)packet.type << 16 | packet.id);
        right = on_packet(devices, link, &packet);
    }
    if (!right || rest.size)
        sim_world_fail(devices->world, SIM_VERDICT_WRONG,
                       "device %" PRIu32 " (link %" PRIu32 ") got a packet out of place", link->device, link->number);
    sk_buffer_consume(out, out->size);
    if (link->left) return;
    if (!one->lazy || devices->stage != STAGE_WORK) put_answers(devices, one);
    flush(devices, link, false);
}
