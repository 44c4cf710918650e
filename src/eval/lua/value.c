// What a command replied as Lua's values, and Lua's values as a reply: the two tables of Redis's manual.
#include <stdlib.h>

#include "resp/resp.h"
#include "eval/lua/engine.h"

enum { GIVEN_DEPTH_MAX = 500, TAKEN_DEPTH_MAX = 64 };

// ---- A reply becomes a value ----

typedef struct value_reader {
    lua_State *lua;
    sk_script_engine *engine;
    const uint8_t *at, *end;
    int depth;
} value_reader;

static sk_slice read_line(value_reader *in)
{
    const uint8_t *line_end = memmem(in->at, (size_t)(in->end - in->at), "\r\n", 2);
    if (!line_end) sk_lua.L_error(in->lua, "malformed reply");
    sk_slice line = sk_slice_make(in->at, (size_t)(line_end - in->at));
    in->at = line_end + 2;
    return line;
}

static int64_t read_count(value_reader *in)
{
    return strtoll((const char *)read_line(in).data, NULL, 10); // it ends at the \r
}

static sk_slice read_bytes(value_reader *in, int64_t size)
{
    if (size < 0 || in->end - in->at < 2 || size > in->end - in->at - 2) sk_lua.L_error(in->lua, "malformed reply");
    sk_slice bytes = sk_slice_make(in->at, (size_t)size);
    in->at += size + 2;
    return bytes;
}

static void push(lua_State *lua, sk_slice bytes)
{
    sk_lua.pushlstring(lua, (const char *)bytes.data, bytes.size);
}

// {name = bytes}
static void push_named(lua_State *lua, const char *name, sk_slice bytes)
{
    sk_lua.createtable(lua, 0, 1);
    push(lua, bytes);
    sk_lua.setfield(lua, -2, name);
}

void sk_script_push_error(lua_State *lua, const char *text, size_t size)
{
    while (size && (text[size - 1] == '\r' || text[size - 1] == '\n')) size--;
    sk_lua.createtable(lua, 0, 3);
    bool coded = memchr(text, ' ', size);
    sk_lua.pushstring(lua, coded ? "" : "ERR ");
    sk_lua.pushlstring(lua, text, size);
    sk_lua.concat(lua, 2);
    sk_lua.setfield(lua, -2, "err");
}

static void push_value(value_reader *in);

static void push_elements(value_reader *in, int64_t count)
{
    sk_script_engine *engine = sk_script_engine_of(in->lua);
    engine->making_array = true;
    sk_lua.createtable(in->lua, count > 0 && count < in->end - in->at ? (int)count : 0, 0);
    engine->making_array = false;
    for (int64_t i = 1; i <= count; i++) {
        push_value(in);
        sk_lua.rawseti(in->lua, -2, (int)i);
    }
}

// {map = {key = value}} and {set = {member = true}}
static void push_keyed(value_reader *in, bool is_map, int64_t count)
{
    sk_lua.createtable(in->lua, 0, 1);
    sk_lua.createtable(in->lua, 0, 0);
    for (int64_t i = 0; i < count; i++) {
        push_value(in);
        if (is_map) push_value(in);
        else sk_lua.pushboolean(in->lua, true);
        sk_lua.rawset(in->lua, -3);
    }
    sk_lua.setfield(in->lua, -2, is_map ? "map" : "set");
}

static void push_verbatim(value_reader *in)
{
    sk_slice bytes = read_bytes(in, read_count(in));
    if (bytes.size < 4) sk_lua.L_error(in->lua, "malformed reply");
    sk_lua.createtable(in->lua, 0, 1);
    push_named(in->lua, "string", sk_slice_make(bytes.data + 4, bytes.size - 4));
    push(in->lua, sk_slice_make(bytes.data, 3));
    sk_lua.setfield(in->lua, -2, "format");
    sk_lua.setfield(in->lua, -2, "verbatim_string");
}

static void push_double(value_reader *in)
{
    sk_lua.createtable(in->lua, 0, 1);
    sk_lua.pushnumber(in->lua, strtod((const char *)read_line(in).data, NULL));
    sk_lua.setfield(in->lua, -2, "double");
}

