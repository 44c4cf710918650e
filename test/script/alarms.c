// Cases of rules and alarms, as text files in test/script/alarms, on a whole node in simulated time.
//
//     > COMMAND                      must not fail
//     > COMMAND -> PATTERN           its reply, as words with blanks between them, must match
//     every 1m NAME: COMMAND         at once, and then so often; it is passed over while the node is off
//     stop NAME
//     repeat 30 LINE; LINE           follows these lines so many times
//     wait 10m
//     quiet 1h                       waits, and nothing but the repeated commands may be written meanwhile
//     connect ID, lose ID, leave ID  a device's MQTT connection begins, breaks, or ends with a goodbye
//     connect ID TOPIC               with a will on that topic
//     refuse ID                      the site must refuse that connection
//     login USER PASSWORD            later connections log in so
//     retain ID TOPIC PAYLOAD        that connection publishes a retained message; retain0 does so at QoS 0
//     power-cut 10m
//     card-cut 10m                   a power cut without a clock battery: the clock goes on from the last write
//     clock right                    a time server sets the node's clock
//     cut-after 3 COMMAND            a power cut of a minute, when so many more entries have followed the command
//     restore 10m                    a power cut, after which the data is as a restore leaves it
//     clock +30m                     sets the node's clock, or with - sets it back
//     lock KEY, unlock KEY           as a transaction across spaces does, but only in memory
//     level 4                        what the node takes for the cluster's level
//     told PATTERN                   half a minute later, the message of the receiver `phone` (phone.h), or "nothing"
//     ! RULE EVENT STATE: TEXT       the next event in the stream `alarms`, as a pattern
//
// Each event must have its line before anything else is done, so two waits in a row say when it is due. In patterns,
// * stands for anything. Each case begins on Friday, 15 January 2027, at 08:00 UTC.
//
//     test-script-alarms [FILE...]
#include <glob.h>
#include "base/glob.h"
#include "base/words.h"
#include "server/command/command.h"
#include "site/broker/node/mqtt.h"
#include "site/registry/state/restored.h"
#include "site/rules/state/inherited.h"
#include "site/series/format/duration.h"
#include "test/support/phone.h"

enum { REPEATS_MAX = 16, DEVICES_MAX = 8, LINE_SIZE = 1000, NAME_SIZE = 64 };

typedef struct repeat {
    char name[NAME_SIZE], command[LINE_SIZE];
    sk_ns period, due; // a period of 0: it is free
} repeat;

typedef struct device {
    char id[NAME_SIZE];
    connection link;
} device;

static struct {
    const char *path;
    int line;
    repeat repeats[REPEATS_MAX];
    int64_t repeated; // commands so far
    device devices[DEVICES_MAX];
    char user[NAME_SIZE], password[NAME_SIZE];
    char position[NAME_SIZE]; // in the stream of events
} run;

#define FAIL(format, ...) fail_msg("%s:%d: " format, run.path, run.line, __VA_ARGS__)

// ---- Commands and events ----

// NOLINTNEXTLINE(misc-no-recursion): replies are a few levels deep
static void flatten(const sk_resp_value *value, sk_buffer *out)
{
    for (size_t i = 0; i < value->count; i++) flatten(&value->items[i], out);
    if (value->type == SK_RESP_ARRAY) return;
    if (out->size) sk_buffer_append_byte(out, ' ');
    if (value->type == SK_RESP_INTEGER) sk_buffer_printf(out, "%" PRId64, value->integer);
    else sk_buffer_append_slice(out, value->type == SK_RESP_NULL ? sk_slice_text("nil") : value->text);
}

static void must_match(const char *pattern, sk_buffer *text)
{
    bool matches = sk_glob_match(sk_slice_text(pattern), sk_buffer_slice(text), false);
    if (!matches) FAIL("it is '%.*s'", (int)text->size, (const char *)text->data);
    sk_buffer_deinit(text);
}

static void command(const char *line, const char *pattern)
{
    sk_resp_value reply = ask_value(&site.w, &site.client, line);
    sk_buffer text = {0};
    flatten(&reply, &text);
    if (!pattern && reply.type == SK_RESP_FAILURE) FAIL("%s: %.*s", line, (int)text.size, (const char *)text.data);
    must_match(pattern ? pattern : "*", &text);
    sk_resp_value_deinit(&reply);
}

