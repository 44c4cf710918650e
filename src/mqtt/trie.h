// A map from filters to pointers that finds all filters matching a topic, at a cost that follows the topic's levels
// and the branches that match, not the number of filters. The order of visits depends only on the filters.
#ifndef SK_MQTT_TRIE_H
#define SK_MQTT_TRIE_H

#include "base/bytes.h"
#include "base/hash.h"

typedef struct sk_mqtt_trie_node sk_mqtt_trie_node;

typedef struct sk_mqtt_trie {
    sk_hash_key key;
    sk_mqtt_trie_node *root;     // NULL while it is empty
    sk_mqtt_trie_node **buckets; // nodes with named siblings, by parent and level
    size_t bucket_count;
    size_t node_count, hashed_count;
    uint32_t salts;
    size_t count;  // of filters
    size_t memory; // bytes allocated; 0 while it is empty
} sk_mqtt_trie;

// Must not change the trie.
typedef void sk_mqtt_trie_visit(void *context, void *value);

void sk_mqtt_trie_init(sk_mqtt_trie *trie, sk_hash_key key);
// Calls `release`, unless it is NULL, for every value, in no defined order. The trie is then empty, and usable.
void sk_mqtt_trie_deinit(sk_mqtt_trie *trie, sk_mqtt_trie_visit *release, void *context);

// Filters must be valid and values not NULL. Each returns the value that the filter had, or NULL.
void *sk_mqtt_trie_get(const sk_mqtt_trie *trie, sk_slice filter);
void *sk_mqtt_trie_put(sk_mqtt_trie *trie, sk_slice filter, void *value);
void *sk_mqtt_trie_remove(sk_mqtt_trie *trie, sk_slice filter);

// Calls `visit`, unless it is NULL, once for each filter that matches the valid `topic`. Returns how many do.
size_t sk_mqtt_trie_match(const sk_mqtt_trie *trie, sk_slice topic, sk_mqtt_trie_visit *visit, void *context);

#endif
