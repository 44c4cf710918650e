// A device's share of a full history, from level 5 on. The largest series lose first (drop_oldest.h), so a gateway with
// thousands of small ones would push out every other device's years. So while one account has more than half of the
// bound, the others' series are spared. Below level 6, those that take over a sixteenth by themselves are not.
//
// A round's first pass finds the only account that can have a majority of the bytes, by Boyer and Moore's vote, and the
// later passes weigh that one. If it has none, or can lose no more, wide_accounts.h says who is spared.
#ifndef SK_SITE_SERIES_STATE_HISTORY_SHARE_H
#define SK_SITE_SERIES_STATE_HISTORY_SHARE_H

#include "redis/keyspace/data.h"
#include "site/series/state/series.h"

enum sk_share_phase { SK_SHARE_OFF, SK_SHARE_VOTING, SK_SHARE_SPARING };

// It is stored, as a row of numbers. Accounts are hashes, and 0 is nobody.
typedef struct sk_history_share {
    uint64_t phase;
    uint64_t account;
    uint64_t bytes;      // so far in this pass: the account's, or in the vote its lead
    uint64_t has_spared; // a series, in this round
    uint64_t named;      // by the last alarm. It outlasts the round, since a steady state is no news
} sk_history_share;

uint64_t sk_history_share_account(const sk_series *series);
bool sk_history_share_is_exceeded_by(const sk_history_share *share, const sk_keyspace *keyspace,
                                     const sk_series *series);
bool sk_history_share_spares(sk_history_share *share, const sk_keyspace *keyspace, const sk_series *series);
// Before the series loses samples.
void sk_history_share_note_drop(sk_history_share *share, sk_keyspace *keyspace, sk_slice key, const sk_series *series);

void sk_history_share_count(sk_history_share *share, sk_keyspace *keyspace, const sk_series *series); // once a pass
// `is_spent`: the pass has found nothing more to drop. True: other series are spared from now on.
bool sk_history_share_end_pass(sk_history_share *share, sk_keyspace *keyspace, bool is_spent);
void sk_history_share_next_stage(sk_history_share *share, sk_keyspace *keyspace);

#endif
