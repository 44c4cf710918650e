// The texts that the reads of one key returned, for a model with appends.
//
// Concurrent appends give a different text in each of their n! orders, so a search never meets a state twice. But call
// a text unread if no read's answer begins with it. No read fits an unread text, an append leaves it unread, and a put
// ignores it. All unread texts thus allow the same futures, and a search may treat them as one state.
#ifndef SK_CHECK_READ_TEXTS_H
#define SK_CHECK_READ_TEXTS_H

#include "check/model.h"

typedef struct sk_read_texts {
    sk_slice *list; // sorted, and written as states are; the bytes live in `arena`
    size_t count;
    sk_arena arena;
} sk_read_texts;

// Copies the answers of the completed reads among the operations.
void sk_read_texts_init(sk_read_texts *texts, const sk_model *model, const sk_check_operation *const *list,
                        uint32_t count);
void sk_read_texts_deinit(sk_read_texts *texts);
// True if the state is an unread text. Other values, such as nil or a number, never are.
bool sk_read_texts_is_unread(const sk_read_texts *texts, sk_slice state);

#endif
