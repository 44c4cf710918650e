// Space churn, the "operator" workload.
//
// Clients keep creating and dropping spaces of every protocol on a few prefixes. Meanwhile they write keys with those
// prefixes, each once, and delete some. The checks are:
//
//   - An acknowledged key that was not deleted exists at the end, unless a DROP FORCE may have removed it.
//   - After healing every node serves these prefixes, and no change of spaces is unfinished.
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

static inline char sim_churn_letter(uint32_t prefix) // the prefix is "o" and this letter
{
    return (char)('a' + prefix);
}
void sim_churn_write_change(const sim_operation *operation, sk_buffer *out);

// All operations on one key, when the audit is over. False: `problem` (size bytes) says what is wrong.
bool sim_churn_check(const sim_history *history, uint32_t key, char *problem, size_t size);

#endif
