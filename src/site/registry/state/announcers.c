#include "site/registry/state/announcers.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/level.h"
#include "base/numbers.h"
#include "site/series/format/foreign.h"
#include "site/series/state/index.h"
#include "site/series/state/share.h"

// These decide outcomes. An ANNOUNCER row's number has its weight in the low bits, and its payer in the others.
enum { WEIGHT_MASK = (1 << 24) - 1, RESERVE_PARTS = 16, SERIES_ASKED = 8, SWEPT = 2 };

// ---- Shares ----

typedef struct announcer_sums {
    uint64_t bytes, granted; // the latter is the most that it has had within its share
} announcer_sums;

static uint64_t payer_of(sk_slice account)
{
    return sk_hash64(0, account.data, account.size) & ~(uint64_t)WEIGHT_MASK;
}

static announcer_sums sums_of(const sk_keyspace *keyspace, uint64_t payer)
{
    char digits[SK_DEVICE_DIGITS];
    sk_value row;
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(PAYER, sk_device_digits(digits, payer)), &row))
        return (announcer_sums){0};
    sk_reader reader = sk_reader_make(row.bytes);
    return (announcer_sums){row.meta, sk_read_varint(&reader)};
}

static void put_sums(sk_keyspace *keyspace, uint64_t payer, announcer_sums sums)
{
    char digits[SK_DEVICE_DIGITS];
    uint8_t bytes[SK_VARINT_SIZE_MAX];
    const sk_device_key *key = SK_DEVICE_KEY(PAYER, sk_device_digits(digits, payer));
    sk_slice granted = sk_slice_make(bytes, (size_t)(sk_put_varint(bytes, sums.granted) - bytes));
    if (sums.bytes) sk_device_row_put(keyspace, key, granted, sums.bytes);
    else sk_device_row_remove(keyspace, key);
}

// Returns the announcement's weight.
static uint64_t refund(sk_keyspace *keyspace, sk_slice topic)
{
    sk_value row;
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(ANNOUNCER, topic), &row) || !row.meta) return 0;
    uint64_t weight = row.meta & WEIGHT_MASK, payer = row.meta - weight;
    announcer_sums sums = sums_of(keyspace, payer);
    sums.bytes = sk_minus(sums.bytes, weight);
    put_sums(keyspace, payer, sums);
    return weight;
}

bool sk_announcer_has_room(const sk_keyspace *keyspace, sk_slice account, uint64_t used, bool is_known)
{
    uint64_t bound = sk_mqtt_bytes_max(keyspace);
    announcer_sums sums = sums_of(keyspace, payer_of(account));
    return !account.size || sums.bytes <= sk_account_share(bound, used) ||
           (is_known && sums.bytes < sums.granted + bound / RESERVE_PARTS);
}

void sk_announcer_charge(sk_keyspace *keyspace, const sk_mqtt_message *message, sk_slice id, uint64_t before,
                         uint64_t used)
{
    bool was_within = sk_announcer_has_room(keyspace, message->account, before, false);
    uint64_t weight = sk_min(sk_minus(refund(keyspace, message->topic) + used, before), WEIGHT_MASK);
    uint64_t payer = payer_of(message->account);
    announcer_sums sums = sums_of(keyspace, payer);
    sums.bytes += weight;
    if (was_within && sums.granted < sums.bytes) sums.granted = sums.bytes;
    put_sums(keyspace, payer, sums);
    sk_device_row_put(keyspace, SK_DEVICE_KEY(ANNOUNCER, message->topic), id, payer + weight);
}

// ---- Ids that are no longer announced ----

bool sk_announcer_finds_series(const sk_keyspace *keyspace, sk_slice id, sk_slice *maker)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_slice keys[SERIES_ASKED];
    sk_series series;
    sk_series_payers payers = {0};
    sk_slice caller = {0};
    sk_series_sample found = sk_series_of_device(&store, id, keys, SERIES_ASKED);
    for (size_t i = 0; i < found.count && !payers.maker.size; i++) {
        if (sk_series_get(&store, keys[i], &series)) sk_series_payers_of(&series, &payers);
        if (sk_slice_equal(payers.maker, SK_PROGRAMS_ACCOUNT)) payers.maker = (sk_slice){0}; // It never announces.
        if (!caller.size) caller = payers.caller;
    }
    *maker = payers.maker.size ? payers.maker : caller;
    return found.total > 0;
}

