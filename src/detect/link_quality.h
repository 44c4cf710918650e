// What probes tell about the direct link to one peer: round trip, loss, and whether it flaps.
//
// Flap damping follows RFC 2439. Each loss of contact adds to a penalty that decays with every tick. The link counts as
// flapping from a high penalty until a low one, so one that comes and goes does not change this state each time (S06).
#ifndef SK_DETECT_LINK_QUALITY_H
#define SK_DETECT_LINK_QUALITY_H

#include <stdbool.h>
#include "base/time.h"

typedef struct sk_link_quality {
    bool connected;
    bool heard; // connected, and the peer has not been silent through several probes
    bool flapping;
    sk_ns round_trip;  // smoothed; 0: not measured
    uint32_t loss_ppm; // smoothed share of probes that were not answered by the next tick
    uint32_t silent;   // probes lost since anything arrived
    uint32_t penalty;
} sk_link_quality;

void sk_link_quality_connect(sk_link_quality *link, bool connected);
void sk_link_quality_heard(sk_link_quality *link); // anything has arrived
void sk_link_quality_answered(sk_link_quality *link, sk_ns round_trip);
void sk_link_quality_lost(sk_link_quality *link);
void sk_link_quality_tick(sk_link_quality *link);

#endif
