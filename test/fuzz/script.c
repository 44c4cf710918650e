// Any script. The first byte: even, the rest is the text; odd, each byte of it is a word of Lua, so that more of the
// texts can be run.
//
// Beyond not crashing: it ends within its steps; the reply is one value of RESP, the same when it is run again; the
// text as it is compiled (returns.c) compiles exactly if the text does.
#include <stdlib.h>

#include "base/assert.h"
#include "eval/lua/engine.h"
#include "test/support/fuzz.h"
#include "test/support/script_world.h"

enum { STEPS_MAX = 200 * 1000, STEPS_HARD_MAX = 20 * 1000 * 1000 };

static const char *const words[] = {
    "return ",
    "KEYS",
    "ARGV[1]",
    "ARGV[2]",
    "#",
    "local ",
    "a",
    "b",
    "t",
    "=",
    "==",
    "~=",
    "<",
    ">",
    "+",
    "-",
    "*",
    "/",
    "%",
    "..",
    "...",
    ",",
    ";",
    "(",
    ")",
    "{",
    "}",
    "[",
    "]",
    ":",
    ".",
    "0",
    "1",
    "2",
    "100",
    "7.5",
    "1e308",
    "'x'",
    "','",
    "''",
    "true",
    "false",
    "nil",
    "not ",
    "and ",
    "or ",
    " do ",
    " end ",
    "while ",
    "repeat ",
    " until ",
    "for ",
    " in ",
    "if ",
    " then ",
    " else ",
    " elseif ",
    "function ",
    "break ",
    "ipairs(t)",
    "pairs(t)",
    "tostring(",
    "tonumber(",
    "type(",
    "error(",
    "assert(",
    "string.rep('x', 1000)",
    ":rep(",
    ":sub(",
    ":byte(",
    ":find(",
    ":gsub(",
    ":match(",
    ":gmatch(",
    "'(.-)%w*'",
    "'%b()'",
    "'[^a-c]+'",
    "'%1'",
    "table.concat(t)",
    "table.insert(t, ",
    "table.remove(t",
    "table.sort(t",
    "unpack(t",
    "math.max(",
    "math.random(",
    "for i = 1, 1e9 do ",
    "while true do ",
    "local function f(...) ",
    "f(",
    "return f(..., ...)",
    "t[#t + 1] = ",
    "local t = {}",
    "i",
    "\n",
    "function(a, b) return ",
    "a = a .. a ",
    "t = {t, t} ",
    "v",
    "k",
    "pcall(",
    "xpcall(",
    "setmetatable(",
    "{__index = ",
    "redis.call('set', 'a', ",
    "redis.call('get', 'a')",
    "redis.pcall(",
    "redis.error_reply(",
    "redis.setresp(3) ",
    "cjson.encode(",
    "cjson.decode(",
    "cmsgpack.pack(",
    "cmsgpack.unpack(",
    "struct.pack('>I2s', ",
    "struct.unpack('>I2s', ",
    "bit.band(",
    "loadstring(",
    "select('#', ",
    "next(",
    "rawset(",
    "rawget(",
    "_G",
    "string.format('%s', ",
    "'[1, {\"a\": 2}]'",
    " -- x\n",
    "[[",
    "]]",
    "\"",
    "\\",
    "string",
    "map",
    "err",
    "ok",
};

static const char *read_all(lua_State *lua, void *context, size_t *size)
{
    sk_slice *text = context;
    *size = text->size;
    text->size = 0;
    return (const char *)text->data;
}

static bool compiles(sk_slice text)
{
    lua_State *lua = sk_lua.L_newstate();
    int status = sk_lua.loadx(lua, read_all, &text, "=x", "t");
    sk_lua.close(lua);
    return status == SK_LUA_OK;
}

static bool run_once(sk_script_engine *engine, sk_slice text, sk_buffer *reply)
{
    driver d;
    driver_open(&d, (sk_keyspace_limits){0});
    sk_script_run run = script_world_run(&d, text);
    const sk_slice arguments[] = {sk_slice_text("one"), sk_slice_text("2")};
    run.arguments = arguments;
    run.argument_count = 2;
    run.resp = text.size & 1 ? 2 : 3;
    uint64_t steps = 0;
    sk_script_run_it(engine, &run, &steps, reply);
    SK_ASSERT(steps && steps < STEPS_HARD_MAX);
    driver_close(&d);
    sk_resp_value value = {0};
    size_t used;
    SK_ASSERT(sk_resp_value_parse(sk_buffer_slice(reply), &value, &used) == 1 && used == reply->size);
    sk_resp_value_deinit(&value);
    return steps < STEPS_MAX / 2;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!size) return 0;
    sk_buffer text = {0}, first = {0}, second = {0};
    if (data[0] & 1) {
        for (size_t i = 1; i < size; i++) sk_buffer_append_text(&text, words[data[i] % (sizeof words / sizeof *words)]);
    } else {
        sk_buffer_append(&text, data + 1, size - 1);
    }
    const sk_script_limits limits = {.steps_max = STEPS_MAX, .memory_max = 2 * 1024 * 1024, .reply_max = 64 * 1024};
    sk_script_engine *engine = sk_script_engine_open(&limits, &first);
    SK_ASSERT(engine);
    bool small = run_once(engine, sk_buffer_slice(&text), &first);
    run_once(engine, sk_buffer_slice(&text), &second);
    // The order of pairs() and a table's address differ between states, not within one.
    SK_ASSERT(!small || first.size == second.size);
    sk_buffer_clear(&second);
    sk_script_keep_lines(sk_buffer_slice(&text), &second);
    SK_ASSERT(compiles(sk_buffer_slice(&text)) == compiles(sk_buffer_slice(&second)));
    sk_script_engine_close(engine);
    sk_buffer_deinit(&text);
    sk_buffer_deinit(&first);
    sk_buffer_deinit(&second);
    return 0;
}
