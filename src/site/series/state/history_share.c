#include "site/series/state/history_share.h"

#include "base/hash.h"
#include "base/level.h"
#include "redis/keyspace/history.h"
#include "site/series/state/share.h"

static uint64_t account_of(const sk_series *series)
{
    sk_series_payers payers;
    sk_series_payers_of(series, &payers);
    sk_slice account = sk_series_main_payer(&payers);
    return account.size ? sk_hash64(0, account.data, account.size) | 1 : 0;
}

bool sk_history_share_is_exceeded_by(const sk_history_share *share, const sk_series *series)
{
    return share->phase == SK_SHARE_SPARING && account_of(series) == share->account;
}

bool sk_history_share_spares(sk_history_share *share, const sk_keyspace *keyspace, const sk_series *series)
{
    bool spares = share->phase == SK_SHARE_SPARING && account_of(series) != share->account &&
                  (sk_history_level(keyspace) >= SK_LEVEL_6 ||
                   sk_history_bytes_of(series->branch) <= sk_history_limit(keyspace) / 16);
    share->has_spared |= spares;
    return spares;
}

void sk_history_share_note_drop(sk_history_share *share, sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    if (!share->has_spared || share->named == share->account || !sk_history_share_is_exceeded_by(share, series)) return;
    sk_series_payers payers;
    sk_series_payers_of(series, &payers);
    sk_excess_note(keyspace, SK_RESOURCE_HISTORY, sk_series_main_payer(&payers), key);
    share->named = share->account;
}

void sk_history_share_count(sk_history_share *share, const sk_series *series)
{
    if (share->phase == SK_SHARE_OFF) return;
    uint64_t account = account_of(series), bytes = sk_history_bytes_of(series->branch);
    if (account == share->account) {
        share->bytes += bytes;
    } else if (share->phase == SK_SHARE_VOTING) {
        if (bytes > share->bytes) share->account = account;
        share->bytes = bytes > share->bytes ? bytes - share->bytes : share->bytes - bytes;
    }
}

bool sk_history_share_end_pass(sk_history_share *share, const sk_keyspace *keyspace, bool is_spent)
{
    bool was_sparing = share->phase == SK_SHARE_SPARING;
    if (was_sparing && share->bytes <= sk_history_limit(keyspace) / 2) share->account = 0;
    bool spares = share->account && (was_sparing ? !is_spent : share->phase == SK_SHARE_VOTING);
    share->phase = spares ? SK_SHARE_SPARING : SK_SHARE_OFF;
    share->bytes = 0;
    return spares != was_sparing;
}

void sk_history_share_next_stage(sk_history_share *share)
{
    if (share->account) share->phase = SK_SHARE_SPARING;
}
