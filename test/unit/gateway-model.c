// Random histories of a leak sensor behind a model of Zigbee2MQTT, on a whole node in simulated time.
//
//   P1  A leak that the gateway has heard and still knows is told, and closes the valve. If the gateway's announcement
//       was lost instead, the owner is told that.
//   P2  Only an all-clear that the sensor has sent after its last known leak ends the alarm or opens the valve. None does
//       while the gateway knows of a newer leak, whose report it has dropped for want of a connection.
//   P3  A dry report and a repetition never fire. A heartbeat fires again only after a disturbance.
//   P4  Among several sensors that are lost and return, each new alarm closes the valve, and is told as a fresh report.
//   P5  An all-clear that was under way in an outage ends the alarm without a person, once the gateway repeats it.
//
//     test-unit-gateway-model [FIRST_SEED [COUNT]]     with only a seed, it prints that history
#include "base/prng.h"
#include "base/text.h"
#include "site/broker/node/mqtt.h"
#include "test/support/timed_node.h"

#define STATE_TOPIC  "zigbee2mqtt/bridge/state"
#define STATUS_TOPIC "homeassistant/status"
#define ANNOUNCEMENT "homeassistant/binary_sensor/a/water_leak/config"
#define AVAILABILITY "{\"t\":\"" STATE_TOPIC "\",\"val_tpl\":\"{{value_json.state}}\"}"
#define SETTINGS     "{\"config\":{\"advanced\":{\"last_seen\":\"epoch\",\"cache_state_persistent\":false}}}"

enum { STEPS = 24, OUTAGES = 3, UNACKNOWLEDGED_MAX = 4, TEXT_SIZE = 512 };

enum value { FORGOTTEN, DRY, WET };

// A device's state in the gateway, and so in a message.
typedef struct state {
    enum value value;
    int64_t last_seen;
    unsigned heard;  // numbers the radio's messages
    unsigned report; // `heard` when the sensor gave this value; 0: it is from state.json
    unsigned name;
} state;

static struct {
    uint64_t seed;
    sk_prng prng;
    bool is_traced;
    bool is_wet; // the floor
    unsigned heard;

    // The gateway.
    bool is_running, has_file;
    enum { SOUND, FAILING, DOWN } line; // a failing one brings no acknowledgements
    bool delivers;                      // a failing one may still bring messages to the site
    connection link;
    state cache, unacknowledged[UNACKNOWLEDGED_MAX];
    size_t unacknowledged_count;
    int64_t error_ms;
    sk_ns repeat_at; // 0: it has not been greeted

    // What has reached the site, and what that has done.
    unsigned announced, newest_heard, newest_leak, told_leak;
    bool is_firing;
    bool is_disturbed; // since the last firing
    char position[64];
} house;

#define TRACE(format, ...) \
    if (house.is_traced) printf("%7.1f " format "\n", (double)site.w.now / SK_S, __VA_ARGS__)
#define REQUIRE(condition, what) \
    if (!(condition)) fail_msg("seed %" PRIu64 ": %s", house.seed, what)

static bool one_in(uint64_t count)
{
    return sk_prng_chance(&house.prng, 1, count);
}

// ---- The site ----

static void run_site(sk_ns duration)
{
    world *w = &site.w;
    for (sk_ns end = w->now + duration; w->now < end;) {
        if (house.link.client && house.link.input.size) feed(w, &house.link);
        turn_when_due(w, end);
    }
    sk_buffer *output = &house.link.output;
    if (output->size && memmem(output->data, output->size, STATUS_TOPIC, strlen(STATUS_TOPIC)) && !house.repeat_at)
        house.repeat_at = w->now + 30 * SK_S;
    sk_buffer_clear(output);
}

static bool is_valve_closed(void)
{
    return strstr(say("XREVRANGE sent + - COUNT 1"), "OFF");
}

static bool field_has(const sk_resp_value *fields, const char *name, const char *part)
{
    sk_slice text = sk_resp_field(fields, name)->text;
    return text.size && memmem(text.data, text.size, part, strlen(part));
}

