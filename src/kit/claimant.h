// The rules by which one of several programs comes to hold a claim. They do no I/O; claim.h does that.
//
// A claim is a key, which is read linearizably and written only by compare-and-set. It has one of three values:
//
//     nobody --(a standby takes it)--> a name --(its holder releases it)--> nobody
//                                       |   ^
//         (a standby has heard nothing) v   | (the holder answers; or a standby takes it, after the wait)
//                                    a challenge to that name
//
// The holder *renews* its claim by reading its own name, and then *beats*: it tells the standbys so. That writes nothing.
// A challenge makes renewals fail until the holder answers it. So one wait is both the holder's last chance, and the
// time in which its last renewal runs out.
//
// Invariants
//   C1  A program acts only until SK_CLAIM_HOLD after it sent a request that found or put its name in the key.
//   C2  Each name and each challenge is made for one write. A name returns to the key only by the answer to a challenge
//       that has replaced it, and a challenge never returns. So a write that is late cannot revive a former state.
//   C3  A program begins to act only when the key has been without any other name for `wait`, or when the last holder has
//       stopped and released it.
//   C4  So with SK_CLAIM_WAIT two never act at once, whatever stalls and whichever messages are lost. Beats only decide
//       when somebody asks. Clocks may run fast or slow by a part in 250.
//
// Release 0.5.0 keeps C1, and waits for SK_CLAIM_HOLD after it has replaced whatever it found, so it may take part. It
// takes a challenge for a successor's name and does not answer, so it is challenged only as late as it used to be replaced.
#ifndef SK_KIT_CLAIMANT_H
#define SK_KIT_CLAIMANT_H

#include "base/bytes.h"
#include "base/time.h"

#define SK_CLAIM_HOLD     (2 * SK_S)
#define SK_CLAIM_WAIT     (SK_CLAIM_HOLD + SK_CLAIM_HOLD / 100)
#define SK_CLAIM_RELEASED "nobody"

enum { SK_CLAIM_VALUE_SIZE = 136 };

// All programs that compete for one claim have the same pace.
typedef struct sk_claim_pace {
    sk_ns beat;    // the time between renewals
    sk_ns silence; // the time without a beat before a standby reads the key
    sk_ns grace;   // the time from that read, which shows that the cluster works, to the challenge
    sk_ns wait;    // the time from the challenge to the takeover
} sk_claim_pace;

extern const sk_claim_pace sk_claim_steady; // A dead holder has a successor after 4.5 s.
extern const sk_claim_pace sk_claim_quick;  // After 2.5 s. It wakes more often, and a short stall costs two writes.
extern const sk_claim_pace sk_claim_eager;  // After 0.9 s, but without C4: for work that two may do at once.

// Zero the struct, and set the first two fields. All times are on one clock of this machine.
typedef struct sk_claimant {
    const sk_claim_pace *pace;
    const char *owner; // HOST:PID:UNIQUE

    bool named;                     // the key has had its name, and no other since, as far as it knows
    sk_ns from, until;              // when it may act
    sk_ns next_at;                  // when the next read is due
    char name[SK_CLAIM_VALUE_SIZE]; // the name in its last attempt to take the claim; empty: it has given that name up

    // private
    unsigned writes;                // how many names and challenges it has made
    char seen[SK_CLAIM_VALUE_SIZE]; // the value that it last knew of
    sk_ns due_at;                   // a read has found `seen`, and one from then on may replace it; 0: none has
    sk_ns heard_at;                 // when the last beat was heard
    sk_ns wary_until;               // a holder has only stalled, so it keeps the steady pace until then
} sk_claimant;

enum sk_claim_move { SK_CLAIM_NO_WRITE, SK_CLAIM_CHALLENGE, SK_CLAIM_ANSWER, SK_CLAIM_TAKE, SK_CLAIM_RELEASE };

// SET key `value` IFEQ `expected`, or NX if that is empty.
typedef struct sk_claim_write {
    enum sk_claim_move kind;
    char value[SK_CLAIM_VALUE_SIZE], expected[SK_CLAIM_VALUE_SIZE];
    sk_ns wait; // how long to wait after taking the claim
} sk_claim_write;

static inline bool sk_claimant_may_act(const sk_claimant *claimant, sk_ns now)
{
    return claimant->named && now >= claimant->from && now < claimant->until;
}

bool sk_claim_is_with(sk_slice value, const char *name); // The key has that name, or a challenge to it.

// The reply to a read; empty if there is no key. The write that it returns is to be sent once, or not at all.
sk_claim_write sk_claimant_read(sk_claimant *claimant, sk_slice value, sk_ns sent, sk_ns now);
// The reply to a write. After one whose outcome is unknown, call sk_claimant_doubt; the next read tells.
void sk_claimant_wrote(sk_claimant *claimant, const sk_claim_write *write, bool is_done, sk_ns sent, sk_ns now);
void sk_claimant_listen(sk_claimant *claimant, sk_ns now);              // It hears beats from now on.
void sk_claimant_hear(sk_claimant *claimant, sk_slice name, sk_ns now); // a beat, or word of a release
void sk_claimant_doubt(sk_claimant *claimant); // It has lost the cluster or the beats, so the silence proves nothing.
sk_claim_write sk_claimant_take(sk_claimant *claimant, const char *holder); // takes the claim from a living holder
sk_claim_write sk_claimant_release(sk_claimant *claimant, sk_ns now);       // It has stopped acting.

#endif
