// A script's first line, if it is "#!lua flags=no-writes,allow-oom".
#include "redis/resp.h"
#include "script/script.h"

static const struct {
    const char *name;
    uint32_t flag;
} known[] = {
    {"no-writes", SK_SCRIPT_NO_WRITES},     {"allow-oom", SK_SCRIPT_ALLOW_OOM},
    {"allow-stale", SK_SCRIPT_ALLOW_STALE}, {"no-cluster", 0},
    {"allow-cross-slot-keys", 0}, // all keys of a space are in one place
};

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
        size_t i = 0;
        while (i < sizeof known / sizeof *known && !sk_slice_equal(name, sk_slice_text(known[i].name))) i++;
        if (i == sizeof known / sizeof *known) {
            sk_reply_errorf(reply, "ERR Unexpected flag in script shebang: %.*s", (int)name.size,
                            (const char *)name.data);
            return false;
        }
        *flags |= known[i].flag;
    }
    return true;
}

bool sk_script_flags(sk_slice text, uint32_t *flags, sk_buffer *out)
{
    static const char option[] = "flags=";
    sk_reply reply = {.out = out, .resp = 2};
    *flags = 0;
    if (text.size < 2 || memcmp(text.data, "#!", 2) != 0) return true;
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
