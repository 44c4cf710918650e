// TCP sockets, without blocking. Descriptors are plain ints so that the loop polls them and writes go out
// directly.
#ifndef SK_NET_SOCKET_H
#define SK_NET_SOCKET_H

#include <sys/types.h>
#include "base/bytes.h"
#include "base/time.h"
#include "net/address.h"

// A listening descriptor, or SK_EBUSY (the address is taken), SK_EINVAL or SK_EIO; then `problem` says it in
// plain words. `port` 0 takes a free one; the one taken is left there.
int sk_socket_listen(const char *host, uint16_t *port, char *problem, size_t problem_size);
// While it is off, another socket can listen at its address. False: that has happened, or another error.
bool sk_socket_set_listening(int listener, bool on);
// The next connection, tuned for a client; `from` says whose. SK_EAGAIN: none waits; SK_ENOMEM: out of
// descriptors or memory; SK_ECONNECT: one that is gone already.
int sk_socket_accept(int listener, sk_socket_address *from);
// Begins to connect; finished when writable and sk_socket_error is 0. A descriptor or SK_ECONNECT.
int sk_socket_connect(const sk_socket_address *to);
int sk_socket_error(int fd); // pending errno; 0: none
// Whether an accepted connection comes from this machine: from loopback, or from the address that it goes to.
bool sk_socket_is_local(int fd);
// For links between nodes: a silently dead peer is noticed within about five seconds.
void sk_socket_tune_peer(int fd);
// Lowers the least retransmission timeout from Linux's 200 ms to two round trips, but not below 20 ms. False: the
// kernel is older than 6.15 and cannot do that.
bool sk_socket_fit_retransmission(int fd, sk_ns round_trip);

// Never block. Return the bytes moved, 0 (receive: end of stream), SK_EAGAIN, or SK_EIO with errno set.
ssize_t sk_socket_send(int fd, const void *data, size_t size);
ssize_t sk_socket_receive(int fd, void *into, size_t size);

#endif