// `cause` is the state that has just arrived, or NULL.
static void judge_event(const sk_resp_value *fields, const state *cause)
{
    sk_slice event = sk_resp_field(fields, "event")->text, text = sk_resp_field(fields, "text")->text;
    TRACE("    ! %.*s: %.*s", (int)event.size, (const char *)event.data, (int)text.size, (const char *)text.data);
    REQUIRE(!field_has(fields, "text", "no valid readings"), "P3: a healthy sensor is blamed");
    if (field_has(fields, "event", "firing")) {
        REQUIRE(cause && cause->value == WET, "P3: it fires without a leak");
        SK_ASSERT(cause); // the failure does not return
        REQUIRE(cause->heard > house.newest_heard, "P3: a repetition fires");
        REQUIRE(cause->report != house.told_leak || house.is_disturbed, "P3: a heartbeat fires");
        REQUIRE(!house.is_firing || !field_has(fields, "text", "no data"), "P1: a renewal is told as an old report");
        REQUIRE(is_valve_closed(), "P1: the leak is told, but the valve is open");
        house.told_leak = cause->report;
        house.is_firing = true;
        house.is_disturbed = house.line != SOUND || house.repeat_at;
    } else if (field_has(fields, "event", "resolved")) {
        REQUIRE(cause && cause->value == DRY && cause->report > house.newest_leak, "P2: an old state ends the alarm");
        REQUIRE(house.cache.value != WET, "P2: the alarm ends, though the gateway knows of a leak");
        house.is_firing = false;
    }
}

static void judge_events(const state *cause)
{
    char line[TEXT_SIZE];
    snprintf(line, sizeof line, "XRANGE alarms %s +", house.position);
    sk_resp_value reply = ask_value(&site.w, &site.client, line);
    for (size_t i = 0; i < reply.count; i++) {
        sk_slice id = sk_resp_item(&reply.items[i], 0)->text;
        snprintf(house.position, sizeof house.position, "(%.*s", (int)id.size, (const char *)id.data);
        judge_event(sk_resp_item(&reply.items[i], 1), cause);
    }
    sk_resp_value_deinit(&reply);
}

// ---- The gateway ----

static void publish(const char *topic, const char *payload, bool retain)
{
    sk_mqtt_put_publish(
        &house.link.input, SK_MQTT_3_1_1,
        &(sk_mqtt_publish){sk_slice_text(topic), sk_slice_text(payload), .qos = 1, .id = 1, .retain = retain});
    run_site(200 * SK_MS);
}

static void deliver(state one)
{
    static const char *const values[] = {"null", "false", "true"};
    char topic[TEXT_SIZE], payload[TEXT_SIZE];
    snprintf(topic, sizeof topic, "zigbee2mqtt/n%u", one.name);
    snprintf(payload, sizeof payload, "{\"leak\":%s,\"last_seen\":%" PRId64 "}", values[one.value], one.last_seen);
    judge_events(NULL);
    bool was_closed = is_valve_closed();
    TRACE("  %s %s", topic, payload);
    publish(topic, payload, false);
    run_site(SK_S); // a query pauses between its evaluations
    judge_events(&one);
    REQUIRE(!was_closed || house.cache.value != WET || is_valve_closed(), "P2: the valve opens during a known leak");
    if (one.name != house.announced) return;
    if (one.heard > house.newest_heard) house.newest_heard = one.heard;
    if (one.value == WET && one.report > house.newest_leak) house.newest_leak = one.report;
}

// A line that fails does not last for long.
static void hang_up(void)
{
    disconnect(&site.w, &house.link);
    house.link = (connection){0};
    house.line = DOWN;
    house.is_disturbed = true;
}

