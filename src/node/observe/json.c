#include "node/observe/json.h"

#include <inttypes.h>
#include "base/json_write.h"

void sk_json_name(sk_buffer *out, const char *name)
{
    uint8_t last = out->size ? out->data[out->size - 1] : '[';
    if (last != '[' && last != '{' && last != ':') sk_buffer_append_byte(out, ',');
    if (name) sk_buffer_printf(out, "\"%s\":", name);
}

void sk_json_open(sk_buffer *out, const char *name, char bracket)
{
    sk_json_name(out, name);
    sk_buffer_append_byte(out, (uint8_t)bracket);
}

void sk_json_close(sk_buffer *out, char bracket)
{
    sk_buffer_append_byte(out, (uint8_t)bracket);
}

void sk_json_number(sk_buffer *out, const char *name, uint64_t value)
{
    sk_json_name(out, name);
    sk_buffer_printf(out, "%" PRIu64, value);
}

void sk_json_flag(sk_buffer *out, const char *name, bool value)
{
    sk_json_name(out, name);
    sk_buffer_append_text(out, value ? "true" : "false");
}

void sk_json_bytes(sk_buffer *out, const char *name, sk_slice value)
{
    sk_json_name(out, name);
    sk_json_append_string(out, value, SK_JSON_PRINTABLE);
}

void sk_json_text(sk_buffer *out, const char *name, const char *value)
{
    sk_json_bytes(out, name, sk_slice_text(value ? value : ""));
}
