// The table `cjson`, with the numbers, errors and settings of the one in Redis. Texts are made in the engine's scratch,
// so that an error loses nothing and a table that has itself many times over ends at the limit of memory.
#include "eval/lua/json.h"

#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/json_write.h"
#include "base/text.h"
#include "eval/lua/engine.h"

enum { NUMBER_SIZE_MAX = 40, ARRAY_NOT = -1 };

static void check_arguments(lua_State *lua)
{
    if (sk_lua.gettop(lua) != 1) sk_lua.L_argerror(lua, 1, "expected 1 argument");
}

// ---- Writing ----

typedef struct json_writer {
    lua_State *lua;
    sk_script_engine *engine;
    sk_buffer *out;
    int depth;
} json_writer;

static void write_value(json_writer *to);

static void refuse(json_writer *to, int at, const char *why)
{
    sk_lua.L_error(to->lua, "Cannot serialise %s: %s", sk_lua.typename(to->lua, sk_lua.type(to->lua, at)), why);
}

static void write_text(json_writer *to, int at)
{
    size_t size;
    const uint8_t *text = (const uint8_t *)sk_lua.tolstring(to->lua, at, &size);
    sk_script_charge(to->lua, to->engine, size / 4);
    sk_json_append_string(to->out, sk_slice_make(text, size), SK_JSON_CJSON);
}

static void write_number(json_writer *to, int at)
{
    double number = sk_lua.tonumber(to->lua, at);
    int invalid = to->engine->json.encode_invalid;
    if (!isfinite(number) && invalid == SK_JSON_REFUSE) refuse(to, at, "must not be NaN or Inf");
    if (!isfinite(number) && invalid == SK_JSON_NULL) {
        sk_buffer_append_text(to->out, "null");
    } else if (isnan(number)) {
        sk_buffer_append_text(to->out, "nan");
    } else {
        char text[NUMBER_SIZE_MAX];
        int size = snprintf(text, sizeof text, "%.*g", to->engine->json.precision, number);
        sk_buffer_append(to->out, text, (size_t)size);
    }
}

// The greatest index of the table at the top if it has nothing but indices, or ARRAY_NOT.
static int array_size(json_writer *to)
{
    lua_State *lua = to->lua;
    const sk_json_settings *settings = &to->engine->json;
    double greatest = 0;
    int64_t count = 0;
    for (sk_lua.pushnil(lua); sk_lua.next(lua, -2); sk_lua.settop(lua, -2), count++) {
        double key = sk_lua.type(lua, -2) == SK_LUA_NUMBER ? sk_lua.tonumber(lua, -2) : 0;
        if (!(key >= 1 && key <= INT_MAX && floor(key) == key)) {
            sk_lua.settop(lua, -3);
            return ARRAY_NOT;
        }
        if (key > greatest) greatest = key;
    }
    sk_script_charge(lua, to->engine, (uint64_t)count);
    bool is_sparse = settings->sparse_ratio > 0 && greatest > (double)count * settings->sparse_ratio &&
                     greatest > settings->sparse_safe;
    if (is_sparse && !settings->sparse_convert) refuse(to, -1, "excessively sparse array");
    return is_sparse ? ARRAY_NOT : (int)greatest;
}

static void write_array(json_writer *to, int size)
{
    sk_buffer_append_byte(to->out, '[');
    for (int i = 1; i <= size; i++) {
        if (i > 1) sk_buffer_append_byte(to->out, ',');
        sk_lua.rawgeti(to->lua, -1, i);
        write_value(to);
        sk_lua.settop(to->lua, -2);
    }
    sk_buffer_append_byte(to->out, ']');
}

