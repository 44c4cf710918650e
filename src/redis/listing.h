// Long replies, such as KEYS or all members of a large set, built in slices from a snapshot.
//
// First find() collects the entries into `body`. Then the header, which needs their count, and the body are copied to
// the reply.
#ifndef SK_REDIS_LISTING_H
#define SK_REDIS_LISTING_H

#include "redis/command.h"

typedef struct sk_listing sk_listing;

typedef struct sk_listing_ops {
    // Appends what it finds among up to `budget` entries to `body`, sets found_all at the end. Returns the units that
    // it took.
    size_t (*find)(sk_listing *listing, sk_reply *body, size_t budget);
    void (*head)(const sk_listing *listing, sk_reply *reply); // replies the array header
    void (*close)(sk_listing *listing);                       // frees what the embedding struct owns
} sk_listing_ops;

struct sk_listing {
    sk_machine_job job; // first
    const sk_listing_ops *ops;
    sk_machine *machine;
    sk_buffer body; // RESP-encoded
    size_t told;    // bytes of it already copied to the reply
    size_t working; // bytes that find() holds besides
    size_t reply_max;
    size_t given; // entries in it
    uint8_t resp;
    bool found_all;
};

// `listing` is the beginning of an allocated object, zeroed.
sk_machine_job *sk_listing_begin(sk_listing *listing, const sk_listing_ops *ops, const sk_command_call *call,
                                 sk_machine *machine);

#endif
