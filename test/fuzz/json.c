// The JSON reader and merge patches, with jansson as a second opinion. An input is a document, a zero byte, and a patch.
#include <jansson.h>
#include "base/assert.h"
#include "base/json_patch.h"
#include "base/words.h"
#include "test/support/fuzz.h"

static json_t *load(sk_slice text)
{
    size_t flags = JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL;
    return text.size ? json_loadb((const char *)text.data, text.size, flags, NULL) : NULL;
}

static void expect_same(const sk_buffer *ours, const json_t *theirs)
{
    json_t *loaded = load(sk_buffer_slice(ours));
    SK_ASSERT(json_equal(loaded, theirs));
    json_decref(loaded);
}

// RFC 7396, section 2. Takes the reference to `target`.
static json_t *patched(json_t *target, json_t *patch)
{
    if (!json_is_object(patch) || !json_is_object(target)) {
        json_decref(target);
        if (!json_is_object(patch)) return json_incref(patch);
        target = json_object();
    }
    for (void *at = json_object_iter(patch); at; at = json_object_iter_next(patch, at)) {
        const char *name = json_object_iter_key(at);
        json_t *value = json_object_iter_value(at);
        if (json_is_null(value)) json_object_del(target, name);
        else json_object_set_new(target, name, patched(json_incref(json_object_get(target, name)), value));
    }
    return target;
}

static bool may_be_too_deep(sk_slice text)
{
    size_t brackets = 0;
    for (size_t i = 0; i < text.size; i++) brackets += text.data[i] == '[' || text.data[i] == '{';
    return brackets > SK_JSON_DEPTH_MAX;
}

// Returns jansson's reading, or NULL if either refuses it. jansson also refuses huge numbers and half a surrogate pair.
static json_t *read_both(sk_slice text, sk_buffer *normal)
{
    sk_slice value, again;
    json_t *theirs = load(text);
    if (!sk_json_read(text, &value)) {
        SK_ASSERT(!theirs || may_be_too_deep(text));
        json_decref(theirs);
        return NULL;
    }
    sk_buffer twice = {0};
    sk_json_normalize(normal, value);
    SK_ASSERT(sk_json_read(sk_buffer_slice(normal), &again) && again.size == normal->size);
    sk_json_normalize(&twice, again);
    SK_ASSERT(sk_slice_equal(sk_buffer_slice(&twice), again));
    sk_buffer_deinit(&twice);
    if (theirs) expect_same(normal, theirs);
    for (void *at = json_object_iter(theirs); at; at = json_object_iter_next(theirs, at)) {
        json_t *member = load(sk_json_member(value, sk_slice_text(json_object_iter_key(at))));
        SK_ASSERT(json_equal(member, json_object_iter_value(at)));
        json_decref(member);
    }
    return theirs;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_slice rest = sk_slice_make(data, size), first = {0}, second = {0};
    sk_text_next(&rest, 0, &first);
    sk_text_next(&rest, 0, &second);
    sk_buffer document = {0}, patch = {0}, merged = {0}, lacking = {0}, mended = {0};
    json_t *target = read_both(first, &document), *change = read_both(second, &patch);
    if (target && change) {
        sk_json_merge(&merged, sk_buffer_slice(&document), sk_buffer_slice(&patch));
        target = patched(target, change);
        expect_same(&merged, target);
    }
    if (merged.size && !memmem(merged.data, merged.size, "null", 4)) { // who takes what it lacks, lacks nothing
        sk_json_lacking(&lacking, sk_buffer_slice(&merged), sk_buffer_slice(&document), true);
        sk_json_merge(&mended, sk_buffer_slice(&document), sk_buffer_slice(&lacking));
        sk_buffer_clear(&lacking);
        sk_json_lacking(&lacking, sk_buffer_slice(&merged), sk_buffer_slice(&mended), true);
        SK_ASSERT(lacking.size == 2);
    }
    json_decref(target);
    json_decref(change);
    sk_buffer *buffers[] = {&document, &patch, &merged, &lacking, &mended};
    for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++) sk_buffer_deinit(buffers[i]);
    return 0;
}
