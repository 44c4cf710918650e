// That an entry is in a log, as a file (c2sp.org/tlog-proof): its index, its path to the root, and a checkpoint.
#ifndef SK_TLOG_PROOF_H
#define SK_TLOG_PROOF_H

#include "tlog/checkpoint.h"

typedef struct sk_tlog_proof {
    uint64_t index;
    sk_merkle_path path;
    sk_checkpoint checkpoint;
} sk_tlog_proof;

void sk_tlog_proof_write(sk_buffer *out, const sk_tlog_proof *proof);
const char *sk_tlog_proof_read(sk_slice text, sk_tlog_proof *out); // NULL, or static text that says what is wrong

#endif
