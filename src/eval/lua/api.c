// The table `redis`.
#include <stdio.h>

#include "base/alloc.h"
#include "base/version.h"
#include "eval/lua/engine.h"

enum { NUMBER_SIZE_MAX = 40, REPLICATE_ALL = 3, VERSION_NUMBER = 0x00070204 };
_Static_assert(sizeof SK_REDIS_VERSION == sizeof "7.2.4", "VERSION_NUMBER is the same version");

int sk_script_raise(lua_State *lua, const char *text)
{
    sk_lua.pushfstring(lua, "ERR %s", text);
    size_t size;
    const char *coded = sk_lua.tolstring(lua, -1, &size);
    sk_script_push_error(lua, coded, size);
    return sk_lua.error(lua);
}

// ---- Commands ----

// A number as text that says all of it.
static void make_text(lua_State *lua, int at)
{
    char text[NUMBER_SIZE_MAX];
    int size = snprintf(text, sizeof text, "%.17g", sk_lua.tonumber(lua, at));
    sk_lua.pushlstring(lua, text, (size_t)size);
    sk_lua.replace(lua, at);
}

static const sk_slice *take_arguments(lua_State *lua, sk_script_engine *engine, int count)
{
    if ((size_t)count > engine->argv_capacity) { // no more than Lua's stack holds
        engine->argv = sk_realloc(engine->argv, (size_t)count * sizeof *engine->argv);
        engine->argv_capacity = (size_t)count;
    }
    for (int i = 0; i < count; i++) {
        int type = sk_lua.type(lua, i + 1);
        if (type == SK_LUA_NUMBER) make_text(lua, i + 1);
        else if (type != SK_LUA_STRING) return NULL;
        sk_slice *argument = &engine->argv[i];
        argument->data = (const uint8_t *)sk_lua.tolstring(lua, i + 1, &argument->size);
    }
    return engine->argv;
}

static int run_command(lua_State *lua, bool raises)
{
    sk_script_engine *engine = sk_script_engine_of(lua);
    int count = sk_lua.gettop(lua);
    const sk_slice *argv = count ? take_arguments(lua, engine, count) : NULL;
    if (!argv) {
        const char *why = count ? "ERR Lua redis lib command arguments must be strings or integers"
                                : "ERR Please specify at least one argument for this redis lib call";
        sk_script_push_error(lua, why, strlen(why));
        return raises ? sk_lua.error(lua) : 1;
    }
    const sk_script_world *world = &engine->run->world;
    sk_buffer_clear(&engine->scratch);
    world->call(world->context, engine->resp, (size_t)count, argv, &engine->scratch);
    sk_script_check_cancelled(lua, engine);
    bool failed = engine->scratch.size && engine->scratch.data[0] == '-';
    sk_lua.settop(lua, 0);
    sk_script_push_reply(lua, engine, sk_buffer_slice(&engine->scratch));
    return failed && raises ? sk_lua.error(lua) : 1;
}

static int run_call(lua_State *lua)
{
    return run_command(lua, true);
}

static int run_pcall(lua_State *lua)
{
    return run_command(lua, false);
}

static int run_acl_check(lua_State *lua)
{
    sk_script_engine *engine = sk_script_engine_of(lua);
    const sk_script_world *world = &engine->run->world;
    int count = sk_lua.gettop(lua), verdict = -1;
    const sk_slice *argv = count ? take_arguments(lua, engine, count) : NULL;
    for (int i = 0; argv && i < count; i++) sk_script_charge(lua, engine, argv[i].size);
    if (argv) verdict = world->check ? world->check(world->context, (size_t)count, argv) : 1;
    if (verdict < 0) return sk_script_raise(lua, "Invalid command passed to redis.acl_check_cmd()");
    sk_lua.pushboolean(lua, verdict);
    return 1;
}

static int run_setresp(lua_State *lua)
{
    if (sk_lua.gettop(lua) != 1) return sk_script_raise(lua, "redis.setresp() requires one argument.");
    double version = sk_lua.tonumber(lua, 1);
    if (version != 2 && version != 3) return sk_script_raise(lua, "RESP version must be 2 or 3.");
    sk_script_engine_of(lua)->resp = (uint8_t)version;
    return 0;
}

// ---- Replies ----

static bool is_one_text(lua_State *lua)
{
    if (sk_lua.gettop(lua) == 1 && sk_lua.type(lua, 1) == SK_LUA_STRING) return true;
    static const char why[] = "ERR wrong number or type of arguments";
    sk_script_push_error(lua, why, sizeof why - 1);
    return false;
}

