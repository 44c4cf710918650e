// The dashboard's boards (base/boards.h) as an item of the trash: for each pin its score, and its text with its size.
#ifndef SK_SITE_SERIES_STATE_REMOVED_BOARDS_H
#define SK_SITE_SERIES_STATE_REMOVED_BOARDS_H

#include "redis/keyspace/trash.h"

void sk_boards_keep(sk_keyspace *keyspace, uint64_t deletion, const sk_value *boards); // before that sorted set goes
// Adds the deletion's pins, if it has any, to those that are there.
void sk_boards_bring_back(sk_keyspace *keyspace, uint64_t deletion);

#endif