static sk_slice former_name(char digits[SK_DEVICE_DIGITS], sk_slice id)
{
    return sk_device_digits(digits, sk_hash64(0, id.data, id.size));
}

// The rows lie in the order of their hashes, so those behind a new one are a fair sample of all.
static void sweep(sk_keyspace *keyspace, sk_slice id)
{
    char digits[SK_DEVICE_DIGITS];
    sk_slice name = former_name(digits, id);
    sk_value row;
    for (int i = 0; i < SWEPT && sk_device_row_after(keyspace, SK_DEVICE_KEY(FORMER, name), &name, &row); i++) {
        sk_reader reader = sk_reader_make(row.bytes);
        sk_slice other = sk_read_sized(&reader);
        name = former_name(digits, other);
        if (!sk_announcer_finds_series(keyspace, other, &(sk_slice){0}))
            sk_device_row_remove(keyspace, SK_DEVICE_KEY(FORMER, name));
    }
}

void sk_announcer_forget(sk_mqtt_change *change, sk_slice id, sk_slice topic)
{
    sk_keyspace *keyspace = change->keyspace;
    (void)refund(keyspace, topic);
    sk_device_row_remove(keyspace, SK_DEVICE_KEY(ANNOUNCER, topic));
    sk_device_row_remove(keyspace, SK_DEVICE_IN(ANNOUNCED, id, topic));
    if (change->totals.level < SK_LEVEL_5 || sk_device_row_count(keyspace, SK_DEVICE_GROUP(ANNOUNCED, id)) ||
        !sk_announcer_finds_series(keyspace, id, &(sk_slice){0}))
        return;
    char digits[SK_DEVICE_DIGITS];
    sk_buffer bytes = {0};
    sk_write_sized(&bytes, id);
    sk_write_sized(&bytes, topic);
    sk_device device;
    if (change->totals.level >= SK_LEVEL_6 && sk_device_get(keyspace, id, &device))
        sk_write_sized(&bytes, device.fields[SK_DEVICE_NAME]);
    sk_device_row_put(keyspace, SK_DEVICE_KEY(FORMER, former_name(digits, id)), sk_buffer_slice(&bytes), 0);
    sk_buffer_deinit(&bytes);
    sweep(keyspace, id);
}

sk_slice sk_announcer_former_topic(const sk_keyspace *keyspace, sk_slice id)
{
    char digits[SK_DEVICE_DIGITS];
    sk_value row;
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(FORMER, former_name(digits, id)), &row)) return (sk_slice){0};
    sk_reader reader = sk_reader_make(row.bytes);
    return sk_slice_equal(sk_read_sized(&reader), id) ? sk_read_sized(&reader) : (sk_slice){0};
}

bool sk_announcer_next_former(const sk_keyspace *keyspace, sk_slice *at, sk_former *out)
{
    sk_value row;
    if (!sk_device_row_after(keyspace, SK_DEVICE_KEY(FORMER, *at), at, &row)) return false;
    sk_reader reader = sk_reader_make(row.bytes);
    *out = (sk_former){.id = sk_read_sized(&reader)};
    (void)sk_read_sized(&reader);
    if (sk_reader_left(&reader)) out->name = sk_read_sized(&reader);
    return true;
}

// ---- Invariants ----

void sk_announcers_check(const sk_keyspace *keyspace)
{
    uint64_t weights = 0, paid = 0;
    sk_value row;
    for (sk_slice name = {0}; sk_device_row_after(keyspace, SK_DEVICE_KEY(ANNOUNCER, name), &name, &row);)
        weights += row.meta & WEIGHT_MASK;
    for (sk_slice name = {0}; sk_device_row_after(keyspace, SK_DEVICE_KEY(PAYER, name), &name, &row);) paid += row.meta;
    SK_ASSERT(weights == paid);
}
