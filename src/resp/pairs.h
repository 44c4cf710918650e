// One name and value of a map reply.
#ifndef SK_RESP_PAIRS_H
#define SK_RESP_PAIRS_H

#include "resp/resp.h"

static inline void sk_pair_integer(sk_reply *reply, const char *name, uint64_t value)
{
    sk_reply_text(reply, name);
    sk_reply_integer(reply, (int64_t)value);
}

static inline void sk_pair_text(sk_reply *reply, const char *name, const char *value)
{
    sk_reply_text(reply, name);
    sk_reply_text(reply, value);
}

static inline void sk_pair_bytes(sk_reply *reply, const char *name, sk_slice value)
{
    sk_reply_text(reply, name);
    sk_reply_bulk(reply, value);
}

#endif
