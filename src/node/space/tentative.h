// READMODE tentative: a fork of a mined space's machine, with the blocks above the final one replayed on it. It is built
// by the first such read, dropped when the best chain changes, and gives no notices.
#ifndef SK_NODE_SPACE_TENTATIVE_H
#define SK_NODE_SPACE_TENTATIVE_H

#include "node/space/space.h"

// Appends one reply, or none if it would be beyond the context's reply_max. Its work is bounded, and counts as the
// space's machine's.
void sk_tentative_query(sk_space *space, sk_command_context *context, sk_slice command, sk_buffer *reply);
void sk_tentative_drop(sk_space *space); // before the machine changes

#endif
