// Finds the series that a link has made of an object's members, so that their values end when the object becomes null.
//
//     the object's key   probe{device=a}
//     found              probe_temp{device=a}, if its nesting says that it came as {"probe":{"temp":21}}
//
// It takes one step for each name that begins so, however many devices have a series of that name.
#ifndef SK_SITE_BROKER_STATE_MEMBER_SERIES_H
#define SK_SITE_BROKER_STATE_MEMBER_SERIES_H

#include "site/series/state/series.h"

typedef struct sk_member_search {
    sk_slice key, separator;
    uint8_t nesting; // of the members
    size_t steps_max;
} sk_member_search;

// Appends their sized keys. Returns the number of its steps.
size_t sk_member_series_find(const sk_keyspace *keyspace, sk_member_search search, sk_buffer *out);

#endif