static void send_state(void)
{
    if (house.line == DOWN || !house.cache.last_seen) return;
    if (house.line == SOUND || house.delivers) deliver(house.cache);
    if (house.line == SOUND) return;
    house.unacknowledged[house.unacknowledged_count++] = house.cache;
    house.delivers &= !one_in(4);
    if (house.unacknowledged_count == UNACKNOWLEDGED_MAX) hang_up();
}

static void announce(void)
{
    char payload[TEXT_SIZE];
    if (house.line != SOUND) return;
    snprintf(payload, sizeof payload,
             "{\"dev\":{\"ids\":\"a\"},\"dev_cla\":\"moisture\",\"pl_on\":true,\"pl_off\":false,"
             "\"stat_t\":\"zigbee2mqtt/n%u\",\"val_tpl\":\"{{value_json.leak}}\",\"avty\":[" AVAILABILITY "]}",
             house.cache.name);
    publish(ANNOUNCEMENT, payload, true);
    house.announced = house.cache.name;
}

static void say_online(void)
{
    TRACE("  %s", "online");
    publish(STATE_TOPIC, "{\"state\":\"online\"}", true);
    house.is_disturbed = true;
}

static void subscribe(void)
{
    sk_mqtt_put_subscribe(&house.link.input, SK_MQTT_3_1_1, SK_MQTT_SUBSCRIBE, 2, (sk_slice){0},
                          &(sk_mqtt_subscription){.text = sk_slice_text(STATUS_TOPIC)}, 1);
    run_site(200 * SK_MS);
}

static void open_line(void)
{
    sk_mqtt_connect connect = {
        SK_MQTT_3_1_1, .clean_start = true, .has_will = true, .client_id = sk_slice_text("gateway"),
        .will = {sk_slice_text(STATE_TOPIC), sk_slice_text("{\"state\":\"offline\"}"), .qos = 1, .retain = true}};
    house.link.client = sk_node_client_open_as(site.w.node, &sk_mqtt_dialect, &house.link, "10.0.0.3:1");
    sk_mqtt_put_connect(&house.link.input, &connect);
    run_site(2 * SK_S);
    house.line = SOUND;
}

static void reconnect(void)
{
    if (!house.is_running || house.line == SOUND) return;
    TRACE("%s", "it reconnects");
    hang_up();
    open_line();
    subscribe();
    for (size_t i = 0; i < house.unacknowledged_count; i++) deliver(house.unacknowledged[i]);
    house.unacknowledged_count = 0;
    say_online();
}

// Its database has an older `last_seen`, and an old file says "dry".
static void start(void)
{
    if (house.is_running) return;
    TRACE("it starts, %s state.json", house.has_file ? "with" : "without");
    house.is_running = true;
    house.cache = (state){.name = house.cache.name};
    if (house.has_file) house.cache = (state){DRY, EPOCH - MINUTE, .name = house.cache.name};
    open_line();
    say_online();
    publish("zigbee2mqtt/bridge/info", SETTINGS, true);
    subscribe();
    send_state();
    announce();
}

static void stop(void)
{
    TRACE("%s", "it stops");
    hang_up();
    house.is_running = false;
    house.unacknowledged_count = 0;
    house.repeat_at = 0;
}

static void pass(sk_ns duration)
{
    sk_ns end = site.w.now + duration;
    if (house.line == FAILING && duration > 60 * SK_S) hang_up();
    while (house.repeat_at && house.repeat_at <= end) {
        if (house.repeat_at > site.w.now) run_site(house.repeat_at - site.w.now);
        if (house.line == FAILING) hang_up();
        if (house.line == SOUND) say_online();
        send_state();
        house.repeat_at = 0;
    }
    if (end > site.w.now) run_site(end - site.w.now);
}

// FORGOTTEN: a heartbeat, which has no value. After a lost all-clear, the gateway takes a new leak for the old one.
static void hear(enum value value)
{
    if (!house.is_running) return;
    house.cache.last_seen = true_ms() + house.error_ms;
    house.cache.heard = ++house.heard;
    if (value && (value != house.cache.value || !house.cache.report)) house.cache.report = house.heard;
    if (value) house.cache.value = value;
    send_state();
}

