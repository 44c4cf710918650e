// What libskein reads: a server's reply, and an address. The first byte says how the reply is cut.
#include "base/assert.h"
#include "library/channel.h"
#include "test/support/fuzz.h"

static size_t count_values(const skein_reply *reply)
{
    SK_ASSERT(!reply->text[reply->size]);
    size_t count = 1;
    for (size_t i = 0; i < reply->count; i++) count += count_values(&reply->items[i]);
    return count;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!size--) return 0;
    const char *input = (const char *)data + 1;
    sk_node_address_parse(input, size, &(sk_node_address){0});
    sk_reading whole = {0}, cut = {0};
    int found = sk_reading_advance(&whole, input, size), found_cut = 0;
    for (size_t end = 0; !found_cut && end < size;) {
        end += (size_t)data[0] % 8 + 1;
        found_cut = sk_reading_advance(&cut, input, end < size ? end : size);
    }
    SK_ASSERT(found == found_cut && whole.size == cut.size && whole.values <= size);
    skein_reply *reply = found > 0 ? sk_reading_take(&whole, input) : NULL;
    SK_ASSERT(!reply || count_values(reply) == whole.values);
    skein_reply_free(reply);
    return 0;
}