// False: there is none.
static bool take_event(sk_buffer *out)
{
    static const char *const fields[][2] = {{"rule", " "}, {"event", " "}, {"state", ": "}, {"text", ""}};
    char line[LINE_SIZE];
    snprintf(line, sizeof line, "XRANGE alarms %s + COUNT 1", run.position);
    sk_resp_value reply = ask_value(&site.w, &site.client, line);
    const sk_resp_value *entry = sk_resp_item(&reply, 0);
    bool found = reply.count;
    for (size_t i = 0; found && i < sizeof fields / sizeof *fields; i++) {
        sk_buffer_append_slice(out, sk_resp_field(sk_resp_item(entry, 1), fields[i][0])->text);
        sk_buffer_append_text(out, fields[i][1]);
    }
    sk_slice id = sk_resp_item(entry, 0)->text;
    if (found) snprintf(run.position, sizeof run.position, "(%.*s", (int)id.size, (const char *)id.data);
    sk_resp_value_deinit(&reply);
    return found;
}

static void expect_event(const char *pattern)
{
    sk_buffer text = {0};
    if (!take_event(&text)) FAIL("%s", "there is no such event");
    must_match(pattern, &text);
}

static void expect_no_event(void)
{
    sk_buffer text = {0};
    if (take_event(&text)) FAIL("before this line: ! %.*s", (int)text.size, (const char *)text.data);
}

// ---- Time ----

static sk_ns duration_of(const char *text)
{
    uint64_t ms = 0;
    if (!sk_duration_parse(sk_slice_text(text), &ms)) FAIL("'%s' is no time", text);
    return ms * SK_MS;
}

static void pass(sk_ns duration)
{
    world *w = &site.w;
    for (sk_ns end = w->now + duration; w->now < end;) {
        sk_ns next = end;
        for (repeat *one = run.repeats; one < run.repeats + REPEATS_MAX; one++) {
            if (one->period && one->due <= w->now) {
                while (one->due <= w->now) one->due += one->period;
                command(one->command, NULL);
                run.repeated++;
            }
            if (one->period) next = sk_earlier(next, one->due);
        }
        turn_when_due(w, next);
    }
}

static void be_quiet(sk_ns duration)
{
    int64_t before = field_of("SPACE INFO default", "applied") - run.repeated;
    pass(duration);
    int64_t more = field_of("SPACE INFO default", "applied") - run.repeated - before;
    if (more) FAIL("%" PRId64 " more entries were written", more);
}

static void expect_message(const char *pattern)
{
    sk_buffer text = {0};
    pass(30 * SK_S);
    if (!phone_take_message("phone", &text)) sk_buffer_append_text(&text, "nothing");
    must_match(pattern, &text);
}

static repeat *repeat_named(const char *name)
{
    for (repeat *one = run.repeats; one < run.repeats + REPEATS_MAX; one++) {
        if (!strcmp(one->name, name)) return one;
    }
    return NULL;
}

static void begin_repeat(const char *rest)
{
    char period[NAME_SIZE], name[NAME_SIZE];
    int used = 0;
    if (sscanf(rest, "%63s %63[^:]: %n", period, name, &used) != 2 || !used) FAIL("%s", "say every TIME NAME: COMMAND");
    repeat *one = repeat_named(name) ? repeat_named(name) : repeat_named("");
    assert_non_null(one);
    *one = (repeat){.period = duration_of(period), .due = site.w.now};
    snprintf(one->name, sizeof one->name, "%s", name);
    snprintf(one->command, sizeof one->command, "%s", rest + used);
}

// ---- Devices and the machine ----

static device *device_named(const char *id)
{
    device *one = run.devices;
    while (*one->id && strcmp(one->id, id) != 0) assert_true(++one < run.devices + DEVICES_MAX);
    snprintf(one->id, sizeof one->id, "%s", id);
    return one;
}

static void send_packet(device *one, sk_slice packet)
{
    sk_buffer_append_slice(&one->link.input, packet);
    for (int i = 0; i < 200; i++) {
        if (one->link.client && one->link.input.size) feed(&site.w, &one->link);
        turn(&site.w, SK_MS);
    }
}

static void hang_up(device *one)
{
    disconnect(&site.w, &one->link);
    one->link = (connection){0};
}

