// A space knows its keys without its prefix. Replies that name keys get it back here.
#ifndef SK_REDIS_REPLY_PREFIX_H
#define SK_REDIS_REPLY_PREFIX_H

#include "base/bytes.h"

// Appends `reply` with `prefix` before each key in it. It is [key, ...] as from BLPOP and LMPOP, or [[key, ...], ...]
// or {key: ...} as from XREAD, or that of TS.INFO. What is neither array nor map is copied as it is.
void sk_reply_with_prefix(sk_buffer *out, sk_slice reply, sk_slice prefix);
// The same in place, for the reply that begins at `from` and ends the buffer.
void sk_reply_add_prefix(sk_buffer *out, size_t from, sk_slice prefix);

#endif
