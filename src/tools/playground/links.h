// A relay between a playground's nodes, so that their links can be cut.
//
//     node 1 --dials--> [port of (1,2)] relay ----> node 2's peer port          one thread, one poll loop
//
// A cut is silent, like a pulled cable: data and connection closes are held until it is healed. A pair is cut when
// either of its nodes is.
//
// Invariants: only the thread touches connections, and it gets its orders through a socket. A cut side is not read.
// Each direction buffers at most SK_LINKS_PIECE bytes.
#ifndef SK_CLI_LINKS_H
#define SK_CLI_LINKS_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    SK_LINKS_NODES_MAX = 9,
    SK_LINKS_PAIRS_MAX = SK_LINKS_NODES_MAX * (SK_LINKS_NODES_MAX - 1),
    SK_LINKS_CONNECTIONS_MAX = 2 * SK_LINKS_PAIRS_MAX,
    SK_LINKS_PIECE = 64 * 1024,
};

typedef struct sk_links sk_links;

// Listens on a free loopback port for each ordered pair of nodes 1 to `count` (either may dial the other); to[i] is the
// peer port of node i + 1.
// NULL with a complaint on stderr. sk_links_close ends the thread and all connections.
sk_links *sk_links_open(uint32_t count, const uint16_t *to);
void sk_links_close(sk_links *links); // NULL is allowed
// Where `from` dials `to` (numbers of nodes).
uint16_t sk_links_port(const sk_links *links, uint32_t from, uint32_t to);
// Which nodes are cut off: bit (number - 1) is set. It has taken effect when this returns.
void sk_links_cut(sk_links *links, uint32_t mask);
// The same, but what node `heard` sends on an open connection still arrives.
void sk_links_cut_but(sk_links *links, uint32_t mask, uint32_t heard);

#endif
