// The table `string`: LuaJIT's, but for what looks for patterns and what makes much of little.
#include "base/assert.h"
#include "eval/lua/pattern.h"

typedef struct text {
    const char *data;
    size_t size;
} text;

static text text_argument(lua_State *lua, int at)
{
    text found;
    found.data = sk_lua.L_checklstring(lua, at, &found.size);
    return found;
}

static sk_pattern pattern_for(lua_State *lua, text subject, text pattern)
{
    return (sk_pattern){
        .lua = lua,
        .engine = sk_script_engine_of(lua),
        .text = subject.data,
        .text_end = subject.data + subject.size,
        .pattern_end = pattern.data + pattern.size,
    };
}

// ---- find, match ----

// Where to begin: from 1, or from the end if negative.
static size_t start_argument(lua_State *lua, int at, size_t size)
{
    ptrdiff_t start = sk_lua.L_optinteger(lua, at, 1);
    if (start < 0) start += (ptrdiff_t)size + 1;
    if (start > 0) start--;
    if (start < 0) return 0;
    return (size_t)start > size ? size : (size_t)start;
}

static int find_plain(lua_State *lua, text subject, text what, size_t start)
{
    sk_script_charge(lua, sk_script_engine_of(lua), (subject.size - start + what.size) / SK_SCRIPT_BYTES_PER_STEP);
    const char *found =
        what.size ? memmem(subject.data + start, subject.size - start, what.data, what.size) : subject.data + start;
    if (!found) {
        sk_lua.pushnil(lua);
        return 1;
    }
    sk_lua.pushnumber(lua, (double)(found - subject.data + 1));
    sk_lua.pushnumber(lua, (double)(found - subject.data) + (double)what.size);
    return 2;
}

static bool has_specials(text pattern)
{
    for (size_t i = 0; i < pattern.size; i++) {
        if (pattern.data[i] && strchr("^$*+?.([%-", pattern.data[i])) return true;
    }
    return false;
}

static int look_for(lua_State *lua, bool finds)
{
    text subject = text_argument(lua, 1);
    text pattern = text_argument(lua, 2);
    size_t start = start_argument(lua, 3, subject.size);
    if (finds && (sk_lua.toboolean(lua, 4) || !has_specials(pattern))) return find_plain(lua, subject, pattern, start);
    sk_pattern in = pattern_for(lua, subject, pattern);
    bool anchored = pattern.size && *pattern.data == '^';
    for (const char *at = subject.data + start; at <= in.text_end; at++) {
        const char *end = sk_pattern_match(&in, at, pattern.data + anchored);
        if (end && finds) {
            sk_lua.pushnumber(lua, (double)(at - subject.data + 1));
            sk_lua.pushnumber(lua, (double)(end - subject.data));
            return 2 + (in.count ? sk_pattern_push_all(&in, at, end) : 0);
        }
        if (end) return sk_pattern_push_all(&in, at, end);
        if (anchored) break;
    }
    sk_lua.pushnil(lua);
    return 1;
}

static int run_find(lua_State *lua)
{
    return look_for(lua, true);
}

static int run_match(lua_State *lua)
{
    return look_for(lua, false);
}

// ---- gmatch ----

// Upvalues: text, pattern, where to go on.
static int next_match(lua_State *lua)
{
    text subject, pattern;
    subject.data = sk_lua.tolstring(lua, SK_LUA_UPVALUES - 1, &subject.size);
    pattern.data = sk_lua.tolstring(lua, SK_LUA_UPVALUES - 2, &pattern.size);
    sk_pattern in = pattern_for(lua, subject, pattern);
    for (const char *at = subject.data + (size_t)sk_lua.tonumber(lua, SK_LUA_UPVALUES - 3); at <= in.text_end; at++) {
        const char *end = sk_pattern_match(&in, at, pattern.data);
        if (!end) continue;
        sk_lua.pushnumber(lua, (double)(end - subject.data + (end == at)));
        sk_lua.replace(lua, SK_LUA_UPVALUES - 3);
        return sk_pattern_push_all(&in, at, end);
    }
    return 0;
}

