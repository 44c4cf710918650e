// Why a meter's step may not be what was used, and which command settles that. It travels in a note (notes.h).
#ifndef SK_PROMQL_DOUBT_H
#define SK_PROMQL_DOUBT_H

#include "base/bytes.h"

enum sk_doubt_reason {
    SK_DOUBT_NONE,
    SK_DOUBT_JUMP,      // it is far faster than its neighbours; the figure is a limit that would allow it
    SK_DOUBT_MISREAD,   // likewise, and is undone at once; the figure is a limit that would not
    SK_DOUBT_RESTART,   // it falls, most likely by a restart
    SK_DOUBT_BACKWARDS, // it falls, most likely by running backwards
    SK_DOUBT_WRAP,      // the figure is the register's likely size
    SK_DOUBT_ZEROS,     // the meter has shown zero for long
    SK_DOUBT_DISCARDED, // it exceeds the declared limit; the figure is one that would allow it
    SK_DOUBT_UNSETTLED, // a bucket or a long step does not show the readings around the exchange at `time`
    SK_DOUBT_MISFIT,    // with the readings of the exchange at `time`, it is too fast or runs backwards
    SK_DOUBT_READING,   // it is long, and the reading at `time` lies far from both of its neighbours
    SK_DOUBT_FALL,      // it is long, and counts negatively
    SK_DOUBT_UNSEEN,    // it is long, and the meter restarts without showing a low reading
    SK_DOUBT_SLIP,      // it counts negatively at a usual speed, and no rise makes up for it
};

typedef struct sk_doubt {
    enum sk_doubt_reason reason;
    int64_t time;
    double before, after, figure;
    bool hides_use; // a JUMP or MISFIT counts negatively, though the meter cannot run backwards
} sk_doubt;

// Whether a later doubt takes its place. Rules pass over a slip, so it must not hide a doubt that they heed.
static inline bool sk_doubt_gives_way(const sk_doubt *doubt)
{
    return !doubt->reason || doubt->reason == SK_DOUBT_SLIP;
}

// Appends sentences that end with the likeliest command. The key may be empty if it is not known.
void sk_doubt_explain(const sk_doubt *doubt, sk_slice key, sk_buffer *out);

#endif