static int run_error_reply(lua_State *lua)
{
    if (!is_one_text(lua)) return 1;
    size_t size;
    const char *text = sk_lua.tolstring(lua, 1, &size);
    bool marked = size && *text == '-';
    sk_script_push_error(lua, text + marked, size - marked);
    return 1;
}

static int run_status_reply(lua_State *lua)
{
    if (!is_one_text(lua)) return 1;
    sk_lua.createtable(lua, 0, 1);
    sk_lua.pushvalue(lua, 1);
    sk_lua.setfield(lua, -2, "ok");
    return 1;
}

// ---- The rest ----

static int run_sha1hex(lua_State *lua)
{
    if (sk_lua.gettop(lua) != 1) return sk_script_raise(lua, "wrong number of arguments");
    sk_slice text;
    text.data = (const uint8_t *)sk_lua.tolstring(lua, 1, &text.size);
    if (!text.data) text.size = 0;
    sk_script_charge(lua, sk_script_engine_of(lua), text.size / 4);
    char name[SK_SHA1_HEX_SIZE + 1];
    sk_sha1_hex(text, name);
    sk_lua.pushstring(lua, name);
    return 1;
}

static int run_log(lua_State *lua)
{
    sk_script_engine *engine = sk_script_engine_of(lua);
    int count = sk_lua.gettop(lua);
    if (count < 2) return sk_script_raise(lua, "redis.log() requires two arguments or more.");
    if (!sk_lua.isnumber(lua, 1)) return sk_script_raise(lua, "First argument must be a number (log level).");
    double level = sk_lua.tonumber(lua, 1);
    if (!(level >= 0 && level < 4)) return sk_script_raise(lua, "Invalid debug level.");
    sk_buffer_clear(&engine->scratch);
    for (int i = 2; i <= count; i++) {
        size_t size;
        const char *text = sk_lua.tolstring(lua, i, &size);
        if (i > 2) sk_buffer_append_byte(&engine->scratch, ' ');
        if (text) sk_buffer_append(&engine->scratch, text, size);
        sk_script_check_scratch(lua, engine);
    }
    const sk_script_world *world = &engine->run->world;
    world->log(world->context, (int)level, sk_buffer_slice(&engine->scratch));
    return 0;
}

// What a script writes is one step for all: there is no part of it that could stay here.
static int run_set_repl(lua_State *lua)
{
    if (sk_lua.gettop(lua) != 1) return sk_script_raise(lua, "redis.set_repl() requires two arguments.");
    if (sk_lua.tonumber(lua, 1) != REPLICATE_ALL)
        return sk_script_raise(lua,
                               "redis.set_repl: all nodes have all that a script writes; only REPL_ALL is possible");
    return 0;
}

static int run_yes(lua_State *lua)
{
    sk_lua.pushboolean(lua, true);
    return 1;
}

static int run_no(lua_State *lua)
{
    sk_lua.pushboolean(lua, false);
    return 1;
}

static int run_nothing(lua_State *lua)
{
    return 0;
}

void sk_script_open_redis(lua_State *lua)
{
    static const sk_lua_entry entries[] = {
        {"call", run_call},
        {"pcall", run_pcall},
        {"acl_check_cmd", run_acl_check},
        {"error_reply", run_error_reply},
        {"status_reply", run_status_reply},
        {"sha1hex", run_sha1hex},
        {"log", run_log},
        {"setresp", run_setresp},
        {"set_repl", run_set_repl},
        {"replicate_commands", run_yes},
        {"breakpoint", run_no},
        {"debug", run_nothing},
    };
    static const struct {
        const char *name;
        int value;
    } numbers[] = {
        {"LOG_DEBUG", 0},
        {"LOG_VERBOSE", 1},
        {"LOG_NOTICE", 2},
        {"LOG_WARNING", 3},
        {"REPL_NONE", 0},
        {"REPL_AOF", 1},
        {"REPL_SLAVE", 2},
        {"REPL_REPLICA", 2},
        {"REPL_ALL", REPLICATE_ALL},
        {"REDIS_VERSION_NUM", VERSION_NUMBER},
    };
    sk_lua.createtable(lua, 0, 24);
    sk_script_register(lua, entries, sizeof entries / sizeof *entries);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        sk_lua.pushnumber(lua, numbers[i].value);
        sk_lua.setfield(lua, -2, numbers[i].name);
    }
    sk_lua.pushstring(lua, SK_REDIS_VERSION);
    sk_lua.setfield(lua, -2, "REDIS_VERSION");
}
