// A deletion that takes a series' last reading leaves an older one in its place, or none. That is no news of the present,
// so a rule must not start a device or release a cut-out by it. Such a series has a row until a new reading comes.
// The row decides outcomes, from level 6 on.
//
// A reading is *older* if it precedes the deleted one, and lies more than a minute before the deletion. Any other is new,
// and so are older ones that keep pace with the site's clock.
#ifndef SK_SITE_SERIES_STATE_LAST_DELETED_H
#define SK_SITE_SERIES_STATE_LAST_DELETED_H

#include "site/series/state/events.h"

typedef struct sk_last_deleted {
    uint64_t at_ms;    // of the latest such deletion; 0: there is no row
    sk_sample reading; // the last one before the first of them
    bool is_misdated;  // a wrong date had left it ahead, so its value was true, and an undo makes it no new reading
    sk_sample final;   // the last one before the latest of them
    uint64_t older_time, older_came_ms; // an older reading that has been written since; 0: none has
} sk_last_deleted;

sk_last_deleted sk_last_deleted_of(const sk_keyspace *keyspace, sk_slice key);
// After a deletion. `last` had arrived last before that.
void sk_last_deleted_note(sk_keyspace *keyspace, sk_slice key, const sk_series *series, sk_sample last,
                          uint64_t wall_ms);
void sk_last_deleted_hear(sk_keyspace *keyspace, const sk_series_event *event);
void sk_last_deleted_copy(sk_keyspace *keyspace, sk_slice from, sk_slice to); // the row, for a series that is renamed
void sk_last_deleted_forget_all(sk_keyspace *keyspace); // for a flush, which lets no series leave by itself

#endif