static void push_counted(value_reader *in, uint8_t type)
{
    int64_t count = read_count(in);
    if (count < 0) sk_lua.pushboolean(in->lua, false); // RESP2's null
    else if (type == '$') push(in->lua, read_bytes(in, count));
    else push_elements(in, count);
}

static void push_value(value_reader *in)
{
    lua_State *lua = in->lua;
    sk_script_charge(lua, in->engine, 1);
    sk_lua.L_checkstack(lua, 6, "too many levels in a reply");
    if (++in->depth > TAKEN_DEPTH_MAX || in->at == in->end) sk_lua.L_error(lua, "malformed reply");
    uint8_t type = *in->at++;
    sk_slice line;
    switch (type) {
    case '+': push_named(lua, "ok", read_line(in)); break;
    case '-':
        line = read_line(in);
        sk_script_push_error(lua, (const char *)line.data, line.size);
        break;
    case ':': sk_lua.pushnumber(lua, (double)read_count(in)); break;
    case '$':
    case '*': push_counted(in, type); break;
    case '%':
    case '~': push_keyed(in, type == '%', read_count(in)); break;
    case ',': push_double(in); break;
    case '#': sk_lua.pushboolean(lua, *read_line(in).data == 't'); break;
    case '(': push_named(lua, "big_number", read_line(in)); break;
    case '=': push_verbatim(in); break;
    case '_':
        (void)read_line(in);
        sk_lua.pushnil(lua);
        break;
    default: sk_lua.L_error(lua, "malformed reply");
    }
    in->depth--;
}

void sk_script_push_reply(lua_State *lua, sk_script_engine *engine, sk_slice reply)
{
    value_reader in = {.lua = lua, .engine = engine, .at = reply.data, .end = reply.data + reply.size};
    sk_script_charge(lua, engine, reply.size / SK_SCRIPT_BYTES_PER_STEP);
    push_value(&in);
}

// ---- A value becomes a reply ----

typedef struct value_writer {
    lua_State *lua;
    sk_script_engine *engine;
    sk_reply reply;
    int depth;
} value_writer;

static void write_value(value_writer *out);

static sk_slice text_at(lua_State *lua, int at)
{
    sk_slice text;
    text.data = (const uint8_t *)sk_lua.tolstring(lua, at, &text.size);
    return text;
}

// Pushes a field of the table at the top, if it has this type.
static bool push_field(lua_State *lua, const char *name, int type)
{
    sk_lua.pushstring(lua, name);
    sk_lua.rawget(lua, -2);
    if (sk_lua.type(lua, -1) == type) return true;
    sk_lua.settop(lua, -2);
    return false;
}

static int64_t to_integer(double number)
{
    return number >= -0x1p63 && number < 0x1p63 ? (int64_t)number : INT64_MIN; // as amd64 converts
}

static void write_line(value_writer *out, char type, sk_slice text)
{
    sk_buffer_append_byte(out->reply.out, (uint8_t)type);
    for (size_t i = 0; i < text.size; i++)
        sk_buffer_append_byte(out->reply.out, text.data[i] == '\r' || text.data[i] == '\n' ? ' ' : text.data[i]);
    sk_buffer_append_text(out->reply.out, "\r\n");
}

static void write_error(value_writer *out, sk_slice text)
{
    while (text.size && (text.data[text.size - 1] == '\r' || text.data[text.size - 1] == '\n')) text.size--;
    write_line(out, '-', text);
}

static bool write_verbatim(value_writer *out)
{
    lua_State *lua = out->lua;
    if (push_field(lua, "format", SK_LUA_STRING)) {
        sk_slice format = text_at(lua, -1);
        sk_lua.settop(lua, -2);
        if (push_field(lua, "string", SK_LUA_STRING)) {
            char three[4] = "   ";
            memcpy(three, format.data, format.size < 3 ? format.size : 3);
            sk_reply_verbatim(&out->reply, three, text_at(lua, -1));
            sk_lua.settop(lua, -2);
            return true;
        }
    }
    return false;
}

