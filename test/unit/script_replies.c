// Some hundred small scripts reply byte for byte what redis-server does: test/lua/replies.txt has both, recorded by
// test/lua/record.py.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "test/support/script_world.h"

static const char path[] = "test/lua/replies.txt";
static const sk_script_limits limits = {
    .steps_max = 100 * 1000 * 1000, .memory_max = 64 * 1024 * 1024, .reply_max = 1024 * 1024};

static char *read_file(void)
{
    FILE *file = fopen(path, "rb");
    if (!file) fail_msg("%s: not there", path);
    sk_buffer all = {0};
    size_t got;
    do {
        uint8_t *room = sk_buffer_reserve(&all, 64 * 1024);
        got = fread(room, 1, 64 * 1024, file);
        all.size += got;
    } while (got);
    fclose(file);
    sk_buffer_append_byte(&all, 0);
    return (char *)all.data;
}

// As record.py quotes.
static void quote(const sk_buffer *bytes, sk_buffer *out)
{
    sk_buffer_clear(out);
    for (size_t i = 0; i < bytes->size; i++) {
        uint8_t c = bytes->data[i];
        const char *named = c == '\r'   ? "\\r"
                            : c == '\n' ? "\\n"
                            : c == '\t' ? "\\t"
                            : c == '"'  ? "\\\""
                            : c == '\\' ? "\\\\"
                                        : NULL;
        if (named) sk_buffer_append_text(out, named);
        else if (c >= ' ' && c < 127) sk_buffer_append_byte(out, c);
        else sk_buffer_printf(out, "\\%03o", c);
    }
    sk_buffer_append_byte(out, 0);
}

typedef struct example {
    sk_slice text;
    const char *replies[2]; // RESP2, RESP3
} example;

// Cuts the next one off, whose end becomes a NUL.
static example next_example(char **rest)
{
    example next = {0};
    char *begin = *rest;
    char *end = strstr(begin, "\n--\n");
    *rest = end ? end + 4 : NULL;
    if (end) *end = 0;
    char *text_end = NULL;
    for (char *line = begin; line;) {
        char *line_end = strchr(line, '\n');
        if (line_end) *line_end = 0;
        if (strncmp(line, "=> ", 3) == 0) next.replies[0] = next.replies[1] = line + 3;
        else if (strncmp(line, "=>3 ", 4) == 0) next.replies[1] = line + 4;
        else if (line_end && strncmp(line, "!> ", 3) != 0) *line_end = '\n';
        bool is_text = line[0] != '=' && line[0] != '!';
        if (!is_text && !text_end) text_end = line - 1;
        line = line_end ? line_end + 1 : NULL;
    }
    next.text = sk_slice_make(begin, (size_t)(text_end - begin));
    return next;
}

static size_t run_example(sk_script_engine *engine, const example *given)
{
    static const sk_slice keys[] = {{(const uint8_t *)"key1", 4}, {(const uint8_t *)"key2", 4}};
    static const sk_slice arguments[] = {{(const uint8_t *)"first", 5}, {(const uint8_t *)"2", 1}};
    size_t failed = 0;
    sk_buffer reply = {0}, quoted = {0};
    for (uint8_t resp = 2; resp <= 3; resp++) {
        driver d;
        driver_open(&d, (sk_keyspace_limits){0});
        sk_script_run run = script_world_run(&d, given->text);
        run.resp = resp;
        run.keys = keys;
        run.arguments = arguments;
        run.key_count = run.argument_count = 2;
        uint64_t steps = 0;
        sk_buffer_clear(&reply);
        sk_script_run_it(engine, &run, &steps, &reply);
        quote(&reply, &quoted);
        if (strcmp((const char *)quoted.data, given->replies[resp - 2]) != 0) {
            failed++;
            fprintf(stderr, "%.*s\n  RESP%d: %s\n    Redis: %s\n", (int)given->text.size,
                    (const char *)given->text.data, resp, (const char *)quoted.data, given->replies[resp - 2]);
        }
        driver_close(&d);
    }
    sk_buffer_deinit(&reply);
    sk_buffer_deinit(&quoted);
    return failed;
}

static void replies_are_those_of_redis(void **state)
{
    char *all = read_file();
    sk_buffer why = {0};
    sk_script_engine *engine = sk_script_engine_open(&limits, &why);
    if (!engine) fail_msg("%.*s", (int)why.size, (const char *)why.data);
    size_t count = 0, failed = 0;
    for (char *rest = all; rest; count++) {
        example next = next_example(&rest);
        assert_non_null(next.replies[0]);
        failed += run_example(engine, &next);
    }
    sk_script_engine_close(engine);
    free(all);
    assert_true(count > 400);
    if (failed) fail_msg("%zu replies differ", failed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(replies_are_those_of_redis)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
