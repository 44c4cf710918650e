// Scripts beside what Redis replies (script_replies.c): limits, what one script leaves for the next, the two Luas of a
// process.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "eval/lua/compile.h"
#include "redis/conflict/rule.h"
#include "test/support/script_world.h"

static const sk_script_limits limits = {
    .steps_max = 3 * 1000 * 1000, .memory_max = 8 * 1024 * 1024, .reply_max = 1024 * 1024};

static int asked; // by late_scripts_are_stopped

typedef struct bench {
    driver d;
    sk_script_engine *engine;
    sk_buffer reply;
    uint64_t steps;
} bench;

static void open_bench(bench *b)
{
    *b = (bench){0};
    driver_open(&b->d, (sk_keyspace_limits){0});
    b->engine = sk_script_engine_open(&limits, &b->reply);
    if (!b->engine) fail_msg("%.*s", (int)b->reply.size, (const char *)b->reply.data);
}

static void close_bench(bench *b)
{
    sk_script_engine_close(b->engine);
    sk_buffer_deinit(&b->reply);
    driver_close(&b->d);
}

static const char *run(bench *b, const char *text)
{
    sk_script_run script = script_world_run(&b->d, sk_slice_text(text));
    b->steps = 0;
    sk_buffer_clear(&b->reply);
    sk_script_run_it(b->engine, &script, &b->steps, &b->reply);
    sk_buffer_append_byte(&b->reply, 0);
    b->reply.size--;
    return (const char *)b->reply.data;
}

static void gives(bench *b, const char *text, const char *expected)
{
    const char *reply = run(b, text);
    if (strcmp(reply, expected) != 0) fail_msg("%s: %s, not %s", text, reply, expected);
}

static void fails(bench *b, const char *text, const char *why)
{
    const char *reply = run(b, text);
    if (*reply != '-' || !strstr(reply, why)) fail_msg("%s: %.200s, not %s", text, reply, why);
    if (strchr(reply, '\n') != reply + b->reply.size - 1) fail_msg("%s: more than a line: %s", text, reply);
}

static void endless_scripts_are_stopped(void **state)
{
    static const char *const texts[] = {
        "while true do end",
        "repeat until false",
        "while true do pcall(function() while true do end end) end",
        "local function f() return pcall(f) end f() while true do end",
        "while true do xpcall(function() while true do end end, function() while true do end end) end",
        ("local t = setmetatable({}, {__index = function(t, k) return t[k + 1] end}) while true do pcall(function() "
         "return t[1] end) end"),
        "return ('a'):rep(60):find(('a?'):rep(60) .. ('a'):rep(60) .. 'b')",
        "return ('a'):rep(5000):find('.-.-.-.-b')",
        "while true do ('x'):rep(100000) end",
        "while true do redis.call('get', 'a') end",
        "while true do redis.pcall('nothing') end",
        "local t = {} for i = 1, 50000 do t[i] = 1 end while true do table.insert(t, 1, 1) table.remove(t, 1) end",
        "while true do table.sort({3, 2, 1}, function(a, b) return true end) end",
        "while true do cjson.decode('[1, 2, 3, 4, 5, 6, 7, 8]') end",
        "while true do loadstring('return 1')() end",
        "load(function() return ' ' end)",
        "for w in ('a'):rep(100000):gmatch('.-b') do end while true do end",
        "return ('a'):rep(100000):gsub('a', function(c) return ('a'):rep(1000):gsub('a', 'b') end)",
    };
    bench b;
    open_bench(&b);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        fails(&b, texts[i], "the script was stopped: it takes more than ");
        gives(&b, "return 1", ":1\r\n");
    }
    close_bench(&b);
}

#define DIGITS "local s, t = ('0'):rep(1e5), {} for i = 1, 1000 do t[i] = s end "

// Each is one call of a C function, during which no hook runs.
static void long_library_calls_are_counted(void **state)
{
    static const char *const texts[] = {
        "local s, t = ('a'):rep(1e5), {} for i = 1, 1000 do t[i] = s end table.sort(t)",
        DIGITS "table.sort(t, math.abs)",
        DIGITS "return math.max(unpack(t))",
        DIGITS "return bit.bxor(unpack(t))",
        DIGITS "return string.char(unpack(t))",
        DIGITS "return ('%d'):rep(1000):format(unpack(t))",
        DIGITS "return struct.pack(('b'):rep(1000), unpack(t))",
        "return ('a'):rep(500):find('[' .. ('b'):rep(1e5) .. 'a]*')",
        "return ('a'):rep(500):find('%f[' .. ('b'):rep(1e5) .. ']')",
        "return ('a'):rep(500):find('(b*)' .. ('%1'):rep(1e4) .. 'c')",
        "return ('a'):rep(500):gsub('', ('%0'):rep(1e4))",
    };
    bench b;
    open_bench(&b);
    size_t stopped = 0;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) stopped += strstr(run(&b, texts[i]), "stopped") != NULL;
    assert_int_equal(stopped, sizeof texts / sizeof *texts);
    close_bench(&b);
}

