// Wishes that have waited in an outbox, and the commands that a plug gets for them. Each case is delivered in batches of
// every length, and each batch is made anew from what is left.
#include "site/rules/step/orders.h"
#include "site/rules/step/step.h"
#include "test/support/timed_node.h"
#include "wire/codec.h"

#define ON      "{\"switch\":\"on\"}"
#define OFF     "{\"switch\":\"off\"}"
#define FAN     "{\"first\":" ON ",\"second\":" OFF ",\"has-held\":1,"
#define CUT_OUT "{\"first\":" OFF ",\"second\":" ON ",\"severity\":3,\"has-held\":1,"
#define START   "{\"first\":" ON ",\"has-held\":1,"
#define LEAK    "{\"first\":" OFF ",\"has-held\":1,"
#define MIXED   "{\"first\":{\"switch\":\"on\",\"valve\":\"off\"},\"has-held\":1,"
#define HOLDS   "\"holds\":1}"
#define RESTS   "\"rests\":1}"
#define BLIND   "\"blind\":1,"

enum { WISHES_MAX = 6 };

typedef struct wish {
    const char *rule, *json, *manner; // without JSON it is withdrawn
} wish;

static const struct story {
    const char *name, *sent;
    wish before;
    const char *order; // a person's, after that
    wish waiting[WISHES_MAX];
} stories[] = {
    {"a cut-out is not released in between",
     "",
     {"a", CUT_OUT HOLDS, "begins"},
     .waiting = {{"a", CUT_OUT RESTS, ""},
                 {"a", CUT_OUT HOLDS, "begins"},
                 {"a", CUT_OUT RESTS, ""},
                 {"a", CUT_OUT HOLDS, "begins"}}},
    {"a fan does not start",
     "",
     {"a", FAN RESTS, ""},
     .waiting = {{"a", FAN HOLDS, "begins"}, {"a", FAN RESTS, ""}, {"a", FAN HOLDS, "begins"}, {"a", FAN RESTS, ""}}},
    {"nor does a latch", "", {"a", START RESTS, ""}, .waiting = {{"a", START HOLDS, "begins"}, {"a", START RESTS, ""}}},
    {"nor one whose rule is removed",
     "",
     {"a", START RESTS, ""},
     .waiting = {{"a", START HOLDS, "begins"}, {.rule = "a"}}},
    {"a leak closes its valve",
     "OFF",
     {"b", FAN HOLDS, "begins"},
     .waiting = {{"a", LEAK HOLDS, "begins"}, {"a", LEAK RESTS, ""}}},
    {"and starts nothing else",
     "SHUT",
     {"a", MIXED RESTS, ""},
     .waiting = {{"a", MIXED HOLDS, "begins"}, {"a", MIXED RESTS, ""}}},
    {"a cut-out that is over leaves a person's stop",
     "",
     {"a", CUT_OUT RESTS, ""},
     OFF,
     .waiting = {{"a", CUT_OUT HOLDS, "begins"}, {"a", CUT_OUT RESTS, ""}}},
    {"one that has ended on paper stops",
     "OFF",
     {"a", CUT_OUT RESTS, ""},
     .waiting = {{"a", CUT_OUT HOLDS, "begins"}, {"a", CUT_OUT RESTS, "again"}, {"a", CUT_OUT BLIND RESTS, ""}}},
    {"a new beginning overrides a person",
     "OFF",
     {"a", CUT_OUT HOLDS, "begins"},
     ON,
     .waiting = {{"a", CUT_OUT RESTS, ""}, {"a", CUT_OUT HOLDS, "begins"}, {"a", CUT_OUT BLIND HOLDS, ""}}},
    {"an edge stays one",
     "ON",
     {"a", CUT_OUT HOLDS, "begins"},
     .waiting = {{"a", CUT_OUT RESTS, ""}, {"a", CUT_OUT BLIND RESTS, "again"}, {"a", CUT_OUT RESTS, "again"}}},
    {"nothing becomes an edge",
     "",
     {"a", FAN RESTS, ""},
     OFF,
     .waiting = {{"a", FAN HOLDS, "again"}, {"a", FAN BLIND HOLDS, ""}, {"a", FAN HOLDS, ""}}},
    {"a rule that is removed has stopped its fan",
     "OFF",
     {"a", FAN HOLDS, "begins"},
     .waiting = {{"a", FAN RESTS, ""}, {.rule = "a"}}},
    {"a later cut-out comes first",
     "",
     {"a", FAN RESTS, ""},
     .waiting = {{"a", FAN HOLDS, "begins"}, {"b", CUT_OUT HOLDS, "begins"}}},
    {"one cut-out hands over to another",
     "",
     {"a", CUT_OUT HOLDS, "begins"},
     .waiting = {{"a", CUT_OUT RESTS, ""}, {"b", CUT_OUT HOLDS, "begins"}}},
};

