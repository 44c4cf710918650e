// What scripts find. All of it is shared between them, so none of it can be changed.
//
// Redis's Lua has tables that are read-only; LuaJIT has none. So scripts are given empty tables that show the real
// ones: reading goes through __index, writing ends in __newindex, and what writes without asking (rawset, table.insert,
// ...) is ours and asks.
//
//     a script's globals: {}  --__index-->  {KEYS, ARGV, redis = {} --> {call, ...}, ...}  --__index-->  an error
#include "eval/lua/engine.h"

static const char real_globals[] = "globals";
static const char loading_globals[] = "loading globals";
static const char read_only[] = "Attempt to modify a readonly table";

// ---- Read-only tables: their metatable has the real table at [1] and a mark at [2] that no script can make ----

static int refuse_change(lua_State *lua)
{
    return sk_lua.L_error(lua, "%s", read_only);
}

void sk_script_freeze(lua_State *lua)
{
    sk_lua.createtable(lua, 0, 0);
    sk_lua.createtable(lua, 2, 3);
    sk_lua.pushvalue(lua, -3);
    sk_lua.rawseti(lua, -2, 1);
    sk_lua.pushlightuserdata(lua, (void *)(uintptr_t)read_only);
    sk_lua.rawseti(lua, -2, 2);
    sk_lua.pushvalue(lua, -3);
    sk_lua.setfield(lua, -2, "__index");
    sk_lua.pushcclosure(lua, refuse_change, 0);
    sk_lua.setfield(lua, -2, "__newindex");
    sk_lua.pushboolean(lua, false);
    sk_lua.setfield(lua, -2, "__metatable");
    sk_lua.setmetatable(lua, -2);
    sk_lua.remove(lua, -2);
}

// Pushes the real table behind a read-only one.
static bool push_real(lua_State *lua, int at)
{
    if (sk_lua.type(lua, at) != SK_LUA_TABLE || !sk_lua.getmetatable(lua, at)) return false;
    sk_lua.rawgeti(lua, -1, 2);
    bool is_frozen = sk_lua.touserdata(lua, -1) == (const void *)read_only;
    sk_lua.settop(lua, -2);
    if (is_frozen) sk_lua.rawgeti(lua, -1, 1);
    sk_lua.remove(lua, is_frozen ? -2 : -1);
    return is_frozen;
}

bool sk_script_is_frozen(lua_State *lua, int at)
{
    if (!push_real(lua, at)) return false;
    sk_lua.settop(lua, -2);
    return true;
}

void sk_script_refuse_frozen(lua_State *lua, int at)
{
    if (!sk_script_is_frozen(lua, at)) return;
    sk_lua.pushstring(lua, read_only);
    sk_lua.error(lua);
}

static int refuse_missing(lua_State *lua)
{
    const char *name = sk_lua.tolstring(lua, 2, NULL);
    return sk_lua.L_error(lua, "Script attempted to access nonexistent global variable '%s'", name ? name : "?");
}

// ---- Functions that write or look past metatables ----

static int run_rawset(lua_State *lua)
{
    sk_lua.L_checktype(lua, 1, SK_LUA_TABLE);
    sk_lua.L_checkany(lua, 2);
    sk_lua.L_checkany(lua, 3);
    sk_script_refuse_frozen(lua, 1);
    sk_lua.settop(lua, 3);
    sk_lua.rawset(lua, 1);
    return 1;
}

static int run_rawget(lua_State *lua)
{
    sk_lua.L_checktype(lua, 1, SK_LUA_TABLE);
    sk_lua.L_checkany(lua, 2);
    sk_lua.settop(lua, 2);
    if (push_real(lua, 1)) sk_lua.replace(lua, 1);
    sk_lua.rawget(lua, 1);
    return 1;
}

static int run_setmetatable(lua_State *lua)
{
    int type = sk_lua.type(lua, 2);
    sk_lua.L_checktype(lua, 1, SK_LUA_TABLE);
    if (type != SK_LUA_NIL && type != SK_LUA_TABLE) return sk_lua.L_argerror(lua, 2, "nil or table expected");
    sk_script_refuse_frozen(lua, 1);
    if (sk_lua.getmetatable(lua, 1)) {
        sk_lua.pushstring(lua, "__metatable");
        sk_lua.rawget(lua, -2);
        if (sk_lua.type(lua, -1) != SK_LUA_NIL) return sk_lua.L_error(lua, "cannot change a protected metatable");
    }
    sk_lua.settop(lua, 2);
    sk_lua.setmetatable(lua, 1);
    return 1;
}