static void write_object(json_writer *to)
{
    lua_State *lua = to->lua;
    bool is_first = true;
    sk_buffer_append_byte(to->out, '{');
    for (sk_lua.pushnil(lua); sk_lua.next(lua, -2); sk_lua.settop(lua, -2)) {
        if (!is_first) sk_buffer_append_byte(to->out, ',');
        is_first = false;
        int type = sk_lua.type(lua, -2);
        if (type == SK_LUA_NUMBER) {
            sk_buffer_append_byte(to->out, '"');
            write_number(to, -2);
            sk_buffer_append_byte(to->out, '"');
        } else if (type == SK_LUA_STRING) {
            write_text(to, -2);
        } else {
            refuse(to, -2, "table key must be a number or string");
        }
        sk_buffer_append_byte(to->out, ':');
        write_value(to);
    }
    sk_buffer_append_byte(to->out, '}');
}

static void write_table(json_writer *to)
{
    if (++to->depth > to->engine->json.encode_depth_max || !sk_lua.checkstack(to->lua, 5))
        sk_lua.L_error(to->lua, "Cannot serialise, excessive nesting (%d)", to->depth);
    int size = array_size(to);
    if (size > 0) write_array(to, size);
    else write_object(to);
    to->depth--;
}

static void write_value(json_writer *to)
{
    sk_script_charge(to->lua, to->engine, 1);
    sk_script_check_scratch(to->lua, to->engine);
    switch (sk_lua.type(to->lua, -1)) {
    case SK_LUA_STRING: write_text(to, -1); break;
    case SK_LUA_NUMBER: write_number(to, -1); break;
    case SK_LUA_BOOLEAN: sk_buffer_append_text(to->out, sk_lua.toboolean(to->lua, -1) ? "true" : "false"); break;
    case SK_LUA_TABLE: write_table(to); break;
    case SK_LUA_NIL: sk_buffer_append_text(to->out, "null"); break;
    case SK_LUA_LIGHT: // cjson.null, the only one that a script has
        sk_buffer_append_text(to->out, "null");
        break;
    default: refuse(to, -1, "type not supported");
    }
}

static int run_encode(lua_State *lua)
{
    check_arguments(lua);
    sk_script_engine *engine = sk_script_engine_of(lua);
    json_writer to = {.lua = lua, .engine = engine, .out = &engine->scratch};
    sk_buffer_clear(to.out);
    write_value(&to);
    sk_lua.pushlstring(lua, (const char *)to.out->data, to.out->size);
    return 1;
}

// ---- Reading ----

enum kind {
    T_OBJ_BEGIN,
    T_OBJ_END,
    T_ARR_BEGIN,
    T_ARR_END,
    T_STRING,
    T_NUMBER,
    T_BOOLEAN,
    T_NULL,
    T_COLON,
    T_COMMA,
    T_END,
    T_ERROR
};
static const char *const kind_names[] = {"T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END", "T_STRING", "T_NUMBER",
                                         "T_BOOLEAN",   "T_NULL",    "T_COLON",     "T_COMMA",   "T_END"};

typedef struct token {
    enum kind kind;
    ptrdiff_t begin;
    double number;   // T_NUMBER, T_BOOLEAN
    const char *why; // T_ERROR
} token;

typedef struct json_reader {
    lua_State *lua;
    sk_script_engine *engine;
    const char *text, *at; // a NUL ends it
    sk_buffer *unescaped;  // of T_STRING
    int depth;
} json_reader;

static token broken(json_reader *in, const char *why)
{
    return (token){.kind = T_ERROR, .begin = in->at - in->text, .why = why};
}

// Four hexadecimal digits, or -1. Stops at the NUL.
static int read_unit(const char *at)
{
    int unit = 0;
    for (int i = 0; i < 4; i++) {
        char c = at[i];
        int digit = c >= '0' && c <= '9'                     ? c - '0'
                    : (c | 0x20) >= 'a' && (c | 0x20) <= 'f' ? (c | 0x20) - 'a' + 10
                                                             : -1;
        if (digit < 0) return -1;
        unit = unit << 4 | digit;
    }
    return unit;
}

