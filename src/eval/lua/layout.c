// The table `struct`: values as bytes of a layout, as in C's structs.
//
//   < > =      little endian, big endian, this machine's (Skein says little: a script gives the same everywhere)
//   ! !n       values lie at multiples of their size, or of n if that is less
//   b h l i in signed integers of 1, 2, 8, 4 and n bytes; B H L I In unsigned
//   f d        float, double
//   cn c0 s    n bytes; as many as the number before says, or all; up to a NUL
//   x          a byte that says nothing
#include <ctype.h>
#include <limits.h>

#include "eval/lua/engine.h"

enum { INTEGER_SIZE_MAX = 32, ALIGNMENT = 8 };

typedef struct struct_layout {
    lua_State *lua;
    const char *at;
    bool big;
    size_t alignment;
} struct_layout;

typedef struct layout_item {
    char option;
    size_t size;
} layout_item;

static bool is_power_of_two(size_t number)
{
    return number && !(number & (number - 1));
}

static size_t read_number(struct_layout *in, size_t otherwise)
{
    if (!isdigit((unsigned char)*in->at)) return otherwise;
    size_t number = 0;
    for (; isdigit((unsigned char)*in->at); in->at++) {
        if (number > INT_MAX / 10 - 1) sk_lua.L_error(in->lua, "integral size overflow");
        number = number * 10 + (size_t)(*in->at - '0');
    }
    return number;
}

static layout_item next_item(struct_layout *in)
{
    layout_item next = {.option = *in->at++};
    switch (next.option) {
    case 'b':
    case 'B':
    case 'x': next.size = 1; break;
    case 'h':
    case 'H': next.size = 2; break;
    case 'f': next.size = 4; break;
    case 'l':
    case 'L':
    case 'T':
    case 'd': next.size = 8; break;
    case 'c': next.size = read_number(in, 1); break;
    case 'i':
    case 'I':
        next.size = read_number(in, 4);
        if (next.size > INTEGER_SIZE_MAX)
            sk_lua.L_error(in->lua, "integral size %d is larger than limit of %d", (int)next.size,
                           (int)INTEGER_SIZE_MAX);
        break;
    case '<':
    case '>':
    case '=': in->big = next.option == '>'; break;
    case '!':
        in->alignment = read_number(in, ALIGNMENT);
        if (!is_power_of_two(in->alignment)) sk_lua.L_error(in->lua, "alignment is not a power of 2");
        break;
    case 's':
    case ' ': break;
    default:
        sk_lua.pushfstring(in->lua, "invalid format option '%c'", next.option);
        sk_lua.L_argerror(in->lua, 1, sk_lua.tolstring(in->lua, -1, NULL));
    }
    return next;
}

static size_t padding(const struct_layout *in, const layout_item *next, size_t at)
{
    if (!next->size || next->option == 'c') return 0;
    size_t unit = next->size < in->alignment ? next->size : in->alignment;
    return (unit - (at & (unit - 1))) & (unit - 1);
}

static bool is_integer(const layout_item *next)
{
    return strchr("bBhHlLTiI", next->option) != NULL;
}

// ---- Writing ----

static void write_bits(sk_buffer *out, uint64_t bits, uint8_t above, size_t size, bool big)
{
    for (size_t i = 0; i < size; i++) {
        size_t place = big ? size - 1 - i : i;
        if (place < 8) sk_buffer_append_byte(out, (uint8_t)(bits >> 8 * place));
        else sk_buffer_append_byte(out, above);
    }
}

static void write_real(struct_layout *in, sk_buffer *out, int argument, size_t size)
{
    double number = sk_lua.L_checknumber(in->lua, argument);
    float narrow = (float)number;
    uint32_t narrow_bits;
    uint64_t bits;
    memcpy(&narrow_bits, &narrow, sizeof narrow);
    memcpy(&bits, &number, sizeof number);
    write_bits(out, size == 4 ? narrow_bits : bits, 0, size, in->big);
}

static void write_integer(struct_layout *in, sk_buffer *out, int argument, size_t size)
{
    double number = sk_lua.L_checknumber(in->lua, argument);
    uint64_t bits = number >= 0x1p63    ? number < 0x1p64 ? (uint64_t)number : 0
                    : number >= -0x1p63 ? (uint64_t)(int64_t)number
                                        : (uint64_t)1 << 63;
    write_bits(out, bits, number < 0 ? 0xff : 0, size, in->big);
}

static void write_text(struct_layout *in, sk_buffer *out, int argument, const layout_item *next)
{
    size_t size;
    const char *text = sk_lua.L_checklstring(in->lua, argument, &size);
    size_t wanted = next->size ? next->size : size;
    if (size < wanted) sk_lua.L_argerror(in->lua, argument + 1, "string too short"); // the next one, as Redis says
    sk_buffer_append(out, text, wanted);
    if (next->option == 's') sk_buffer_append_byte(out, 0);
}

