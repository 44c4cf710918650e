#include "redis/keyspace/gap.h"

#include "base/list.h"
#include "redis/keyspace/feed.h"
#include "redis/part.h"
#include "wire/codec.h"

// After a minute without readings the next one waits for disks, and those at risk span two intervals at most. The rest
// is a margin. These decide outcomes.
enum { HORIZON_MS = 180 * 1000, IDS_A_GAP = 1000 * 1000 };

static const char counter[] = "gaps";

static uint32_t weigh_command(const sk_keyspace *keyspace, sk_slice command)
{
    if (!command.size) return 1; // it only moves the clock, or gives a read its place
    if (sk_is_transaction(command)) {
        SK_EACH_PART (part, NULL, weigh_entry) return part->weigh_entry(keyspace, command);
        return 0;
    }
    sk_request_read read;
    sk_request_read_begin(&read, command);
    const sk_part *part = read.request.command ? sk_part_for(read.request.command) : NULL;
    uint32_t weight = part && part->weigh ? part->weigh(keyspace, &read.request) : 0;
    sk_request_read_end(&read);
    return weight;
}

uint32_t sk_reading_weight(const sk_keyspace *keyspace, uint64_t clock_ms, sk_slice command)
{
    uint32_t weight = weigh_command(keyspace, command);
    if (!weight) return 0;
    SK_EACH_PART (part, keyspace, weigh_due) weight += part->weigh_due(keyspace, clock_ms);
    return weight;
}

static sk_gaps gaps_in(const sk_keyspace *keyspace)
{
    sk_value row = sk_metadata_counter(&keyspace->metadata, counter);
    if (row.bytes.size < 16) return (sk_gaps){0};
    return (sk_gaps){row.meta, sk_get_u64(row.bytes.data), sk_get_u64(row.bytes.data + 8)};
}

sk_gaps sk_gaps_of(const sk_machine *machine)
{
    const sk_keyspace *keyspace = sk_keyspace_of(machine);
    return keyspace ? gaps_in(keyspace) : (sk_gaps){0};
}

void sk_gap_apply(sk_machine *machine, int64_t after_ms)
{
    if (!sk_keyspace_of(machine)) return;
    sk_keyspace *keyspace = SK_CONTAINER(machine, sk_keyspace, machine);
    sk_gaps gaps = gaps_in(keyspace);
    gaps.after_ms = after_ms > 0 ? (uint64_t)after_ms : 0;
    if (gaps.horizon_ms < gaps.after_ms + HORIZON_MS) gaps.horizon_ms = gaps.after_ms + HORIZON_MS;
    uint8_t bytes[16];
    (void)sk_put_u64(sk_put_u64(bytes, gaps.after_ms), gaps.horizon_ms);
    sk_metadata_put(&keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(counter), sk_slice_make(bytes, sizeof bytes),
                    gaps.count + 1);
    if (sk_feed_is_on(keyspace)) sk_feed_skip(keyspace, SK_GAP_SKIP);
    SK_EACH_PART (part, keyspace, gap) part->gap(keyspace);
}

// Machines without a battery for their clock come back at the time of their last write, and live it a second time.
void sk_gap_avoid_id(const sk_keyspace *keyspace, int64_t now_ms, sk_stream_id *id)
{
    sk_gaps gaps = gaps_in(keyspace);
    bool may_repeat = id->ms <= gaps.horizon_ms || id->ms != (uint64_t)now_ms;
    if (may_repeat && id->sequence < gaps.count * IDS_A_GAP) id->sequence = gaps.count * IDS_A_GAP;
}
