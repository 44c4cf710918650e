// Replies to SPACE CALL. A client sends one call through all members, so it is ordered several times. The first copy
// runs, and the others get the reply that is kept here until the call's deadline. This is replicated state.
#ifndef SK_NODE_SPACE_CALLS_H
#define SK_NODE_SPACE_CALLS_H

#include "base/ring.h"
#include "trust/trust.h"
#include "wire/codec.h"

// The last two bound what each member may have kept, so a liar cannot crowd out the others. These must never change.
enum { SK_CALL_REPLY_MAX = 64 * 1024, SK_CALLS_COUNT_MAX = 1024, SK_CALLS_SIZE_MAX = 1024 * 1024 };

typedef struct sk_kept_call {
    sk_digest digest;
    uint64_t deadline_ms;
    uint32_t origin;
    sk_slice reply;
} sk_kept_call;

typedef struct sk_calls {
    sk_ring kept; // with owned replies
} sk_calls;

void sk_calls_init(sk_calls *calls);
void sk_calls_deinit(sk_calls *calls);
void sk_calls_expire(sk_calls *calls, uint64_t clock_ms);
const sk_kept_call *sk_calls_find(const sk_calls *calls, const sk_digest *digest); // NULL: none
bool sk_calls_have_room(const sk_calls *calls, uint32_t origin);
void sk_calls_add(sk_calls *calls, const sk_kept_call *call); // copies it
void sk_calls_write(const sk_calls *calls, sk_buffer *out);
void sk_calls_read(sk_calls *calls, sk_reader *reader); // replaces them; reads to the end

#endif
