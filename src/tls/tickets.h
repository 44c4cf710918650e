// The keys of session tickets (RFC 5077; RFC 8446, 4.6.1), with which a client skips the costly half of its next
// handshake. The server keeps nothing for a session: the ticket is the session, sealed with one of these keys.
//
// Whoever has a key can forge tickets, and read the sessions of TLS 1.2 that it has sealed.
#ifndef SK_TLS_TICKETS_H
#define SK_TLS_TICKETS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { SK_TICKET_KEYS_MAX = 64, SK_TICKET_LIFE_S = 24 * 3600 };

typedef struct sk_ticket_secret {
    uint8_t name[16], cipher[32], mac[32];
} sk_ticket_secret;

typedef struct sk_ticket_key {
    sk_ticket_secret secret;
    uint64_t group; // who may know it
    uint64_t until; // on the owner's clock; 0: this entry is free
} sk_ticket_key;

typedef struct sk_tickets {
    uint64_t group;               // only keys of this one are used
    const sk_ticket_key *sealing; // one of `keys`; NULL: no tickets are given
    sk_ticket_key keys[SK_TICKET_KEYS_MAX];
} sk_tickets;

// Returns its entry. It takes the place of the one that ends first, unless it is there already.
const sk_ticket_key *sk_tickets_add(sk_tickets *tickets, const sk_ticket_key *key);
void sk_tickets_erase(sk_tickets *tickets, sk_ticket_key *key);

// For session.c: this connection gives tickets, and opens them. `tickets` must outlive it.
struct ssl_st;
bool sk_tickets_use(sk_tickets *tickets, struct ssl_st *ssl);

#endif
