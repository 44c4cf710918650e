#include "mqtt/trie.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "mqtt/topic.h"

// Invariants: a node has a value or a child. It is in the hash table only once it has had a named sibling, so the long
// chain of a deep filter costs no hashing; otherwise it is its parent's `plus`, `all` or `newest`.
struct sk_mqtt_trie_node {
    sk_mqtt_trie_node *parent;
    sk_mqtt_trie_node *next; // in its bucket
    sk_mqtt_trie_node *plus;
    sk_mqtt_trie_node *all;    // the child `#`
    sk_mqtt_trie_node *newest; // of the named children, or NULL if that was removed: an only child needs no hashing
    void *value;
    uint32_t salt; // of its children's hashes
    uint32_t hash;
    uint32_t named_count;
    uint16_t size;
    bool hashed;
    uint8_t level[];
};
typedef sk_mqtt_trie_node trie_node;

static uint32_t hash_of(const sk_mqtt_trie *trie, const trie_node *parent, sk_slice level)
{
    sk_hash_key key = {.k0 = trie->key.k0 ^ parent->salt, .k1 = trie->key.k1};
    return (uint32_t)sk_siphash(key, level.data, level.size);
}

static trie_node **bucket_of(const sk_mqtt_trie *trie, uint32_t hash)
{
    return &trie->buckets[hash & (trie->bucket_count - 1)];
}

static bool is_named(const trie_node *at, sk_slice level)
{
    return at->size == level.size && (level.size == 0 || memcmp(at->level, level.data, level.size) == 0);
}

static trie_node *named_child(const sk_mqtt_trie *trie, const trie_node *parent, sk_slice level)
{
    if (parent->named_count == 0) return NULL;
    if (parent->named_count == 1 && parent->newest) return is_named(parent->newest, level) ? parent->newest : NULL;
    uint32_t hash = hash_of(trie, parent, level);
    trie_node *at = *bucket_of(trie, hash);
    while (at && !(at->hash == hash && at->parent == parent && is_named(at, level))) at = at->next;
    return at;
}

static trie_node *child(const sk_mqtt_trie *trie, const trie_node *parent, sk_slice level)
{
    if (sk_mqtt_level_is(level, '+')) return parent->plus;
    return sk_mqtt_level_is(level, '#') ? parent->all : named_child(trie, parent, level);
}

static void resize(sk_mqtt_trie *trie, size_t count)
{
    trie_node **old = trie->buckets;
    size_t old_count = trie->bucket_count;
    trie->buckets = (trie_node **)sk_alloc_zeroed(count * sizeof(trie_node *));
    trie->bucket_count = count;
    trie->memory = trie->memory - old_count * sizeof(trie_node *) + count * sizeof(trie_node *);
    for (size_t i = 0; i < old_count; i++) {
        while (old[i]) {
            trie_node *at = old[i];
            trie_node **bucket = bucket_of(trie, at->hash);
            old[i] = at->next;
            at->next = *bucket;
            *bucket = at;
        }
    }
    sk_free((void *)old);
}

static void add_to_table(sk_mqtt_trie *trie, trie_node *node)
{
    if (trie->hashed_count == trie->bucket_count) resize(trie, trie->bucket_count > 0 ? 2 * trie->bucket_count : 16);
    node->hash = hash_of(trie, node->parent, sk_slice_make(node->level, node->size));
    trie_node **bucket = bucket_of(trie, node->hash);
    node->next = *bucket;
    node->hashed = true;
    *bucket = node;
    trie->hashed_count++;
}

static trie_node *add_child(sk_mqtt_trie *trie, trie_node *parent, sk_slice level)
{
    SK_ASSERT(level.size <= SK_MQTT_STRING_SIZE_MAX);
    trie_node *added = sk_alloc_zeroed(sizeof(trie_node) + level.size);
    added->parent = parent;
    added->salt = ++trie->salts;
    added->size = (uint16_t)level.size;
    if (level.size > 0) memcpy(added->level, level.data, level.size);
    trie->node_count++;
    trie->memory += sizeof(trie_node) + level.size;
    if (sk_mqtt_level_is(level, '+')) return parent->plus = added;
    if (sk_mqtt_level_is(level, '#')) return parent->all = added;
    if (parent->newest && !parent->newest->hashed) add_to_table(trie, parent->newest);
    if (parent->named_count++) add_to_table(trie, added);
    return parent->newest = added;
}

static void remove_leaf(sk_mqtt_trie *trie, trie_node *leaf)
{
    trie_node *parent = leaf->parent;
    if (parent->plus == leaf) parent->plus = NULL;
    else if (parent->all == leaf) parent->all = NULL;
    else parent->named_count--;
    if (parent->newest == leaf) parent->newest = NULL;
    if (leaf->hashed) {
        trie_node **link = bucket_of(trie, leaf->hash);
        while (*link != leaf) link = &(*link)->next;
        *link = leaf->next;
        trie->hashed_count--;
    }
    trie->node_count--;
    trie->memory -= sizeof(trie_node) + leaf->size;
    sk_free(leaf);
}