static struct {
    char id[16];
    int serial, seen;
    bool is_on;
    sk_buffer changes;
} plug;

// It notes only the commands that change something.
static void obey(void)
{
    char request[64];
    wait_ms(20);
    snprintf(request, sizeof request, "XRANGE sent:%s - +", plug.id);
    sk_resp_value sent = ask_value(&site.w, &site.client, request);
    for (; (size_t)plug.seen < sent.count; plug.seen++) {
        sk_slice word = sk_resp_field(sk_resp_item(&sent.items[plug.seen], 1), "payload")->text;
        bool is_valve = sk_slice_equal_nocase(word, "shut"), is_on = sk_slice_equal_nocase(word, "on");
        if (is_valve || is_on != plug.is_on) sk_buffer_append_slice(&plug.changes, word);
        if (!is_valve) plug.is_on = is_on;
    }
    sk_resp_value_deinit(&sent);
}

static size_t words_of(const wish *one, sk_slice argv[6])
{
    const char *words[] = {"device", "wish", one->rule, plug.id, one->json, one->manner};
    size_t argc = !one->json ? 3 : *one->manner ? 6 : 5;
    for (size_t i = 0; i < argc; i++) argv[i] = sk_slice_text(words[i]);
    return argc;
}

static void run_words(size_t argc, const sk_slice *argv)
{
    sk_reply request = {.out = &site.client.input, .resp = 2};
    sk_reply_array(&request, argc);
    for (size_t i = 0; i < argc; i++) sk_reply_bulk(&request, argv[i]);
    assert_string_equal(ask(&site.w, &site.client, ""), "+OK\r\n");
    obey();
}

// The first `length` of the outbox. All of it is old.
static void deliver(sk_rule_step *step, size_t length)
{
    sk_buffer batch = {0};
    sk_slice argv[7];
    assert_true(sk_rule_outbox_batch(step->run->keyspace, 1, &batch, &(uint32_t){0}));
    sk_reader reader = sk_reader_make(sk_buffer_slice(&batch));
    (void)sk_read_varint(&reader);
    for (uint64_t last = 0; sk_reader_left(&reader);) {
        uint64_t number = sk_read_varint(&reader);
        if (number != last && !length--) break;
        size_t argc = sk_command_peek(sk_read_sized(&reader), argv, 7);
        if (argc && sk_slice_equal_nocase(argv[0], "device")) run_words(argc, argv);
        sk_rule_row_remove(&step->editor, SK_RULE_ROW(OUTBOX, .count = 1, .numbers = {number}));
        last = number;
    }
    sk_buffer_deinit(&batch);
}

static void begin(const struct story *story)
{
    sk_slice argv[6];
    snprintf(plug.id, sizeof plug.id, "p%d", ++plug.serial);
    plug.seen = plug.is_on = 0;
    MUST("DEVICE ADD %s", plug.id);
    MUST("DEVICE ENTITY %s switch COMMAND cmnd/%s SEND on ON SEND off OFF", plug.id, plug.id);
    MUST("DEVICE ENTITY %s valve COMMAND cmnd/%s SEND on OPEN SEND off SHUT", plug.id, plug.id);
    MUST("MQTT LINK cmnd/%s STREAM sent:%s MAXLEN 100", plug.id, plug.id);
    run_words(words_of(&story->before, argv), argv);
    if (story->order) MUST("DEVICE DESIRE %s '%s'", plug.id, story->order);
    obey();
    sk_buffer_clear(&plug.changes);
}

static void tell(const struct story *story, size_t length)
{
    sk_machine *machine = sk_keyspace_open(&(sk_keyspace_limits){0});
    sk_keyspace *keyspace = SK_CONTAINER(machine, sk_keyspace, machine);
    sk_eval_run run = {.keyspace = keyspace};
    sk_rule rule = {.name = sk_slice_text("a")};
    sk_rule_step step = {.editor.keyspace = keyspace, .run = &run, .rule = &rule};
    sk_slice argv[6];
    begin(story);
    for (const wish *one = story->waiting; one->rule; one++)
        assert_true(sk_rule_outbox_add(&step, words_of(one, argv), argv));
    while (sk_rule_row_count(keyspace, SK_RULE_ROW(OUTBOX, .id = 0))) deliver(&step, length);
    if (!sk_slice_equal(sk_buffer_slice(&plug.changes), sk_slice_text(story->sent)))
        fail_msg("%s, by %zu: it got '%.*s'", story->name, length, (int)plug.changes.size,
                 (const char *)plug.changes.data);
    sk_buffer_deinit(&plug.changes);
    machine->ops->close(machine);
}

static void only_the_present_starts_something(void **state)
{
    for (size_t i = 0; i < sizeof stories / sizeof *stories; i++) {
        for (size_t length = 1; stories[i].waiting[length - 1].rule; length++) tell(&stories[i], length);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_the_present_starts_something, site_open, site_close)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
