// The table `cmsgpack`: MessagePack as the one in Redis writes it (https://github.com/msgpack/msgpack: without its
// types for bytes, times and extensions).
#include <limits.h>

#include "eval/lua/engine.h"

enum { WRITTEN_DEPTH_MAX = 16, READ_DEPTH_MAX = 500 };

// ---- Writing ----

typedef struct msgpack_writer {
    lua_State *lua;
    sk_script_engine *engine;
    sk_buffer *out;
} msgpack_writer;

static void write_type(sk_buffer *out, uint8_t type, uint64_t value, int size)
{
    sk_buffer_append_byte(out, type);
    while (size--) sk_buffer_append_byte(out, (uint8_t)(value >> 8 * size));
}

// The number of what follows: in the type itself if it is small, else behind `wide`, the type with 16 bits; the next
// one has 32.
static void write_count(sk_buffer *out, size_t count, uint8_t small, size_t small_max, uint8_t wide)
{
    if (count <= small_max) write_type(out, (uint8_t)(small | count), 0, 0);
    else if (count <= UINT16_MAX) write_type(out, wide, count, 2);
    else write_type(out, (uint8_t)(wide + 1), count, 4);
}

static void write_integer(sk_buffer *out, int64_t value)
{
    uint64_t bits = (uint64_t)value;
    if (value >= -32 && value <= INT8_MAX) write_type(out, (uint8_t)value, 0, 0);
    else if (value >= 0 && value <= UINT8_MAX) write_type(out, 0xcc, bits, 1);
    else if (value >= 0 && value <= UINT16_MAX) write_type(out, 0xcd, bits, 2);
    else if (value >= 0 && value <= UINT32_MAX) write_type(out, 0xce, bits, 4);
    else if (value >= 0) write_type(out, 0xcf, bits, 8);
    else if (value >= INT8_MIN) write_type(out, 0xd0, bits, 1);
    else if (value >= INT16_MIN) write_type(out, 0xd1, bits, 2);
    else if (value >= INT32_MIN) write_type(out, 0xd2, bits, 4);
    else write_type(out, 0xd3, bits, 8);
}

static void write_number(sk_buffer *out, double number)
{
    if (number >= -0x1p63 && number < 0x1p63 && (double)(int64_t)number == number) {
        write_integer(out, (int64_t)number);
        return;
    }
    float narrow = (float)number;
    uint32_t narrow_bits;
    uint64_t bits;
    memcpy(&narrow_bits, &narrow, sizeof narrow);
    memcpy(&bits, &number, sizeof bits);
    if ((double)narrow == number) write_type(out, 0xca, narrow_bits, 4);
    else write_type(out, 0xcb, bits, 8);
}

static void write_value(msgpack_writer *to, int level);

static bool is_array(lua_State *lua, size_t *count)
{
    double greatest = 0;
    *count = 0;
    bool only_indices = true;
    for (sk_lua.pushnil(lua); sk_lua.next(lua, -2); sk_lua.settop(lua, -2), ++*count) {
        double key = sk_lua.type(lua, -2) == SK_LUA_NUMBER ? sk_lua.tonumber(lua, -2) : 0;
        if (!(key >= 1 && key <= INT_MAX && (double)(int)key == key)) only_indices = false;
        else if (key > greatest) greatest = key;
    }
    return only_indices && greatest == (double)*count;
}

static void write_table(msgpack_writer *to, int level)
{
    lua_State *lua = to->lua;
    size_t count;
    sk_lua.L_checkstack(lua, 5, "too many levels");
    bool as_array = is_array(lua, &count);
    sk_script_charge(lua, to->engine, count);
    if (as_array) {
        write_count(to->out, count, 0x90, 15, 0xdc);
        for (size_t i = 1; i <= count; i++) {
            sk_lua.rawgeti(lua, -1, (int)i);
            write_value(to, level + 1);
            sk_lua.settop(lua, -2);
        }
        return;
    }
    write_count(to->out, count, 0x80, 15, 0xde);
    for (sk_lua.pushnil(lua); sk_lua.next(lua, -2); sk_lua.settop(lua, -2)) {
        sk_lua.pushvalue(lua, -2);
        write_value(to, level + 1);
        sk_lua.settop(lua, -2);
        write_value(to, level + 1);
    }
}

