// The header of the PROXY protocol. It is bounded, what follows it does not matter, and no part of one is refused.
#include "base/assert.h"
#include "net/proxy.h"
#include "test/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_proxy_header header, again;
    enum sk_proxy_result result = sk_proxy_parse(sk_slice_make(data, size), &header);
    SK_ASSERT(result != SK_PROXY_GONE && (result != SK_PROXY_MORE || size < SK_PROXY_HEADER_MAX));
    if (result != SK_PROXY_DONE) return 0;
    SK_ASSERT(header.size <= size && header.size <= SK_PROXY_HEADER_MAX);
    for (size_t part = 0; part < header.size; part++)
        SK_ASSERT(sk_proxy_parse(sk_slice_make(data, part), &again) == SK_PROXY_MORE);
    SK_ASSERT(sk_proxy_parse(sk_slice_make(data, header.size), &again) == SK_PROXY_DONE && again.size == header.size);
    SK_ASSERT(again.source.size == header.source.size &&
              !memcmp(&again.source.bytes, &header.source.bytes, header.source.size));
    char text[SK_ADDRESS_TEXT_MAX];
    sk_address_format(&header.source, text);
    SK_ASSERT((*text == '?') == !header.source.size && (header.source.size || !header.from_loopback));
    return 0;
}
