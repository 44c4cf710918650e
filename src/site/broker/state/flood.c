#include "site/broker/state/flood.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"
#include "base/level.h"
#include "base/numbers.h"
#include "base/pairs.h"

enum { MESSAGES_A_UNIT = 8 }; // of work

static uint64_t source_of(const sk_mqtt_flood *flood, const sk_mqtt_message *message)
{
    if (!flood->by_account || !message->account.size) return message->publisher;
    return sk_hash64(0, message->account.data, message->account.size);
}

bool sk_mqtt_flood_has(const sk_mqtt_flood *flood, const sk_mqtt_message *message)
{
    uint64_t source = source_of(flood, message);
    for (size_t i = 0; i < flood->count; i++) {
        if (flood->sources[i] == source) return true;
    }
    return false;
}

// Each pair is a source and its bytes. A pair that has the last one's source is added to that.
static void tally(sk_number_pair *pairs, size_t *count, sk_number_pair one)
{
    if (*count && pairs[*count - 1].first == one.first) pairs[*count - 1].second += one.second;
    else pairs[(*count)++] = one;
}

// Returns the number of sources.
static size_t take_census(const sk_keyspace *keyspace, const sk_mqtt_flood *flood, sk_number_pair *pairs, size_t room)
{
    size_t count = 0, sources = 0;
    sk_mqtt_message message;
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_KEY(MESSAGE), 0);
         count < room && sk_mqtt_scan_next(&scan);) {
        if (scan.number >= flood->gap_from && scan.number < flood->gap_end)
            sk_mqtt_scan_begin(&scan, keyspace, SK_MQTT_KEY1(MESSAGE, flood->gap_end), 0);
        else if (sk_mqtt_message_read(scan.value.bytes, &message))
            tally(
                pairs, &count,
                (sk_number_pair){source_of(flood, &message), scan.value.bytes.size + 2 * (uint64_t)SK_MQTT_ROW_BYTES});
    }
    sk_pairs_sort(pairs, count);
    for (size_t i = 0; i < count; i++) tally(pairs, &sources, pairs[i]);
    return sources;
}

// A source floods if it has more than an eighth of all, and nearly as much as the largest. Source 0 is all rules and
// commands together, so from level 6 on it floods only with more than half.
static void choose(sk_mqtt_flood *flood, const sk_number_pair *pairs, size_t count, uint64_t level)
{
    uint64_t total = 0, largest = 0, theirs = 0;
    for (size_t i = 0; i < count; i++) total += pairs[i].second;
    if (level >= SK_LEVEL_6 && count && !pairs[0].first && pairs[0].second <= total / 2) pairs++, count--;
    for (size_t i = 0; i < count; i++) {
        if (pairs[i].second > largest) largest = pairs[i].second;
    }
    for (size_t i = 0; i < count; i++) {
        if (pairs[i].second <= total / SK_MQTT_FLOODERS_MAX || pairs[i].second < largest - largest / 4) continue;
        SK_ASSERT(flood->count < SK_MQTT_FLOODERS_MAX);
        flood->sources[flood->count++] = pairs[i].first;
        theirs += pairs[i].second;
    }
    flood->is_most = theirs > total / 2;
}

static uint64_t sequence_at(const sk_keyspace *keyspace, uint64_t index)
{
    sk_slice key;
    uint64_t rank = sk_mqtt_rank(keyspace, SK_MQTT_KEY(MESSAGE)) + index;
    return sk_tree_at(sk_mqtt_table(keyspace), rank, &key, NULL) && key.size == 1 + 8 ? sk_mqtt_key_number(key.data + 1)
                                                                                      : 0;
}

sk_mqtt_flood sk_mqtt_flood_find(sk_keyspace *keyspace, uint64_t level)
{
    sk_mqtt_flood flood = {0};
    uint64_t stored = sk_mqtt_count(keyspace, SK_MQTT_KEY(MESSAGE));
    size_t weighed = (size_t)sk_min(stored, 2 * (uint64_t)SK_MQTT_CENSUS_END);
    if (!weighed) return flood;
    if (stored > weighed) {
        flood.gap_from = sequence_at(keyspace, SK_MQTT_CENSUS_END);
        flood.gap_end = sequence_at(keyspace, stored - SK_MQTT_CENSUS_END);
    }
    sk_number_pair *pairs = sk_alloc(weighed * sizeof *pairs);
    choose(&flood, pairs, take_census(keyspace, &flood, pairs, weighed), level);
    flood.by_account = !flood.count;
    if (flood.by_account) choose(&flood, pairs, take_census(keyspace, &flood, pairs, weighed), level);
    keyspace->machine.work += weighed / MESSAGES_A_UNIT;
    sk_free(pairs);
    return flood;
}
