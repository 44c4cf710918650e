// A meter *slips* when it loses power and resumes from a total that it has saved earlier. That fall counts negatively like
// any small one, since buckets store it so. But no rise makes up for it, so the total lacks that much.
#ifndef SK_PROMQL_SLIP_H
#define SK_PROMQL_SLIP_H

#include "promql/counter_move.h"
#include "promql/neighbours.h"

enum { SK_SLIP_NEIGHBOURS = 9 }; // on each side, with the step's own reading

// Whether these neighbours show the fall to be jitter, the beginning of a dip or the end of a spike. A fall among other
// falls is no slip either: that meter is noisy, or runs backwards.
bool sk_fall_is_made_up(const sk_neighbours *all, const sk_counter_move *fall);

#endif
