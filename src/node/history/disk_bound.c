#include "node/history/disk_bound.h"

#include "base/numbers.h"

// The log has a segment in preparation and one in reserve. Beside a snapshot lie the next, and one from a peer.
static uint64_t reserve_of(const sk_wal_config *log, uint64_t snapshot_bytes)
{
    return log->size_max + 2 * log->segment_size + 3 * snapshot_bytes;
}

// On a disk that is too small for the reserve, the log makes do with less by taking more snapshots.
uint64_t sk_disk_room(uint64_t usable, const sk_wal_config *log, uint64_t snapshot_bytes)
{
    return 1 + (usable - sk_min(reserve_of(log, snapshot_bytes), usable / 2)) / 3 * 2;
}

uint64_t sk_disk_needed(uint64_t room, const sk_wal_config *log, uint64_t snapshot_bytes)
{
    uint64_t files = (room / 2 + 1) * 3;
    return files + sk_min(reserve_of(log, snapshot_bytes), files);
}

uint64_t sk_disk_share(uint64_t room, const uint64_t *sizes, size_t count)
{
    size_t largest = 0;
    uint64_t share = 0;
    for (size_t i = 0; i < count; i++) largest = sizes[i] > sizes[largest] ? i : largest;
    // Each round but the last finds another space that needs less than its share.
    for (;;) {
        uint64_t rest = room, sharing = 1;
        for (size_t i = 0; i < count; i++) {
            if (i == largest) continue;
            if (sizes[i] < share) rest -= sizes[i];
            else sharing++;
        }
        if (rest / sharing <= share) return share ? share : 1;
        share = rest / sharing;
    }
}

// The greatest room that more than half of the voters have.
static uint64_t majority_room(const sk_disk_holder *holders, size_t count)
{
    uint64_t found = 0;
    for (const sk_disk_holder *one = holders; one < holders + count; one++) {
        int lead = 0;
        for (const sk_disk_holder *other = holders; other < holders + count; other++)
            lead += !other->votes ? 0 : other->room >= one->room ? 1 : -1;
        if (lead > 0 && one->room > found) found = one->room;
    }
    return found ? found : UINT64_MAX;
}

uint64_t sk_memory_room(const sk_history_sums *history, uint64_t used, uint64_t memory_max)
{
    if (!memory_max || !history->chunks) return UINT64_MAX;
    uint64_t index = history->chunks * SK_CHUNK_MEMORY, eighth = memory_max / 8;
    uint64_t allowed = eighth + sk_minus(6 * eighth, sk_minus(used, index));
    // The replicas bound the index at three quarters by themselves. And a bound that is far away is worth no entries.
    if (allowed >= 6 * eighth || index < allowed / 2) return UINT64_MAX;
    return 1 + allowed / SK_CHUNK_MEMORY * (history->bytes / history->chunks);
}

// The bound below which no disk takes the history. It never raises a bound, nor lets what was deleted grow back.
static uint64_t least_bound(sk_disk_bound now, uint64_t held, uint64_t kept, uint64_t others)
{
    uint64_t least = sk_min(sk_minus(kept + kept / 31, others), held + held / 8);
    if (now.smallest) least = sk_min(least, now.smallest);
    return least > kept / 2 ? least : kept / 2;
}

sk_disk_bound sk_disk_bound_next(sk_disk_bound now, sk_disk_load load, const sk_disk_holder *holders, size_t count)
{
    // What is above the bound is about to go anyway.
    uint64_t held = now.smallest ? sk_min(load.history, now.smallest) : load.history;
    uint64_t own = sk_min(2 * load.snapshots, held / 4); // the room that their reserve has taken, and no other program
    uint64_t room = majority_room(holders, count);
    // A history that is far below its bound has not shrunk for want of room.
    bool has_shrunk_freely = sk_min(room, load.memory_room) / 2 > held || now.kept / 4 > held;
    sk_disk_bound next = {.majority = room, .kept = has_shrunk_freely || held > now.kept ? held : now.kept};
    if (next.majority < held - held / 8 - own)
        next.majority = sk_min(now.majority ? now.majority : UINT64_MAX, held + held / 16);
    uint64_t lowest = least_bound(now, held, next.kept, own + load.other_histories);
    if (next.majority < lowest) next.majority = lowest;
    uint64_t present = least_bound(now, held, next.kept, 0);
    next.smallest = sk_min(next.majority, load.memory_room > present ? load.memory_room : present);
    return next;
}

static bool differ(uint64_t a, uint64_t b)
{
    return sk_minus(a, b) + sk_minus(b, a) > sk_min(a, b) / 32;
}

bool sk_disk_bounds_differ(sk_disk_bound a, sk_disk_bound b)
{
    return differ(a.smallest, b.smallest) || differ(a.majority, b.majority);
}