// MQTT 3.1.1, with a clean session and no keep-alive.
static void connect_device(char *rest, bool is_let_in)
{
    device *one = device_named(strsep(&rest, " "));
    sk_mqtt_connect connect = {.version = SK_MQTT_3_1_1, .clean_start = true, .client_id = sk_slice_text(one->id)};
    connect.has_user = connect.has_password = *run.user;
    connect.user = sk_slice_text(run.user);
    connect.password = sk_slice_text(run.password);
    connect.has_will = rest != NULL;
    if (rest) connect.will = (sk_mqtt_publish){.topic = sk_slice_text(rest), .payload = sk_slice_text("false")};
    sk_mqtt_put_connect(&one->link.input, &connect);
    one->link.client = sk_node_client_open_as(site.w.node, &sk_mqtt_dialect, &one->link, "10.0.0.3:1");
    send_packet(one, (sk_slice){0});
    for (int i = 0; i < 50 && !one->link.output.size; i++) send_packet(one, (sk_slice){0});
    if (one->link.output.size != 4 || !one->link.output.data[3] != is_let_in)
        FAIL("%s %s", one->id, is_let_in ? "could not connect" : "was not refused");
    if (!is_let_in) hang_up(one);
}

static void retain(char *rest, uint8_t qos)
{
    device *one = device_named(strsep(&rest, " "));
    sk_slice topic = sk_slice_text(strsep(&rest, " "));
    sk_mqtt_put_publish(&one->link.input, SK_MQTT_3_1_1,
                        &(sk_mqtt_publish){topic, sk_slice_text(rest), .qos = qos, .id = qos, .retain = true});
    send_packet(one, (sk_slice){0});
}

static void cut_power(sk_ns duration)
{
    world *w = &site.w;
    for (device *one = run.devices; one < run.devices + DEVICES_MAX; one++) hang_up(one);
    site_cut_power(duration);
    for (repeat *one = run.repeats; one < run.repeats + REPEATS_MAX; one++) one->due = w->now + one->period;
}

static enum sk_clock_source from_card(sk_node_host *host)
{
    return SK_CLOCK_FROM_CARD;
}

static enum sk_clock_source from_server(sk_node_host *host)
{
    return SK_CLOCK_FROM_CARD | SK_CLOCK_FROM_SERVER;
}

static void cut_without_battery(sk_ns duration)
{
    site.error_ms = EPOCH - true_ms() - (int64_t)(duration / SK_MS);
    site.ops.clock_source = from_card;
    site.serves_mqtt = true;
    cut_power(duration);
}

static void set_clock_right(void)
{
    site.error_ms = 0;
    site.ops.clock_source = from_server;
}

static void cut_after(char *rest)
{
    world *w = &site.w;
    const sk_space *space = w->node->spaces.list[SK_SPACE_DEFAULT];
    uint64_t last = space->applied + 1 + strtoul(strsep(&rest, " "), NULL, 10);
    command(rest, NULL);
    for (sk_ns end = w->now + 60 * SK_S; space->applied < last && w->now < end;) {
        sk_ns next = sk_earlier(end, sk_earlier(sk_node_turn(w->node), sim_disk_next(w->disk)));
        if (space->applied < last) turn(w, next > w->now ? next - w->now : SK_MS / 10);
    }
    cut_power(60 * SK_S);
}

// No entry makes these changes, so a snapshot has to keep them.
static void restore(sk_ns duration)
{
    sk_node *node = site.w.node;
    sk_keyspace *keyspace = SK_CONTAINER(node->spaces.list[SK_SPACE_DEFAULT]->machine, sk_keyspace, machine);
    command((char[]){"INCR restores"}, NULL);
    sk_alarms_inherit(keyspace);
    sk_restored_hold(keyspace, true, false, NULL);
    command((char[]){"BGSAVE"}, NULL);
    pass(SK_S);
    cut_power(duration);
}

// ---- A case ----

static void set_locked(const char *key, bool is_locked)
{
    sk_machine *machine = site.w.node->spaces.list[SK_SPACE_DEFAULT]->machine;
    sk_metadata *metadata = &SK_CONTAINER(machine, sk_keyspace, machine)->metadata;
    const enum sk_table tables[] = {SK_TABLE_LOCKED, SK_TABLE_PREPARED}; // Recovery passes over a part that is empty.
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++) {
        if (is_locked) sk_metadata_put(metadata, tables[i], sk_slice_text(key), (sk_slice){0}, 0);
        else (void)sk_metadata_remove(metadata, tables[i], sk_slice_text(key));
    }
}

