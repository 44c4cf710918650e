// What the library must know of a command before it sends it, taken from the server's own tables.
#ifndef SK_LIBRARY_COMMANDS_H
#define SK_LIBRARY_COMMANDS_H

#include "library/resp.h"

// A command with none of the first two is sent as a write inside ONCE, which is right for an unknown one too.
enum sk_trait {
    SK_TRAIT_READS = 1 << 0,
    SK_TRAIT_PLAIN = 1 << 1, // ONCE would refuse it
    SK_TRAIT_BLOCKS = 1 << 2,
    SK_TRAIT_SCRIPT = 1 << 3,
    SK_TRAIT_KEY_FIRST = 1 << 4,
    SK_TRAIT_STATEFUL = 1 << 5, // changes its connection
    SK_TRAIT_STREAMS = 1 << 6,  // breaks the rule of one reply for each request
    SK_TRAIT_PARENT = 1 << 7,
};

enum { SK_TRAITS_PLACES = 2048 };

// A hash table of names.
typedef struct sk_traits {
    uint16_t rows[SK_TRAITS_PLACES]; // from 1; 0: empty
    uint8_t traits[SK_TRAITS_PLACES];
} sk_traits;

void sk_traits_init(sk_traits *table);
unsigned sk_traits_of(const sk_traits *table, const sk_words *words);

#endif
