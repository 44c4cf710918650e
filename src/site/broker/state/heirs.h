// An edit of a link may send a source's (sources.h) readings to another series, its *heir*.
//
//     edit                  series                 heir
//     LEAF is removed       leak{id=a}             value{id=a,part=leak}
//     SEPARATOR __          battery_low{id=a}      battery__low{id=a}
//     TAG model model       door{id=a}             door{id=a,model=x}, with any model
//
// A key does not tell which of its sources is real. A reading in an heir does. But a series that had readings of its own
// before the edit is fed by other messages, and so is no heir. This decides outcomes.
#ifndef SK_SITE_BROKER_STATE_HEIRS_H
#define SK_SITE_BROKER_STATE_HEIRS_H

#include "site/broker/state/sources.h"

// Of several heirs, the last of these counts.
enum sk_heirs {
    SK_HEIRS_NONE,
    SK_HEIRS_POSSIBLE, // such a series may be made
    SK_HEIRS_EXIST,
    SK_HEIRS_FED, // one has a sample from `alone_ms` to `settled_ms`
};

typedef struct sk_heirs_question {
    const sk_keyspace *keyspace;
    sk_slice key;
    const sk_readings_link *former;
    uint64_t edited_ms;
    uint64_t alone_ms;   // from then on, the series has surely had no part in a reading
    uint64_t settled_ms; // its part in a later one may still be under way
} sk_heirs_question;

enum sk_heirs sk_heirs_find(const sk_heirs_question *question, uint64_t *work); // It adds to `work`.

#endif
