// Templates of entities, by known answers.
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "site/registry/format/template.h"

static const char message[] =
    "{\"t\":21.50,\"s\":\"2.5\",\"on\":false,\"no\":null,\"w\":\"Heat\",\"a:0\":{\"l\":[7,8]}}";

static const struct {
    const char *template, *wanted;
} cases[] = {
    {"{{value_json.t}}", "21.50"},
    {"{{ value_json['a:0'].l[1] }}{{ value_json[\"a:0\"].l.0 }}", "87"},
    {"{{ value_json.on }}", "False"},
    {"{{ 1 + value_json.s | float * 2 - 3 - 1 }}", "2"},
    {"{{ (value_json.t / -3) | abs | round(2) }} {{ value_json.s | int }}", "7.17 2"},
    {"{{ 'a' if value_json.on else 'b' if value_json.t >= 22 else 'c' }}", "c"},
    {"{{ not value_json.on and value_json.w | lower in ['cool', 'heat'] or 0 }}", "True"},
    {"{{ value_json.w not in ('a', 'b') }} {{ value_json.x is not defined }}", "True True"},
    {"{{ {1: 'a', 21.5: 'b'}[value_json.t] }}{{ {}[value_json.t] | default('c') }}", "bc"},
    {"{% set w = value_json.get('w') %}{{ w | upper | truncate(9, True, '', 0) }}", "HEAT"},
    {"{% if value_json.on %}{% if 1 %}a{% else %}b{% endif %}{% elif 1 -%} c {%- else %}{{ 1 / 0 }}{% endif %}", "c"},
    {"{\"position\":{{ 1 }}}", "{\"position\":1}"},
    {"{{ value_json.x.y }}", "(absent)"},
    {"{{ 'ON' if value_json.x else 'OFF' }}", "(absent)"},
    {"{{ value_json.no | float(0) }}", "(null)"},
    {"{{ value_json.w | float(0) }}", "(failed)"},
    {"{{ value_json['a:0'] | string }}", "(failed)"},
    {"{{ value_json.t / 0 }}", "(failed)"},
    {"{{ 1 if 1 else now() }}", "(unknown)"},
    {"{{ value_json.t | round(1, 'floor') }}", "(unknown)"},
    {"{{ value.split(',')[0] }}", "(unknown)"},
    {"{{ 1 < 2 < 3 }}", "(unknown)"},
    {"{{ 7 // 2 }}", "(unknown)"},
    {"{% if 1 %}", "(unknown)"},
    {"{{ ((((((((((((((1)))))))))))))) }}", "(unknown)"},
};

static void known_answers(void **state)
{
    static const char *const outcomes[] = {"", "(absent)", "(null)", "(failed)", "(unknown)"};
    sk_buffer out = {0};
    sk_template_input input = sk_template_input_of(sk_slice_text(message));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        enum sk_rendered rendered = sk_template_render(sk_slice_text(cases[i].template), &input, &out);
        sk_slice found = rendered == SK_RENDERED_TEXT ? sk_buffer_slice(&out) : sk_slice_text(outcomes[rendered]);
        if (!sk_slice_equal(found, sk_slice_text(cases[i].wanted)))
            fail_msg("%s gives '%.*s'", cases[i].template, (int)found.size, found.data);
    }
    sk_buffer_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(known_answers)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
