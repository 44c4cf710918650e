// A command that takes a machine or a label away names the connectors and services that then fit no machine.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "cli/cluster/stranded.h"

#define SERVICE "attempts 3 backoff 1000 lease 2400 "
#define SILENCE "NO CONNECTOR THAT SENDS ALARMS"

// Each list has rows with ';' between them, and a row has names and values. NULL: the site refuses to say.
typedef struct site {
    const char *level, *nodes, *connectors, *services;
    sk_arena arena;
    sk_buffer said;
} site;

static sk_resp_value row_of(site *self, sk_slice text)
{
    enum { WORDS_MAX = 16 };
    sk_resp_value *items = sk_arena_take(&self->arena, WORDS_MAX * sizeof *items);
    size_t count = 0;
    for (sk_slice word; sk_text_next_word(&text, &word); count++)
        items[count] = (sk_resp_value){.text = word, .integer = strtol((const char *)word.data, NULL, 10)};
    return (sk_resp_value){.type = SK_RESP_ARRAY, .items = items, .count = count};
}

static const sk_resp_value *answer(void *context, const char *const *words)
{
    enum { ROWS_MAX = 8 };
    site *self = context;
    sk_resp_value *reply = sk_arena_take(&self->arena, (1 + ROWS_MAX) * sizeof *reply);
    const char *list = *words[0] == 'N' ? self->nodes : *words[0] == 'C' ? self->connectors : self->services;
    *reply = (sk_resp_value){.type = list ? SK_RESP_ARRAY : SK_RESP_FAILURE, .items = reply + 1};
    for (sk_slice rest = sk_slice_text(list ? list : ""), row; rest.size && sk_text_next(&rest, ';', &row);)
        reply[++reply->count] = row_of(self, row);
    if (!strcmp(words[1], "LEVEL")) *reply = row_of(self, sk_slice_text(self->level));
    return reply;
}

static const char *describe(site *self, unsigned long leaver, bool inherits)
{
    self->said.size = 0;
    (void)sk_stranded_describe(&(sk_stranded_search){answer, self, leaver, inherits}, &self->said);
    sk_buffer_append_byte(&self->said, 0);
    return (const char *)self->said.data;
}

static int set_up(void **state)
{
    site *self = *state = test_calloc(1, sizeof *self);
    *self = (site){.level = "level 6",
                   .nodes = "id 1 self 1; id 2 labels disk=usb; id 3 labels modem,disk=ssd",
                   .connectors = "",
                   .services = ""};
    return 0;
}

static int tear_down(void **state)
{
    site *self = *state;
    sk_arena_deinit(&self->arena);
    sk_buffer_deinit(&self->said);
    test_free(self);
    return 0;
}

static void test_a_pin_needs_its_node(void **state)
{
    site *self = *state;
    self->connectors = "name phone kind notify node 3; name nightly kind backup";
    assert_string_equal(describe(self, 2, false), "");
    const char *said = describe(self, 3, false);
    assert_true(strstr(said, "set phone --unset node") && strstr(said, SILENCE) && !strstr(said, "nightly"));
    assert_string_equal(describe(self, 3, true), "");
    self->nodes = "id 1 self 1";
    assert_non_null(strstr(describe(self, 0, true), "phone"));
    self->connectors = "name phone kind notify node 3; name mail kind notify";
    said = describe(self, 0, false);
    assert_true(strstr(said, "phone") && !strstr(said, SILENCE));
}

static void test_labels_need_a_machine_that_stays(void **state)
{
    site *self = *state;
    self->connectors = "name phone kind notify on modem; name nightly kind backup on disk";
    const char *said = describe(self, 3, false);
    assert_true(strstr(said, "set phone --unset on") && !strstr(said, "nightly"));
    self->nodes = "id 1 self 1; id 2 labels modem role witness; id 3 labels modem state leaving";
    assert_non_null(strstr(describe(self, 0, false), "phone"));
    self->nodes = "id 1 self 1; id 2 labels modem";
    self->connectors = "name phone kind notify on modem node 1";
    assert_non_null(strstr(describe(self, 0, false), "needs node 1 with the labels modem"));
}

// Unlike a connector's, a service's label is not met by that name with a value.
static void test_services(void **state)
{
    site *self = *state;
    self->services = SERVICE "name pump on modem,skein-agent=3;" SERVICE "name any;" SERVICE "name old on x done yes";
    assert_string_equal(describe(self, 2, false), "");
    assert_non_null(strstr(describe(self, 3, false), "pump needs the labels modem, unless"));
    self->services = SERVICE "name copy on disk";
    assert_non_null(strstr(describe(self, 0, false), "copy"));
}

static void test_no_answer_is_not_taken_for_all_well(void **state)
{
    site *self = *state;
    self->connectors = NULL;
    assert_non_null(strstr(describe(self, 3, false), "has not said"));
    self->level = "level 3"; // has no connectors
    assert_string_equal(describe(self, 3, false), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_pin_needs_its_node, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_labels_need_a_machine_that_stays, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_services, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_no_answer_is_not_taken_for_all_well, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
