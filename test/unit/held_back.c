// Which retained commands a node serves while it has no majority.
#include "test/support/heater_site.h"

static void retain_at_panel(const char *topic, const char *payload)
{
    publish(panel, (sk_mqtt_publish){sk_slice_text(topic), sk_slice_text(payload), .qos = 1, .retain = true});
    pass_seconds(2);
}

#define WARM  "RULE CREATE warm WHEN 'room > 50' DESIRE "
#define OFF   "'{\"switch\":\"off\"}' "
#define ON    "'{\"switch\":\"on\"}' "
#define OTHER "RULE CREATE side/warm WHEN 'room > 50' DESIRE "

// No snapshot has the switch.
static void begin_without_rule(const char *payload)
{
    open_at(0);
    join(s, heater, 1, false, 0);
    join(s, panel, 1, false, 0);
    retain_at_panel("edge/heater", payload);
    retain_at_panel("edge/note", "x");
    subscribe(s, heater, "edge/heater", 1, 0);
    pass_seconds(1);
    *heard = 0;
}

static void begin_with_retained(const char *payload)
{
    begin_without_rule(payload);
    order(WARM "heater '{\"switch\":\"off\"}' {} SWITCHONLY");
    pass_seconds(2);
}

static void restart_alone(void)
{
    drop(s, heater);
    s->g.post = cut_off_3;
    restart_3(0);
}

static void expect_at_3(const char *expected)
{
    *heard = 0;
    join(s, heater, 3, false, 0);
    subscribe(s, heater, "edge/#", 1, 0);
    pass_seconds(1);
    assert_string_equal(heard, expected);
}

static void heal_and_attach(void)
{
    heal();
    UNTIL(s, sk_mqtt_is_ready(&node_of(s, 3)->broker));
}

static void a_lone_restart_starts_nothing(void **state)
{
    for (int has_heard = 0; has_heard < 2; has_heard++) {
        begin_with_retained("ON");
        if (!has_heard) cut();
        cut_out("off");
        for (int times = 0; times < 2; times++) {
            restart_alone();
            expect_at_3("x ");
        }
        heal_and_attach();
        expect_at_3("OFF x ");
        close_site(s);
    }
}

static void a_start_is_held_back_whenever_the_majority_is_gone(void **state)
{
    begin_with_retained("ON");
    restart_alone();
    expect_at_3("x ");
    heal_and_attach();
    expect_at_3("ON x ");
    cut();
    expect_at_3("x ");
    heal_and_attach();
    order("RULE DROP warm");
    pass_seconds(2);
    cut();
    expect_at_3("ON x ");
    close_site(s);
}

static void a_running_node_starts_nothing_against_a_cut_out_that_it_has_missed(void **state)
{
    begin_with_retained("ON");
    cut();
    cut_out("off");
    expect_at_3("x ");
    heal_and_attach();
    expect_at_3("OFF x ");
    close_site(s);
}

static void a_start_that_is_retained_during_a_cut_is_served_only_in_that_cut(void **state)
{
    begin_with_retained("ON");
    drop(s, heater);
    cut();
    retain_at_panel("edge/heater", "ON");
    expect_at_3("ON x ");
    heal_and_attach();
    cut();
    expect_at_3("x ");
    close_site(s);
}

static void a_lone_restart_holds_back_only_what_may_start(void **state)
{
    static const struct {
        const char *change, *retained, *expected;
    } cases[] = {
        {SECOND, "OFF", "OFF x "},
        {SECOND, "OFF2", "OFF2 x "},
        {SECOND, "ON2", "x "},
        {SECOND, "go", "x "},
        {SWITCH "SEND * '{{ value }}'", "0", "0 x "},
        {SWITCH "SEND * '{{ value }}'", "50", "x "},
        {SWITCH "SEND eco ECO SEND boost BOOST", "ECO", "ECO x "},
        {"DEVICE DEL heater", "ON", "ON x "},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin_with_retained(cases[i].retained);
        order(cases[i].change);
        pass_seconds(2);
        restart_alone();
        expect_at_3(cases[i].expected);
        close_site(s);
    }
}

static void a_start_that_is_retained_after_a_lone_restart_is_served(void **state)
{
    begin_with_retained("ON");
    restart_alone();
    retain_at_panel("edge/heater", "ON");
    expect_at_3("ON x ");
    restart_alone();
    expect_at_3("x ");
    close_site(s);
}

