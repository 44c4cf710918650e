// Libraries of functions (FUNCTION LOAD). A library's text runs with nothing but a small `redis` in sight, so it
// registers the same functions wherever and whenever it is loaded again.
#include "eval/lua/engine.h"

// In the registry while a library loads: its functions by their names in lower case.
static const char registered[] = "registered";

enum { NAME = 1, CALLBACK, DESCRIPTION, FLAGS, GIVEN }; // places on the stack

static sk_slice text_at(lua_State *lua, int at)
{
    sk_slice text = {0};
    if (sk_lua.type(lua, at) == SK_LUA_STRING) text.data = (const uint8_t *)sk_lua.tolstring(lua, at, &text.size);
    return text;
}

static void check_positional(lua_State *lua)
{
    if (sk_lua.type(lua, NAME) != SK_LUA_STRING)
        sk_script_raise(lua, "first argument to redis.register_function must be a string");
    if (sk_lua.type(lua, CALLBACK) != SK_LUA_FUNCTION)
        sk_script_raise(lua, "second argument to redis.register_function must be a function");
}

// Moves the fields of the one argument to their places.
static void unpack_named(lua_State *lua)
{
    static const struct {
        const char *name;
        int type;
        const char *error;
    } fields[GIVEN] = {
        [NAME] = {"function_name", SK_LUA_STRING,
                  "function_name argument given to redis.register_function must be a string"},
        [CALLBACK] = {"callback", SK_LUA_FUNCTION,
                      "callback argument given to redis.register_function must be a function"},
        [DESCRIPTION] = {"description", SK_LUA_STRING,
                         "description argument given to redis.register_function must be a string"},
        [FLAGS] = {"flags", SK_LUA_TABLE,
                   "flags argument to redis.register_function must be a table representing function flags"},
    };
    if (sk_lua.type(lua, 1) != SK_LUA_TABLE)
        sk_script_raise(lua, "calling redis.register_function with a single argument is only applicable to Lua table");
    sk_lua.settop(lua, GIVEN);
    sk_lua.pushvalue(lua, 1);
    sk_lua.remove(lua, 1);
    for (sk_lua.pushnil(lua); sk_lua.next(lua, GIVEN);) {
        int at = NAME;
        while (at < GIVEN && !sk_slice_equal_nocase(text_at(lua, -2), fields[at].name)) at++;
        if (at == GIVEN) sk_script_raise(lua, "unknown argument given to redis.register_function");
        else if (sk_lua.type(lua, -1) != fields[at].type) sk_script_raise(lua, fields[at].error);
        sk_lua.replace(lua, at);
    }
    if (sk_lua.type(lua, NAME) == SK_LUA_NIL)
        sk_script_raise(lua, "redis.register_function must get a function name argument");
    if (sk_lua.type(lua, CALLBACK) == SK_LUA_NIL)
        sk_script_raise(lua, "redis.register_function must get a callback argument");
}

static uint32_t read_flags(lua_State *lua, sk_script_engine *engine)
{
    uint32_t flags = SK_SCRIPT_DECLARED;
    size_t count = sk_lua.type(lua, FLAGS) == SK_LUA_TABLE ? sk_lua.objlen(lua, FLAGS) : 0;
    sk_script_charge(lua, engine, 10 * (uint64_t)count);
    for (size_t i = 1; i <= count; i++) {
        sk_lua.rawgeti(lua, FLAGS, (int)i);
        uint32_t flag = sk_script_flag_named(text_at(lua, -1));
        if (!flag) sk_script_raise(lua, "unknown flag given");
        flags |= flag;
        sk_lua.settop(lua, -2);
    }
    return flags;
}

int sk_script_register_function(lua_State *lua)
{
    sk_script_engine *engine = sk_script_engine_of(lua);
    if (!engine->loading) sk_script_raise(lua, "redis.register_function can only be called on FUNCTION LOAD command");
    if (sk_lua.gettop(lua) == 1) unpack_named(lua);
    else if (sk_lua.gettop(lua) == 2) check_positional(lua);
    else sk_script_raise(lua, "wrong number of arguments to redis.register_function");
    sk_lua.settop(lua, FLAGS);
    sk_script_function function = {
        .name = text_at(lua, NAME), .description = text_at(lua, DESCRIPTION), .flags = read_flags(lua, engine)};
    char key[SK_SCRIPT_NAME_MAX + 1];
    if (!sk_script_name_key(function.name, key)) sk_script_raise(lua, SK_SCRIPT_BAD_NAME);
    sk_script_charge(lua, engine, function.description.size);
    sk_lua.getfield(lua, SK_LUA_REGISTRY, registered);
    sk_lua.getfield(lua, -1, key);
    if (sk_lua.type(lua, -1) != SK_LUA_NIL) sk_script_raise(lua, "Function already exists in the library");
    sk_lua.pushvalue(lua, CALLBACK);
    sk_lua.setfield(lua, -3, key);
    const sk_script_world *world = &engine->run->world;
    if (world->declare) world->declare(world->context, &function);
    return 0;
}

static bool fail(lua_State *lua, sk_script_engine *engine, const char *what)
{
    if (sk_lua.type(lua, -1) == SK_LUA_TABLE) {
        sk_lua.pushstring(lua, "err");
        sk_lua.rawget(lua, -2);
    }
    const char *why = sk_lua.tolstring(lua, -1, NULL);
    sk_reply_errorf(&(sk_reply){.out = &engine->answer, .resp = 2}, "ERR Error %s: %s", what, why ? why : "unknown");
    return false;
}

bool sk_script_push_library(lua_State *lua, sk_script_engine *engine, sk_slice text)
{
    sk_slice body = sk_script_body(text);
    sk_script_charge(lua, engine, body.size);
    sk_lua.createtable(lua, 0, 0);
    sk_lua.pushvalue(lua, -1);
    sk_lua.setfield(lua, SK_LUA_REGISTRY, registered);
    if (!sk_script_push_compiled(lua, body, "@user_function")) return fail(lua, engine, "compiling function");
    sk_script_set_loading(lua, engine, true);
    int status = sk_lua.pcall(lua, 0, 0, 0);
    sk_script_charge(lua, engine, 1); // raises if it was stopped
    sk_script_set_loading(lua, engine, false);
    return status == SK_LUA_OK || fail(lua, engine, "registering functions");
}