// A read-only table is walked through in a copy. Upvalue: next, which Lua runs fast.
static int run_pairs(lua_State *lua)
{
    sk_lua.L_checktype(lua, 1, SK_LUA_TABLE);
    sk_lua.settop(lua, 1);
    if (push_real(lua, 1)) {
        sk_lua.createtable(lua, 0, 0);
        for (sk_lua.pushnil(lua); sk_lua.next(lua, 2);) {
            sk_lua.pushvalue(lua, -2);
            sk_lua.insert(lua, -2);
            sk_lua.rawset(lua, 3);
        }
        sk_lua.replace(lua, 1);
    }
    sk_lua.settop(lua, 1);
    sk_lua.pushvalue(lua, SK_LUA_UPVALUES - 1);
    sk_lua.insert(lua, 1);
    sk_lua.pushnil(lua);
    return 3;
}

// ---- Errors ----

// What was caught is at the top; a table that Redis's functions raise is its text, as scripts of older versions expect.
static int give_caught(lua_State *lua, sk_script_engine *engine, int depth)
{
    engine->depth = depth;
    sk_script_charge(lua, engine, 1); // who is stopped goes on to be
    if (sk_lua.type(lua, -1) == SK_LUA_TABLE) {
        sk_lua.pushstring(lua, "err");
        sk_lua.rawget(lua, -2);
        if (sk_lua.type(lua, -1) != SK_LUA_STRING) sk_lua.settop(lua, -2);
    }
    sk_lua.pushboolean(lua, false);
    sk_lua.insert(lua, -2);
    return 2;
}

static int run_pcall(lua_State *lua)
{
    sk_script_engine *engine = sk_script_engine_of(lua);
    sk_lua.L_checkany(lua, 1);
    int depth = sk_script_enter(lua, engine);
    if (sk_lua.pcall(lua, sk_lua.gettop(lua) - 1, SK_LUA_MANY, 0) != SK_LUA_OK) return give_caught(lua, engine, depth);
    engine->depth = depth;
    sk_lua.L_checkstack(lua, 1, "too many results");
    sk_lua.pushboolean(lua, true);
    sk_lua.insert(lua, 1);
    return sk_lua.gettop(lua);
}

// The handler runs when all is caught: LuaJIT looks at no limit while one runs in the place of an error that came from
// a limit.
static int run_xpcall(lua_State *lua)
{
    sk_script_engine *engine = sk_script_engine_of(lua);
    sk_lua.L_checkany(lua, 2);
    sk_lua.settop(lua, 2);
    sk_lua.insert(lua, 1);
    int depth = sk_script_enter(lua, engine);
    bool good = sk_lua.pcall(lua, 0, SK_LUA_MANY, 0) == SK_LUA_OK;
    sk_script_charge(lua, engine, 1); // who is stopped goes on to be
    if (!good) {
        engine->depth = depth + 1;
        sk_lua.pushvalue(lua, 1);
        sk_lua.insert(lua, 2);
        sk_lua.pcall(lua, 1, 1, 0);
        sk_script_charge(lua, engine, 1);
    }
    engine->depth = depth;
    sk_lua.pushboolean(lua, good);
    sk_lua.replace(lua, 1);
    return sk_lua.gettop(lua);
}

// ---- Texts that become functions ----

static int load_text(lua_State *lua, int at, const char *name)
{
    size_t size;
    const char *text = sk_lua.tolstring(lua, at, &size);
    sk_script_charge(lua, sk_script_engine_of(lua), size);
    if (sk_script_push_compiled(lua, sk_slice_make(text, size), name ? name : text)) return 1;
    sk_lua.pushnil(lua);
    sk_lua.insert(lua, -2);
    return 2;
}

static int run_loadstring(lua_State *lua)
{
    (void)sk_lua.L_checklstring(lua, 1, NULL);
    return load_text(lua, 1, sk_lua.L_optlstring(lua, 2, NULL, NULL));
}

// Takes pieces from a function until there are no more.
static int run_load(lua_State *lua)
{
    sk_script_engine *engine = sk_script_engine_of(lua);
    const char *name = sk_lua.L_optlstring(lua, 2, "=(load)", NULL);
    sk_lua.L_checktype(lua, 1, SK_LUA_FUNCTION);
    sk_lua.settop(lua, 2);
    int depth = sk_script_enter(lua, engine);
    sk_lua.pushlstring(lua, "", 0);
    for (;;) {
        sk_lua.pushvalue(lua, 1);
        sk_lua.call(lua, 0, 1);
        int type = sk_lua.type(lua, -1);
        if (type == SK_LUA_NIL || (type == SK_LUA_STRING && !sk_lua.objlen(lua, -1))) break;
        if (type != SK_LUA_STRING) return sk_lua.L_error(lua, "reader function must return a string");
        sk_script_charge(lua, engine, sk_lua.objlen(lua, -2) / SK_SCRIPT_BYTES_PER_STEP);
        sk_lua.concat(lua, 2);
    }
    engine->depth = depth;
    return load_text(lua, 3, name);
}

