// The sessions in a snapshot's head. Beyond not crashing: what is read is written again the same.
#include "base/assert.h"
#include "node/space/dedup.h"
#include "test/support/fuzz.h"

static void dedup(sk_slice input)
{
    sk_dedup first, second;
    sk_dedup_init(&first);
    sk_dedup_init(&second);
    sk_reader reader = sk_reader_make(input);
    if (sk_dedup_read(&first, &reader) == 0) {
        sk_buffer bytes = {0};
        sk_dedup_write(&first, &bytes);
        reader = sk_reader_make(sk_buffer_slice(&bytes));
        SK_ASSERT(sk_dedup_read(&second, &reader) == 0);
        SK_ASSERT(sk_dedup_digest(&first) == sk_dedup_digest(&second));
        sk_buffer_deinit(&bytes);
    }
    sk_dedup_deinit(&first);
    sk_dedup_deinit(&second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    dedup(sk_slice_make(data, size));
    return 0;
}