// \u at in->at, and the second half of a pair.
static bool read_unicode(json_reader *in)
{
    int code = read_unit(in->at + 2);
    if (code < 0) return false;
    in->at += 6;
    if ((code & 0xf800) == 0xd800) {
        int low = code & 0x400 || in->at[0] != '\\' || in->at[1] != 'u' ? -1 : read_unit(in->at + 2);
        if (low < 0 || (low & 0xfc00) != 0xdc00) {
            in->at -= 6;
            return false;
        }
        code = ((code & 0x3ff) << 10 | (low & 0x3ff)) + 0x10000;
        in->at += 6;
    }
    sk_text_append_character(in->unescaped, (uint32_t)code);
    return true;
}

static token read_text(json_reader *in)
{
    static const char from[] = "\"\\/btnfr", to[] = "\"\\/\b\t\n\f\r";
    ptrdiff_t begin = in->at++ - in->text;
    sk_buffer_clear(in->unescaped);
    for (;;) {
        size_t plain = strcspn(in->at, "\"\\");
        sk_buffer_append(in->unescaped, in->at, plain);
        in->at += plain;
        if (*in->at == '"') break;
        if (!*in->at) return broken(in, "unexpected end of string");
        if (in->at[1] == 'u') {
            if (!read_unicode(in)) return broken(in, "invalid unicode escape code");
            continue;
        }
        const char *found = in->at[1] ? strchr(from, in->at[1]) : NULL;
        if (!found) return broken(in, "invalid escape code");
        sk_buffer_append_byte(in->unescaped, (uint8_t)to[found - from]);
        in->at += 2;
    }
    in->at++;
    return (token){.kind = T_STRING, .begin = begin};
}

// What strtod takes, but JSON does not: +1, 0x1, 01, inf, nan.
static bool is_invalid_number(const char *at)
{
    if (*at == '+') return true;
    if (*at == '-') at++;
    if (*at == '0') return (at[1] | 0x20) == 'x' || (at[1] >= '0' && at[1] <= '9');
    return strncasecmp(at, "inf", 3) == 0 || strncasecmp(at, "nan", 3) == 0;
}

static token read_number(json_reader *in)
{
    char *end;
    token found = {.kind = T_NUMBER, .begin = in->at - in->text, .number = strtod(in->at, &end)};
    if (end == in->at) return broken(in, "invalid number");
    in->at = end;
    return found;
}

static token read_word(json_reader *in, const char *word, enum kind kind, double value)
{
    token found = {.kind = kind, .begin = in->at - in->text, .number = value};
    in->at += strlen(word);
    return found;
}

static token next_token(json_reader *in)
{
    static const char marks[] = "{}[]:,";
    static const enum kind kinds[] = {T_OBJ_BEGIN, T_OBJ_END, T_ARR_BEGIN, T_ARR_END, T_COLON, T_COMMA};
    in->at += strspn(in->at, " \t\n\r");
    char c = *in->at;
    bool keeps_invalid = in->engine->json.decode_invalid;
    if (!c) return (token){.kind = T_END, .begin = in->at - in->text};
    const char *mark = strchr(marks, c);
    if (mark) return (token){.kind = kinds[mark - marks], .begin = in->at++ - in->text};
    if (c == '"') return read_text(in);
    if (c == '-' || (c >= '0' && c <= '9'))
        return !keeps_invalid && is_invalid_number(in->at) ? broken(in, "invalid number") : read_number(in);
    if (strncmp(in->at, "true", 4) == 0) return read_word(in, "true", T_BOOLEAN, 1);
    if (strncmp(in->at, "false", 5) == 0) return read_word(in, "false", T_BOOLEAN, 0);
    if (strncmp(in->at, "null", 4) == 0) return read_word(in, "null", T_NULL, 0);
    if (keeps_invalid && is_invalid_number(in->at)) return read_number(in);
    return broken(in, "invalid token");
}