static void a_switch_may_be_older_than_its_space(void **state)
{
    begin_with_retained("ON");
    order("DEVICE ENTITY heater pump TYPE state COMMAND hall/pump SEND on ON SEND off OFF");
    order("RULE CREATE dry WHEN 'level < 5' DESIRE heater '{\"pump\":\"off\"}' {} SWITCHONLY");
    pass_seconds(10);
    order("SPACE CREATE hall PREFIX hall/ PROTOCOL causal OPTION mqtt yes");
    pass_seconds(2);
    retain_at_panel("hall/pump", "ON");
    retain_at_panel("hall/note", "y");
    restart_alone();
    expect_at_3("x ");
    subscribe(s, heater, "hall/#", 1, 0);
    pass_seconds(1);
    assert_string_equal(heard, "x y ");
    close_site(s);
}

static void only_a_switch_that_a_rule_could_cut_out_is_held_back(void **state)
{
    static const struct {
        bool is_held;
        const char *lines[3];
    } cases[] = {
        {false, {NULL}},
        {false, {"RULE CREATE warm WHEN 'room > 50' SEVERITY critical"}},
        {false, {WARM "heater " ON OFF "SEVERITY critical"}},
        {false, {WARM "heater " OFF ON "LEAST 60000 60000"}},
        {false, {WARM "heater '{\"pump\":\"off\",\"switch\":\"on\"}' {}"}},
        {false, {"DEVICE ADD fan", WARM "fan " OFF "{}"}},
        {false, {WARM "{device} '{\"pump\":\"off\"}' {}"}},
        {false, {WARM "heater " OFF "{}", "RULE DROP warm"}},
        {false, {"SPACE CREATE side PREFIX side/ PROTOCOL raft"}},
        {true, {WARM "heater " OFF ON}},
        {true, {WARM "heater '{\"switch\":false}' {}"}},
        {true, {WARM "heater " OFF ON "LEAST 60000 60000 SEVERITY critical"}},
        {true, {WARM "heater " OFF "{} LEAST 60000 60000"}},
        {true, {WARM "heater " ON OFF "SAFE off SEVERITY warning"}},
        {true, {WARM "{device} " OFF "{}"}},
        {true, {WARM "heater " OFF "{}", "RULE PAUSE warm"}},
        {true, {SECOND, WARM "heater '{\"pump\":\"off\"}' {}"}},
        {true, {"SPACE CREATE side PREFIX side/ PROTOCOL raft", OTHER "{device} " OFF "{}"}},
        {true, {"SPACE CREATE side PREFIX side/ PROTOCOL primary OPTION nodes 1,2"}},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin_without_rule("ON");
        for (const char *const *line = cases[i].lines; *line; line++) {
            order(*line);
            pass_seconds(3);
        }
        for (int times = 0; times < 2; times++) {
            restart_alone();
            expect_at_3(cases[i].is_held ? "x " : "ON x ");
        }
        close_site(s);
    }
}

static void a_latch_holds_back_after_its_rule_is_gone(void **state)
{
    begin_without_rule("ON");
    // The last rule of a switch would take the latch along.
    order("RULE CREATE frost WHEN 'room < 5' DESIRE heater " ON OFF "SWITCHONLY");
    cut_out("off");
    order("RULE DROP hot");
    pass_seconds(3);
    restart_alone();
    expect_at_3("x ");
    heal_and_attach();
    expect_at_3("OFF x ");
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lone_restart_starts_nothing),
        cmocka_unit_test(a_start_is_held_back_whenever_the_majority_is_gone),
        cmocka_unit_test(a_running_node_starts_nothing_against_a_cut_out_that_it_has_missed),
        cmocka_unit_test(a_start_that_is_retained_during_a_cut_is_served_only_in_that_cut),
        cmocka_unit_test(a_lone_restart_holds_back_only_what_may_start),
        cmocka_unit_test(a_start_that_is_retained_after_a_lone_restart_is_served),
        cmocka_unit_test(a_switch_may_be_older_than_its_space),
        cmocka_unit_test(only_a_switch_that_a_rule_could_cut_out_is_held_back),
        cmocka_unit_test(a_latch_holds_back_after_its_rule_is_gone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
