// Looks up a name on a thread of its own. A missing .local name takes 5 to 10 s, and in libuv's pool the names of dead
// peers would stand in front of the living.
#ifndef SK_HOST_LOOKUP_H
#define SK_HOST_LOOKUP_H

#include <uv.h>
#include "net/address.h"

typedef struct sk_lookup sk_lookup;
// Called from the loop, after which the look-up is gone. `list` is borrowed; if it is NULL, `why` says why.
typedef void sk_lookup_done(void *owner, const struct addrinfo *list, const char *why);

sk_lookup *sk_lookup_start(uv_loop_t *loop, const sk_address *address, sk_lookup_done *done,
                           void *owner); // NULL: it cannot
// `done` is not called, and nothing waits for the thread. Run the loop afterwards.
void sk_lookup_cancel(sk_lookup *lookup);

#endif
