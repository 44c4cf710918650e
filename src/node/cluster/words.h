// What every node says of a space that is being dropped, where no log can say that all have stopped.
//
// In a space that every node serves by itself (crdt, causal) nothing has one order in which its end could stand. So
// each node that learns of a DROP closes the space, has that on its disk (roster.h), and then gives its word in the
// system space: that it has closed, and what it holds. The word comes after all that was ever answered there; so a
// space of which every node says that it holds nothing has nothing to lose. It opens again with the catalogue, when
// that says that the space was kept.
//
//   word/N   in the system space, written by node N alone; varints: heard, drop, keys, digest
#ifndef SK_NODE_WORDS_H
#define SK_NODE_WORDS_H

#include "base/time.h"
#include "protocol/protocol.h"

typedef struct sk_node sk_node;

typedef struct sk_word {
    uint64_t heard;  // the catalogue that its disk has: what was dropped by then it opens no more
    uint64_t drop;   // the last DROP (its version) that it has closed a space for; 0: none
    uint64_t keys;   // that this space held here
    uint64_t digest; // of what it showed here
} sk_word;

// Of all members, about one DROP.
typedef struct sk_words {
    sk_node_id missing; // the first that has not closed the space; 0: all have
    uint64_t keys;      // the most that one of them holds
    bool alike;         // all that have closed it show the same
} sk_words;

// Once a turn: says what is to be said and was not said yet.
void sk_words_turn(sk_node *node);
sk_ns sk_words_deadline(const sk_node *node);

sk_words sk_words_of_drop(const sk_node *node, uint64_t drop);
// the first whose disk has no catalogue as new as that; 0: all have
sk_node_id sk_words_unheard(const sk_node *node, uint64_t version);

#endif
