// A script's first line, if it is "#!lua flags=no-writes,allow-oom", and a library's: "#!lua name=mine".
#include "resp/resp.h"
#include "eval/lua/engine.h"

static const struct {
    const char *name;
    uint32_t flag;
} known[] = {
    {"no-writes", SK_SCRIPT_NO_WRITES},
    {"allow-oom", SK_SCRIPT_ALLOW_OOM},
    {"allow-stale", SK_SCRIPT_ALLOW_STALE},
    {"no-cluster", SK_SCRIPT_NO_CLUSTER},
    {"allow-cross-slot-keys", SK_SCRIPT_CROSS_SLOT},
};

enum { KNOWN_COUNT = sizeof known / sizeof *known };

uint32_t sk_script_flag_named(sk_slice name)
{
    for (size_t i = 0; i < KNOWN_COUNT; i++) {
        if (sk_slice_equal(name, sk_slice_text(known[i].name))) return known[i].flag;
    }
    return 0;
}

void sk_script_reply_flags(sk_reply *reply, uint32_t flags)
{
    size_t count = 0;
    for (size_t i = 0; i < KNOWN_COUNT; i++) count += (flags & known[i].flag) != 0;
    sk_reply_set(reply, count);
    for (size_t i = 0; i < KNOWN_COUNT; i++) {
        if (flags & known[i].flag) sk_reply_simple(reply, known[i].name);
    }
}

static bool has_header(sk_slice text)
{
    return text.size >= 2 && memcmp(text.data, "#!", 2) == 0;
}

// Cuts what is before the separator off the front.
static sk_slice cut(sk_slice *rest, char separator)
{
    const uint8_t *found = memchr(rest->data, separator, rest->size);
    size_t size = found ? (size_t)(found - rest->data) : rest->size;
    sk_slice part = sk_slice_make(rest->data, size);
    size += found != NULL;
    *rest = sk_slice_make(rest->data + size, rest->size - size);
    return part;
}

static bool add_flags(sk_slice list, uint32_t *flags, sk_reply *reply)
{
    while (list.size) {
        sk_slice name = cut(&list, ',');
        uint32_t flag = sk_script_flag_named(name);
        if (!flag) {
            sk_reply_errorf(reply, "ERR Unexpected flag in script shebang: %.*s", (int)name.size,
                            (const char *)name.data);
            return false;
        }
        *flags |= flag;
    }
    return true;
}

bool sk_script_flags(sk_slice text, uint32_t *flags, sk_buffer *out)
{
    static const char option[] = "flags=";
    sk_reply reply = {.out = out, .resp = 2};
    *flags = 0;
    if (!has_header(text)) return true;
    *flags = SK_SCRIPT_DECLARED;
    if (!memchr(text.data, '\n', text.size)) {
        sk_reply_error(&reply, "ERR Invalid script shebang");
        return false;
    }
    sk_slice line = cut(&text, '\n');
    sk_slice engine = cut(&line, ' ');
    if (!sk_slice_equal(engine, sk_slice_text("#!lua"))) {
        sk_reply_errorf(&reply, "ERR Unexpected engine in script shebang: %.*s", (int)engine.size,
                        (const char *)engine.data);
        return false;
    }
    while (line.size) {
        sk_slice part = cut(&line, ' ');
        if (part.size < sizeof option - 1 || memcmp(part.data, option, sizeof option - 1) != 0) {
            sk_reply_errorf(&reply, "ERR Unknown lua shebang option: %.*s", (int)part.size, (const char *)part.data);
            return false;
        }
        sk_slice list = sk_slice_make(part.data + sizeof option - 1, part.size - (sizeof option - 1));
        if (!add_flags(list, flags, &reply)) return false;
    }
    return true;
}

sk_slice sk_script_body(sk_slice text)
{
    const uint8_t *line_end = has_header(text) ? memchr(text.data, '\n', text.size) : NULL;
    return line_end ? sk_slice_make(line_end, text.size - (size_t)(line_end - text.data)) : text;
}

// ---- Libraries ----

bool sk_script_name_key(sk_slice name, char key[SK_SCRIPT_NAME_MAX + 1])
{
    if (!name.size || name.size > SK_SCRIPT_NAME_MAX) return false;
    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = name.data[i] >= 'A' && name.data[i] <= 'Z' ? (uint8_t)(name.data[i] + 'a' - 'A') : name.data[i];
        if (!(c >= 'a' && c <= 'z') && !(c >= '0' && c <= '9') && c != '_') return false;
        key[i] = (char)c;
    }
    key[name.size] = '\0';
    return true;
}

static bool find_name(sk_slice line, sk_slice *name, sk_reply *reply)
{
    *name = (sk_slice){0};
    while (line.size) {
        sk_slice part = cut(&line, ' '), value = part;
        if (!part.size) continue;
        if (!sk_slice_equal_nocase(cut(&value, '='), "name")) {
            sk_reply_errorf(reply, "ERR Invalid metadata value given: %.*s", (int)part.size, (const char *)part.data);
            return false;
        }
        if (name->data) {
            sk_reply_error(reply, "ERR Invalid metadata value, name argument was given multiple times");
            return false;
        }
        bool quoted =
            value.size >= 2 && (*value.data == '"' || *value.data == '\'') && value.data[value.size - 1] == *value.data;
        *name = quoted ? sk_slice_make(value.data + 1, value.size - 2) : value;
    }
    if (!name->data) sk_reply_error(reply, "ERR Library name was not given");
    return name->data != NULL;
}

bool sk_script_library_name(sk_slice text, sk_slice *name, sk_buffer *out)
{
    sk_reply reply = {.out = out, .resp = 2};
    if (!has_header(text) || !memchr(text.data, '\n', text.size)) {
        sk_reply_error(&reply, has_header(text) ? "ERR Invalid library metadata" : "ERR Missing library metadata");
        return false;
    }
    sk_slice line = cut(&text, '\n');
    if (line.data[line.size - 1] == '\r') line.size--;
    sk_slice engine = cut(&line, ' ');
    char key[SK_SCRIPT_NAME_MAX + 1];
    if (!find_name(line, name, &reply)) return false;
    if (!sk_script_name_key(*name, key)) sk_reply_error(&reply, "ERR " SK_SCRIPT_BAD_NAME);
    else if (!sk_slice_equal_nocase(engine, "#!lua"))
        sk_reply_errorf(&reply, "ERR Engine '%.*s' not found", (int)engine.size - 2, (const char *)engine.data + 2);
    else return true;
    return false;
}