// Tables below the deepest level are nil, so that one that has itself ends.
static void write_value(msgpack_writer *to, int level)
{
    sk_script_charge(to->lua, to->engine, 1);
    sk_script_check_scratch(to->lua, to->engine);
    size_t size;
    const char *text;
    int type = sk_lua.type(to->lua, -1);
    if (type == SK_LUA_TABLE && level == WRITTEN_DEPTH_MAX) type = SK_LUA_NIL;
    switch (type) {
    case SK_LUA_STRING:
        text = sk_lua.tolstring(to->lua, -1, &size);
        if (size > 31 && size <= UINT8_MAX) write_type(to->out, 0xd9, size, 1);
        else write_count(to->out, size, 0xa0, 31, 0xda);
        sk_buffer_append(to->out, text, size);
        break;
    case SK_LUA_BOOLEAN: sk_buffer_append_byte(to->out, sk_lua.toboolean(to->lua, -1) ? 0xc3 : 0xc2); break;
    case SK_LUA_NUMBER: write_number(to->out, sk_lua.tonumber(to->lua, -1)); break;
    case SK_LUA_TABLE: write_table(to, level); break;
    default: sk_buffer_append_byte(to->out, 0xc0); break;
    }
}

static int run_pack(lua_State *lua)
{
    int count = sk_lua.gettop(lua);
    if (!count) return sk_lua.L_argerror(lua, 0, "MessagePack pack needs input.");
    sk_script_engine *engine = sk_script_engine_of(lua);
    msgpack_writer to = {.lua = lua, .engine = engine, .out = &engine->scratch};
    sk_buffer_clear(to.out);
    for (int i = 1; i <= count; i++) {
        sk_lua.pushvalue(lua, i);
        write_value(&to, 0);
        sk_lua.settop(lua, count);
    }
    sk_lua.pushlstring(lua, (const char *)to.out->data, to.out->size);
    return 1;
}

// ---- Reading ----

typedef struct msgpack_reader {
    lua_State *lua;
    sk_script_engine *engine;
    const uint8_t *at, *end;
    int depth;
} msgpack_reader;

static void push_next(msgpack_reader *in);

static const uint8_t *take(msgpack_reader *in, uint64_t size)
{
    if (size > (uint64_t)(in->end - in->at)) sk_lua.L_error(in->lua, "Missing bytes in input.");
    const uint8_t *taken = in->at;
    in->at += size;
    return taken;
}

static uint64_t take_number(msgpack_reader *in, int size)
{
    const uint8_t *bytes = take(in, (uint64_t)size);
    uint64_t value = 0;
    for (int i = 0; i < size; i++) value = value << 8 | bytes[i];
    return value;
}

static void push_text(msgpack_reader *in, uint64_t size)
{
    const char *text = (const char *)take(in, size);
    sk_lua.pushlstring(in->lua, text, (size_t)size);
}

static void push_array(msgpack_reader *in, uint64_t count)
{
    sk_lua.createtable(in->lua, 0, 0);
    for (uint64_t i = 1; i <= count; i++) {
        push_next(in);
        sk_lua.rawseti(in->lua, -2, (int)i);
    }
}

// A large table is allocated at once, which saves rehashing, if the input is long enough to fill it.
static void push_map(msgpack_reader *in, uint64_t count)
{
    bool large = count > 1024 && count <= (uint64_t)(in->end - in->at) / 2;
    sk_lua.createtable(in->lua, 0, large ? (int)count : 0);
    for (uint64_t i = 0; i < count; i++) {
        push_next(in);
        push_next(in);
        sk_lua.rawset(in->lua, -3);
    }
}

static void push_real(msgpack_reader *in, bool is_double)
{
    uint64_t bits = take_number(in, is_double ? 8 : 4);
    uint32_t narrow_bits = (uint32_t)bits;
    float narrow;
    double number;
    memcpy(&narrow, &narrow_bits, sizeof narrow);
    memcpy(&number, &bits, sizeof number);
    sk_lua.pushnumber(in->lua, is_double ? number : (double)narrow);
}

static void push_signed(msgpack_reader *in, int size)
{
    int unused = 64 - 8 * size;
    sk_lua.pushnumber(in->lua, (double)((int64_t)(take_number(in, size) << unused) >> unused));
}

