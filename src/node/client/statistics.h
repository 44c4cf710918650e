// Calls, latencies and errors of this node's clients, for INFO and LATENCY.
//
// A command's time runs from reading the request until the reply is ready, so it includes the disk and the other nodes.
// It comes from the turn's clock, so a command that is answered at once counts as 0.
#ifndef SK_NODE_CLIENT_STATISTICS_H
#define SK_NODE_CLIENT_STATISTICS_H

#include "base/time.h"
#include "redis/command.h"

enum {
    SK_LATENCY_UNIT_BITS = 10, // of 1024 ns
    SK_LATENCY_BUCKETS = 104,  // one per unit below 8, then four per doubling, up to two minutes
    SK_ERROR_CODES_MAX = 32,   // further codes only count in total_error_replies
    SK_ERROR_CODE_SIZE = 32,
    SK_COUNTED_COMMANDS_MAX = 1024,
};

typedef struct sk_command_counts {
    const sk_command *command;
    uint64_t calls;
    sk_ns took;
    uint64_t failed;   // of these calls: answered with an error
    uint64_t rejected; // never ran
    uint64_t latency[SK_LATENCY_BUCKETS];
} sk_command_counts;

typedef struct sk_traffic {
    sk_ns at;
    uint64_t commands, input_bytes, output_bytes;
} sk_traffic;

typedef struct sk_statistics {
    sk_command_counts *commands[SK_COUNTED_COMMANDS_MAX]; // a hash table by the row's address; NULL: free
    struct {
        char code[SK_ERROR_CODE_SIZE];
        uint64_t count;
    } errors[SK_ERROR_CODES_MAX];
    uint64_t error_replies;
    sk_traffic total;          // `at` is not used
    sk_traffic before, latest; // the totals as they were, at least a second apart
} sk_statistics;

void sk_statistics_init(sk_statistics *statistics, sk_ns now);
void sk_statistics_deinit(sk_statistics *statistics);
void sk_statistics_reset(sk_statistics *statistics, sk_ns now);

void sk_statistics_called(sk_statistics *statistics, const sk_command *command, sk_ns took, bool failed);
void sk_statistics_rejected(sk_statistics *statistics, const sk_command *command);
void sk_statistics_error(sk_statistics *statistics, sk_slice reply); // one that begins with '-'

// Once a turn: remembers the totals of a second ago.
static inline void sk_statistics_turn(sk_statistics *statistics, sk_ns now)
{
    if (now - statistics->latest.at < SK_S) return;
    statistics->before = statistics->latest;
    statistics->latest = statistics->total;
    statistics->latest.at = now;
}
// NULL: the command has not been used.
const sk_command_counts *sk_statistics_of(const sk_statistics *statistics, const sk_command *command);
// Rates per second, over the last second or two.
sk_traffic sk_statistics_rate(const sk_statistics *statistics, sk_ns now);

// The percentile for `parts` per million, rounded up to the end of its bucket.
sk_ns sk_latency_percentile(const sk_command_counts *counts, uint64_t parts);
sk_ns sk_latency_bucket_end(size_t bucket); // the greatest time in it

#endif
