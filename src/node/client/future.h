// The result of a task that the node started for its own use (sk_task.future). When it is known, the future is appended
// to its owner's list.
//
// A proposal with a future is resolved when this node applies it, not when the leader answers, and once it has been
// sent it times out only if it `expires`. A read with a future runs no command: it is resolved, with an empty reply, when this node
// has applied all that was committed when the read began.
#ifndef SK_NODE_CLIENT_FUTURE_H
#define SK_NODE_CLIENT_FUTURE_H

#include "acl/user.h"
#include "base/bytes.h"
#include "base/list.h"

typedef struct sk_future {
    sk_list link;
    sk_list *resolved;
    sk_buffer reply;
    sk_caller caller; // whose rights a proposal needs; zero: none
    bool remote;      // the leader's answer resolves it, even if this node has not applied the entry
    bool expires;     // after request-timeout it is resolved with UNKNOWN, as a client's request is
} sk_future;

#define SK_REPLY_SPACE_MOVED \
    "-TRYAGAIN the key's space is being created or dropped: certainly not applied, try again\r\n"

static inline void sk_future_resolve(sk_future *future, sk_slice reply)
{
    sk_buffer_clear(&future->reply);
    sk_buffer_append_slice(&future->reply, reply);
    sk_list_push_back(future->resolved, &future->link);
}

#endif
