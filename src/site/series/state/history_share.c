#include "site/series/state/history_share.h"

#include "base/hash.h"
#include "base/level.h"
#include "redis/keyspace/history.h"
#include "site/series/state/share.h"
#include "site/series/state/wide_accounts.h"

uint64_t sk_history_share_account(const sk_series *series)
{
    sk_series_payers payers;
    sk_series_payers_of(series, &payers);
    sk_slice account = sk_series_main_payer(&payers);
    return account.size ? sk_hash64(0, account.data, account.size) | 1 : 0;
}

bool sk_history_share_is_exceeded_by(const sk_history_share *share, const sk_keyspace *keyspace,
                                     const sk_series *series)
{
    uint64_t account = sk_history_share_account(series);
    if (share->phase == SK_SHARE_SPARING) return account == share->account;
    return sk_wide_accounts_blame(keyspace, account, sk_history_bytes_of(series->branch));
}

bool sk_history_share_spares(sk_history_share *share, const sk_keyspace *keyspace, const sk_series *series)
{
    uint64_t account = sk_history_share_account(series), bytes = sk_history_bytes_of(series->branch);
    if (share->phase != SK_SHARE_SPARING) return sk_wide_accounts_spare(keyspace, account, bytes);
    bool spares = account != share->account &&
                  (sk_history_level(keyspace) >= SK_LEVEL_6 || bytes <= sk_history_limit(keyspace) / 16);
    share->has_spared |= spares;
    return spares;
}

void sk_history_share_note_drop(sk_history_share *share, sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    if (share->phase != SK_SHARE_SPARING || !share->has_spared || share->named == share->account) return;
    if (!sk_history_share_is_exceeded_by(share, keyspace, series)) return;
    sk_series_payers payers;
    sk_series_payers_of(series, &payers);
    sk_excess_note(keyspace, SK_RESOURCE_HISTORY, sk_series_main_payer(&payers), key);
    share->named = share->account;
}

void sk_history_share_count(sk_history_share *share, sk_keyspace *keyspace, const sk_series *series)
{
    if (share->phase == SK_SHARE_OFF) return;
    uint64_t account = sk_history_share_account(series), bytes = sk_history_bytes_of(series->branch);
    if (share->phase == SK_SHARE_VOTING && sk_history_level(keyspace) >= SK_LEVEL_6)
        sk_wide_accounts_count(keyspace, account, bytes);
    if (account == share->account) {
        share->bytes += bytes;
    } else if (share->phase == SK_SHARE_VOTING) {
        if (bytes > share->bytes) share->account = account;
        share->bytes = bytes > share->bytes ? bytes - share->bytes : share->bytes - bytes;
    }
}

bool sk_history_share_end_pass(sk_history_share *share, sk_keyspace *keyspace, bool is_spent)
{
    bool was_sparing = share->phase == SK_SHARE_SPARING;
    bool has_new_floor = share->phase == SK_SHARE_VOTING
                             ? sk_wide_accounts_begin_stage(keyspace)
                             : sk_wide_accounts_end_pass(keyspace, is_spent && !was_sparing);
    if (was_sparing && share->bytes <= sk_history_limit(keyspace) / 2) share->account = 0;
    bool spares = share->account && (was_sparing ? !is_spent : share->phase == SK_SHARE_VOTING);
    share->phase = spares ? SK_SHARE_SPARING : SK_SHARE_OFF;
    share->bytes = 0;
    return spares != was_sparing || has_new_floor;
}

void sk_history_share_next_stage(sk_history_share *share, sk_keyspace *keyspace)
{
    (void)sk_wide_accounts_begin_stage(keyspace);
    if (share->account) share->phase = SK_SHARE_SPARING;
}
