// Most unread messages, such as a device's greeting, hold no reading. Two kinds lose readings while their device seems to
// work: those with more numbers than SK_READINGS_MAX, and broken JSON. Each of these breaks a promise, so harmless
// messages must not take its place as the link's last unread case.
#ifndef SK_SITE_BROKER_STATE_LINK_LOSS_H
#define SK_SITE_BROKER_STATE_LINK_LOSS_H

#include "base/text.h"

// These reasons are stored, and decide outcomes.
#define SK_LINK_OVERFLOW    "it has more than 256 numbers: choose some with FIELD"
#define SK_LINK_BROKEN_JSON "its JSON is broken or cut short" // from level 6 on, like the next two of bypassed.h
#define SK_LINK_NOW_JSON    "it is JSON, though its topic has brought bare values"
#define SK_LINK_NOW_BARE    "it is a bare value, though its topic has brought JSON"

// Whether the last case stays, so that the next is only counted.
static inline bool sk_link_loss_outweighs(sk_slice reason, sk_slice next_reason, bool is_same_topic)
{
    if (sk_slice_equal(next_reason, reason) || sk_slice_equal(next_reason, sk_slice_text(SK_LINK_OVERFLOW)))
        return false;
    // Somebody who has mended a device's JSON needs to see its next fault.
    if (sk_slice_equal(reason, sk_slice_text(SK_LINK_BROKEN_JSON))) return !is_same_topic;
    return sk_slice_equal(reason, sk_slice_text(SK_LINK_OVERFLOW));
}

#endif
