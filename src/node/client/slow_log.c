#include "node/client/slow_log.h"

enum { LENGTH_DEFAULT = 128, LENGTH_MAX = 16 * 1024 };

static const sk_ns slower_than_default = 10 * SK_MS;

void sk_slow_log_init(sk_slow_log *log)
{
    *log = (sk_slow_log){.slower_than = slower_than_default, .length_max = LENGTH_DEFAULT};
    sk_ring_init(&log->entries, sizeof(sk_slow_entry));
}

void sk_slow_log_deinit(sk_slow_log *log)
{
    sk_ring_deinit(&log->entries);
}

void sk_slow_log_shorten(sk_slow_log *log, size_t length)
{
    if (log->entries.count > length) sk_ring_pop_front(&log->entries, log->entries.count - length);
}

void sk_slow_log_add(sk_slow_log *log, const sk_command *command, sk_ns now, sk_ns took,
                     const char address[SK_ADDRESS_SIZE_MAX], const char name[SK_CLIENT_NAME_MAX])
{
    if (!log->length_max) return;
    sk_slow_log_shorten(log, log->length_max - 1);
    sk_slow_entry *entry = sk_ring_push(&log->entries);
    entry->id = log->next_id++;
    entry->ended = now;
    entry->took = took;
    entry->command = command;
    memcpy(entry->address, address, sizeof entry->address);
    memcpy(entry->name, name, sizeof entry->name);
}

int64_t sk_slow_log_threshold(const sk_slow_log *log)
{
    return log->slower_than == SK_NEVER ? -1 : (int64_t)(log->slower_than / SK_US);
}

void sk_slow_log_set_threshold(sk_slow_log *log, int64_t us)
{
    log->slower_than = us < 0 || (uint64_t)us > SK_NEVER / SK_US ? SK_NEVER : (sk_ns)us * SK_US;
}

void sk_slow_log_set_length(sk_slow_log *log, int64_t length)
{
    log->length_max = length > LENGTH_MAX ? LENGTH_MAX : (size_t)length;
    sk_slow_log_shorten(log, log->length_max);
}
