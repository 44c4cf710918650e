// JSON merge patches (RFC 7396), on values of json_read.h in *normal form*: no white space, members in the byte order of
// their names and each name once, the fewest escapes, no zeros at the end of a fraction. So equal documents are equal
// bytes. All functions append. Their results are stored, so they must never change.
#ifndef SK_BASE_JSON_PATCH_H
#define SK_BASE_JSON_PATCH_H

#include "base/json_read.h"

void sk_json_normalize(sk_buffer *out, sk_slice value);              // of two members with one name, the last counts
void sk_json_merge(sk_buffer *out, sk_slice target, sk_slice patch); // `target` may be none
// The members of an object that `have` differs in. `by_value`: 1e3 and 1000 are equal; else numbers compare as text.
void sk_json_lacking(sk_buffer *out, sk_slice wanted, sk_slice have, bool by_value);

#endif
