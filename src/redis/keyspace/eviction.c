#include "redis/keyspace/eviction.h"

#include "base/hash.h"
#include "base/list.h"
#include "base/prng.h"
#include "redis/keyspace/data.h"
#include "redis/keyspace/lock.h"
#include "redis/pack.h"
#include "redis/part.h"

// These decide outcomes: never change them.
enum { DRAWS = 12, EVICTED_PER_ENTRY = 512, USE_OVERHEAD = 24, COUNT_BITS = 8, COUNT_MAX = 255, BEHIND = 0x100 };
enum { REDRAWS_MAX = 1024 }; // for draws that have met a key of the site
enum { NAME_SIZE = 8, REPORT_SIZE_MAX = 64 * 1024, REPORTS_PER_TURNOVER = 16 };

static const char policy_key[] = "policy";
static const char *const names[SK_POLICIES] = {"noeviction",   "allkeys-lru",  "allkeys-lfu",     "allkeys-random",
                                               "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"};

const char *sk_policy_name(enum sk_eviction_policy policy)
{
    return names[policy];
}

bool sk_policy_parse(sk_slice name, enum sk_eviction_policy *out)
{
    for (*out = SK_POLICY_NONE; *out < SK_POLICIES; ++*out) {
        if (sk_slice_equal_nocase(name, names[*out])) return true;
    }
    *out = SK_POLICY_NONE;
    return false;
}

// ---- The policy ----

static const sk_tree *uses_of(const sk_keyspace *keyspace)
{
    return &keyspace->metadata.tables[SK_TABLE_USES];
}

static uint64_t state_of(const sk_keyspace *keyspace)
{
    sk_value state;
    return uses_of(keyspace)->count && sk_tree_get(uses_of(keyspace), sk_slice_text(policy_key), &state) ? state.meta
                                                                                                         : 0;
}

static void set_state(sk_keyspace *keyspace, uint64_t state)
{
    sk_metadata_put(&keyspace->metadata, SK_TABLE_USES, sk_slice_text(policy_key), (sk_slice){0}, state);
}

static enum sk_eviction_policy policy_of(const sk_keyspace *keyspace)
{
    return (enum sk_eviction_policy)(state_of(keyspace) % BEHIND);
}

static bool goes_by_count(enum sk_eviction_policy policy)
{
    return policy == SK_POLICY_ALLKEYS_LFU || policy == SK_POLICY_VOLATILE_LFU;
}

static bool goes_by_use(enum sk_eviction_policy policy)
{
    return policy == SK_POLICY_ALLKEYS_LRU || policy == SK_POLICY_VOLATILE_LRU || goes_by_count(policy);
}

static const sk_tree *candidates_of(const sk_keyspace *keyspace, enum sk_eviction_policy policy)
{
    return policy >= SK_POLICY_VOLATILE_LRU ? &keyspace->expiries : &keyspace->keys;
}

static sk_keyspace *keyspace_of(sk_machine *machine)
{
    return sk_keyspace_of(machine) ? SK_CONTAINER(machine, sk_keyspace, machine) : NULL;
}

void sk_eviction_set_policy(sk_machine *machine, enum sk_eviction_policy policy)
{
    sk_keyspace *keyspace = keyspace_of(machine);
    if (!keyspace) return;
    if (!goes_by_use(policy)) sk_metadata_clear(&keyspace->metadata, SK_TABLE_USES);
    if (policy) set_state(keyspace, policy | BEHIND);
}

bool sk_eviction_is_behind(const sk_keyspace *keyspace)
{
    return state_of(keyspace) & BEHIND;
}

bool sk_eviction_is_on(const sk_keyspace *keyspace)
{
    return policy_of(keyspace) != SK_POLICY_NONE;
}

bool sk_eviction_makes_room(const sk_keyspace *keyspace)
{
    // Other keys go before such a space is full, so it is then full of what cannot be evicted.
    if (sk_keyspace_is_protected(keyspace) && keyspace->in_series) return false;
    enum sk_eviction_policy policy = policy_of(keyspace);
    const sk_tree *candidates = candidates_of(keyspace, policy);
    return policy && candidates->count > (candidates == &keyspace->keys ? keyspace->permanent : 0);
}

