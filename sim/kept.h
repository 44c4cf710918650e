// Spaces that come and go, and what must not go with them: the operator's workload.
//
// Clients create and drop spaces of every protocol on a few prefixes, again and again, at any node, whatever is wrong
// just then; meanwhile they write keys with these prefixes, each once, and delete some. A key belongs to whichever
// space its prefix has at the moment. Demanded is:
//
//   - a key that was answered OK and that nobody deleted is there at the end, unless a DROP with FORCE was asked for (then what was written before
//     the prefix was surely a new space's may be gone)
//   - when all is healed every node takes writes and reads with these prefixes, and no change of spaces is under way (sim/merging.h)
#ifndef SIM_KEPT_H
#define SIM_KEPT_H

#include "sim/keys.h"

enum { SK_KEPT_PREFIXES = 2 };

// SPACE CREATE or DROP of the prefix `cell`: what is in `expect`.
enum sk_kept_change { SK_KEPT_RAFT, SK_KEPT_CRDT, SK_KEPT_CAUSAL, SK_KEPT_DROP, SK_KEPT_FORCE };

static inline uint32_t sk_kept_prefix(uint32_t key) // of a key of kind SK_KEY_KEPT
{
    return key % SK_KEPT_PREFIXES;
}

static inline char sk_kept_letter(uint32_t prefix) // behind the "o" of all of them
{
    return (char)('a' + prefix);
}
void sk_kept_write_change(const sk_operation *operation, sk_buffer *out);

// All operations on one key, when the audit is over. False: `problem` (size bytes) says what is wrong.
bool sk_kept_check(const sk_history *history, uint32_t key, char *problem, size_t size);

#endif
