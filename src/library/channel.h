// A blocking connection to one node, with one request at a time.
//
// Invariant: whatever fails closes it, so a late reply never reaches another caller. skein_problem says why.
#ifndef SK_LIBRARY_CHANNEL_H
#define SK_LIBRARY_CHANNEL_H

#include "library/resp.h"
#include "library/system.h"
#include "tls/blocking.h"

typedef struct sk_node_address {
    char host[256], port[8];
} sk_node_address;

typedef struct sk_channel {
    int socket;     // -1: closed
    sk_ns deadline; // of all that follows; the owner sets it
    bool moving;    // the node has said that it will stop
    bool loopback;
    bool sent;    // the last request has left whole
    sk_bytes out; // the next request
    // private
    sk_node_address address;
    sk_bytes in;
    sk_tls_blocking tls;
    int error; // of the socket; 0: the other side has closed it
} sk_channel;

// "host", "host:port", "[v6]" or "[v6]:port".
bool sk_node_address_parse(const char *text, size_t size, sk_node_address *out);

bool sk_channel_open(sk_channel *channel, const sk_node_address *address, const sk_tls_config *tls); // NULL: plain
void sk_channel_close(sk_channel *channel);                                                          // also if closed
// Sends `out`, and returns the reply or NULL.
skein_reply *sk_channel_exchange(sk_channel *channel);
skein_reply *sk_channel_ask(sk_channel *channel, sk_words words);
// For one that was idle: closes it if the node has, or has said something unasked.
void sk_channel_check(sk_channel *channel);

#endif
