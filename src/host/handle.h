// What the node holds of a connection, whichever port it came in at. The functions are those of node/env/host.h.
#ifndef SK_HOST_HANDLE_H
#define SK_HOST_HANDLE_H

#include "base/bytes.h"

typedef struct sk_handle sk_handle;

typedef struct sk_handle_ops {
    void (*output)(sk_handle *handle, sk_buffer *out);
    void (*close)(sk_handle *handle, sk_buffer *out);
    void (*resume)(sk_handle *handle);
} sk_handle_ops;

struct sk_handle {
    const sk_handle_ops *ops;
};

#endif
