// Sends or receives on many sockets with one io_uring system call, or one by one where that is unavailable.
//
// The calls are synchronous and never block: each operation is tried once, like sk_socket_send and sk_socket_receive.
#ifndef SK_NET_SOCKET_BATCH_H
#define SK_NET_SOCKET_BATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum { SK_SOCKET_BATCH_MAX = 64 };

typedef struct sk_socket_batch sk_socket_batch;

typedef struct sk_socket_operation {
    int fd;
    uint8_t *bytes; // only read by send
    size_t size;
    ssize_t result; // as of sk_socket_send and sk_socket_receive
} sk_socket_operation;

// Never NULL. Uses io_uring if `ring` is set and the kernel allows it.
sk_socket_batch *sk_socket_batch_open(bool ring);
void sk_socket_batch_close(sk_socket_batch *batch);

// At most SK_SOCKET_BATCH_MAX.
void sk_socket_batch_send(sk_socket_batch *batch, sk_socket_operation *list, size_t count);
void sk_socket_batch_receive(sk_socket_batch *batch, sk_socket_operation *list, size_t count);

#endif
