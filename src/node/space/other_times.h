// The time of the spaces other than the default one, which is called `home`. They copy its outages (timekeeper.h).
// But they may take writes without it. So they guess whenever their leader's node does, and by the same time.
#ifndef SK_NODE_SPACE_OTHER_TIMES_H
#define SK_NODE_SPACE_OTHER_TIMES_H

#include "node/space/space.h"

sk_outage sk_other_times_find_due(sk_space *space, const sk_outage *latest); // the entry that is due; all zero: none
void sk_other_times_note_match(sk_space *space); // whether its time agrees with the site's sure one

// Tells this node how far the other spaces' logs reach, since its guess must not lie before that.
void sk_other_times_note_spaces(const sk_space *home);
// A new node may take mergeable writes before it has the default space's log. It then guesses from the system space's.
void sk_other_times_start_guess(const sk_space *home);
// Before an entry is stamped. The site's time may be a guess, which no other space must take by an ordinary entry.
// A new node that leads the system space starts its guess here, if its clock would set that space back.
void sk_other_times_hold_offset(sk_space *space);

// A space that misses the site's step back, or has leapt alone, comes down by an ordinary entry. Every replica records
// what that leaves in the future. It gets the note when the site has no step back that would move it.
typedef struct sk_time_fall {
    uint64_t stored_ms, wrong_ms, true_ms; // as for sk_time_note_fall; all zero: there is none
} sk_time_fall;
sk_time_fall sk_other_times_fall_of(const sk_space *space, const sk_envelope *envelope); // before it is applied

// A gateway that starts alone believes a clock against which nothing speaks, such as one that a router has given an old
// date. If that proves wrong, what it has stored meanwhile in its own or a mergeable space gets the note.
void sk_other_times_note_write(sk_space *space);
void sk_other_times_note_mergeable_write(sk_space *space);
bool sk_other_times_write_refuted(sk_space *space, sk_buffer *order); // false: no order is due
// The order that confirms the site's guess by a space that this node has led through the outage. False: there is none.
bool sk_other_times_write_kept_time(const sk_space *home, sk_buffer *order);

#endif