static bool is_late(void *context)
{
    (void)context;
    return ++asked > 20;
}

// Each comparison is a step, and takes longer than a thousand others.
static void late_scripts_are_stopped(void **state)
{
    bench b;
    open_bench(&b);
    asked = 0;
    sk_script_run script = script_world_run(
        &b.d, sk_slice_text("local s = ('x'):rep(1000000) while true do pcall(function() return s < s end) end"));
    script.world.is_late = is_late;
    sk_script_run_it(b.engine, &script, &b.steps, &b.reply);
    sk_buffer_append_byte(&b.reply, 0);
    assert_string_equal((const char *)b.reply.data, "-ERR the script was stopped: it takes too long\r\n");
    assert_true(b.steps < 200000);
    // At most 16 MiB are read between two looks at the clock.
    asked = 0;
    script =
        script_world_run(&b.d, sk_slice_text("local s = ('x'):rep(1000000) for i = 1, 400 do local _ = s < s end"));
    script.world.is_late = is_late;
    sk_buffer_clear(&b.reply);
    sk_script_run_it(b.engine, &script, &b.steps, &b.reply);
    assert_true(sk_script_was_stopped(b.engine));
    // The clock is also read within one call of a library.
    asked = 0;
    script =
        script_world_run(&b.d, sk_slice_text("local t = 1 for i = 1, 30 do t = {t, t} end return cjson.encode(t)"));
    script.world.is_late = is_late;
    sk_buffer_clear(&b.reply);
    sk_script_run_it(b.engine, &script, &b.steps, &b.reply);
    assert_true(asked > 20 && b.steps < limits.steps_max / 2);
    gives(&b, "return 1", ":1\r\n");
    close_bench(&b);
}

static void was_late(bench *b)
{
    sk_buffer_append_byte(&b->reply, 0);
    assert_string_equal((const char *)b->reply.data, "-ERR the script was stopped: it takes too long\r\n");
    sk_buffer_clear(&b->reply);
    asked = 0;
}

// The text takes few steps, so only the compiler can ask often enough to be late.
static void compiling_is_stopped_when_late(void **state)
{
    static const char first_line[] = "#!lua name=long\n";
    bench b;
    open_bench(&b);
    sk_buffer text = {0};
    sk_buffer_append_text(&text, first_line);
    sk_buffer_append_text(&text, "local k = 2999 return k == 0");
    for (int i = 1; i < 3000; i++) sk_buffer_printf(&text, " or k == %d", i);
    sk_slice body = sk_buffer_part(&text, strlen(first_line), text.size - strlen(first_line));
    asked = 0;

    sk_script_run script = script_world_run(&b.d, body);
    script.world.is_late = is_late;
    assert_false(sk_script_run_it(b.engine, &script, &b.steps, &b.reply));
    was_late(&b);
    assert_false(sk_script_compile_timed(b.engine, &script, &b.reply));
    was_late(&b);

    script = script_world_run(&b.d, sk_buffer_slice(&text));
    script.world.is_late = is_late;
    assert_false(sk_script_load_library(b.engine, &script, &b.steps, &b.reply));
    was_late(&b);

    static const char *const loaders[] = {"return loadstring(ARGV[1])()", "pcall(loadstring, ARGV[1]) return 1",
                                          "local s = ARGV[1] load(function() local t = s s = nil return t end)"};
    for (size_t i = 0; i < sizeof loaders / sizeof *loaders; i++) {
        script = script_world_run(&b.d, sk_slice_text(loaders[i]));
        script.arguments = &body;
        script.argument_count = 1;
        script.world.is_late = is_late;
        sk_script_run_it(b.engine, &script, &b.steps, &b.reply);
        was_late(&b);
    }

    // With time enough all pieces arrive: only the last term is true.
    sk_buffer_append_byte(&text, 0);
    gives(&b, (const char *)text.data + strlen(first_line), ":1\r\n");
    sk_buffer_deinit(&text);
    close_bench(&b);
}

