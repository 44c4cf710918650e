#include "base/json_write.h"

#include "base/text.h"

static bool needs_escape(uint32_t point, enum sk_json_style style)
{
    if (point < ' ' || point == '"' || point == '\\') return true;
    if (style == SK_JSON_CJSON) return point == '/' || point == 0x7f;
    return style == SK_JSON_PRINTABLE && point >= 0x7f && point < 0xa0;
}

static void append_escape(sk_buffer *out, uint8_t byte, enum sk_json_style style)
{
    static const char bytes[] = "\"\\\b\f\n\r\t/", letters[] = "\"\\bfnrt/";
    static const size_t letters_used[] = {[SK_JSON_SHORTEST] = 7, [SK_JSON_PRINTABLE] = 2, [SK_JSON_CJSON] = 8};
    const char *found = memchr(bytes, byte, letters_used[style]);
    if (found) sk_buffer_printf(out, "\\%c", letters[found - bytes]);
    else sk_buffer_printf(out, style == SK_JSON_PRINTABLE ? "\\\\x%02x" : "\\u%04x", byte);
}

void sk_json_append_string(sk_buffer *out, sk_slice text, enum sk_json_style style)
{
    bool is_latin_1 = style == SK_JSON_SHORTEST && !sk_text_is_utf8(text);
    bool checks_utf8 = style == SK_JSON_SHORTEST || style == SK_JSON_PRINTABLE;
    size_t written = 0;
    sk_buffer_append_byte(out, '"');
    for (size_t at = 0, size = 1; at < text.size; at += size, size = 1) {
        uint32_t point = text.data[at];
        if (point >= 0x80 && checks_utf8)
            size = is_latin_1 ? 0 : sk_text_read_character(sk_text_after(text, at), &point);
        if (size && !needs_escape(point, style)) continue;
        sk_buffer_append(out, text.data + written, at - written);
        append_escape(out, text.data[at], style);
        size = 1;
        written = at + 1;
    }
    sk_buffer_append_slice(out, sk_text_after(text, written));
    sk_buffer_append_byte(out, '"');
}
