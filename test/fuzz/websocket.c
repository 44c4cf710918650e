// A WebSocket's request and frames. The payload, the answers to pings and the end do not depend on how the input is cut,
// and memory follows what came, not what it claims.
#include "base/assert.h"
#include "base/hash.h"
#include "host/framing.h"
#include "test/support/fuzz.h"

static uint64_t outcome(sk_slice input, size_t step)
{
    sk_framing framing = {.upgraded = input.data[0] >= 0x80 || input.data[0] < ' '}; // such input begins with a frame
    for (size_t begin = 0, end = 0; end < input.size;) {
        end = step < input.size - end ? end + step : input.size;
        begin += sk_framing_read(&framing, sk_slice_make(input.data + begin, end - begin), "http://a", "");
        SK_ASSERT(begin <= end && end - begin < 2 + 4 + 125);
    }
    SK_ASSERT(framing.input.size < input.size && framing.input.capacity <= 64 + 2 * input.size);
    uint64_t hash = sk_hash64(framing.socket.status, framing.input.data, framing.input.size);
    hash = sk_hash_mix(hash, framing.upgraded ? framing.output.size : 0);
    sk_framing_write(&framing, &framing.input);
    sk_framing_end(&framing);
    sk_framing_deinit(&framing);
    return hash;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) return 0;
    uint64_t whole = outcome(sk_slice_make(data, size), size);
    SK_ASSERT(outcome(sk_slice_make(data, size), 1) == whole && outcome(sk_slice_make(data, size), 7) == whole);
    return 0;
}