uint64_t sk_eviction_bytes(const sk_keyspace *keyspace)
{
    return uses_of(keyspace)->count ? (uses_of(keyspace)->count - 1) * USE_OVERHEAD : 0;
}

// ---- Uses: the time of the last, shifted left, and their count ----

static sk_slice name_of(sk_slice key, uint8_t name[NAME_SIZE])
{
    uint64_t hash = sk_hash64(0, key.data, key.size);
    for (int i = 0; i < NAME_SIZE; i++) name[i] = (uint8_t)(hash >> (8 * i));
    return sk_slice_make(name, NAME_SIZE);
}

// 0 for a key that has not been used under this policy.
static uint64_t last_use(const sk_keyspace *keyspace, sk_slice key)
{
    uint8_t name[NAME_SIZE];
    sk_value use;
    return sk_tree_get(uses_of(keyspace), name_of(key, name), &use) ? use.meta : 0;
}

// The count halves in the time that it takes to replace all keys twice.
static uint64_t count_now(const sk_keyspace *keyspace, uint64_t use)
{
    uint64_t halvings = (keyspace->changes - (use >> COUNT_BITS)) / (4 * keyspace->keys.count + 1);
    return halvings < COUNT_BITS ? (use & COUNT_MAX) >> halvings : 0;
}

static void add_uses(sk_keyspace *keyspace, sk_slice key, uint64_t times)
{
    uint8_t name[NAME_SIZE];
    uint64_t count = count_now(keyspace, last_use(keyspace, key)) + times;
    sk_metadata_put(&keyspace->metadata, SK_TABLE_USES, name_of(key, name), (sk_slice){0},
                    keyspace->changes << COUNT_BITS | (count < COUNT_MAX ? count : COUNT_MAX));
}

void sk_eviction_used(sk_keyspace *keyspace, sk_slice key)
{
    if (goes_by_use(policy_of(keyspace))) add_uses(keyspace, key, 1);
}

void sk_eviction_forget(sk_keyspace *keyspace, sk_slice key)
{
    uint8_t name[NAME_SIZE];
    if (uses_of(keyspace)->count) sk_metadata_remove(&keyspace->metadata, SK_TABLE_USES, name_of(key, name));
}

void sk_eviction_forget_all(sk_keyspace *keyspace)
{
    enum sk_eviction_policy policy = policy_of(keyspace);
    sk_metadata_clear(&keyspace->metadata, SK_TABLE_USES);
    if (policy) set_state(keyspace, policy);
}

// ---- Reports of reads: count, size, key; and so on ----

static uint64_t report_size(const sk_keyspace *keyspace)
{
    return keyspace->read.bytes + 4 * keyspace->read.count;
}

void sk_eviction_read(sk_keyspace *keyspace, const sk_request *request)
{
    if (!keyspace->limits.memory_max || !goes_by_use(policy_of(keyspace))) return;
    for (sk_key at = {0}; sk_request_next_key(request, &at);) {
        sk_slice key = request->argv[at.at];
        sk_value times;
        if (sk_tree_get(&keyspace->read, key, &times))
            sk_tree_set_meta(&keyspace->read, key, times.meta + (times.meta < COUNT_MAX));
        else if (key.size && report_size(keyspace) + key.size <= REPORT_SIZE_MAX &&
                 sk_keyspace_look(keyspace, key, &(sk_value){0}))
            sk_tree_put(&keyspace->read, key, (sk_value){.meta = 1});
    }
}

bool sk_eviction_report_is_due(const sk_machine *machine)
{
    const sk_keyspace *keyspace = sk_keyspace_of(machine);
    if (!keyspace || !keyspace->read.count || keyspace->changes == keyspace->reported_at) return false;
    return report_size(keyspace) > REPORT_SIZE_MAX / 2 ||
           keyspace->changes - keyspace->reported_at > 2 * keyspace->keys.count / REPORTS_PER_TURNOVER;
}

