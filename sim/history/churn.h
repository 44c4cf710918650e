// Spaces that come and go, and what must not go with them: the operator's workload.
//
// Clients create and drop spaces of every protocol on a few prefixes, again and again, at any node, whatever is wrong
// just then; meanwhile they write keys with these prefixes, each once, and delete some. A key belongs to whichever
// space its prefix has at the moment. Demanded is:
//
//   - a key that was answered OK and that nobody deleted is there at the end, unless a DROP with FORCE was asked for (then what was written before
//     the prefix was surely a new space's may be gone)
//   - when all is healed every node takes writes and reads with these prefixes, and no change of spaces is under way (sim/invariants/merging.h)
#ifndef SIM_HISTORY_CHURN_H
#define SIM_HISTORY_CHURN_H

#include "sim/history/keys.h"

enum { SIM_CHURN_PREFIXES = 2 };

// SPACE CREATE or DROP of the prefix `cell`: `expect` is the index of the new space's protocol, or one of these.
enum sim_churn_change { SIM_CHURN_DROP = 16, SIM_CHURN_FORCE };

static inline uint32_t sim_churn_prefix(uint32_t key) // of a key of kind SIM_KEY_CHURN
{
    return key % SIM_CHURN_PREFIXES;
}

static inline char sim_churn_letter(uint32_t prefix) // behind the "o" of all of them
{
    return (char)('a' + prefix);
}
void sim_churn_write_change(const sim_operation *operation, sk_buffer *out);

// All operations on one key, when the audit is over. False: `problem` (size bytes) says what is wrong.
bool sim_churn_check(const sim_history *history, uint32_t key, char *problem, size_t size);

#endif
