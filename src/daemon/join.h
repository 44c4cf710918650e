// skeind --join: redeems a token at a member's client port, and gets this directory's identity in return.
#ifndef SK_DAEMON_JOIN_H
#define SK_DAEMON_JOIN_H

#include "daemon/settings.h"

// Blocks, and retries for some seconds. 0, SK_EBUSY (no answer) or SK_EINVAL (refused); `problem` then says why.
int sk_join(const sk_settings *settings, sk_log_sink *log, sk_identity *out, char *problem, size_t problem_size);
// The address of our peer port, as far as the settings tell it; else empty.
void sk_join_own_address(const sk_settings *settings, uint32_t node, char out[SK_ADDRESS_SIZE_MAX]);

void sk_join_forget(const sk_settings *settings); // once the identity is on disk

#endif