static trie_node *find(const sk_mqtt_trie *trie, sk_slice filter)
{
    trie_node *at = trie->root;
    for (bool more = true; at && more;) {
        sk_slice level;
        more = sk_mqtt_level_take(&filter, &level);
        at = child(trie, at, level);
    }
    return at;
}

void sk_mqtt_trie_init(sk_mqtt_trie *trie, sk_hash_key key)
{
    *trie = (sk_mqtt_trie){.key = key};
}

void sk_mqtt_trie_deinit(sk_mqtt_trie *trie, sk_mqtt_trie_visit *release, void *context)
{
    // All nodes are put into one list first, since a parent tells by its child whether that is in the table.
    trie_node *first = trie->root, *last = first;
    for (size_t i = 0; i < trie->bucket_count; i++) {
        for (last->next = trie->buckets[i]; last->next;) last = last->next;
    }
    for (const trie_node *at = first; at; at = at->next) {
        trie_node *children[] = {at->plus, at->all, at->newest};
        for (size_t i = 0; i < 3; i++) {
            if (!children[i] || children[i]->hashed) continue;
            last->next = children[i];
            last = children[i];
        }
    }
    for (trie_node *next; first; first = next) {
        next = first->next;
        if (first->value && release) release(context, first->value);
        sk_free(first);
    }
    sk_free((void *)trie->buckets);
    sk_mqtt_trie_init(trie, trie->key);
}

void *sk_mqtt_trie_get(const sk_mqtt_trie *trie, sk_slice filter)
{
    trie_node *at = find(trie, filter);
    return at ? at->value : NULL;
}

void *sk_mqtt_trie_put(sk_mqtt_trie *trie, sk_slice filter, void *value)
{
    SK_ASSERT(value != NULL);
    SK_VERIFY_ASSERT(sk_mqtt_filter_valid(filter));
    if (!trie->root) {
        trie->root = sk_alloc_zeroed(sizeof(trie_node));
        trie->memory += sizeof(trie_node);
    }
    trie_node *at = trie->root;
    for (bool more = true; more;) {
        sk_slice level;
        more = sk_mqtt_level_take(&filter, &level);
        trie_node *next = child(trie, at, level);
        at = next ? next : add_child(trie, at, level);
    }
    void *old = at->value;
    at->value = value;
    if (!old) trie->count++;
    return old;
}

void *sk_mqtt_trie_remove(sk_mqtt_trie *trie, sk_slice filter)
{
    trie_node *at = find(trie, filter);
    if (!at || !at->value) return NULL;
    void *old = at->value;
    at->value = NULL;
    trie->count--;
    while (at->parent && !at->value && !at->plus && !at->all && at->named_count == 0) {
        trie_node *parent = at->parent;
        remove_leaf(trie, at);
        at = parent;
    }
    if (trie->count == 0) sk_mqtt_trie_deinit(trie, NULL, NULL);
    else if (trie->bucket_count > 16 && trie->hashed_count < trie->bucket_count / 8)
        resize(trie, trie->bucket_count / 2);
    return old;
}

static size_t visit_node(const trie_node *at, sk_mqtt_trie_visit *visit, void *context)
{
    if (!at || !at->value) return 0;
    if (visit) visit(context, at->value);
    return 1;
}

size_t sk_mqtt_trie_match(const sk_mqtt_trie *trie, sk_slice topic, sk_mqtt_trie_visit *visit, void *context)
{
    // Depth first: each level leaves at most one branch for later.
    struct branch {
        const trie_node *at;
        size_t next; // where the topic's next level begins; beyond its size if there is none
    } stack[SK_MQTT_LEVELS_MAX + 1];
    size_t depth = 0;
    size_t count = 0;
    if (!trie->root || topic.size == 0) return 0;
    stack[depth++] = (struct branch){.at = trie->root};
    while (depth > 0) {
        struct branch branch = stack[--depth];
        bool wild = branch.next > 0 || topic.data[0] != '$';
        if (wild) count += visit_node(branch.at->all, visit, context);
        if (branch.next > topic.size) {
            count += visit_node(branch.at, visit, context);
            continue;
        }
        if (!branch.at->plus && branch.at->named_count == 0) continue;
        sk_slice level, rest = sk_slice_make(topic.data + branch.next, topic.size - branch.next);
        sk_mqtt_level_take(&rest, &level);
        size_t next = branch.next + level.size + 1;
        const trie_node *named = named_child(trie, branch.at, level);
        SK_ASSERT(depth < SK_MQTT_LEVELS_MAX);
        if (wild && branch.at->plus) stack[depth++] = (struct branch){branch.at->plus, next};
        if (named) stack[depth++] = (struct branch){named, next};
    }
    return count;
}
