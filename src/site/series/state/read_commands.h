// Replies about the series that a call asks for, in any kind of space.
#ifndef SK_SITE_SERIES_STATE_READ_COMMANDS_H
#define SK_SITE_SERIES_STATE_READ_COMMANDS_H

#include "redis/command.h"
#include "site/series/state/series.h"

void sk_call_reply_series(sk_command_call *call, sk_machine *machine, const sk_series_store *store); // perhaps as a job

typedef struct sk_series_sizes {
    uint64_t samples, bytes, chunks;
} sk_series_sizes;

void sk_call_reply_series_info(sk_command_call *call, const sk_series_store *store, const sk_series *series,
                               const sk_series_sizes *sizes);

#endif
