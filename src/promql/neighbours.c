#include "promql/neighbours.h"

#include <math.h>

enum { GLANCED = 4, POINTS_MAX = 4096 }; // both limits apply to each side

static bool wants_more(const sk_neighbour_side *side, size_t count)
{
    return side->count < count && side->passed < POINTS_MAX && side->reached < INT64_MAX;
}

// Takes the block's points beyond those that the side has. False: there were none.
static bool take_block(sk_neighbour_side *side, const sk_sample_cursor *cursor, bool back, size_t count)
{
    size_t passed = side->passed;
    for (size_t at = cursor->at - back; at < cursor->block.count && wants_more(side, count);
         at = back ? at - 1 : at + 1) {
        sk_promql_sample point = cursor->block.samples[at];
        if (back ? point.time >= side->reached : point.time <= side->reached) continue;
        if (isfinite(point.value) && point.value != side->readings[side->count - 1]) {
            side->intervals_ms[side->count] = back ? side->reached - point.time : point.time - side->reached;
            side->readings[side->count++] = point.value;
        }
        side->reached = point.time;
        side->passed++;
    }
    cursor->evaluation->work += (side->passed - passed) / 4;
    return side->passed > passed;
}

void sk_neighbours_glance(sk_neighbours *all, const sk_sample_cursor *cursor, sk_promql_sample before,
                          sk_promql_sample after)
{
    all->side = SK_SIDE_BEFORE;
    for (size_t i = 0; i < SK_SIDES; i++) {
        sk_neighbour_side *side = &all->sides[i];
        sk_promql_sample own = i == SK_SIDE_BEFORE ? before : after;
        side->count = 1;
        side->passed = 0;
        side->reached = own.time;
        side->readings[0] = own.value;
        (void)take_block(side, cursor, i == SK_SIDE_BEFORE, GLANCED);
    }
}

bool sk_neighbours_read(sk_neighbours *all, sk_sample_cursor *cursor, size_t count)
{
    cursor->is_optional = true; // damage elsewhere must not fail the question
    for (; all->side < SK_SIDES; all->side++) {
        sk_neighbour_side *side = &all->sides[all->side];
        bool back = all->side == SK_SIDE_BEFORE;
        while (wants_more(side, count)) {
            if (back ? !sk_sample_cursor_seek_back(cursor, side->reached - 1)
                     : !sk_sample_cursor_seek(cursor, side->reached + 1))
                return false;
            if (!take_block(side, cursor, back, count)) break;
        }
    }
    all->side = SK_SIDE_BEFORE;
    cursor->is_optional = false;
    return true;
}
