// How large a space's snapshot would be without its trash. Estimates are off by too much either way, so this goes through
// the image, in slices, and only counts its bytes.
#ifndef SK_NODE_HISTORY_WEIGHING_H
#define SK_NODE_HISTORY_WEIGHING_H

#include "node/space/space.h"

// Zeroed: nothing is weighed yet.
typedef struct sk_weighing {
    sk_machine_image *image; // under way
    uint64_t counted;
    uint64_t size, position; // the last result, and the state that it is of
    uint64_t history_bytes;  // of that state
    sk_ns again_at;
    sk_ns wake_at; // 0: never
} sk_weighing;

// The last result, or UINT64_MAX. It begins another weighing now and then if the state has changed, and at once if the
// history has shrunk. It brings a turn a second later, since an idle node would not ask again.
uint64_t sk_weighing_ask(sk_weighing *weighing, sk_space *space);
bool sk_weighing_work(sk_weighing *weighing, sk_space *space); // a slice; true: there is more to do at once
void sk_weighing_reset(sk_weighing *weighing);                 // also before the space's machine is closed

#endif
