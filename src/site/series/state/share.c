#include "site/series/state/share.h"

#include "base/numbers.h"
#include "redis/keyspace/admit.h"
#include "redis/keyspace/eviction.h"
#include "redis/part.h"
#include "site/series/format/foreign.h"
#include "site/series/state/events.h"
#include "site/series/state/index.h"
#include "site/series/state/record.h"

// These decide outcomes.
enum {
    WEIGHED_MAX = 8,       // series of an account that stand for all of them
    SHARE_MIN = 32 * 1024, // what an ordinary device takes, however small the space
    KEY_BYTES = 76,        // what a key and its place in the index take, besides its name in each
    POSTING_BYTES = 28,    // what each label takes in the index
};

static sk_slice device_in(sk_slice labels, sk_slice maker, sk_series_payers *out)
{
    sk_slice id;
    if (!sk_labels_get(labels, sk_slice_text("device"), &id) || sk_series_is_foreign(labels, maker))
        return (sk_slice){0};
    return sk_account_make(out->room, SK_ACCOUNT_DEVICE, id);
}

static void set_maker(sk_series_payers *out, sk_slice maker)
{
    bool is_caller = sk_account_is(maker, SK_ACCOUNT_CALLER);
    out->maker = is_caller ? (sk_slice){0} : maker;
    out->caller = is_caller && out->device.size ? maker : (sk_slice){0};
}

void sk_series_payers_of(const sk_series *series, sk_series_payers *out)
{
    sk_slice maker = sk_series_part(series->branch, SK_PART_MAKER);
    out->device = device_in(series->labels, maker, out);
    set_maker(out, maker);
}

static bool is_registered(const sk_keyspace *keyspace, sk_slice device)
{
    if (!keyspace || !device.size) return false;
    SK_EACH_PART (part, keyspace, hooks[SK_PART_series]) {
        const sk_series_hooks *hooks = part->hooks[SK_PART_series];
        if (hooks->keeps_device) return hooks->keeps_device(keyspace, sk_account_name(device));
    }
    return false;
}

sk_slice sk_series_programs_account(const sk_keyspace *keyspace)
{
    return keyspace && sk_keyspace_is_protected(keyspace) ? SK_PROGRAMS_ACCOUNT : (sk_slice){0};
}

void sk_series_payers_of_new(const sk_keyspace *keyspace, sk_slice labels, sk_slice writer, sk_series_payers *out)
{
    if ((!writer.size || sk_account_is(writer, SK_ACCOUNT_CALLER)) && !sk_labels_have_name(labels))
        writer = sk_series_programs_account(keyspace);
    out->device = device_in(labels, writer, out);
    bool pays = writer.size && !sk_slice_equal(writer, out->device) && !is_registered(keyspace, out->device);
    set_maker(out, pays ? writer : (sk_slice){0});
}

uint64_t sk_series_count_of(const sk_keyspace *keyspace, sk_slice account)
{
    sk_series_store store = sk_series_store_of(keyspace);
    uint64_t made = sk_series_with_label(&store, SK_LABEL_MAKER, account, NULL, 0);
    if (!sk_account_is(account, SK_ACCOUNT_DEVICE)) return made;
    return made + sk_series_of_device(&store, sk_account_name(account), NULL, 0).total;
}

uint64_t sk_series_weight(const sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    sk_value value;
    sk_history_sums history = {0};
    if (!sk_keyspace_look(keyspace, key, &value)) return 0;
    if (keyspace->limits.history_max) sk_history_sums_add(&history, series->branch, 1);
    uint64_t postings = sk_labels_count(series->labels) + (sk_series_part(series->branch, SK_PART_MAKER).size > 0);
    return KEY_BYTES + 2 * (uint64_t)key.size + POSTING_BYTES * postings +
           sk_minus(sk_value_weight(&value), sk_history_sums_discount(&history));
}

// The index has its series in the order of their hashes, so the first few are a fair sample, and the same everywhere.
static uint64_t memory_of(const sk_keyspace *keyspace, const sk_slice *keys, sk_series_sample sample)
{
    sk_series_store store = sk_series_store_of(keyspace);
    uint64_t bytes = 0;
    sk_series series;
    for (size_t i = 0; i < sample.count; i++) {
        if (sk_series_get(&store, keys[i], &series)) bytes += sk_series_weight(keyspace, keys[i], &series);
    }
    return sample.count ? bytes / sample.count * sample.total : 0;
}

