// Whose signatures make a checkpoint valid (c2sp.org/tlog-policy): one of the logs, and a quorum of witnesses.
#ifndef SK_TLOG_POLICY_H
#define SK_TLOG_POLICY_H

#include "tlog/checkpoint.h"

enum { SK_TLOG_KEYS_MAX = 64, SK_TLOG_NAMES_MAX = 128 };

// A witness or a group.
typedef struct sk_tlog_party {
    sk_slice name;
    const sk_tlog_key *key; // NULL: a group
    uint64_t threshold;
    size_t group; // that it is in, which comes later; 0: none
} sk_tlog_party;

// Points into its text and into itself.
typedef struct sk_tlog_policy {
    sk_tlog_key keys[SK_TLOG_KEYS_MAX];
    sk_tlog_party parties[SK_TLOG_NAMES_MAX];
    size_t key_count, party_count;
    const sk_tlog_party *quorum; // NULL: none
    sk_slice url;                // of the first log that has one
} sk_tlog_policy;

// NULL, or static text that says what is wrong with that line.
const char *sk_tlog_policy_read(sk_slice text, sk_tlog_policy *out, size_t *line);
// False: what does not fit has been appended to `why`.
bool sk_tlog_policy_accepts(const sk_tlog_policy *policy, const sk_checkpoint *checkpoint,
                            const sk_signature_scheme *scheme, sk_buffer *why);

#endif