static void greedy_scripts_are_stopped(void **state)
{
    static const char *const texts[] = {
        "local s = 'x' while true do s = s .. s end",
        "local s = 'x' while true do pcall(function() s = s .. s end) end",
        "return ('x'):rep(1e9)",
        "return ('x'):rep(2 ^ 53)",
        "local t = {} for i = 1, 1e9 do t[i] = i end",
        "local t = {} while true do t = {t, t} end",
        "local t = 'abcdefgh' for i = 1, 30 do t = {t, t} end return cjson.encode(t)",
        "local t = {'abcdefgh'} for i = 1, 15 do t = {t, t, t, t} end return cmsgpack.pack(t)",
        "return ('x'):rep(1000):gsub('x', ('y'):rep(100000))",
        "return struct.pack(('c0'):rep(200), unpack((function() local t = {} for i = 1, 200 do t[i] = "
        "('x'):rep(100000) end return t end)()))",
        "local t = {} for i = 1, 200 do t[i] = ('x'):rep(100000) end return table.concat(t)",
        "return string.format(('%s'):rep(190), unpack((function() local t = {} for i = 1, 190 do t[i] = "
        "('x'):rep(100000) end return t end)()))",
    };
    bench b;
    open_bench(&b);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        fails(&b, texts[i], "the script was stopped: it takes more than ");
        gives(&b, "return 1", ":1\r\n");
    }
    fails(&b, "return ('x'):rep(2000000)", "the reply is too large");
    fails(&b, "local t = {} for i = 1, 20 do t = {t, t} end return t", "the reply is too large");
    close_bench(&b);
}

static void deep_scripts_end(void **state)
{
    bench b;
    open_bench(&b);
    fails(&b, "local function f() return 1 + f() end return f()", "stack overflow");
    gives(&b, "local function f() return 1 + f() end return pcall(f)", "$-1\r\n");
    gives(&b, "local n = 0 local function f() n = n + 1 pcall(f) end f() return n < 250 and n > 100", ":1\r\n");
    gives(&b, "local n = 0 local function f() n = n + 1 pcall(string.gsub, 'a', 'a', f) end f() return n > 50",
          ":1\r\n");
    gives(&b, "local function f(a, b) table.sort({1, 2}, f) end return pcall(f)", "$-1\r\n");
    gives(&b,
          "local t = setmetatable({}, {__tostring = function(t) return string.format('%s', t) end}) return "
          "pcall(tostring, t)",
          "$-1\r\n");
    gives(&b, "return pcall(string.find, ('x'):rep(500), ('x?'):rep(500))", "$-1\r\n");
    gives(&b, "return pcall(loadstring, ('('):rep(100000))", ":1\r\n");
    fails(&b, "local t = {} t[1] = t return t", "reached lua stack limit");
    fails(&b, "local t = {} t.map = t return t", "");
    fails(&b, "local t = {} t.x = t return cjson.encode(t)", "excessive nesting");
    fails(&b, "error(setmetatable({}, {__index = function() error('again') end}))", "no text");
    fails(&b, "error(setmetatable({}, {__tostring = function() error('again') end}))", "no text");
    fails(&b, "xpcall(error, function(e) error(e) end) error({err = {}})", "no text");
    fails(&b, "error()", "nil");
    close_bench(&b);
}

static void bytecode_is_no_script(void **state)
{
    bench b;
    open_bench(&b);
    fails(&b, "\033LJ\002", "attempt to load chunk with wrong mode");
    gives(&b, "return {loadstring('\\27LJ\\2')}", "*0\r\n");
    gives(&b, "return select('#', loadstring('\\27LJ\\2'))", ":2\r\n");
    gives(&b, "local n = 0 return load(function() n = n + 1 return ({'\\27', 'LJ'})[n] end)", "$-1\r\n");
    fails(&b, "#\n\033LJ\002", "Error compiling script");
    fails(&b, "return string.dump(type)", "a nil value");
    close_bench(&b);
}

static void nothing_is_left_for_the_next(void **state)
{
    static const char *const attempts[] = {
        "string.x = 1",
        "rawset(string, 'x', 1)",
        "table.insert(string, 1)",
        "_G.x = 1",
        "rawset(_G, 'x', 1)",
        "getmetatable('').__index = {}",
        "getmetatable('').x = 1",
        "setmetatable(string, {})",
        "setmetatable(_G, nil)",
        "for k, v in pairs(_G) do rawset(v, 'x', 1) end",
        "KEYS = {}",
        "loadstring('x = 1')()",
        "redis.call = 1",
        "local f, t = pairs(string) t.x = 1 t.len = nil",
        "local f, t = pairs(_G) t.x = 1 t.string = nil",
        "cjson.encode_number_precision(3)",
        "cjson.encode_sparse_array(true)",
        "redis.setresp(3)",
        "KEYS.x = 1",
        "ARGV[1] = 5",
        "table.remove(string)",
        "math.randomseed(7)",
        "xpcall(function() x = 1 end, function(e) y = 1 end)",
    };
    bench b;
    open_bench(&b);
    char first[64];
    static const char look[] =
        "return {tostring(rawget(_G, 'x')), tostring(string.x), ('abc'):len(), ('abc').x or 0, #KEYS, #ARGV,"
        "cjson.encode(1/3), tostring(KEYS.x), redis.call('get', 'nothing') == false, tostring(math.random())}";
    const char *reply = run(&b, look);
    assert_int_equal(*reply, '*');
    char *wanted = strdup(reply);
    for (size_t i = 0; i < sizeof attempts / sizeof *attempts; i++) {
        run(&b, attempts[i]);
        snprintf(first, sizeof first, "%.60s", attempts[i]);
        if (strcmp(run(&b, look), wanted) != 0) fail_msg("%s: %s, not %s", first, run(&b, look), wanted);
    }
    free(wanted);
    close_bench(&b);
}

