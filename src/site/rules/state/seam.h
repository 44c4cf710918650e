// A guessed time goes on from the site's last entry (redis/keyspace/site_time.h), so readings that were hours apart seem to
// follow each other. The place where they meet is the *seam*. To a rule that switches it is a gap longer than any look-back.
// All of this decides outcomes, from level 6 on.
#ifndef SK_SITE_RULES_STATE_SEAM_H
#define SK_SITE_RULES_STATE_SEAM_H

#include "redis/keyspace/data.h"

// Samples before this time are from before the outage. `ahead_ms` is how far their clock is ahead of the site's.
// 0: there is no seam that such a look-back has to mind.
uint64_t sk_seam_of(const sk_keyspace *keyspace, uint64_t look_back_ms, uint64_t ahead_ms);

#endif