static void refuse_token(json_reader *in, const char *expected, const token *found)
{
    sk_lua.L_error(in->lua, "Expected %s but found %s at character %d", expected,
                   found->kind == T_ERROR ? found->why : kind_names[found->kind], (int)found->begin + 1);
}

static void push_value(json_reader *in, const token *first);

static void push_text(json_reader *in)
{
    sk_lua.pushlstring(in->lua, (const char *)in->unescaped->data, in->unescaped->size);
}

static void descend(json_reader *in)
{
    if (++in->depth > in->engine->json.decode_depth_max || !sk_lua.checkstack(in->lua, 4))
        sk_lua.L_error(in->lua, "Found too many nested data structures (%d) at character %d", in->depth,
                       (int)(in->at - in->text));
    sk_lua.createtable(in->lua, 0, 0);
}

static void push_object(json_reader *in)
{
    descend(in);
    token found = next_token(in);
    while (found.kind != T_OBJ_END) {
        if (found.kind != T_STRING) refuse_token(in, "object key string", &found);
        push_text(in);
        found = next_token(in);
        if (found.kind != T_COLON) refuse_token(in, "colon", &found);
        found = next_token(in);
        push_value(in, &found);
        sk_lua.rawset(in->lua, -3);
        found = next_token(in);
        if (found.kind == T_OBJ_END) break;
        if (found.kind != T_COMMA) refuse_token(in, "comma or object end", &found);
        found = next_token(in);
        if (found.kind == T_OBJ_END) refuse_token(in, "object key string", &found);
    }
    in->depth--;
}

static void push_array(json_reader *in)
{
    descend(in);
    token found = next_token(in);
    for (int i = 1; found.kind != T_ARR_END; i++) {
        push_value(in, &found);
        sk_lua.rawseti(in->lua, -2, i);
        found = next_token(in);
        if (found.kind == T_ARR_END) break;
        if (found.kind != T_COMMA) refuse_token(in, "comma or array end", &found);
        found = next_token(in);
        if (found.kind == T_ARR_END) refuse_token(in, "value", &found);
    }
    in->depth--;
}

static void push_value(json_reader *in, const token *first)
{
    sk_script_charge(in->lua, in->engine, 1);
    switch (first->kind) {
    case T_STRING: push_text(in); break;
    case T_NUMBER: sk_lua.pushnumber(in->lua, first->number); break;
    case T_BOOLEAN: sk_lua.pushboolean(in->lua, first->number != 0); break;
    case T_NULL: sk_lua.pushlightuserdata(in->lua, NULL); break; // cjson.null: a table cannot keep nil
    case T_OBJ_BEGIN: push_object(in); break;
    case T_ARR_BEGIN: push_array(in); break;
    default: refuse_token(in, "value", first);
    }
}

static int run_decode(lua_State *lua)
{
    check_arguments(lua);
    sk_script_engine *engine = sk_script_engine_of(lua);
    size_t size;
    const char *text = sk_lua.L_checklstring(lua, 1, &size);
    if (size >= 2 && (!text[0] || !text[1]))
        return sk_lua.L_error(lua, "JSON parser does not support UTF-16 or UTF-32");
    sk_script_charge(lua, engine, size / 4);
    json_reader in = {.lua = lua, .engine = engine, .text = text, .at = text, .unescaped = &engine->scratch};
    token found = next_token(&in);
    push_value(&in, &found);
    found = next_token(&in);
    if (found.kind != T_END) refuse_token(&in, "the end", &found);
    return 1;
}

// ---- Settings: each takes new values, if there are any, and gives those that hold. For the script that sets them alone ----

static void take_integer(lua_State *lua, int at, int *setting, int least, int most)
{
    if (sk_lua.type(lua, at) > SK_LUA_NIL) {
        ptrdiff_t value = sk_lua.L_checkinteger(lua, at);
        if (value < least || value > most) {
            sk_lua.pushfstring(lua, "expected integer between %d and %d", least, most);
            sk_lua.L_argerror(lua, 1, sk_lua.tolstring(lua, -1, NULL));
        }
        *setting = (int)value;
    }
    sk_lua.pushnumber(lua, *setting);
}

