// Shares a full history among any number of *wide* accounts, which have many series. From level 6 on.
//
// Several of them can push out a device's years although none has half of the bound (history_share.h). So while they
// have more than half together, every account keeps a *floor*: half as much as the largest wide one has. Accounts that
// are about alike are all above that, and lose by the size of their series as they would without it.
//
// The rows WEIGHT (table.h) exist only during a round of drop_oldest.h. Accounts are hashes, and 0 is nobody.
//
//     nothing                  -> nothing; the floor
//     an account, in 8 bytes   -> how many of its series have history, in 8 bytes; the bytes of that
#ifndef SK_SITE_SERIES_STATE_WIDE_ACCOUNTS_H
#define SK_SITE_SERIES_STATE_WIDE_ACCOUNTS_H

#include "redis/keyspace/data.h"

// `bytes` are those of one series of the account. One for which nobody pays is an account by itself.
void sk_wide_accounts_count(sk_keyspace *keyspace, uint64_t account, uint64_t bytes); // in a round's first pass
bool sk_wide_accounts_spare(const sk_keyspace *keyspace, uint64_t account, uint64_t bytes);
// Whether it is among the series that hold a wide account above the floor. A field that seldom reports is not.
bool sk_wide_accounts_blame(const sk_keyspace *keyspace, uint64_t account, uint64_t bytes);
void sk_wide_accounts_note_freed(sk_keyspace *keyspace, uint64_t account, uint64_t freed);

// These visit all accounts.
bool sk_wide_accounts_begin_stage(sk_keyspace *keyspace); // true: it has a floor
// Lowers the floor. `is_spent`: those above it can lose no more. True: the next pass must measure the series again.
bool sk_wide_accounts_end_pass(sk_keyspace *keyspace, bool is_spent);
void sk_wide_accounts_forget(sk_keyspace *keyspace);

#endif
