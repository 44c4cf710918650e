#include "protocol/paxos/patch.h"

#include <string.h>

#include "wire/codec.h"

enum { MATCH_MIN = 16, BLOCK = 256 };

typedef struct patch_match {
    size_t older, newer; // where it begins in each
} patch_match;

static size_t same_bytes(const uint8_t *a, const uint8_t *b, size_t size)
{
    size_t same = 0;
    while (size - same >= BLOCK && !memcmp(a + same, b + same, BLOCK)) same += BLOCK;
    while (size - same >= 8 && !memcmp(a + same, b + same, 8)) same += 8;
    while (same < size && a[same] == b[same]) same++;
    return same;
}

// Finds where the two agree again after `*at`. It looks ever further, so the work is about the size of the change.
static bool find_match(sk_slice older, sk_slice newer, patch_match *at)
{
    for (size_t reach = MATCH_MIN; at->newer + reach + MATCH_MIN <= newer.size; reach *= 2) {
        const uint8_t *wanted = newer.data + at->newer + reach, *found = older.data + at->older + reach;
        size_t left = older.size - at->older;
        // In place first: where the bytes repeat, an earlier match would soon end.
        if (reach + MATCH_MIN > left || memcmp(found, wanted, MATCH_MIN) != 0)
            found = memmem(older.data + at->older, left < 8 * reach ? left : 8 * reach, wanted, MATCH_MIN);
        if (!found) continue;
        for (; reach && found > older.data && found[-1] == wanted[-1]; reach--) found--, wanted--;
        *at = (patch_match){.older = (size_t)(found - older.data), .newer = at->newer + reach};
        return true;
    }
    return false;
}

bool sk_patch_make(sk_slice older, sk_slice newer, sk_buffer *out)
{
    sk_buffer_clear(out);
    if (!older.size || newer.size < SK_PATCHED_SIZE_MIN || newer.size > SK_PATCHED_SIZE_MAX) return false;
    size_t done = 0;
    patch_match at = {0};
    do {
        size_t older_left = older.size - at.older, newer_left = newer.size - at.newer;
        size_t same =
            same_bytes(older.data + at.older, newer.data + at.newer, older_left < newer_left ? older_left : newer_left);
        if (out->size + at.newer - done > newer.size / 2) return false;
        sk_write_sized(out, sk_slice_make(newer.data + done, at.newer - done));
        sk_write_varint(out, at.older);
        sk_write_varint(out, same);
        at.older += same;
        done = at.newer += same;
    } while (find_match(older, newer, &at));
    if (out->size + newer.size - done > newer.size / 2) return false;
    sk_write_sized(out, sk_slice_make(newer.data + done, newer.size - done));
    return true;
}

bool sk_patch_apply(sk_slice older, sk_slice patch, sk_buffer *out)
{
    sk_buffer_clear(out);
    sk_reader reader = sk_reader_make(patch);
    for (;;) {
        sk_buffer_append_slice(out, sk_read_sized(&reader));
        if (reader.bad || out->size > SK_PATCHED_SIZE_MAX) return false;
        if (!sk_reader_left(&reader)) return out->size >= SK_PATCHED_SIZE_MIN;
        uint64_t offset = sk_read_varint(&reader), size = sk_read_varint(&reader);
        if (offset > older.size || size > older.size - offset) return false;
        if (size) sk_buffer_append(out, older.data + offset, (size_t)size);
    }
}
