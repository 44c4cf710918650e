// Counts who has the places of clients-max. spare.h decides who gets one.
//
// A connection takes a *place* when it logs in, and keeps it until it ends. A *holder* is a user with its places, either
// at the client port or at the ports for MQTT. It is *large* with over an eighth of clients-max. The *hog* is the
// largest of those. No function takes longer with more connections.
#ifndef SK_NODE_CLIENT_PLACES_H
#define SK_NODE_CLIENT_PLACES_H

#include <stdint.h>
#include "base/list.h"

enum { SK_CLIENTS_SPARE_PART = 8 }; // the spare places beyond clients-max are this part of it
enum { SK_HOLDER_BUCKETS = 64 };

// How many connections there may be beyond clients-max: the spare places, and half as many that have no place.
static inline uint32_t sk_connections_beyond(uint32_t clients_max)
{
    uint32_t spare = clients_max / SK_CLIENTS_SPARE_PART;
    return spare + spare / 2;
}

typedef struct sk_holder {
    uint32_t user;
    bool is_mqtt;
    uint32_t count; // never 0
    sk_list places; // oldest first
    sk_list link;   // sk_places.holders
    sk_list large;  // sk_places.large
} sk_holder;

// Zeroed: not taken.
typedef struct sk_client_place {
    sk_holder *holder;
    sk_list link; // holder->places
} sk_client_place;

typedef struct sk_places {
    uint32_t taken;
    uint32_t of_programs; // those of them at the client port
    uint32_t spare_max;   // spare places that the host has descriptors for
    uint32_t large_above; // an eighth of clients-max
    sk_list holders[SK_HOLDER_BUCKETS];
    sk_list large; // the few holders that have enough to be the hog. Never that of SK_USER_DEVICE, which is many logins
} sk_places;

void sk_places_init(sk_places *places, uint32_t clients_max);
void sk_place_take(sk_places *places, sk_client_place *place, uint32_t user,
                   bool is_mqtt);                                                  // also if it is taken already
void sk_place_leave(sk_places *places, sk_client_place *place);                    // also if it is not taken
sk_holder *sk_places_holder(const sk_places *places, uint32_t user, bool is_mqtt); // NULL: it has none
sk_holder *sk_places_hog(const sk_places *places);                                 // NULL: there is none

#endif
