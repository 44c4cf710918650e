// Reads JSON (RFC 8259) where it lies, without allocating. A *value* is a slice that sk_json_read has accepted, or a part
// of one that a function below has returned; or it is empty, which stands for "none". Give them nothing else.
#ifndef SK_BASE_JSON_READ_H
#define SK_BASE_JSON_READ_H

#include "base/bytes.h"

enum { SK_JSON_DEPTH_MAX = 32 }; // of arrays and objects; it decides outcomes

enum sk_json_type {
    SK_JSON_NONE,
    SK_JSON_NULL,
    SK_JSON_FALSE,
    SK_JSON_TRUE,
    SK_JSON_NUMBER, // its text is one that strtod takes
    SK_JSON_STRING,
    SK_JSON_ARRAY,
    SK_JSON_OBJECT,
};

// Checks a whole text in UTF-8. False, and no value: it is not JSON, or nested too deeply. The value is the text without
// a byte order mark and the white space around it.
bool sk_json_read(sk_slice text, sk_slice *value);
enum sk_json_type sk_json_type_of(sk_slice value);

// Takes the next member or element off `rest`, which begins as an object or an array. `name` becomes a string value, or
// none in an array; it may be NULL. False: there are no more, or `rest` began as another kind of value.
bool sk_json_next(sk_slice *rest, sk_slice *name, sk_slice *value);
// The last member with this name. None if there is none, or `object` is no object.
sk_slice sk_json_member(sk_slice object, sk_slice name);

// Appends what a string stands for, or any other value as it is. Half a surrogate pair becomes U+FFFD.
void sk_json_append_unquoted(sk_buffer *out, sk_slice value);

#endif
