// A record: what a replica asks to have on disk, and what recovery gives back.
#ifndef SK_WIRE_RECORD_H
#define SK_WIRE_RECORD_H

#include "base/bytes.h"

enum sk_record_kind {
    SK_RECORD_ENTRY = 1,    // position, epoch, payload: what was ordered (or accepted) there
    SK_RECORD_STATE = 2,    // epoch, payload: the small state that must survive (term and vote); the last one counts
    SK_RECORD_TRUNCATE = 3, // entries at `position` and above are void
    SK_RECORD_CONFIGURATION = 9, // like an entry, but of the protocol's own: never the machine's
};

static inline bool sk_record_is_entry(enum sk_record_kind kind)
{
    return kind == SK_RECORD_ENTRY || kind == SK_RECORD_CONFIGURATION;
}

typedef struct sk_record {
    enum sk_record_kind kind;
    uint64_t number; // the replica's own numbering: 1, 2, 3, ...
    uint64_t position;
    uint64_t epoch; // the protocol's term, ballot or view
    // The number of the protocol that wrote it, below 16; 0 in format version 1.
    uint8_t protocol;
    sk_slice payload;
} sk_record;

#endif