static void turn_floor(void)
{
    house.is_wet = !house.is_wet;
    bool is_lost = !house.is_wet && one_in(8);
    TRACE("the floor is %s%s", house.is_wet ? "wet" : "dry", is_lost ? ", which the radio loses" : "");
    if (!is_lost) hear(house.is_wet ? WET : DRY);
}

// For Home Assistant's sake, it may withdraw the device for two seconds.
static void rename_sensor(void)
{
    if (!house.is_running || house.line == FAILING) return;
    TRACE("%s", "the sensor is renamed");
    house.cache.name++;
    if (house.line == SOUND && one_in(2)) {
        publish(ANNOUNCEMENT, "", true);
        send_state();
        if (one_in(2)) turn_floor();
        run_site(2 * SK_S);
        announce();
        house.is_disturbed = true;
    } else {
        announce();
        send_state();
    }
}

// ---- Histories ----

static void check_at_rest(void)
{
    start();
    reconnect();
    pass(35 * SK_S);
    judge_events(NULL);
    if (house.cache.name != house.announced && house.cache.last_seen) {
        pass(150 * SK_S);
        REQUIRE(strstr(say("XREVRANGE troubles + - COUNT 3"), "has not announced"), "P1: a lost rename is not told");
        stop();
    } else if (house.cache.value == WET) {
        REQUIRE(house.told_leak == house.cache.report, "P1: a leak is not told");
    }
}

static void open_by_hand(void)
{
    if (house.is_wet) return;
    TRACE("%s", "the owner opens the valve");
    MUST("DEVICE DESIRE valve '{\"switch\":\"on\"}'");
}

static void step_clock(int64_t *error_ms, const char *whose)
{
    static const int64_t steps_ms[] = {-60 * MINUTE, -MINUTE, MINUTE, 60 * MINUTE};
    int64_t step_ms = steps_ms[sk_prng_below(&house.prng, 4)];
    TRACE("the %s's clock steps by %" PRId64 " s", whose, step_ms / 1000);
    *error_ms += step_ms;
    house.is_disturbed = true;
}

static void fail_line(void)
{
    if (house.line != SOUND) return;
    house.line = FAILING;
    house.delivers = one_in(2);
    TRACE("the line fails, and %s", house.delivers ? "still delivers" : "delivers nothing");
}

static void take_step(void)
{
    uint64_t choice = sk_prng_below(&house.prng, 32);
    if (choice < 9) turn_floor();
    else if (choice < 13) hear(FORGOTTEN);
    else if (choice < 16) fail_line();
    else if (choice < 17) hang_up();
    else if (choice < 20) reconnect();
    else if (choice < 21) stop();
    else if (choice < 24) start();
    else if (choice < 26) open_by_hand();
    else if (choice < 27) rename_sensor();
    else if (choice < 28) step_clock(&house.error_ms, "gateway");
    else if (choice < 29) step_clock(&site.error_ms, "site");
    else check_at_rest();
    pass(one_in(12) ? 400 * SK_S : one_in(4) ? 40 * SK_S : SK_S);
}

static void add_valve(void)
{
    MUST("DEVICE ADOPT HOMEASSISTANT READINGS");
    MUST("DEVICE ADD valve");
    MUST("DEVICE ENTITY valve switch COMMAND valve/set SEND on ON SEND off OFF");
    MUST("MQTT LINK valve/set STREAM sent MAXLEN 1000");
}

