// Lua 5.1's C interface, as LuaJIT offers it, by address: the library is loaded at the first script, so that a node
// without scripts neither needs nor maps it. Names are the manual's without their prefix (lua_pushnil is
// sk_lua.pushnil), luaL_error is sk_lua.L_error.
//
// Conflict rules (redis/conflict/rule.c) are in Lua 5.4, whose functions have the same names. Nothing here is linked by
// name, 5.4 is linked statically and hides its own: the two never meet.
#ifndef SK_SCRIPT_LUA51_H
#define SK_SCRIPT_LUA51_H

#include <stdbool.h>
#include <stddef.h>

#include "base/bytes.h"

typedef struct lua_State lua_State;
typedef int sk_lua_function(lua_State *lua);
typedef const char *sk_lua_reader(lua_State *lua, void *context, size_t *size);
typedef void *sk_lua_allocate(void *context, void *old, size_t old_size, size_t size);

enum { // lua.h and luajit.h
    SK_LUA_GLOBALS = -10002,
    SK_LUA_REGISTRY = -10000,
    SK_LUA_UPVALUES = SK_LUA_GLOBALS, // the first is one below
    SK_LUA_MANY = -1,
    SK_LUA_COLLECT = 2,
    SK_LUA_COUNT = 3,
    SK_LUA_HOOK_COUNT = 1 << 3,
    SK_LUA_ENGINE = 0,
};
enum {
    SK_LUA_NONE = -1,
    SK_LUA_NIL,
    SK_LUA_BOOLEAN,
    SK_LUA_LIGHT,
    SK_LUA_NUMBER,
    SK_LUA_STRING,
    SK_LUA_TABLE,
    SK_LUA_FUNCTION
};
enum { SK_LUA_OK, SK_LUA_YIELD, SK_LUA_ERROR, SK_LUA_SYNTAX, SK_LUA_NO_MEMORY, SK_LUA_ERROR_IN_ERROR };

typedef struct sk_lua_debug {
    int event;
    const char *name, *name_what, *what, *source;
    int line, upvalues, first_line, last_line;
    char short_source[60];
    int private;
} sk_lua_debug;
typedef void sk_lua_hook(lua_State *lua, sk_lua_debug *where);

