// What a user who may not read all keys sees of the log.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <cmocka.h>
#include "base/log_history.h"
#include "server/report/events.h"
#include "server/report/trouble.h"

static void expect_shown(const char *line, const char *wanted)
{
    sk_buffer out = {0};
    sk_event_append_public(&out, sk_slice_text(line));
    sk_buffer_append_byte(&out, 0);
    assert_string_equal((const char *)out.data, wanted ? wanted : line);
    sk_buffer_deinit(&out);
}

static void lines_about_machines_stay(void **state)
{
    expect_shown("msg=\"peer link lost\" peer=2 address=10.0.0.2:7380 why=\"it hung up\"", NULL);
    expect_shown("msg=\"snapshot installed\" space=default position=7 from=3", NULL);
    expect_shown("msg=\"trouble: its disk is full: make room\" trouble=disk_full", NULL);
    expect_shown("msg=\"the certificate is not renewed yet\" why=\"no peer has the authority's key\"", NULL);
    expect_shown("msg=\"cannot write\" file=/var/lib/skein/moved why=\"No space left on device\"", NULL);
    expect_shown("", NULL);
}

// A text that fills the line would be taken for a script's.
static void so_does_each_trouble(void **state)
{
    for (enum sk_trouble i = 0; i < SK_TROUBLE_COUNT; i++) {
        char line[SK_LOG_HISTORY_LINE_SIZE];
        (void)snprintf(line, sizeof line, "msg=\"trouble: %s\"", sk_trouble_message(i));
        expect_shown(line, NULL);
    }
}

static void what_clients_bring_is_hidden(void **state)
{
    expect_shown("msg=\"refused\" id=\" peer=1\" from=10.0.0.9:5 topic=\"a b=c\" why=\"no right\" count=2",
                 "msg=\"refused\" id=hidden from=hidden topic=hidden why=\"no right\" count=2");
    expect_shown("msg=\"taken over\" id=\"1234\" from=[::1]:5 by=node 2",
                 "msg=\"taken over\" id=hidden from=hidden by=hidden");
    expect_shown("msg=\"collapsed\" series=\"air{room=cel", "msg=\"collapsed\" series=hidden");
    expect_shown("msg=\"new\" field=\"of a later release\"", "msg=\"new\" field=hidden");
}

static void so_is_a_scripts_text_wherever_its_line_is_cut(void **state)
{
    for (int size = 1; size < 2 * SK_LOG_HISTORY_LINE_SIZE; size++) {
        char line[1000];
        sk_log_history history = {0};
        sk_buffer out = {0};
        (void)snprintf(line, sizeof line, "msg=\"%0*d\" from=script", size, 0);
        sk_log_history_add(&history, 0, SK_LOG_WARN, line);
        sk_event_append_public(&out, sk_slice_text(history.lines[0].text));
        assert_null(memchr(out.data, '0', out.size));
        sk_buffer_deinit(&out);
    }
}

static void a_part_keeps_all_else(void **state)
{
    static const char *const cases[][2] = {
        {"x{\"a\":1,\"events\":[{\"line\":\"id=\\\"b\\\"\",\"age_ms\":2},{},{\"line\":\"n=3\"}]}",
         "x{\"a\":1,\"events\":[{\"line\":\"id=hidden\",\"age_ms\":2},{},{\"line\":\"n=3\"}]}"},
        {"x{\"events\":[{\"line\":\"id=\\\"b", "x{}"},
        {"x", "x"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        sk_buffer json = {0};
        sk_buffer_append_text(&json, cases[i][0]);
        sk_events_hide_names(&json, 1);
        sk_buffer_append_byte(&json, 0);
        assert_string_equal((const char *)json.data, cases[i][1]);
        sk_buffer_deinit(&json);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_about_machines_stay),    cmocka_unit_test(so_does_each_trouble),
        cmocka_unit_test(what_clients_bring_is_hidden), cmocka_unit_test(so_is_a_scripts_text_wherever_its_line_is_cut),
        cmocka_unit_test(a_part_keeps_all_else),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