// A site may have been moved from another broker, while its gateway has kept running.
static void set_up(void)
{
    static const char *const conditions[] = {"water_leak == 1", "water_leak == 1 or smoke == 1",
                                             "max(water_leak) == 1"};
    const char *condition = conditions[sk_prng_below(&house.prng, 3)];
    add_valve();
    MUST("MQTT PUBLISH homeassistant/sensor/bridge/version/config "
         "'{\"dev\":{\"ids\":\"zigbee2mqtt_bridge_1\"},\"stat_t\":\"version\",\"avty\":[" AVAILABILITY "]}' RETAIN");
    start();
    hear(DRY);
    pass(35 * SK_S);
    MUST("RULE CREATE health HEALTH TO troubles");
    MUST("RULE CREATE leak WHEN '%s' DESIRE valve '{\"switch\":\"off\"}' '{\"switch\":\"on\"}'", condition);
    pass(SK_S);
    house.has_file = one_in(3);
    bool is_moved = one_in(4);
    TRACE("the rule is %s%s", condition, is_moved ? ", and the retained messages are imported" : "");
    if (!is_moved) return;
    hang_up();
    pass(SK_S);
    MUST("MQTT PUBLISH zigbee2mqtt/bridge/info '%s' RETAIN", SETTINGS);
    MUST("MQTT PUBLISH " STATE_TOPIC " '%s' RETAIN", one_in(2) ? "" : "{\"state\":\"offline\"}");
}

static void begin_history(void **seed)
{
    bool is_traced = house.is_traced;
    memset(&house, 0, sizeof house);
    house.seed = *(uint64_t *)*seed;
    house.is_traced = is_traced;
    house.position[0] = '-';
    sk_prng_init(&house.prng, house.seed);
}

static void history(void **seed)
{
    begin_history(seed);
    set_up();
    for (size_t i = 0; i < STEPS; i++) take_step();
    check_at_rest();
}

// An all-clear is under way when the line fails. What the sensor says once the gateway has noticed that is dropped.
static void history_of_outages(void **seed)
{
    begin_history(seed);
    set_up();
    check_at_rest();
    for (size_t i = 0; i < OUTAGES; i++) {
        hear(WET);
        fail_line();
        house.delivers = false;
        hear(DRY);
        if (one_in(2)) hear(FORGOTTEN);
        if (one_in(4)) hear(WET);
        hang_up();
        pass(one_in(2) ? 400 * SK_S : SK_S);
        if (one_in(2)) hear(WET);
        if (one_in(2)) hear(FORGOTTEN);
        reconnect();
        bool restarts = one_in(4);
        if (restarts) stop();
        start();
        if (one_in(2)) hear(FORGOTTEN);
        check_at_rest();
        if (!restarts && house.cache.value == DRY) REQUIRE(!house.is_firing, "P5: a confirmed all-clear is ignored");
        pass(SK_S);
    }
}

// ---- Several sensors, behind a gateway that is sound ----

typedef struct sensor {
    char name;
    bool is_wet, is_lost;
} sensor;

static void set_lost(sensor *one, bool is_lost)
{
    TRACE("%c is %s", one->name, is_lost ? "lost" : "back");
    MUST("MQTT PUBLISH zigbee2mqtt/%c/availability %s", one->name, is_lost ? "offline" : "online");
    one->is_lost = is_lost;
}

static void report(sensor *one, bool is_wet)
{
    bool says_online_first = one_in(2);
    if (one->is_lost && says_online_first) set_lost(one, false);
    TRACE("%c is %s", one->name, is_wet ? "wet" : "dry");
    MUST("MQTT PUBLISH zigbee2mqtt/%c '{\"leak\":%s,\"last_seen\":%" PRId64 "}'", one->name, is_wet ? "true" : "false",
         true_ms() + ++house.heard);
    if (one->is_lost) set_lost(one, false);
    one->is_wet = is_wet;
}