void sk_eviction_write_report(sk_machine *machine, sk_buffer *out)
{
    sk_keyspace *keyspace = keyspace_of(machine);
    if (!keyspace) return;
    sk_tree_cursor cursor;
    sk_slice key;
    sk_value times;
    sk_tree_seek_at(&cursor, &keyspace->read, 0);
    while (sk_tree_next(&cursor, &key, &times)) {
        sk_pack_append(out, times.meta);
        sk_pack_append(out, key.size);
        sk_buffer_append_slice(out, key);
    }
    sk_tree_drop(&keyspace->read);
    keyspace->reported_at = keyspace->changes;
}

void sk_eviction_apply_report(sk_machine *machine, sk_slice report)
{
    sk_keyspace *keyspace = keyspace_of(machine);
    if (!keyspace || !goes_by_use(policy_of(keyspace))) return;
    for (uint64_t times, size; sk_unpack(&report, &times) == 1 && sk_unpack(&report, &size) == 1; machine->work++) {
        if (times > COUNT_MAX || size > report.size) return;
        sk_slice key = sk_slice_make(report.data, (size_t)size);
        report = sk_slice_make(report.data + key.size, report.size - key.size);
        if (sk_keyspace_look(keyspace, key, &(sk_value){0})) add_uses(keyspace, key, times);
    }
}

// ---- Evicting ----

static uint64_t worth_of(const sk_keyspace *keyspace, enum sk_eviction_policy policy, sk_slice key)
{
    if (!goes_by_use(policy)) return 0;
    uint64_t use = last_use(keyspace, key), time = use >> COUNT_BITS;
    return goes_by_count(policy) ? count_now(keyspace, use) << (64 - COUNT_BITS) | time : time;
}

// Copies the key to evict. False: none of those drawn may go.
static bool choose(sk_keyspace *keyspace, enum sk_eviction_policy policy, sk_buffer *victim)
{
    const sk_tree *candidates = candidates_of(keyspace, policy);
    sk_prng prng;
    sk_prng_init(&prng, sk_hash_mix(keyspace->changes, keyspace->clock_ms));
    uint64_t least = UINT64_MAX, redraws = 0;
    for (uint64_t i = 0; candidates->count && least && i < DRAWS + redraws; i++, keyspace->machine.work++) {
        uint64_t rank =
            policy == SK_POLICY_VOLATILE_TTL ? i % candidates->count : sk_prng_below(&prng, candidates->count);
        sk_slice key = {0};
        if (candidates == &keyspace->keys) sk_tree_at(candidates, rank, &key, NULL);
        else sk_expiry_at(candidates, rank, &key);
        sk_value value;
        if (sk_keyspace_is_protected(keyspace) && sk_tree_get(&keyspace->keys, key, &value) &&
            sk_site_owns(keyspace, key, &value)) {
            redraws += redraws < REDRAWS_MAX;
            continue;
        }
        uint64_t worth = worth_of(keyspace, policy, key);
        if (worth >= least || sk_keyspace_is_locked(keyspace, key) || sk_lock_is_held(keyspace, key)) continue;
        if (keyspace->permanent && sk_tree_get(&keyspace->keys, key, &value) && sk_is_permanent(&value)) continue;
        least = worth;
        sk_buffer_set(victim, key);
    }
    return least != UINT64_MAX;
}

void sk_eviction_run(sk_keyspace *keyspace)
{
    uint64_t state = state_of(keyspace), max = keyspace->limits.memory_max;
    enum sk_eviction_policy policy = (enum sk_eviction_policy)(state % BEHIND);
    if (!policy) return;
    size_t count = 0;
    for (;
         count < EVICTED_PER_ENTRY && max && (sk_keyspace_bytes(keyspace) > max || sk_keyspace_is_crowded(keyspace, 0));
         count++) {
        if (!choose(keyspace, policy, &keyspace->expired_key)) break;
        sk_keyspace_report(keyspace, NULL);
        keyspace->touched.evicting = true;
        keyspace->machine.evicted += sk_keyspace_remove(keyspace, sk_buffer_slice(&keyspace->expired_key));
        sk_keyspace_report(keyspace, NULL);
        keyspace->touched.evicting = false;
    }
    uint64_t next = policy | (count == EVICTED_PER_ENTRY ? BEHIND : 0);
    if (next != state) set_state(keyspace, next);
}
