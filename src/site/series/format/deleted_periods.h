// The field `deleted` of a copy's description (description.h): the periods in which its original has lost readings to
// TS.DEL, while the copy still has some. It is spelled FROM-TO with commas, in milliseconds, and both ends are included.
// The owner may also say `0` for none so far, and `ignore` for none ever.
#ifndef SK_SITE_SERIES_FORMAT_DELETED_PERIODS_H
#define SK_SITE_SERIES_FORMAT_DELETED_PERIODS_H

#include "base/bytes.h"

enum { SK_DELETED_PERIODS_MAX = 16 }; // decides outcomes

#define SK_DELETED_IGNORE "ignore"

typedef struct sk_deleted_period {
    uint64_t from, to;
} sk_deleted_period;

// The periods ascend and do not overlap. If there are too many, the nearest merge, so they never cover too little.
typedef struct sk_deleted_periods {
    size_t count;
    sk_deleted_period list[SK_DELETED_PERIODS_MAX + 1]; // The last slot is spare room for adding.
} sk_deleted_periods;

bool sk_deleted_periods_are_valid(sk_slice text);
bool sk_deleted_periods_read(sk_slice text, sk_deleted_periods *out); // false: it is malformed, and `out` is empty
void sk_deleted_periods_write(sk_buffer *out, const sk_deleted_periods *periods);

void sk_deleted_periods_add(sk_deleted_periods *periods, sk_deleted_period period);
void sk_deleted_periods_remove(sk_deleted_periods *periods, sk_deleted_period period);

#endif
