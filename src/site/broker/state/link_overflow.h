// A message with more numbers than SK_READINGS_MAX. Most unread messages hold no reading, but this one loses some while
// its device seems to work. So it breaks a promise, and other unread messages do not take its place in the link's health.
#ifndef SK_SITE_BROKER_STATE_LINK_OVERFLOW_H
#define SK_SITE_BROKER_STATE_LINK_OVERFLOW_H

#include "base/text.h"

#define SK_LINK_OVERFLOW "it has more than 256 numbers: choose some with FIELD" // stored, and decides outcomes

static inline bool sk_link_is_overflow(sk_slice reason)
{
    return sk_slice_equal(reason, sk_slice_text(SK_LINK_OVERFLOW));
}

#endif
