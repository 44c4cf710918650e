// Writes JSON on one line, in UTF-8. Commas are inserted as needed. `name` is NULL for an element of an array.
#ifndef SK_NODE_OBSERVE_JSON_H
#define SK_NODE_OBSERVE_JSON_H

#include "base/bytes.h"

void sk_json_name(sk_buffer *out, const char *name);               // the caller appends the value
void sk_json_open(sk_buffer *out, const char *name, char bracket); // '{' or '['
void sk_json_close(sk_buffer *out, char bracket);
void sk_json_number(sk_buffer *out, const char *name, uint64_t value);
void sk_json_flag(sk_buffer *out, const char *name, bool value);
// Control characters and bytes that are not UTF-8 become the text \xNN, so a value is safe to print on a terminal.
void sk_json_bytes(sk_buffer *out, const char *name, sk_slice value);
void sk_json_text(sk_buffer *out, const char *name, const char *value); // NULL: the empty text

#endif