// field, symbol, result, arguments
#define SK_LUA_SYMBOLS(X)                                                                        \
    X(L_newstate, luaL_newstate, lua_State *, (void))                                            \
    X(close, lua_close, void, (lua_State *))                                                     \
    X(getallocf, lua_getallocf, sk_lua_allocate *, (lua_State *, void **))                       \
    X(setallocf, lua_setallocf, void, (lua_State *, sk_lua_allocate *, void *))                  \
    X(gc, lua_gc, int, (lua_State *, int, int))                                                  \
    X(setmode, luaJIT_setmode, int, (lua_State *, int, int))                                     \
    X(gettop, lua_gettop, int, (lua_State *))                                                    \
    X(settop, lua_settop, void, (lua_State *, int))                                              \
    X(pushvalue, lua_pushvalue, void, (lua_State *, int))                                        \
    X(remove, lua_remove, void, (lua_State *, int))                                              \
    X(insert, lua_insert, void, (lua_State *, int))                                              \
    X(replace, lua_replace, void, (lua_State *, int))                                            \
    X(checkstack, lua_checkstack, int, (lua_State *, int))                                       \
    X(type, lua_type, int, (lua_State *, int))                                                   \
    X(typename, lua_typename, const char *, (lua_State *, int))                                  \
    X(rawequal, lua_rawequal, int, (lua_State *, int, int))                                      \
    X(lessthan, lua_lessthan, int, (lua_State *, int, int))                                      \
    X(isnumber, lua_isnumber, int, (lua_State *, int))                                           \
    X(tonumber, lua_tonumber, double, (lua_State *, int))                                        \
    X(toboolean, lua_toboolean, int, (lua_State *, int))                                         \
    X(tolstring, lua_tolstring, const char *, (lua_State *, int, size_t *))                      \
    X(objlen, lua_objlen, size_t, (lua_State *, int))                                            \
    X(iscfunction, lua_iscfunction, int, (lua_State *, int))                                     \
    X(tocfunction, lua_tocfunction, sk_lua_function *, (lua_State *, int))                       \
    X(touserdata, lua_touserdata, void *, (lua_State *, int))                                    \
    X(topointer, lua_topointer, const void *, (lua_State *, int))                                \
    X(pushnil, lua_pushnil, void, (lua_State *))                                                 \
    X(pushnumber, lua_pushnumber, void, (lua_State *, double))                                   \
    X(pushboolean, lua_pushboolean, void, (lua_State *, int))                                    \
    X(pushlstring, lua_pushlstring, void, (lua_State *, const char *, size_t))                   \
    X(pushstring, lua_pushstring, void, (lua_State *, const char *))                             \
    X(pushfstring, lua_pushfstring, const char *, (lua_State *, const char *, ...))              \
    X(pushlightuserdata, lua_pushlightuserdata, void, (lua_State *, void *))                     \
    X(pushcclosure, lua_pushcclosure, void, (lua_State *, sk_lua_function *, int))               \
    X(createtable, lua_createtable, void, (lua_State *, int, int))                               \
    X(getfield, lua_getfield, void, (lua_State *, int, const char *))                            \
    X(setfield, lua_setfield, void, (lua_State *, int, const char *))                            \
    X(gettable, lua_gettable, void, (lua_State *, int))                                          \
    X(rawget, lua_rawget, void, (lua_State *, int))                                              \
    X(rawgeti, lua_rawgeti, void, (lua_State *, int, int))                                       \
    X(rawset, lua_rawset, void, (lua_State *, int))                                              \
    X(rawseti, lua_rawseti, void, (lua_State *, int, int))                                       \
    X(getmetatable, lua_getmetatable, int, (lua_State *, int))                                   \
    X(setmetatable, lua_setmetatable, int, (lua_State *, int))                                   \
    X(next, lua_next, int, (lua_State *, int))                                                   \
    X(concat, lua_concat, void, (lua_State *, int))                                              \
    X(call, lua_call, void, (lua_State *, int, int))                                             \
    X(pcall, lua_pcall, int, (lua_State *, int, int, int))                                       \
    X(cpcall, lua_cpcall, int, (lua_State *, sk_lua_function *, void *))                         \
    X(error, lua_error, int, (lua_State *))                                                      \
    X(sethook, lua_sethook, int, (lua_State *, sk_lua_hook *, int, int))                         \
    X(getstack, lua_getstack, int, (lua_State *, int, sk_lua_debug *))                           \
    X(getinfo, lua_getinfo, int, (lua_State *, const char *, sk_lua_debug *))                    \
    X(loadx, lua_loadx, int, (lua_State *, sk_lua_reader *, void *, const char *, const char *)) \
    X(L_error, luaL_error, int, (lua_State *, const char *, ...))                                \
    X(L_argerror, luaL_argerror, int, (lua_State *, int, const char *))                          \
    X(L_checktype, luaL_checktype, void, (lua_State *, int, int))                                \
    X(L_checkany, luaL_checkany, void, (lua_State *, int))                                       \
    X(L_checkstack, luaL_checkstack, void, (lua_State *, int, const char *))                     \
    X(L_checklstring, luaL_checklstring, const char *, (lua_State *, int, size_t *))             \
    X(L_optlstring, luaL_optlstring, const char *, (lua_State *, int, const char *, size_t *))   \
    X(L_checknumber, luaL_checknumber, double, (lua_State *, int))                               \
    X(L_checkinteger, luaL_checkinteger, ptrdiff_t, (lua_State *, int))                          \
    X(L_optinteger, luaL_optinteger, ptrdiff_t, (lua_State *, int, ptrdiff_t))                   \
    X(open_base, luaopen_base, int, (lua_State *))                                               \
    X(open_table, luaopen_table, int, (lua_State *))                                             \
    X(open_string, luaopen_string, int, (lua_State *))                                           \
    X(open_math, luaopen_math, int, (lua_State *))                                               \
    X(open_bit, luaopen_bit, int, (lua_State *))

typedef struct sk_lua51 {
#define X(field, symbol, result, arguments) result(*field) arguments;
    SK_LUA_SYMBOLS(X)
#undef X
} sk_lua51;

// Filled once per process. It is global because a function called by Lua receives only the Lua state.
extern sk_lua51 sk_lua;

// Loads the library, unless it is there. False: `why` has a line that says what to install.
bool sk_lua_load(sk_buffer *why);

#endif
