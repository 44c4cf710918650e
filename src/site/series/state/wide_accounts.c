#include "site/series/state/wide_accounts.h"

#include "base/numbers.h"
#include "site/series/state/table.h"
#include "wire/codec.h"

enum { NARROW_SERIES_MAX = 32 }; // a meter for three phases has about so many; it decides outcomes

typedef struct account_weight {
    uint64_t series, bytes;
} account_weight;

static account_weight weight_in(sk_value row)
{
    return row.bytes.size == 8 ? (account_weight){sk_get_u64(row.bytes.data), row.meta} : (account_weight){0};
}

static account_weight weight_of(const sk_keyspace *keyspace, uint64_t account)
{
    uint8_t name[8];
    sk_value row;
    (void)sk_put_u64(name, account);
    bool found = sk_series_row_get(keyspace, SK_SERIES_ROW_WEIGHT, sk_slice_make(name, sizeof name), &row);
    return found ? weight_in(row) : (account_weight){0};
}

static void put_weight(sk_keyspace *keyspace, uint64_t account, account_weight weight)
{
    uint8_t name[8], series[8];
    (void)sk_put_u64(name, account);
    (void)sk_put_u64(series, weight.series);
    sk_series_row_put(keyspace, SK_SERIES_ROW_WEIGHT, sk_slice_make(name, sizeof name),
                      sk_slice_make(series, sizeof series), weight.bytes);
}

void sk_wide_accounts_count(sk_keyspace *keyspace, uint64_t account, uint64_t bytes)
{
    if (!account || !bytes) return;
    account_weight weight = weight_of(keyspace, account);
    put_weight(keyspace, account, (account_weight){weight.series + 1, weight.bytes + bytes});
}

void sk_wide_accounts_note_freed(sk_keyspace *keyspace, uint64_t account, uint64_t freed)
{
    account_weight weight = weight_of(keyspace, account);
    if (weight.series) put_weight(keyspace, account, (account_weight){weight.series, sk_minus(weight.bytes, freed)});
}

void sk_wide_accounts_forget(sk_keyspace *keyspace)
{
    for (sk_slice name; sk_series_row_at(keyspace, SK_SERIES_ROW_WEIGHT, 0, &name, &(sk_value){0});)
        sk_series_row_remove(keyspace, SK_SERIES_ROW_WEIGHT, name);
}

// ---- The floor. 0: there is none ----

static uint64_t floor_of(const sk_keyspace *keyspace)
{
    sk_value row;
    return sk_series_row_get(keyspace, SK_SERIES_ROW_WEIGHT, (sk_slice){0}, &row) ? row.meta : 0;
}

static void put_floor(sk_keyspace *keyspace, uint64_t bytes)
{
    if (bytes != floor_of(keyspace))
        sk_series_row_put(keyspace, SK_SERIES_ROW_WEIGHT, (sk_slice){0}, (sk_slice){0}, bytes);
}

// Derives the floor from the largest wide account that has at most `bytes_max`.
static uint64_t find_floor(const sk_keyspace *keyspace, uint64_t bytes_max)
{
    uint64_t together = 0, largest = 0;
    sk_value row;
    for (uint64_t i = 0; sk_series_row_at(keyspace, SK_SERIES_ROW_WEIGHT, i, &(sk_slice){0}, &row); i++) {
        account_weight weight = weight_in(row);
        if (weight.series <= NARROW_SERIES_MAX) continue;
        together += weight.bytes;
        if (weight.bytes > largest && weight.bytes <= bytes_max) largest = weight.bytes;
    }
    return together > sk_history_limit(keyspace) / 2 ? largest / 2 : 0;
}

bool sk_wide_accounts_begin_stage(sk_keyspace *keyspace)
{
    put_floor(keyspace, find_floor(keyspace, UINT64_MAX));
    return floor_of(keyspace) != 0;
}

bool sk_wide_accounts_end_pass(sk_keyspace *keyspace, bool is_spent)
{
    uint64_t before = floor_of(keyspace);
    if (!before) return false;
    uint64_t after = sk_min(before, find_floor(keyspace, is_spent ? before : UINT64_MAX));
    put_floor(keyspace, after);
    return is_spent || !after;
}

bool sk_wide_accounts_spare(const sk_keyspace *keyspace, uint64_t account, uint64_t bytes)
{
    uint64_t kept = floor_of(keyspace);
    return kept && bytes <= kept && weight_of(keyspace, account).bytes <= kept;
}

bool sk_wide_accounts_blame(const sk_keyspace *keyspace, uint64_t account, uint64_t bytes)
{
    uint64_t kept = floor_of(keyspace);
    if (!kept) return false;
    account_weight weight = weight_of(keyspace, account);
    return weight.series > NARROW_SERIES_MAX && weight.bytes > kept && bytes >= weight.bytes / weight.series / 2;
}