bool sk_series_exceed_share(const sk_keyspace *keyspace, sk_slice account, uint64_t coming)
{
    uint64_t share = sk_account_share(keyspace->limits.memory_max, sk_keyspace_bytes(keyspace) + coming);
    // A space that evicts keys is meant to be full.
    if (!account.size || share == UINT64_MAX || sk_eviction_makes_room(keyspace)) return false;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_slice keys[WEIGHED_MAX];
    uint64_t made = sk_series_with_label(&store, SK_LABEL_MAKER, account, keys, WEIGHED_MAX);
    uint64_t held = coming + memory_of(keyspace, keys, (sk_series_sample){made, (size_t)sk_min(made, WEIGHED_MAX)});
    if (sk_account_is(account, SK_ACCOUNT_DEVICE))
        held += memory_of(keyspace, keys, sk_series_of_device(&store, sk_account_name(account), keys, WEIGHED_MAX));
    return held > share && held > SHARE_MIN;
}

sk_slice sk_series_payer_over_share(const sk_keyspace *keyspace, const sk_series_payers *payers, uint64_t coming)
{
    if (sk_series_exceed_share(keyspace, payers->device, coming)) return payers->device;
    return sk_series_exceed_share(keyspace, payers->maker, coming) ? payers->maker : (sk_slice){0};
}

bool sk_series_may_grow(const sk_keyspace *keyspace, sk_slice key, uint64_t more)
{
    sk_slice programs = sk_series_programs_account(keyspace);
    uint64_t most = keyspace->limits.memory_max;
    sk_value value;
    if (!more || !most || !programs.size || !sk_keyspace_look(keyspace, key, &value) || !sk_is_series(&value))
        return true;
    sk_slice maker = sk_series_part(sk_value_branch(&value), SK_PART_MAKER);
    if (!sk_slice_equal(maker, programs) && sk_site_owns(keyspace, key, &value)) return true;
    // The share is estimated from a few series, and may miss the large ones. So the last sixteenth is kept in any case.
    return sk_keyspace_bytes(keyspace) + more <= most - most / 16 && !sk_series_exceed_share(keyspace, programs, more);
}

// Rules grow with each reading that gives them work, and would use up the reserve. So once they have a bound of their
// own, three quarters of memory-max are free for them, as far as that bound lets them go. They never count for more than
// half of it.
static uint64_t excess_of_rules(const sk_keyspace *keyspace)
{
    const sk_tree *rules = &keyspace->metadata.tables[SK_TABLE_RULES];
    const uint8_t key = SK_RULES_ARE_BOUNDED;
    uint64_t most = keyspace->limits.memory_max;
    uint64_t excess = rules->bytes - sk_min(sk_minus(rules->bytes, most / 4 * 3), most / 2);
    return excess && sk_tree_get(rules, sk_slice_make(&key, 1), &(sk_value){0}) ? excess : 0;
}

// The reserve is one of memory. A history that refuses writes has none. Programs' keys do not count against it, since
// they can outgrow their share by commands that must not be refused, such as EXPIRE and XREADGROUP.
static bool is_within(const sk_keyspace *keyspace, uint64_t coming, uint64_t sixteenths)
{
    if (sk_history_is_full(keyspace)) return false;
    uint64_t most = keyspace->limits.memory_max, reserve = most / 16 * sixteenths;
    uint64_t beyond = sk_minus(sk_keyspace_bytes(keyspace) + coming, most + excess_of_rules(keyspace));
    return beyond <= reserve || beyond - reserve <= sk_keyspace_programs_bytes(keyspace);
}

bool sk_series_reserve_takes_all(const sk_keyspace *keyspace, uint64_t coming)
{
    return is_within(keyspace, coming, 1);
}

bool sk_series_reserve_takes(const sk_keyspace *keyspace, sk_slice key, uint64_t coming)
{
    sk_value value;
    if (!is_within(keyspace, coming, 2) || !sk_keyspace_look(keyspace, key, &value) || !sk_is_series(&value))
        return false;
    if (sk_series_reserve_takes_all(keyspace, coming)) return true;
    sk_series series;
    sk_series_payers payers;
    sk_series_view(sk_value_branch(&value), &series);
    sk_series_payers_of(&series, &payers);
    // Series for which nobody pays could be any number of one program's, so they must leave the rest to the devices.
    return (payers.device.size || payers.maker.size) && !sk_series_payer_over_share(keyspace, &payers, 0).size;
}
