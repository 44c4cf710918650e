// The header of HAProxy's PROXY protocol, with which a proxy begins a connection to say where it comes from.
//
//     version 1    PROXY TCP4 192.0.2.7 10.0.0.1 56324 8883 CR LF
//     version 2    a signature of 12 bytes, command, family, length, addresses, then fields that are skipped here
#ifndef SK_NET_PROXY_H
#define SK_NET_PROXY_H

#include "base/bytes.h"
#include "net/address.h"

enum { SK_PROXY_HEADER_MAX = 1024 };

enum sk_proxy_result { SK_PROXY_MORE, SK_PROXY_DONE, SK_PROXY_BAD, SK_PROXY_GONE };

typedef struct sk_proxy_header {
    size_t size;
    sk_socket_address source; // size 0: it names none, as in a health check
    bool from_loopback;
} sk_proxy_header;

// `input` is how a connection begins. MORE only if it is shorter than SK_PROXY_HEADER_MAX. DONE fills `out`.
enum sk_proxy_result sk_proxy_parse(sk_slice input, sk_proxy_header *out);
// Takes from the socket what has come of the header, and nothing behind it. `kept` has the earlier part; it is empty at
// first and after DONE. GONE: the connection has ended.
enum sk_proxy_result sk_proxy_receive(int fd, sk_buffer *kept, sk_proxy_header *out);

#endif
