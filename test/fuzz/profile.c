// The bytes as a profile. It is refused with a cause, or a node takes each of its entities.
#include "base/alloc.h"
#include "base/assert.h"
#include "cli/profile/profile.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_entity(const sk_word_list *words)
{
    sk_slice *argv = sk_alloc(words->count * sizeof *argv);
    sk_buffer items = {0};
    for (size_t i = 0; i < words->count; i++) argv[i] = sk_slice_text(words->list[i]);
    SK_ASSERT(sk_entity_key_is_valid(sk_slice_text(words->list[0])));
    SK_ASSERT(!sk_entity_parse(&items, argv + 1, words->count - 1, &(size_t){0}));
    sk_buffer_deinit(&items);
    sk_free(argv);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_device_profile profile;
    bool good = sk_device_profile_read(&profile, sk_slice_make(data, size), "plug");
    SK_ASSERT(good == !*profile.problem);
    for (size_t i = 0; good && i < profile.entity_count; i++) check_entity(&profile.entities[i]);
    sk_device_profile_deinit(&profile);
    return 0;
}