static void begin_leak(sensor *one)
{
    char line[TEXT_SIZE];
    TRACE("%s", "the owner opens the valve");
    MUST("DEVICE DESIRE valve '{\"switch\":\"on\"}'");
    run_site(SK_S);
    int64_t began_ms = true_ms();
    if (one->is_wet) report(one, false);
    if (one_in(2)) run_site(10 * SK_MS);
    report(one, true);
    run_site(11 * SK_S); // a query searches for new series every ten seconds
    snprintf(line, sizeof line, "XRANGE alarms %" PRId64 " +", began_ms);
    sk_resp_value reply = ask_value(&site.w, &site.client, line);
    bool is_told = false, is_old = false;
    for (size_t i = 0; i < reply.count; i++) {
        const sk_resp_value *fields = sk_resp_item(&reply.items[i], 1);
        is_told |= field_has(fields, "event", "firing");
        is_old |= field_has(fields, "event", "firing") && field_has(fields, "text", "no data");
    }
    sk_resp_value_deinit(&reply);
    REQUIRE(is_told, "P4: a leak is not told");
    REQUIRE(is_valve_closed(), "P4: the leak is told, but the valve is open");
    REQUIRE(!is_old, "P4: a new leak is told as an old report");
}

static void history_of_several(void **seed)
{
    static const char *const conditions[] = {"water_leak == 1", "water_leak == 1 or smoke == 1",
                                             "max by (device) (water_leak) == 1"};
    static const char *const words[] = {"'{}'", "'{\"switch\":\"on\"}'", "'{}' SAFE off",
                                        "'{\"switch\":\"on\"}' SAFE off", "'{}' SAFE on"};
    sensor sensors[] = {{.name = 'a'}, {.name = 'b'}, {.name = 'c'}};
    begin_history(seed);
    size_t count = 2 + one_in(2);
    add_valve();
    for (size_t i = 0; i < count; i++) {
        char name = sensors[i].name;
        MUST("MQTT PUBLISH homeassistant/binary_sensor/%c/water_leak/config '{\"dev\":{\"ids\":\"%c\"},"
             "\"dev_cla\":\"moisture\",\"pl_on\":true,\"pl_off\":false,\"stat_t\":\"zigbee2mqtt/%c\","
             "\"val_tpl\":\"{{value_json.leak}}\",\"avty_t\":\"zigbee2mqtt/%c/availability\"}'",
             name, name, name, name);
        set_lost(&sensors[i], false);
        if (i < 2 || one_in(2)) report(&sensors[i], false); // else its first reading may be a leak
    }
    const char *condition = conditions[sk_prng_below(&house.prng, 3)], *rest = words[sk_prng_below(&house.prng, 5)];
    TRACE("the rule is %s, with %s", condition, rest);
    MUST("RULE CREATE leak WHEN '%s' DESIRE valve '{\"switch\":\"off\"}' %s", condition, rest);
    for (size_t i = 0; i < STEPS; i++) {
        run_site(one_in(3) ? 400 * SK_S : one_in(2) ? 40 * SK_S : SK_S);
        sensor *one = &sensors[sk_prng_below(&house.prng, count)];
        uint64_t choice = sk_prng_below(&house.prng, 8);
        if (choice < 3) set_lost(one, true);
        else if (choice < 4) set_lost(one, false);
        else if (choice < 5) report(one, false);
        else begin_leak(one);
    }
}

static int tear_down(void **seed)
{
    hang_up();
    return site_close(seed);
}

static int run_seed(uint64_t seed)
{
    const struct CMUnitTest tests[] = {{"history", history, site_open, tear_down, &seed},
                                       {"outages", history_of_outages, site_open, tear_down, &seed},
                                       {"several sensors", history_of_several, site_open, site_close, &seed}};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

int main(int argc, char **argv)
{
    // These have found faults: in renames, in steps of either clock, and in queries whose sensor comes back.
    static const uint64_t seeds[] = {33, 58, 192, 236, 388, 665, 677, 758, 786, 787, 840, 907, 1298};
    uint64_t first = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
    uint64_t count = argc > 2 ? strtoull(argv[2], NULL, 10) : argc > 1 ? 1 : 20;
    int failed = 0;
    house.is_traced = argc == 2;
    for (uint64_t i = 0; i < count; i++) failed += run_seed(first + i);
    for (size_t i = 0; argc == 1 && i < sizeof seeds / sizeof *seeds; i++) failed += run_seed(seeds[i]);
    return failed != 0;
}
