// The keys and labels of inputs (inputs.h). All rules that read a series share one copy of them.
#ifndef SK_SITE_RULES_NODE_TEXTS_H
#define SK_SITE_RULES_NODE_TEXTS_H

#include "site/rules/node/ordered.h"

// Zeroed, it is empty. It must not be moved, and frees all with its last text.
typedef struct sk_input_texts {
    sk_ordered all; // the texts, keyed by hash and address
    uint64_t bytes; // roughly the memory that the texts take
} sk_input_texts;

// Returns a copy of the key, which the labels follow. If `texts` is NULL, that is not shared.
const uint8_t *sk_input_texts_hold(sk_input_texts *texts, sk_slice key, sk_slice labels);
void sk_input_texts_release(sk_input_texts *texts, const uint8_t *copy);

#endif