static int run_pack(lua_State *lua)
{
    sk_script_engine *engine = sk_script_engine_of(lua);
    struct_layout in = {.lua = lua, .at = sk_lua.L_checklstring(lua, 1, NULL), .alignment = 1};
    sk_buffer *out = &engine->scratch;
    int argument = 2;
    sk_script_charge_arguments(lua);
    sk_buffer_clear(out);
    sk_lua.pushnil(lua); // what is not there is nil
    while (*in.at) {
        sk_script_charge(lua, engine, 1);
        sk_script_check_scratch(lua, engine);
        layout_item next = next_item(&in);
        for (size_t i = padding(&in, &next, out->size); i; i--) sk_buffer_append_byte(out, 0);
        if (is_integer(&next)) write_integer(&in, out, argument++, next.size);
        else if (next.option == 'f' || next.option == 'd') write_real(&in, out, argument++, next.size);
        else if (next.option == 'c' || next.option == 's') write_text(&in, out, argument++, &next);
        else if (next.option == 'x') sk_buffer_append_byte(out, 0);
    }
    sk_lua.pushlstring(lua, (const char *)out->data, out->size);
    return 1;
}

// ---- Reading ----

static uint64_t read_bits(const struct_layout *in, const uint8_t *bytes, size_t size)
{
    uint64_t bits = 0;
    for (size_t i = 0; i < size && i < 8; i++) bits |= (uint64_t)bytes[in->big ? size - 1 - i : i] << 8 * i;
    return bits;
}

static void push_number(const struct_layout *in, const layout_item *next, const uint8_t *bytes)
{
    uint64_t bits = read_bits(in, bytes, next->size);
    uint32_t narrow_bits = (uint32_t)bits;
    float narrow;
    double number;
    memcpy(&narrow, &narrow_bits, sizeof narrow);
    memcpy(&number, &bits, sizeof number);
    int unused = next->size < 8 ? 64 - 8 * (int)next->size : 0;
    if (next->option == 'f') number = (double)narrow;
    else if (next->option != 'd')
        number = islower((unsigned char)next->option) ? (double)((int64_t)(bits << unused) >> unused) : (double)bits;
    sk_lua.pushnumber(in->lua, number);
}

// Its size becomes known: of 'c0' by the number before, which it takes away, of 's' by its NUL, which counts.
static void push_text(const struct_layout *in, layout_item *next, const uint8_t *bytes, size_t left)
{
    lua_State *lua = in->lua;
    if (next->option == 's') {
        const uint8_t *end = memchr(bytes, 0, left);
        if (!end) sk_lua.L_error(lua, "unfinished string in data");
        next->size = (size_t)(end - bytes) + 1;
        sk_lua.pushlstring(lua, (const char *)bytes, next->size - 1);
        return;
    }
    if (!next->size) {
        if (sk_lua.gettop(lua) < 3 || !sk_lua.isnumber(lua, -1))
            sk_lua.L_error(lua, "format 'c0' needs a previous size");
        double size = sk_lua.tonumber(lua, -1);
        sk_lua.settop(lua, -2);
        if (!(size >= 0 && size <= (double)left)) sk_lua.L_argerror(lua, 2, "data string too short");
        next->size = (size_t)size;
    }
    sk_lua.pushlstring(lua, (const char *)bytes, next->size);
}

static int run_unpack(lua_State *lua)
{
    size_t size;
    struct_layout in = {.lua = lua, .at = sk_lua.L_checklstring(lua, 1, NULL), .alignment = 1};
    const uint8_t *bytes = (const uint8_t *)sk_lua.L_checklstring(lua, 2, &size);
    ptrdiff_t from = sk_lua.L_optinteger(lua, 3, 1);
    if (from < 1) return sk_lua.L_argerror(lua, 3, "offset must be 1 or greater");
    size_t at = (size_t)from - 1;
    sk_lua.settop(lua, 2);
    while (*in.at) {
        sk_script_charge(lua, sk_script_engine_of(lua), 1);
        sk_lua.L_checkstack(lua, 3, "too many results");
        layout_item next = next_item(&in);
        if (at <= size) at += padding(&in, &next, at);
        if (at > size || next.size > size - at) return sk_lua.L_argerror(lua, 2, "data string too short");
        if (next.option == 'c' || next.option == 's') push_text(&in, &next, bytes + at, size - at);
        else if (next.option != 'x' && next.size) push_number(&in, &next, bytes + at);
        at += next.size;
    }
    sk_lua.pushnumber(lua, (double)at + 1);
    return sk_lua.gettop(lua) - 2;
}

static int run_size(lua_State *lua)
{
    struct_layout in = {.lua = lua, .at = sk_lua.L_checklstring(lua, 1, NULL), .alignment = 1};
    size_t size = 0;
    while (*in.at) {
        layout_item next = next_item(&in);
        if (next.option == 's') return sk_lua.L_argerror(lua, 1, "option 's' has no fixed size");
        if (next.option == 'c' && !next.size) return sk_lua.L_argerror(lua, 1, "option 'c0' has no fixed size");
        size += padding(&in, &next, size) + next.size;
    }
    sk_lua.pushnumber(lua, (double)size);
    return 1;
}

void sk_script_open_layout(lua_State *lua)
{
    static const sk_lua_entry entries[] = {{"pack", run_pack}, {"unpack", run_unpack}, {"size", run_size}};
    sk_lua.createtable(lua, 0, 4);
    sk_script_register(lua, entries, sizeof entries / sizeof *entries);
}
