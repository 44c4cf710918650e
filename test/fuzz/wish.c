// Any JSON is read as a wish, which is written as JSON and read back as the same.
#include "site/registry/format/wish.h"
#include "base/assert.h"
#include "base/json_read.h"
#include "test/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_buffer written[2] = {0};
    sk_slice json;
    if (!sk_json_read(sk_slice_make(data, size), &json)) return 0;
    for (size_t i = 0; i < 2; i++) {
        sk_wish wish = sk_wish_read(json);
        sk_wish_write(&written[i], &wish);
        SK_ASSERT(wish.severity <= SK_WISH_CRITICAL && sk_json_read(sk_buffer_slice(&written[i]), &json));
    }
    SK_ASSERT(sk_slice_equal(sk_buffer_slice(&written[0]), json));
    sk_buffer_deinit(&written[0]);
    sk_buffer_deinit(&written[1]);
    return 0;
}
