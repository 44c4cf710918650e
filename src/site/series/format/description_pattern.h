// What an owner has said of all series whose keys match a pattern (TS.DESCRIBE). The node gives it to new series, and
// `skein series set` to the present ones, so both choose among the patterns here.
#ifndef SK_SITE_SERIES_FORMAT_DESCRIPTION_PATTERN_H
#define SK_SITE_SERIES_FORMAT_DESCRIPTION_PATTERN_H

#include "site/series/format/description.h"

enum { SK_DESCRIPTION_PATTERNS_MAX = 256, SK_DESCRIPTION_PATTERN_SIZE_MAX = 1024 }; // they decide outcomes

// Zeroed, it has seen no pattern. It borrows the texts that it has chosen.
typedef struct sk_pattern_choice {
    bool is_for_copy; // the caller may set it: the series is another site's (site_scope.h)
    sk_description_change fields;
    size_t ranks[SK_DESCRIPTION_FIELDS];
    uint64_t steps; // of matching, so far
} sk_pattern_choice;

// Offer the patterns in the order of their bytes. Each field comes from the matching pattern with the most plain
// characters that gives it, and from the first of equals.
void sk_pattern_choice_offer(sk_pattern_choice *choice, sk_slice key, sk_slice pattern, const sk_description *given);

#endif