static void chance_comes_from_the_seed(void **state)
{
    bench b;
    open_bench(&b);
    char *first = strdup(run(&b, "return {math.random(1000000), math.random(1000000)}"));
    gives(&b, "return {math.random(1000000), math.random(1000000)}", first);
    free(first);
    close_bench(&b);
}

// A12: Debian's liblua5.1 ends the process.
static void unpacking_is_bounded_a12(void **state)
{
    bench b;
    open_bench(&b);
    fails(&b, "return unpack({}, 0, 2147483647)", "too many results to unpack");
    fails(&b, "return unpack({}, 1, 2147483647)", "too many results to unpack");
    fails(&b, "return unpack({}, -2147483648, 2147483647)", "too many results to unpack");
    fails(&b, "return unpack({}, 1, 8000000)", "too many results to unpack");
    close_bench(&b);
}

// Both have functions of the same names. Each evaluation of a rule opens and closes a state of 5.4 between runs of a
// script in 5.1.
static void rules_and_scripts_do_not_meet(void **state)
{
    bench b;
    open_bench(&b);
    const sk_slice values[] = {sk_slice_text("a"), sk_slice_text("b")};
    for (int i = 0; i < 10; i++) {
        sk_buffer answer = {0};
        uint64_t steps = 0;
        gives(&b, "return {10 / 2 .. '', _VERSION, pcall(error, 'x')}",
              "*4\r\n$1\r\n5\r\n$7\r\nLua 5.1\r\n$-1\r\n$1\r\nx\r\n");
        assert_true(sk_rule_run(sk_slice_text("return (10 // 2) .. s[2]"), values, 2, &steps, &answer));
        assert_int_equal(answer.size, 2);
        assert_memory_equal(answer.data, "5b", 2);
        assert_false(sk_rule_run(sk_slice_text("error('x')"), values, 2, &steps, &answer));
        sk_buffer_deinit(&answer);
    }
    close_bench(&b);
}

static void compiling_says_what_is_wrong(void **state)
{
    bench b;
    open_bench(&b);
    char name[SK_SHA1_HEX_SIZE + 1];
    sk_slice text = sk_slice_text("return +");
    sk_sha1_hex(text, name);
    assert_false(sk_script_compile(b.engine, name, text, &b.reply));
    assert_true(b.reply.size && b.reply.data[0] == '-');
    sk_buffer_clear(&b.reply);
    text = sk_slice_text("return 5");
    sk_sha1_hex(text, name);
    assert_true(sk_script_compile(b.engine, name, text, &b.reply));
    assert_int_equal(b.reply.size, 0);
    close_bench(&b);
}

static void steps_are_counted(void **state)
{
    bench b;
    open_bench(&b);
    run(&b, "return 1");
    uint64_t little = b.steps;
    run(&b, "for i = 1, 100000 do end");
    assert_true(little > 0 && little < 5000);
    assert_true(b.steps > 90000 && b.steps < 1000000);
    close_bench(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(endless_scripts_are_stopped),
        cmocka_unit_test(greedy_scripts_are_stopped),
        cmocka_unit_test(long_library_calls_are_counted),
        cmocka_unit_test(late_scripts_are_stopped),
        cmocka_unit_test(compiling_is_stopped_when_late),
        cmocka_unit_test(deep_scripts_end),
        cmocka_unit_test(bytecode_is_no_script),
        cmocka_unit_test(nothing_is_left_for_the_next),
        cmocka_unit_test(chance_comes_from_the_seed),
        cmocka_unit_test(unpacking_is_bounded_a12),
        cmocka_unit_test(rules_and_scripts_do_not_meet),
        cmocka_unit_test(compiling_says_what_is_wrong),
        cmocka_unit_test(steps_are_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
