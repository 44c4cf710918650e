#include "site/rules/node/texts.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "base/list.h"

enum { OVERHEAD_BYTES = 88 }; // a text's header, its map entry and the allocator's overhead

typedef struct shared_text {
    uint64_t hash;
    size_t holders, size;
    uint8_t data[];
} shared_text;

static sk_ordered_key key_of(const shared_text *text)
{
    return SK_ORDERED_KEY(text->hash, (uintptr_t)text, 0);
}

// Returns NULL if no such text is held.
static shared_text *find(const sk_input_texts *texts, uint64_t hash, sk_slice key, sk_slice labels)
{
    shared_text *text;
    for (sk_ordered_key at = SK_ORDERED_KEY(hash, 0, 0);
         sk_ordered_from(&texts->all, &at, &text, sizeof(shared_text *)) && at.first == hash;
         at = sk_ordered_after(at)) {
        if (text->size == key.size + labels.size && sk_slice_equal(key, sk_slice_make(text->data, key.size)) &&
            sk_slice_equal(labels, sk_slice_make(text->data + key.size, labels.size)))
            return text;
    }
    return NULL;
}

const uint8_t *sk_input_texts_hold(sk_input_texts *texts, sk_slice key, sk_slice labels)
{
    uint64_t hash = sk_hash64(0, key.data, key.size);
    if (labels.size) hash = sk_hash64(hash, labels.data, labels.size);
    shared_text *text = texts ? find(texts, hash, key, labels) : NULL;
    if (!text) {
        text = sk_alloc(sizeof *text + key.size + labels.size);
        *text = (shared_text){hash, .size = key.size + labels.size};
        if (key.size) memcpy(text->data, key.data, key.size);
        if (labels.size) memcpy(text->data + key.size, labels.data, labels.size);
    }
    if (!text->holders++ && texts) {
        sk_ordered_put(&texts->all, key_of(text), &text, sizeof(shared_text *));
        texts->bytes += text->size + OVERHEAD_BYTES;
    }
    return text->data;
}

void sk_input_texts_release(sk_input_texts *texts, const uint8_t *copy)
{
    shared_text *text = SK_CONTAINER(copy, shared_text, data);
    if (--text->holders) return;
    if (texts) {
        sk_ordered_remove(&texts->all, key_of(text));
        texts->bytes -= text->size + OVERHEAD_BYTES;
        if (!texts->bytes) sk_ordered_clear(&texts->all);
    }
    sk_free(text);
}