// "off", "on", and "null" if there is a third.
static void take_option(lua_State *lua, int at, int *setting, int count)
{
    static const char *const names[] = {"off", "on", "null"};
    if (sk_lua.type(lua, at) == SK_LUA_BOOLEAN) {
        *setting = sk_lua.toboolean(lua, at);
    } else if (sk_lua.type(lua, at) > SK_LUA_NIL) {
        const char *given = sk_lua.L_checklstring(lua, at, NULL);
        int found = 0;
        while (found < count && strcmp(names[found], given) != 0) found++;
        if (found == count) {
            sk_lua.pushfstring(lua, "invalid option '%s'", given);
            sk_lua.L_argerror(lua, at, sk_lua.tolstring(lua, -1, NULL));
        }
        *setting = found;
    }
    if (*setting < 2) sk_lua.pushboolean(lua, *setting);
    else sk_lua.pushstring(lua, names[*setting]);
}

static sk_json_settings *settings_of(lua_State *lua, int arguments)
{
    if (sk_lua.gettop(lua) > arguments) sk_lua.L_argerror(lua, arguments + 1, "found too many arguments");
    sk_lua.settop(lua, arguments);
    return &sk_script_engine_of(lua)->json;
}

static int run_sparse(lua_State *lua)
{
    sk_json_settings *settings = settings_of(lua, 3);
    take_option(lua, 1, &settings->sparse_convert, 2);
    take_integer(lua, 2, &settings->sparse_ratio, 0, INT_MAX);
    take_integer(lua, 3, &settings->sparse_safe, 0, INT_MAX);
    return 3;
}

enum { DEPTH_MAX = 1000 }; // a level of tables is one of C

static int run_encode_depth(lua_State *lua)
{
    take_integer(lua, 1, &settings_of(lua, 1)->encode_depth_max, 1, DEPTH_MAX);
    return 1;
}

static int run_decode_depth(lua_State *lua)
{
    take_integer(lua, 1, &settings_of(lua, 1)->decode_depth_max, 1, DEPTH_MAX);
    return 1;
}

static int run_precision(lua_State *lua)
{
    take_integer(lua, 1, &settings_of(lua, 1)->precision, 1, 17);
    return 1;
}

static int run_encode_invalid(lua_State *lua)
{
    take_option(lua, 1, &settings_of(lua, 1)->encode_invalid, 3);
    return 1;
}

static int run_decode_invalid(lua_State *lua)
{
    take_option(lua, 1, &settings_of(lua, 1)->decode_invalid, 2);
    return 1;
}

static int run_keep_buffer(lua_State *lua)
{
    int kept = 1; // it is, and nothing depends on it
    (void)settings_of(lua, 1);
    take_option(lua, 1, &kept, 2);
    return 1;
}

void sk_script_open_json(lua_State *lua)
{
    static const sk_lua_entry entries[] = {
        {"encode", run_encode},
        {"decode", run_decode},
        {"encode_sparse_array", run_sparse},
        {"encode_max_depth", run_encode_depth},
        {"decode_max_depth", run_decode_depth},
        {"encode_number_precision", run_precision},
        {"encode_invalid_numbers", run_encode_invalid},
        {"decode_invalid_numbers", run_decode_invalid},
        {"encode_keep_buffer", run_keep_buffer},
    };
    sk_lua.createtable(lua, 0, 16);
    sk_script_register(lua, entries, sizeof entries / sizeof *entries);
    sk_lua.pushlightuserdata(lua, NULL);
    sk_lua.setfield(lua, -2, "null");
    sk_lua.pushstring(lua, "cjson");
    sk_lua.setfield(lua, -2, "_NAME");
    sk_lua.pushstring(lua, "2.1.0");
    sk_lua.setfield(lua, -2, "_VERSION");
}
