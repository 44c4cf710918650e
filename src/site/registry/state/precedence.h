// Whose order is this, and what may it override? All of it decides outcomes, from level 6 on.
//
//   what stands                               a person's order            a machine's
//   a repair                                  stops, or resumes           stops, or resumes its own
//   a start with a time                       does anything               stops, or changes its own with a time
//   a cut-out that holds, a critical latch    does anything               agrees with it
//   a person's stop without a time            does anything               starts, unless it only repeats itself
//   a lesser latch that stops                 does anything               likewise
//
// A late order, which a bridge has brought after a break, is a machine's. It overrides only what it is known to be newer
// than. Where it may be older, the device stands still and the owner is told: a start is left out, and a stop is given.
// A queued order is newer than the line's last sign of life, if the bridge knows that. A replay may be of any age, so it
// is newer than nothing. No late order ends a latch.
//
// Closing a door or a blind moves it, so that is a start. So is a position or a brightness, which yields to what stands
// for the other entities of its appliance.
//
// A machine's repair and a person's stop without a time, also one at the device, both stand, each until its own end.
// What a person may not do is refused whole. Of a machine's patch the other members count, since one of them may stop
// something.
#ifndef SK_SITE_REGISTRY_STATE_PRECEDENCE_H
#define SK_SITE_REGISTRY_STATE_PRECEDENCE_H

#include "site/registry/state/wanted.h"

enum sk_order_giver {
    SK_GIVER_PERSON,  // or a program that does not say what it is
    SK_GIVER_PROGRAM, // it may say the same over and over
    SK_GIVER_CAUSE,   // a machine for which something has just happened, such as a rule's function
};

#define SK_OUTPUT_UNTIL_CHANGE UINT64_MAX
enum { SK_ORDER_REPEAT_MS = 30 * 60 * 1000 }; // a program's start that follows its last so soon has no new cause

typedef struct sk_giving {
    enum sk_order_giver giver;
    uint64_t for_ms;    // 0 resumes: outputs go back to their rules
    uint64_t waited_ms; // the greatest possible age of a late order; 0: unknown
    bool is_bridged, is_late;
    bool is_replay; // the order is late, and may repeat one that has come before
} sk_giving;

static inline sk_giving sk_giving_by(enum sk_order_giver giver)
{
    return (sk_giving){.giver = giver, .for_ms = SK_OUTPUT_UNTIL_CHANGE};
}

enum sk_order_verdict {
    SK_VERDICT_TAKEN,
    SK_VERDICT_REFUSED,
    SK_VERDICT_LEFT_OUT,
    SK_VERDICT_MISSED, // it is left out, and somebody's stop or the end of a start's time is the reason (U9)
};

enum sk_order_verdict sk_precedence_of(const sk_mqtt_change *change, sk_slice id, sk_slice key,
                                       const sk_device_output *output, const char *word, sk_giving giving);
// Whether a late order, just given, has stopped something that may be newer. `output` is the state before the order.
bool sk_precedence_doubts_stop(const sk_mqtt_change *change, sk_slice id, sk_slice key, const sk_device_output *output,
                               const char *word, sk_giving giving);
// Narrows `patch` to the members that are taken, and keeps it in `room` if that changes it. Returns NULL, or an error
// reply's text.
const char *sk_precedence_sift(const sk_mqtt_change *change, sk_slice id, sk_slice *patch, sk_giving giving,
                               sk_buffer *room);

#endif
