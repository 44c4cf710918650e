// Writes a text as a JSON string. What a style gives is stored or compared byte for byte, so it must never change.
#ifndef SK_BASE_JSON_WRITE_H
#define SK_BASE_JSON_WRITE_H

#include "base/bytes.h"

enum sk_json_style {
    SK_JSON_SHORTEST,  // for data: the fewest escapes. A text that is not UTF-8 is taken for Latin-1
    SK_JSON_PRINTABLE, // for people: control characters and bytes that are not UTF-8 become the text \xNN
    SK_JSON_NUMBERED,  // of alarms below level 4: every escape is \u00NN. Copies what is not UTF-8
    SK_JSON_CJSON,     // of Redis's scripts: also escapes / and DEL, and copies what is not UTF-8
};

void sk_json_append_string(sk_buffer *out, sk_slice text, enum sk_json_style style); // with its quotes

#endif
