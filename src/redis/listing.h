// Replies that list much: KEYS, and all members or fields of a large set or map. Over the state as it was when asked,
// some entries a slice.
//
//     find() --(some entries a slice)--> body --(all found: how many comes first)--> reply, some kibibytes a slice
#ifndef SK_REDIS_LISTING_H
#define SK_REDIS_LISTING_H

#include "redis/command.h"

typedef struct sk_listing sk_listing;

typedef struct sk_listing_ops {
    // Appends what it finds among up to `budget` entries to `body`, sets found_all at the end. Returns the units that
    // it took.
    size_t (*find)(sk_listing *listing, sk_reply *body, size_t budget);
    void (*head)(const sk_listing *listing, sk_reply *reply); // how much there is
    void (*close)(sk_listing *listing);                       // frees all but what is here
} sk_listing_ops;

struct sk_listing {
    sk_machine_job job; // first
    const sk_listing_ops *ops;
    sk_machine *machine;
    sk_buffer body; // as it is replied
    size_t told;    // of it
    size_t reply_max;
    size_t given; // entries in it
    uint8_t resp;
    bool found_all;
};

// `listing` is the beginning of an allocated object, zeroed.
sk_machine_job *sk_listing_begin(sk_listing *listing, const sk_listing_ops *ops, const sk_command_call *call,
                                 sk_machine *machine);

#endif