static int run_collectgarbage(lua_State *lua)
{
    const char *what = sk_lua.L_optlstring(lua, 1, "collect", NULL);
    sk_lua.pushnumber(lua, strcmp(what, "count") == 0 ? (double)sk_script_engine_of(lua)->held / 1024 : 0);
    return 1;
}

static int run_gcinfo(lua_State *lua)
{
    sk_lua.pushnumber(lua, (double)(sk_script_engine_of(lua)->held / 1024));
    return 1;
}

// ---- Chance, from the run's seed ----

static int run_random(lua_State *lua)
{
    sk_prng *random = &sk_script_engine_of(lua)->random;
    double part = (double)(sk_prng_next(random) >> 11) * 0x1p-53;
    int given = sk_lua.gettop(lua);
    if (given == 0) {
        sk_lua.pushnumber(lua, part);
        return 1;
    }
    if (given > 2) return sk_lua.L_error(lua, "wrong number of arguments");
    int64_t low = given == 2 ? (int64_t)sk_lua.L_checkinteger(lua, 1) : 1;
    int64_t high = (int64_t)sk_lua.L_checkinteger(lua, given);
    if (low > high) return sk_lua.L_argerror(lua, given, "interval is empty");
    double width = (double)high - (double)low + 1;
    sk_lua.pushnumber(lua, (double)low + (double)(uint64_t)(part * width));
    return 1;
}

static int run_randomseed(lua_State *lua)
{
    sk_prng_init(&sk_script_engine_of(lua)->random, (uint64_t)sk_lua.L_checkinteger(lua, 1));
    return 0;
}

// ---- Functions of any number of numbers ----

// Upvalue: the original. The arguments are checked here, where an error still has the function's name.
static int run_counted(lua_State *lua)
{
    int given = sk_lua.gettop(lua);
    sk_script_charge_arguments(lua);
    for (int at = 1; at == 1 || at <= given; at++) {
        sk_lua.pushnumber(lua, sk_lua.L_checknumber(lua, at));
        sk_lua.replace(lua, at);
    }
    sk_lua.pushvalue(lua, SK_LUA_UPVALUES - 1);
    sk_lua.insert(lua, 1);
    sk_lua.call(lua, given, 1);
    return 1;
}

// Wraps a function of the table at the top, so that long strings among its arguments count.
static void count_numbers(lua_State *lua, const char *name)
{
    sk_lua.getfield(lua, -1, name);
    sk_lua.pushcclosure(lua, run_counted, 1);
    sk_lua.setfield(lua, -2, name);
}

// ---- All of it ----

void sk_script_register(lua_State *lua, const sk_lua_entry *entries, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        sk_lua.pushcclosure(lua, entries[i].function, 0);
        sk_lua.setfield(lua, -2, entries[i].name);
    }
}

void sk_script_set_global(lua_State *lua, const char *name)
{
    sk_lua.getfield(lua, SK_LUA_REGISTRY, real_globals);
    sk_lua.insert(lua, -2);
    sk_lua.setfield(lua, -2, name);
    sk_lua.settop(lua, -2);
}

static void open_library(lua_State *lua, sk_lua_function *open, const char *name)
{
    sk_lua.pushcclosure(lua, open, 0);
    sk_lua.pushstring(lua, name);
    sk_lua.call(lua, 1, 0);
}

static void take_globals(lua_State *lua)
{
    static const char *const names[] = {"assert", "error",    "getmetatable", "ipairs", "next",   "rawequal",
                                        "select", "tonumber", "tostring",     "type",   "unpack", "_VERSION"};
    static const sk_lua_entry entries[] = {
        {"rawset", run_rawset},
        {"rawget", run_rawget},
        {"setmetatable", run_setmetatable},
        {"pcall", run_pcall},
        {"xpcall", run_xpcall},
        {"loadstring", run_loadstring},
        {"load", run_load},
        {"collectgarbage", run_collectgarbage},
        {"gcinfo", run_gcinfo},
    };
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        sk_lua.getfield(lua, SK_LUA_GLOBALS, names[i]);
        sk_lua.setfield(lua, -2, names[i]);
    }
    sk_script_register(lua, entries, sizeof entries / sizeof *entries);
    sk_lua.getfield(lua, SK_LUA_GLOBALS, "next");
    sk_lua.pushcclosure(lua, run_pairs, 1);
    sk_lua.setfield(lua, -2, "pairs");
}

