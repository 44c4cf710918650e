#include "site/rules/node/shares.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "base/numbers.h"

typedef struct user_tally {
    uint32_t user;
    uint64_t bytes, protected_bytes;
} user_tally;

void sk_rule_shares_set(sk_rule_shares *shares, sk_rule_share *share, uint64_t bytes)
{
    SK_ASSERT(shares->bytes >= share->bytes);
    if (bytes && !share->bytes) sk_list_push_back(&shares->holders, &share->link);
    if (!bytes && share->bytes) sk_list_remove(&share->link);
    shares->bytes = shares->bytes - share->bytes + bytes;
    share->bytes = bytes;
}

static bool is_precious(const sk_rule_share *share, uint64_t bytes)
{
    return share->is_critical || bytes <= SK_SHARE_SMALL;
}

static bool is_protected(const sk_rule_share *share, uint64_t bytes)
{
    return share->reads_all_keys && is_precious(share, bytes);
}

// Adds a tally if the user has none. The pointer is valid until the next call.
static user_tally *tally_of(sk_buffer *tallies, uint32_t user)
{
    size_t count = tallies->size / sizeof(user_tally), at = 0;
    while (at < count && ((user_tally *)(void *)tallies->data)[at].user != user) at++;
    if (at == count) sk_buffer_append(tallies, &(user_tally){.user = user}, sizeof(user_tally));
    return (user_tally *)(void *)tallies->data + at;
}

static void tally_users(const sk_rule_shares *shares, sk_buffer *tallies)
{
    for (sk_list *at = shares->holders.next; at != &shares->holders; at = at->next) {
        const sk_rule_share *share = SK_CONTAINER(at, sk_rule_share, link);
        user_tally *tally = tally_of(tallies, share->user);
        tally->bytes += share->bytes;
        if (is_protected(share, share->bytes)) tally->protected_bytes += share->bytes;
    }
}

static bool goes_before(sk_buffer *tallies, const sk_rule_share *one, const sk_rule_share *other)
{
    uint64_t of_one = tally_of(tallies, one->user)->bytes, of_other = tally_of(tallies, other->user)->bytes;
    if (is_protected(one, one->bytes) != is_protected(other, other->bytes)) return is_protected(other, other->bytes);
    if (of_one != of_other) return of_one > of_other;
    if (is_precious(one, one->bytes) != is_precious(other, other->bytes)) return is_precious(other, other->bytes);
    return one->bytes > other->bytes;
}

sk_rule_share *sk_rule_shares_loser(const sk_rule_shares *shares, uint64_t max)
{
    sk_rule_share *loser = NULL;
    sk_buffer tallies = {0};
    if (shares->bytes <= max) return NULL;
    tally_users(shares, &tallies);
    // Among equal shares, the latest gives way.
    for (sk_list *at = shares->holders.previous; at != &shares->holders; at = at->previous) {
        sk_rule_share *share = SK_CONTAINER(at, sk_rule_share, link);
        if (!loser || goes_before(&tallies, share, loser)) loser = share;
    }
    sk_buffer_deinit(&tallies);
    return loser;
}

bool sk_rule_shares_admit(const sk_rule_shares *shares, const sk_rule_share *share, uint64_t bytes, uint64_t max)
{
    SK_ASSERT(!share->bytes);
    if (shares->bytes + bytes <= max) return true;
    sk_buffer tallies = {0};
    tally_users(shares, &tallies);
    uint64_t own = tally_of(&tallies, share->user)->bytes + bytes, kept = bytes;
    for (size_t i = 0; i < tallies.size / sizeof(user_tally); i++) {
        const user_tally *tally = (const user_tally *)(const void *)tallies.data + i;
        // The most that this user can hold when the share's turn to give way has come.
        if (is_protected(share, bytes) || tally->protected_bytes > own) kept += tally->protected_bytes;
        else kept += sk_min(tally->bytes, own);
    }
    sk_buffer_deinit(&tallies);
    return kept <= max;
}
