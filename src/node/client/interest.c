// A hash table of interests by topic.
#include "node/client/interest.h"

#include "base/alloc.h"
#include "base/assert.h"

enum { BUCKETS_MIN = 64 };

void sk_interests_init(sk_interests *interests, uint64_t seed)
{
    *interests = (sk_interests){.key = {seed, sk_hash_mix(seed, 1)}};
}

void sk_interests_deinit(sk_interests *interests)
{
    SK_ASSERT(!interests->count);
    sk_free(interests->buckets);
}

static uint64_t hash_of(const sk_interests *interests, const sk_topic *topic)
{
    return sk_siphash(interests->key, topic->name.data, topic->name.size) + ((uint64_t)topic->space << 3 | topic->kind);
}

static sk_list *bucket_of(const sk_interests *interests, uint64_t hash)
{
    return &interests->buckets[hash & (interests->bucket_count - 1)];
}

static sk_interest *of_link(const sk_list *link)
{
    return SK_CONTAINER(link, sk_interest, link);
}

static void grow(sk_interests *interests)
{
    sk_interests old = *interests;
    interests->bucket_count = old.bucket_count ? 2 * old.bucket_count : BUCKETS_MIN;
    interests->buckets = sk_alloc(interests->bucket_count * sizeof *interests->buckets);
    for (size_t i = 0; i < interests->bucket_count; i++) sk_list_init(&interests->buckets[i]);
    for (size_t i = 0; i < old.bucket_count; i++) {
        while (!sk_list_empty(&old.buckets[i])) {
            sk_interest *one = of_link(old.buckets[i].next);
            sk_list_remove(&one->link);
            sk_list_push_back(bucket_of(interests, one->hash), &one->link);
        }
    }
    sk_free(old.buckets);
}

static void add(sk_interests *interests, sk_client *client, sk_wait *wait, sk_list *own, const sk_topic *topic)
{
    if (interests->count == interests->bucket_count) grow(interests);
    sk_interest *one = sk_alloc(sizeof *one + topic->name.size);
    *one = (sk_interest){.client = client,
                         .wait = wait,
                         .kind = topic->kind,
                         .space = topic->space,
                         .hash = hash_of(interests, topic),
                         .size = topic->name.size};
    if (one->size) memcpy(one->name, topic->name.data, one->size);
    sk_list_push_back(bucket_of(interests, one->hash), &one->link);
    sk_list_push_back(own, &one->own);
    interests->count++;
}

void sk_interests_add_wait(sk_interests *interests, sk_wait *wait, const sk_topic *topic)
{
    add(interests, NULL, wait, &wait->interests, topic);
}

bool sk_interests_add(sk_interests *interests, sk_client *client, sk_list *own, const sk_topic *topic)
{
    for (sk_interest *one = NULL; (one = sk_interests_next(interests, topic, one));) {
        if (one->client == client) return false;
    }
    add(interests, client, NULL, own, topic);
    return true;
}

void sk_interests_drop_one(sk_interests *interests, sk_interest *one)
{
    SK_ASSERT(interests->count > 0);
    interests->count--;
    sk_list_remove(&one->link);
    sk_list_remove(&one->own);
    sk_free(one);
}

void sk_interests_drop(sk_interests *interests, sk_list *own)
{
    while (!sk_list_empty(own)) sk_interests_drop_one(interests, SK_CONTAINER(own->next, sk_interest, own));
}

sk_interest *sk_interests_next(const sk_interests *interests, const sk_topic *topic, const sk_interest *after)
{
    if (!interests->count) return NULL;
    uint64_t hash = after ? after->hash : hash_of(interests, topic);
    const sk_list *bucket = bucket_of(interests, hash);
    for (const sk_list *at = after ? after->link.next : bucket->next; at != bucket; at = at->next) {
        sk_interest *one = of_link(at);
        if (one->hash == hash && one->kind == topic->kind && one->space == topic->space &&
            sk_slice_equal(sk_slice_make(one->name, one->size), topic->name))
            return one;
    }
    return NULL;
}