static int run_gmatch(lua_State *lua)
{
    (void)text_argument(lua, 1);
    (void)text_argument(lua, 2);
    sk_lua.settop(lua, 2);
    sk_lua.pushnumber(lua, 0);
    sk_lua.pushcclosure(lua, next_match, 3);
    return 1;
}

// ---- gsub ----

// The text that is made is a part of engine->joined: a function that is asked for a replacement may use gsub too,
// behind it, and may end by an error that somebody catches. So it is cut to where this part ends before something is
// added.
typedef struct text_joining {
    sk_script_engine *engine;
    lua_State *lua;
    size_t begin, end;
} text_joining;

static void join(text_joining *to, const char *data, size_t size)
{
    sk_buffer *joined = &to->engine->joined;
    if (size > to->engine->limits.memory_max || to->end > to->engine->limits.memory_max)
        sk_script_stop_memory(to->lua, to->engine);
    joined->size = to->end;
    sk_buffer_append(joined, data, size);
    to->end = joined->size;
    sk_script_charge(to->lua, to->engine, size / SK_SCRIPT_BYTES_PER_STEP);
}

// A text in which %1 is a capture.
static void join_text(text_joining *to, sk_pattern *in, const char *begin, const char *end)
{
    text given;
    given.data = sk_lua.tolstring(in->lua, 3, &given.size);
    for (size_t i = 0; i < given.size; i++) {
        const char *percent = memchr(given.data + i, '%', given.size - i);
        size_t plain = percent ? (size_t)(percent - given.data) - i : given.size - i;
        join(to, given.data + i, plain);
        i += plain;
        if (!percent) break;
        sk_script_charge(to->lua, to->engine, 1);
        char c = ++i < given.size ? given.data[i] : '\0';
        if (c < '0' || c > '9') {
            join(to, &c, 1);
        } else if (c == '0') {
            join(to, begin, (size_t)(end - begin));
        } else {
            sk_pattern_push(in, c - '1', begin, end);
            size_t size;
            const char *capture = sk_lua.tolstring(in->lua, -1, &size);
            join(to, capture, size);
            sk_lua.settop(in->lua, -2);
        }
    }
}

static void join_replacement(text_joining *to, sk_pattern *in, const char *begin, const char *end)
{
    lua_State *lua = in->lua;
    int type = sk_lua.type(lua, 3);
    if (type == SK_LUA_STRING || type == SK_LUA_NUMBER) {
        join_text(to, in, begin, end);
        return;
    }
    if (type == SK_LUA_FUNCTION) {
        sk_lua.pushvalue(lua, 3);
        sk_lua.call(lua, sk_pattern_push_all(in, begin, end), 1);
    } else {
        sk_pattern_push(in, 0, begin, end);
        sk_lua.gettable(lua, 3);
    }
    type = sk_lua.type(lua, -1);
    if (!sk_lua.toboolean(lua, -1)) {
        join(to, begin, (size_t)(end - begin));
    } else if (type != SK_LUA_STRING && type != SK_LUA_NUMBER) {
        sk_lua.L_error(lua, "invalid replacement value (a %s)", sk_lua.typename(lua, type));
    } else {
        size_t size;
        const char *given = sk_lua.tolstring(lua, -1, &size);
        join(to, given, size);
    }
    sk_lua.settop(lua, -2);
}

static int run_gsub(lua_State *lua)
{
    sk_script_engine *engine = sk_script_engine_of(lua);
    text subject = text_argument(lua, 1);
    text pattern = text_argument(lua, 2);
    int type = sk_lua.type(lua, 3);
    if (type != SK_LUA_STRING && type != SK_LUA_NUMBER && type != SK_LUA_FUNCTION && type != SK_LUA_TABLE)
        return sk_lua.L_argerror(lua, 3, "string/function/table expected");
    ptrdiff_t most = sk_lua.L_optinteger(lua, 4, (ptrdiff_t)subject.size + 1);
    sk_lua.settop(lua, 4);
    int depth = sk_script_enter(lua, engine);
    text_joining to = {.engine = engine, .lua = lua, .begin = engine->joined.size, .end = engine->joined.size};
    sk_pattern in = pattern_for(lua, subject, pattern);
    bool anchored = pattern.size && *pattern.data == '^';
    const char *at = subject.data;
    ptrdiff_t count = 0;
    while (count < most) {
        const char *end = sk_pattern_match(&in, at, pattern.data + anchored);
        if (end) {
            count++;
            join_replacement(&to, &in, at, end);
        }
        if (end && end > at) at = end;
        else if (at < in.text_end) join(&to, at++, 1);
        else break;
        if (anchored) break;
    }
    join(&to, at, (size_t)(in.text_end - at));
    sk_lua.pushlstring(lua, (const char *)engine->joined.data + to.begin, to.end - to.begin);
    engine->joined.size = to.begin;
    engine->depth = depth;
    sk_lua.pushnumber(lua, (double)count);
    return 2;
}

