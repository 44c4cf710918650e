// Makes one of several programs the holder of something, like a lock, but writes only when the holder changes.
//
// claimant.h has the rules and their invariants. This carries them out, with a key and a channel of the same name.
//
// A message on the channel is the holder's name. A zero byte and news for the standbys may follow, which may get lost too.
#ifndef SK_KIT_CLAIM_H
#define SK_KIT_CLAIM_H

#include "kit/claimant.h"
#include "kit/lease.h"

typedef struct sk_claim {
    sk_lock_lease asker; // its nodes, key, name and connection. `problem` is empty while the cluster answers
    sk_remote listener;
    bool deaf;           // its user may not subscribe
    bool has_complained; // sk_claim_step_aloud has printed the present trouble
    sk_claimant state;
    sk_ns handicap;    // it lets so much time pass before it takes over, so that others come first
    sk_buffer to_tell; // The holder's next message takes this news along.
    sk_buffer heard;   // A standby has heard this news in its last step.
} sk_claim;

// Of several addresses it uses those of this machine: a holder is of no use without its own node. 0 or an exit code.
// It must not be moved afterwards.
int sk_claim_init(sk_claim *claim, const sk_arguments *arguments, const char *key, const sk_claim_pace *pace);
// Blocks for at most a few seconds, and not beyond `state.until` while that is ahead. False: the cluster refuses for good.
bool sk_claim_step(sk_claim *claim);
// The same for a subcommand that ends when it is refused. Prints each trouble once. Returns 0 or an exit code.
int sk_claim_step_aloud(sk_claim *claim, const sk_verb *verb);
bool sk_claim_is_held(const sk_claim *claim);
// Takes it from a holder that lives, if that is still the one. Nobody acts for up to SK_CLAIM_WAIT then.
void sk_claim_take(sk_claim *claim, const char *holder);
// Both hand it over at once, so stop acting first. After a release it competes again with the next step.
void sk_claim_release(sk_claim *claim);
void sk_claim_deinit(sk_claim *claim);

// SIGTERM and SIGINT stay pending from now on, until somebody asks.
void sk_claim_catch_signals(void);
bool sk_claim_should_stop(void);

#endif