static void open_math(lua_State *lua)
{
    static const sk_lua_entry entries[] = {{"random", run_random}, {"randomseed", run_randomseed}};
    sk_lua.getfield(lua, SK_LUA_GLOBALS, "math");
    sk_script_register(lua, entries, 2);
    sk_lua.getfield(lua, -1, "fmod");
    sk_lua.setfield(lua, -2, "mod");
    count_numbers(lua, "min");
    count_numbers(lua, "max");
}

static void open_bit(lua_State *lua)
{
    sk_lua.getfield(lua, SK_LUA_GLOBALS, "bit");
    count_numbers(lua, "band");
    count_numbers(lua, "bor");
    count_numbers(lua, "bxor");
}

// The table at the top becomes a global of the table below it.
static void add_library(lua_State *lua, const char *name)
{
    sk_script_freeze(lua);
    sk_lua.setfield(lua, -2, name);
}

// Valkey's name for the same table.
static void add_redis(lua_State *lua)
{
    add_library(lua, "redis");
    sk_lua.getfield(lua, -1, "redis");
    sk_lua.setfield(lua, -2, "server");
}

// Seconds, estimated from the steps of this run, so that no clock of this process decides anything.
static int run_clock(lua_State *lua)
{
    enum { STEPS_A_SECOND = 100 * 1000 * 1000 };
    sk_lua.pushnumber(lua, (double)sk_script_engine_of(lua)->steps / STEPS_A_SECOND);
    return 1;
}

static void refuse_missing_fields(lua_State *lua)
{
    sk_lua.createtable(lua, 0, 1);
    sk_lua.pushcclosure(lua, refuse_missing, 0);
    sk_lua.setfield(lua, -2, "__index");
    sk_lua.setmetatable(lua, -2);
}

// What a library sees while it loads: a part of `redis` from the real globals, which are at the top.
static void open_loading_globals(lua_State *lua)
{
    static const char *const names[] = {"log",         "LOG_DEBUG",     "LOG_VERBOSE",      "LOG_NOTICE",
                                        "LOG_WARNING", "REDIS_VERSION", "REDIS_VERSION_NUM"};
    sk_lua.getfield(lua, -1, "redis");
    sk_lua.createtable(lua, 0, 1);
    sk_lua.createtable(lua, 0, 8);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        sk_lua.getfield(lua, -3, names[i]);
        sk_lua.setfield(lua, -2, names[i]);
    }
    sk_script_register(lua, &(sk_lua_entry){"register_function", sk_script_register_function}, 1);
    refuse_missing_fields(lua);
    add_redis(lua);
    refuse_missing_fields(lua);
    sk_lua.setfield(lua, SK_LUA_REGISTRY, loading_globals);
    sk_lua.settop(lua, -2);
}

void sk_script_set_loading(lua_State *lua, sk_script_engine *engine, bool loading)
{
    engine->loading = loading;
    sk_lua.getmetatable(lua, SK_LUA_GLOBALS);
    sk_lua.getfield(lua, SK_LUA_REGISTRY, loading ? loading_globals : real_globals);
    sk_lua.setfield(lua, -2, "__index");
    sk_lua.settop(lua, -2);
}

void sk_script_open_globals(lua_State *lua, sk_script_engine *engine)
{
    open_library(lua, sk_lua.open_base, "");
    open_library(lua, sk_lua.open_string, "string");
    open_library(lua, sk_lua.open_table, "table");
    open_library(lua, sk_lua.open_math, "math");
    open_library(lua, sk_lua.open_bit, "bit");
    sk_lua.createtable(lua, 0, 40);
    sk_lua.pushvalue(lua, -1);
    sk_lua.setfield(lua, SK_LUA_REGISTRY, real_globals);
    take_globals(lua);
    sk_script_open_text(lua, engine);
    add_library(lua, "string");
    sk_script_open_tables(lua, engine);
    add_library(lua, "table");
    open_math(lua);
    add_library(lua, "math");
    open_bit(lua);
    add_library(lua, "bit");
    sk_script_open_json(lua);
    add_library(lua, "cjson");
    sk_script_open_msgpack(lua);
    add_library(lua, "cmsgpack");
    sk_script_open_layout(lua);
    add_library(lua, "struct");
    sk_lua.createtable(lua, 0, 1);
    sk_script_register(lua, &(sk_lua_entry){"clock", run_clock}, 1);
    add_library(lua, "os");
    sk_script_open_redis(lua);
    add_redis(lua);
    refuse_missing_fields(lua);
    open_loading_globals(lua);
    sk_lua.pushvalue(lua, -1);
    sk_script_freeze(lua);
    sk_lua.pushvalue(lua, -1);
    sk_lua.setfield(lua, -3, "_G");
    sk_lua.replace(lua, SK_LUA_GLOBALS);
}
