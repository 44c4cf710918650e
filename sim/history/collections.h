// Random commands on hashes, lists, sets, sorted sets, streams, bitmaps and HyperLogLogs.
//
// Replies are checked only for unexpected errors. The real check is the one after every turn
// (sim/invariants/checks.h): a replica that came to a log position through a snapshot or a restart must have the same
// digest there as one that applied every entry.
#ifndef SIM_HISTORY_COLLECTIONS_H
#define SIM_HISTORY_COLLECTIONS_H

#include "sim/history/answer.h"

// The command and its arguments are derived from the operation's `expect`. All keys in it begin with `key`.
void sim_collections_write(const sim_operation *op, const char *key, sk_buffer *out);
bool sim_collections_expects(const sim_answer *answer);

#endif