// The table at the top: {map = {...}} or {set = {...}}, whose inner table is there.
static void write_keyed(value_writer *out, bool is_map)
{
    lua_State *lua = out->lua;
    size_t count = 0;
    for (sk_lua.pushnil(lua); sk_lua.next(lua, -2); sk_lua.settop(lua, -2)) count++;
    sk_script_charge(lua, out->engine, count);
    if (is_map) sk_reply_map(&out->reply, count);
    else sk_reply_set(&out->reply, count);
    for (sk_lua.pushnil(lua); sk_lua.next(lua, -2); sk_lua.settop(lua, -2)) {
        sk_lua.pushvalue(lua, -2);
        write_value(out);
        sk_lua.settop(lua, -2);
        if (is_map) write_value(out);
    }
}

static void write_elements(value_writer *out)
{
    lua_State *lua = out->lua;
    int count = 0;
    for (;; count++) { // up to the first nil
        sk_lua.rawgeti(lua, -1, count + 1);
        bool ends = sk_lua.type(lua, -1) == SK_LUA_NIL;
        sk_lua.settop(lua, -2);
        if (ends) break;
    }
    sk_script_charge(lua, out->engine, (uint64_t)count);
    sk_reply_array(&out->reply, (size_t)count);
    for (int i = 1; i <= count; i++) {
        sk_lua.rawgeti(lua, -1, i);
        write_value(out);
        sk_lua.settop(lua, -2);
    }
}

// A table with one of these fields is something else than an array.
static bool write_named(value_writer *out)
{
    lua_State *lua = out->lua;
    if (push_field(lua, "err", SK_LUA_STRING)) write_error(out, text_at(lua, -1));
    else if (push_field(lua, "ok", SK_LUA_STRING)) write_line(out, '+', text_at(lua, -1));
    else if (push_field(lua, "double", SK_LUA_NUMBER)) sk_reply_double(&out->reply, sk_lua.tonumber(lua, -1));
    else if (push_field(lua, "big_number", SK_LUA_STRING)) {
        if (out->reply.resp == 3) write_line(out, '(', text_at(lua, -1));
        else sk_reply_bulk(&out->reply, text_at(lua, -1));
    } else if (push_field(lua, "verbatim_string", SK_LUA_TABLE)) {
        if (!write_verbatim(out)) {
            sk_lua.settop(lua, -2);
            return false;
        }
    } else if (push_field(lua, "map", SK_LUA_TABLE)) write_keyed(out, true);
    else if (push_field(lua, "set", SK_LUA_TABLE)) write_keyed(out, false);
    else return false;
    sk_lua.settop(lua, -2);
    return true;
}

static void write_value(value_writer *out)
{
    lua_State *lua = out->lua;
    if (++out->depth > GIVEN_DEPTH_MAX) sk_lua.L_error(lua, "reached lua stack limit");
    sk_lua.L_checkstack(lua, 8, "reached lua stack limit");
    switch (sk_lua.type(lua, -1)) {
    case SK_LUA_STRING: sk_reply_bulk(&out->reply, text_at(lua, -1)); break;
    case SK_LUA_NUMBER: sk_reply_integer(&out->reply, to_integer(sk_lua.tonumber(lua, -1))); break;
    case SK_LUA_BOOLEAN:
        if (out->engine->resp == 3) sk_reply_bool(&out->reply, sk_lua.toboolean(lua, -1));
        else if (sk_lua.toboolean(lua, -1)) sk_reply_integer(&out->reply, 1);
        else sk_reply_null(&out->reply);
        break;
    case SK_LUA_TABLE: {
        int top = sk_lua.gettop(lua);
        if (!write_named(out)) {
            sk_lua.settop(lua, top);
            write_elements(out);
        }
        break;
    }
    default: sk_reply_null(&out->reply); break;
    }
    if (out->reply.out->size > out->engine->limits.reply_max) sk_lua.L_error(lua, "the reply is too large");
    out->depth--;
}

void sk_script_give_reply(lua_State *lua, sk_script_engine *engine, sk_buffer *out)
{
    value_writer to = {.lua = lua, .engine = engine, .reply = {.out = out, .resp = engine->run->resp}};
    write_value(&to);
}
