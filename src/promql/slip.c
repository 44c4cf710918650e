#include "promql/slip.h"

#include <math.h>

// A bucket's rise is that of many readings, so only its share for the time between two of them can answer a fall.
static double share_of(const sk_counter_move *fall, int64_t interval_ms)
{
    double own_ms = (double)(fall->after.time - fall->before.time);
    if (fall->bucket && fall->bucket->count > 2) own_ms /= (double)(fall->bucket->count - 1);
    return fall->among_buckets && (double)interval_ms > 2 * own_ms ? own_ms / (double)interval_ms : 1;
}

bool sk_fall_is_made_up(const sk_neighbours *all, const sk_counter_move *fall)
{
    double size = fall->before.value - fall->after.value;
    if (size <= fabs(fall->before.value) * 0x1p-22) return true; // a device's 32-bit float rounds by so much
    for (size_t index = 0; index < SK_SIDES; index++) {
        const sk_neighbour_side *side = &all->sides[index];
        if (side->count > 1 && side->readings[1] == all->sides[!index].readings[0]) return true;
        double sign = index == SK_SIDE_AFTER ? 1 : -1, nearer = side->readings[0];
        for (size_t at = 1; at < side->count && at < SK_SLIP_NEIGHBOURS; at++) {
            if (side->readings[at] == 0) continue;
            double rise = sign * (side->readings[at] - nearer);
            if (rise < 0 || 2 * rise * share_of(fall, side->intervals_ms[at]) >= size) return true;
            nearer = side->readings[at];
        }
    }
    return false;
}
