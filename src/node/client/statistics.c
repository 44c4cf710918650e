#include "node/client/statistics.h"

#include "base/alloc.h"
#include "base/assert.h"

void sk_statistics_init(sk_statistics *statistics, sk_ns now)
{
    statistics->before.at = statistics->latest.at = now;
}

void sk_statistics_deinit(sk_statistics *statistics)
{
    for (size_t i = 0; i < SK_COUNTED_COMMANDS_MAX; i++) sk_free(statistics->commands[i]);
    *statistics = (sk_statistics){0};
}

void sk_statistics_reset(sk_statistics *statistics, sk_ns now)
{
    sk_statistics_deinit(statistics);
    sk_statistics_init(statistics, now);
}

// ---- Commands ----

static size_t latency_bucket(sk_ns took)
{
    uint64_t units = took >> SK_LATENCY_UNIT_BITS;
    if (units < 4) return (size_t)units;
    size_t power = 63 - (size_t)__builtin_clzll(units), bucket = (power - 1) * 4 + (units >> (power - 2) & 3);
    return bucket < SK_LATENCY_BUCKETS ? bucket : SK_LATENCY_BUCKETS - 1;
}

sk_ns sk_latency_bucket_end(size_t bucket)
{
    size_t power = bucket < 4 ? 2 : bucket / 4 + 1;
    uint64_t next = bucket < 4 ? bucket + 1 : (uint64_t)(bucket % 4 + 5) << (power - 2); // in units
    return bucket ? (next << SK_LATENCY_UNIT_BITS) - 1 : 0;                              // bucket 0: answered at once
}

sk_ns sk_latency_percentile(const sk_command_counts *counts, uint64_t parts)
{
    uint64_t rank = (counts->calls * parts + 999999) / 1000000, seen = 0;
    size_t bucket = 0;
    for (; bucket < SK_LATENCY_BUCKETS - 1; bucket++) {
        seen += counts->latency[bucket];
        if (seen >= rank) break;
    }
    return sk_latency_bucket_end(bucket);
}

// Where the command's counts are, or belong. The rows of one table never collide.
static size_t place_of(const sk_statistics *statistics, const sk_command *command)
{
    for (size_t i = 0; i < SK_COUNTED_COMMANDS_MAX; i++) {
        size_t at = ((uintptr_t)command / sizeof *command + i) % SK_COUNTED_COMMANDS_MAX;
        if (!statistics->commands[at] || statistics->commands[at]->command == command) return at;
    }
    SK_UNREACHABLE();
}

const sk_command_counts *sk_statistics_of(const sk_statistics *statistics, const sk_command *command)
{
    return statistics->commands[place_of(statistics, command)];
}

static sk_command_counts *counts_of(sk_statistics *statistics, const sk_command *command)
{
    sk_command_counts **counts = &statistics->commands[place_of(statistics, command)];
    if (!*counts) {
        *counts = sk_alloc_zeroed(sizeof **counts);
        (*counts)->command = command;
    }
    return *counts;
}

void sk_statistics_called(sk_statistics *statistics, const sk_command *command, sk_ns took, bool failed)
{
    sk_command_counts *counts = counts_of(statistics, command);
    statistics->total.commands++;
    counts->calls++;
    counts->took += took;
    counts->failed += failed;
    counts->latency[latency_bucket(took)]++;
}

void sk_statistics_rejected(sk_statistics *statistics, const sk_command *command)
{
    counts_of(statistics, command)->rejected++;
}

// ---- Errors ----

static bool is_code(uint8_t byte)
{
    return (byte >= 'A' && byte <= 'Z') || (byte >= 'a' && byte <= 'z') || (byte >= '0' && byte <= '9') ||
           byte == '_' || byte == '-';
}

// "WRONGTYPE" of "-WRONGTYPE Operation ..."; a text without a code counts as "ERR", as in Redis.
static sk_slice code_of(sk_slice reply)
{
    size_t size = 0;
    while (size + 1 < reply.size && is_code(reply.data[1 + size])) size++;
    bool whole = size && size < SK_ERROR_CODE_SIZE && size + 1 < reply.size && reply.data[1 + size] == ' ';
    return whole ? sk_slice_make(reply.data + 1, size) : sk_slice_text("ERR");
}

void sk_statistics_error(sk_statistics *statistics, sk_slice reply)
{
    statistics->error_replies++;
    sk_slice code = code_of(reply);
    for (size_t i = 0; i < SK_ERROR_CODES_MAX; i++) {
        char *known = statistics->errors[i].code;
        if (!known[0]) memcpy(known, code.data, code.size);
        if (!sk_slice_equal(code, sk_slice_text(known))) continue;
        statistics->errors[i].count++;
        return;
    }
}

// ---- Traffic ----

sk_traffic sk_statistics_rate(const sk_statistics *statistics, sk_ns now)
{
    const sk_traffic *since = now - statistics->latest.at >= SK_S ? &statistics->latest : &statistics->before;
    const sk_traffic *total = &statistics->total;
    uint64_t ms = (now - since->at) / SK_MS;
    if (!ms) ms = 1;
    return (sk_traffic){.commands = (total->commands - since->commands) * 1000 / ms,
                        .input_bytes = (total->input_bytes - since->input_bytes) * 1000 / ms,
                        .output_bytes = (total->output_bytes - since->output_bytes) * 1000 / ms};
}
