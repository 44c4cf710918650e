// Which commands a cache takes, and how those of several keys are split and their replies joined (sk_cache_ops).
#ifndef SK_REDIS_CACHESPACE_COMMANDS_H
#define SK_REDIS_CACHESPACE_COMMANDS_H

#include "redis/request.h"

// Every write sends the whole value to the other owners.
enum { SK_CACHE_VALUE_MAX = 1024 * 1024 };

// NULL if the request is supported; else what it needs, to follow the word "needs".
const char *sk_cachespace_unsupported(const sk_request *request);
const char *sk_cachespace_admit(sk_slice command, bool splits, sk_cache_command *out);
size_t sk_cachespace_split(sk_slice command, sk_buffer *parts);
void sk_cachespace_join(sk_slice command, const sk_buffer *replies, sk_buffer *reply);

#endif
