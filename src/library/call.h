// One call: it borrows a slot, and sends copies for as long as retry.h says, to the nodes that failover.h chooses.
#ifndef SK_LIBRARY_CALL_H
#define SK_LIBRARY_CALL_H

#include "library/pool.h"

typedef struct sk_library_call {
    sk_words words;
    uint64_t mode;    // of a read
    bool in_session;  // of the handle's CAUSAL values
    bool repeatable;  // see SK_SEND_REPEATABLE
    uint32_t wait_ms; // that the server may take on top of the usual
    sk_ns deadline;   // 0: after the handle's timeout
} sk_library_call;

// `reply` as for skein_command.
skein_result sk_library_run(skein *db, const sk_library_call *call, skein_reply **reply);

#endif