static void follow(const char *word, char *rest)
{
    char *arrow = strstr(rest, " -> ");
    if (arrow) *arrow = 0;
    if (!strcmp(word, ">")) command(rest, arrow ? arrow + strlen(" -> ") : NULL);
    else if (!strcmp(word, "every")) begin_repeat(rest);
    else if (!strcmp(word, "stop") && repeat_named(rest)) *repeat_named(rest) = (repeat){0};
    else if (!strcmp(word, "told")) expect_message(rest);
    else if (!strcmp(word, "wait")) pass(duration_of(rest));
    else if (!strcmp(word, "quiet")) be_quiet(duration_of(rest));
    else if (!strcmp(word, "login")) assert_int_equal(sscanf(rest, "%63s %63s", run.user, run.password), 2);
    else if (!strcmp(word, "connect") || !strcmp(word, "refuse")) connect_device(rest, *word == 'c');
    else if (!strcmp(word, "leave")) send_packet(device_named(rest), sk_slice_make("\xe0", 2));
    else if (!strcmp(word, "retain")) retain(rest, 1);
    else if (!strcmp(word, "retain0")) retain(rest, 0);
    else if (!strcmp(word, "power-cut")) cut_power(duration_of(rest));
    else if (!strcmp(word, "card-cut")) cut_without_battery(duration_of(rest));
    else if (!strcmp(word, "clock") && !strcmp(rest, "right")) set_clock_right();
    else if (!strcmp(word, "lock") || !strcmp(word, "unlock")) set_locked(rest, *word == 'l');
    else if (!strcmp(word, "cut-after")) cut_after(rest);
    else if (!strcmp(word, "restore")) restore(duration_of(rest));
    else if (!strcmp(word, "clock")) site_step_time((*rest == '-' ? -1 : 1) * (int64_t)(duration_of(rest + 1) / SK_MS));
    else if (!strcmp(word, "level"))
        site.w.node->env.level = site.w.node->spaces.cache.known.level = (uint8_t)(*rest - '0');
    else if (strcmp(word, "lose") != 0) FAIL("'%s %s' means nothing", word, rest);
    if (!strcmp(word, "lose") || !strcmp(word, "leave")) hang_up(device_named(rest));
    // A rule's step follows its cause at once.
    if (strcmp(word, "stop") != 0) pass(200 * SK_MS);
}

static void follow_repeatedly(char *rest)
{
    for (unsigned long count = strtoul(strsep(&rest, " "), NULL, 10); count; count--) {
        char lines[LINE_SIZE], *next = lines;
        (void)snprintf(lines, sizeof lines, "%s", rest ? rest : "");
        while (next) {
            next += strspn(next, " ");
            char *line = strsep(&next, ";"), *word = strsep(&line, " ");
            if (line) follow(word, line);
            else FAIL("'%s' means nothing", word);
        }
    }
}

static void run_case(void **state)
{
    char line[LINE_SIZE];
    memset(&run, 0, sizeof run);
    run.path = *state;
    run.position[0] = '-';
    FILE *file = fopen(run.path, "r");
    SK_ASSERT(file);
    while (fgets(line, sizeof line, file)) {
        run.line++;
        line[strcspn(line, "\n")] = 0;
        char *rest = strchr(line, ' ');
        if (*line == '#' || !*line) continue;
        if (!rest) FAIL("'%s' means nothing", line);
        SK_ASSERT(rest); // the failure does not return
        *rest++ = 0;
        if (*line == '!') expect_event(rest);
        if (*line == '!') continue;
        expect_no_event();
        if (!strcmp(line, "repeat")) follow_repeatedly(rest);
        else follow(line, rest);
    }
    expect_no_event();
    for (device *one = run.devices; one < run.devices + DEVICES_MAX; one++) hang_up(one);
    fclose(file);
}

int main(int argc, char **argv)
{
    glob_t found = {0};
    if (argc == 1 && glob("test/script/alarms/*.txt", 0, NULL, &found) != 0) return 1;
    char **paths = argc > 1 ? argv + 1 : found.gl_pathv;
    int failed = 0;
    for (; *paths; paths++) {
        const struct CMUnitTest tests[] = {{*paths, run_case, site_open, site_close, *paths}};
        failed += cmocka_run_group_tests(tests, NULL, NULL);
    }
    if (argc == 1) globfree(&found);
    return failed != 0;
}
