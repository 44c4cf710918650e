// The latest slow requests, for SLOWLOG. Arguments are not kept, because they may be secret.
#ifndef SK_NODE_CLIENT_SLOW_LOG_H
#define SK_NODE_CLIENT_SLOW_LOG_H

#include "base/ring.h"
#include "base/time.h"
#include "redis/command.h"
#include "store/identity.h"

enum { SK_CLIENT_NAME_MAX = 64 };

typedef struct sk_slow_entry {
    uint64_t id;
    sk_ns ended, took;
    const sk_command *command;
    char address[SK_ADDRESS_SIZE_MAX], name[SK_CLIENT_NAME_MAX]; // the client's
} sk_slow_entry;

typedef struct sk_slow_log {
    sk_ns slower_than; // SK_NEVER: off
    size_t length_max;
    uint64_t next_id;
    sk_ring entries; // the oldest first
} sk_slow_log;

void sk_slow_log_init(sk_slow_log *log);
void sk_slow_log_deinit(sk_slow_log *log);
void sk_slow_log_add(sk_slow_log *log, const sk_command *command, sk_ns now, sk_ns took,
                     const char address[SK_ADDRESS_SIZE_MAX], const char name[SK_CLIENT_NAME_MAX]);
void sk_slow_log_shorten(sk_slow_log *log, size_t length);

// Microseconds; negative: off.
int64_t sk_slow_log_threshold(const sk_slow_log *log);
void sk_slow_log_set_threshold(sk_slow_log *log, int64_t us);
void sk_slow_log_set_length(sk_slow_log *log, int64_t length); // not negative; capped

#endif