static void push_typed(msgpack_reader *in, uint8_t type)
{
    lua_State *lua = in->lua;
    switch (type) {
    case 0xc0: sk_lua.pushnil(lua); break;
    case 0xc2:
    case 0xc3: sk_lua.pushboolean(lua, type == 0xc3); break;
    case 0xca:
    case 0xcb: push_real(in, type == 0xcb); break;
    case 0xcc:
    case 0xcd:
    case 0xce: sk_lua.pushnumber(lua, (double)take_number(in, 1 << (type - 0xcc))); break;
    case 0xcf: sk_lua.pushnumber(lua, (double)(int64_t)take_number(in, 8)); break; // signed in Redis too
    case 0xd0:
    case 0xd1:
    case 0xd2:
    case 0xd3: push_signed(in, 1 << (type - 0xd0)); break;
    case 0xd9:
    case 0xda:
    case 0xdb: push_text(in, take_number(in, 1 << (type - 0xd9))); break;
    case 0xdc:
    case 0xdd: push_array(in, take_number(in, type == 0xdc ? 2 : 4)); break;
    case 0xde:
    case 0xdf: push_map(in, take_number(in, type == 0xde ? 2 : 4)); break;
    default: sk_lua.L_error(lua, "Bad data format in input.");
    }
}

static void push_next(msgpack_reader *in)
{
    sk_script_charge(in->lua, in->engine, 1);
    sk_lua.L_checkstack(in->lua, 4, "too many return values at once; use unpack_one or unpack_limit instead.");
    if (++in->depth > READ_DEPTH_MAX) sk_lua.L_error(in->lua, "too many levels in input.");
    uint8_t type = *take(in, 1);
    if (type < 0x80) sk_lua.pushnumber(in->lua, type);
    else if (type < 0x90) push_map(in, type & 15);
    else if (type < 0xa0) push_array(in, type & 15);
    else if (type < 0xc0) push_text(in, type & 31);
    else if (type >= 0xe0) sk_lua.pushnumber(in->lua, (int8_t)type);
    else push_typed(in, type);
    in->depth--;
}

// At most `limit` values from an offset on; behind the place to go on from (-1: that was all) if a limit was asked for.
static int unpack(lua_State *lua, ptrdiff_t limit, ptrdiff_t offset, bool tells_place)
{
    size_t size;
    const uint8_t *bytes = (const uint8_t *)sk_lua.L_checklstring(lua, 1, &size);
    if (offset < 0 || limit < 0)
        return sk_lua.L_error(lua, "Invalid request to unpack with offset of %d and limit of %d.", (int)offset,
                              (int)size);
    if ((size_t)offset > size)
        return sk_lua.L_error(lua, "Start offset %d greater than input length %d.", (int)offset, (int)size);
    sk_lua.settop(lua, 1);
    if (tells_place) sk_lua.pushnil(lua);
    msgpack_reader in = {.lua = lua, .engine = sk_script_engine_of(lua), .at = bytes + offset, .end = bytes + size};
    for (ptrdiff_t i = 0; in.at < in.end && i < limit; i++) push_next(&in);
    if (tells_place) {
        sk_lua.pushnumber(lua, in.at == in.end ? -1 : (double)(in.at - bytes));
        sk_lua.replace(lua, 2);
    }
    return sk_lua.gettop(lua) - 1;
}

static int run_unpack(lua_State *lua)
{
    return unpack(lua, PTRDIFF_MAX, 0, false);
}

static int run_unpack_one(lua_State *lua)
{
    return unpack(lua, 1, sk_lua.L_optinteger(lua, 2, 0), true);
}

static int run_unpack_limit(lua_State *lua)
{
    ptrdiff_t limit = sk_lua.L_checkinteger(lua, 2);
    ptrdiff_t offset = sk_lua.L_optinteger(lua, 3, 0);
    return limit || offset ? unpack(lua, limit, offset, true) : unpack(lua, PTRDIFF_MAX, 0, false);
}

void sk_script_open_msgpack(lua_State *lua)
{
    static const sk_lua_entry entries[] = {
        {"pack", run_pack},
        {"unpack", run_unpack},
        {"unpack_one", run_unpack_one},
        {"unpack_limit", run_unpack_limit},
    };
    sk_lua.createtable(lua, 0, 8);
    sk_script_register(lua, entries, sizeof entries / sizeof *entries);
    sk_lua.pushstring(lua, "cmsgpack");
    sk_lua.setfield(lua, -2, "_NAME");
    sk_lua.pushstring(lua, "lua-cmsgpack 0.4.0");
    sk_lua.setfield(lua, -2, "_VERSION");
}