static int run_char(lua_State *lua)
{
    sk_buffer *out = &sk_script_engine_of(lua)->scratch;
    sk_script_charge_arguments(lua);
    sk_buffer_clear(out);
    for (int at = 1; at <= sk_lua.gettop(lua); at++) {
        ptrdiff_t code = sk_lua.L_checkinteger(lua, at);
        if (code < 0 || code > UINT8_MAX) return sk_lua.L_argerror(lua, at, "invalid value");
        sk_buffer_append_byte(out, (uint8_t)code);
    }
    sk_lua.pushlstring(lua, out->size ? (const char *)out->data : "", out->size);
    return 1;
}

// ---- LuaJIT's own, counted ----

static int run_format(lua_State *lua)
{
    sk_script_engine *engine = sk_script_engine_of(lua);
    sk_script_charge_arguments(lua);
    int depth = sk_script_enter(lua, engine); // it may ask a __tostring
    int given = engine->format(lua);
    engine->depth = depth;
    return given;
}

static int run_rep(lua_State *lua)
{
    sk_script_engine *engine = sk_script_engine_of(lua);
    text subject = text_argument(lua, 1);
    ptrdiff_t times = sk_lua.L_checkinteger(lua, 2);
    sk_lua.settop(lua, 2); // 5.1 has no third
    if (!subject.size) {   // LuaJIT would loop for nothing
        sk_lua.pushstring(lua, "");
        return 1;
    }
    if (times > 0 && (size_t)times > engine->limits.memory_max / subject.size) sk_script_stop_memory(lua, engine);
    if (times > 0) sk_script_charge(lua, engine, subject.size * (size_t)times / SK_SCRIPT_BYTES_PER_STEP);
    return engine->repeat(lua);
}

sk_lua_function *sk_script_behind(lua_State *lua, const char *name)
{
    sk_lua.getfield(lua, -1, name);
    sk_lua_function *function = sk_lua.tocfunction(lua, -1);
    sk_lua.settop(lua, -2);
    if (!function) sk_lua.L_error(lua, "this LuaJIT's %s is no C function", name);
    return function;
}

void sk_script_open_text(lua_State *lua, sk_script_engine *engine)
{
    static const sk_lua_entry entries[] = {
        {"find", run_find}, {"match", run_match},   {"gmatch", run_gmatch}, {"gfind", run_gmatch},
        {"gsub", run_gsub}, {"format", run_format}, {"rep", run_rep},       {"char", run_char},
    };
    static const char *const names[] = {"byte", "len", "lower", "reverse", "sub", "upper"};
    sk_lua.getfield(lua, SK_LUA_GLOBALS, "string");
    engine->format = sk_script_behind(lua, "format");
    engine->repeat = sk_script_behind(lua, "rep");
    sk_lua.createtable(lua, 0, 16);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        sk_lua.getfield(lua, -2, names[i]);
        sk_lua.setfield(lua, -2, names[i]);
    }
    sk_lua.remove(lua, -2);
    sk_script_register(lua, entries, sizeof entries / sizeof *entries);
    // ("x"):upper()
    sk_lua.pushstring(lua, "");
    SK_ASSERT(sk_lua.getmetatable(lua, -1));
    sk_lua.pushvalue(lua, -3);
    sk_lua.setfield(lua, -2, "__index");
    sk_lua.pushboolean(lua, false);
    sk_lua.setfield(lua, -2, "__metatable");
    sk_lua.settop(lua, -3);
}
