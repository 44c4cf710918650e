// A series is *foreign* if its label `device` does not make it that device's: it is another site's copy (origin.h), or
// a program's series without a name. It takes nothing of the device's share. This decides outcomes.
#ifndef SK_SITE_SERIES_FORMAT_FOREIGN_H
#define SK_SITE_SERIES_FORMAT_FOREIGN_H

#include "site/series/format/origin.h"

#define SK_PROGRAMS_ACCOUNT sk_slice_text("l(programs)") // account.h

static inline bool sk_labels_have_name(sk_slice labels)
{
    return sk_labels_get(labels, sk_slice_text("__name__"), &(sk_slice){0});
}

static inline bool sk_series_is_foreign(sk_slice labels, sk_slice maker)
{
    return sk_labels_are_of_copy(labels) ||
           (sk_slice_equal(maker, SK_PROGRAMS_ACCOUNT) && !sk_labels_have_name(labels));
}

#endif
