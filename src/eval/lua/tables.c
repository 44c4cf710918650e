// The table `table`: LuaJIT's functions that walk through a table in one step are counted, and none changes what is
// read-only.
#include "eval/lua/engine.h"

static int32_t table_argument(lua_State *lua)
{
    sk_lua.L_checktype(lua, 1, SK_LUA_TABLE);
    sk_script_refuse_frozen(lua, 1);
    return (int32_t)sk_lua.objlen(lua, 1);
}

static void move(lua_State *lua, int32_t from, int32_t to)
{
    sk_lua.rawgeti(lua, 1, from);
    sk_lua.rawseti(lua, 1, to);
}

static int run_insert(lua_State *lua)
{
    int32_t at = table_argument(lua) + 1;
    int given = sk_lua.gettop(lua);
    if (given != 2 && given != 3) return sk_lua.L_error(lua, "wrong number of arguments to 'insert'");
    if (given == 3) {
        int32_t wanted = (int32_t)sk_lua.L_checkinteger(lua, 2);
        if (wanted > at) at = wanted; // the table grows
        else if (at > wanted) sk_script_charge(lua, sk_script_engine_of(lua), (uint64_t)((int64_t)at - wanted));
        for (; at > wanted; at--) move(lua, at - 1, at);
    }
    sk_lua.settop(lua, given);
    sk_lua.rawseti(lua, 1, at);
    return 0;
}

static int run_remove(lua_State *lua)
{
    int32_t size = table_argument(lua);
    int32_t at = (int32_t)sk_lua.L_optinteger(lua, 2, size);
    if (at < 1 || at > size) return 0;
    sk_script_charge(lua, sk_script_engine_of(lua), (uint64_t)(size - at));
    sk_lua.rawgeti(lua, 1, at);
    for (; at < size; at++) move(lua, at + 1, at);
    sk_lua.pushnil(lua);
    sk_lua.rawseti(lua, 1, size);
    return 1;
}

static size_t string_size(lua_State *lua, int at)
{
    return sk_lua.type(lua, at) == SK_LUA_STRING ? sk_lua.objlen(lua, at) : 0;
}

// The default order of a sort, counted: strings may be long, and quicksort can be made quadratic.
static int is_less(lua_State *lua)
{
    size_t a = string_size(lua, 1), b = string_size(lua, 2);
    sk_script_charge(lua, sk_script_engine_of(lua), 1 + (a < b ? a : b) / SK_SCRIPT_BYTES_PER_STEP);
    sk_lua.pushboolean(lua, sk_lua.lessthan(lua, 1, 2));
    return 1;
}

// An order that is a library function (the upvalue) runs no instruction that could be counted.
static int is_less_by_library(lua_State *lua)
{
    sk_script_charge_arguments(lua);
    sk_lua.pushvalue(lua, SK_LUA_UPVALUES - 1);
    sk_lua.insert(lua, 1);
    sk_lua.call(lua, 2, 1);
    return 1;
}

static int run_sort(lua_State *lua)
{
    sk_script_engine *engine = sk_script_engine_of(lua);
    sk_lua.L_checktype(lua, 1, SK_LUA_TABLE);
    uint64_t size = sk_lua.objlen(lua, 1); // of a read-only one 0
    uint64_t rounds = 1;
    while (size >> rounds) rounds++;
    sk_script_charge(lua, engine, size * rounds);
    sk_lua.settop(lua, 2);
    if (sk_lua.type(lua, 2) == SK_LUA_NIL) {
        sk_lua.pushcclosure(lua, is_less, 0);
        sk_lua.replace(lua, 2);
    } else if (sk_lua.iscfunction(lua, 2)) {
        sk_lua.pushcclosure(lua, is_less_by_library, 1);
    }
    int depth = sk_script_enter(lua, engine);
    int given = engine->sort(lua);
    engine->depth = depth;
    return given;
}

static int run_concat(lua_State *lua)
{
    sk_script_engine *engine = sk_script_engine_of(lua);
    sk_lua.L_checktype(lua, 1, SK_LUA_TABLE);
    sk_script_charge(lua, engine, sk_lua.objlen(lua, 1));
    return engine->join(lua);
}

// The greatest number that is a key.
static int run_maxn(lua_State *lua)
{
    double greatest = 0;
    sk_lua.L_checktype(lua, 1, SK_LUA_TABLE);
    sk_lua.settop(lua, 1);
    for (sk_lua.pushnil(lua); sk_lua.next(lua, 1); sk_lua.settop(lua, 2)) {
        sk_script_charge(lua, sk_script_engine_of(lua), 1);
        if (sk_lua.type(lua, 2) == SK_LUA_NUMBER && sk_lua.tonumber(lua, 2) > greatest)
            greatest = sk_lua.tonumber(lua, 2);
    }
    sk_lua.pushnumber(lua, greatest);
    return 1;
}

void sk_script_open_tables(lua_State *lua, sk_script_engine *engine)
{
    static const sk_lua_entry entries[] = {
        {"insert", run_insert}, {"remove", run_remove}, {"sort", run_sort}, {"concat", run_concat}, {"maxn", run_maxn},
    };
    static const char *const names[] = {"foreach", "foreachi", "getn"}; // in Lua themselves: counted as such
    sk_lua.getfield(lua, SK_LUA_GLOBALS, "table");
    engine->sort = sk_script_behind(lua, "sort");
    engine->join = sk_script_behind(lua, "concat");
    sk_lua.createtable(lua, 0, 8);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        sk_lua.getfield(lua, -2, names[i]);
        sk_lua.setfield(lua, -2, names[i]);
    }
    sk_lua.remove(lua, -2);
    sk_script_register(lua, entries, sizeof entries / sizeof *entries);
}
