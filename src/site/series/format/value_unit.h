// The unit of the values that queries and rules get from a series.
#ifndef SK_SITE_SERIES_FORMAT_VALUE_UNIT_H
#define SK_SITE_SERIES_FORMAT_VALUE_UNIT_H

#include "site/series/format/description.h"

// An owner's unit converts nothing without a scale, and may come from a pattern that is too wide. Empty: it has none.
static inline sk_slice sk_value_unit(const sk_description *description)
{
    sk_slice written = description->given[SK_FIELD_UNIT][SK_AUTHOR_WRITER];
    bool is_as_written = written.size && !sk_description_get(description, SK_FIELD_SCALE).size;
    return is_as_written ? written : sk_description_get(description, SK_FIELD_UNIT);
}

#endif
