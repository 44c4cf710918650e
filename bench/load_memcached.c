// memcached's text protocol. Replies come in the order of the requests.
#include "bench/peers.h"

static void put(sk_load_link *link, sk_buffer *out, uint32_t slot, enum sk_load_kind kind, uint64_t key)
{
    uint32_t value_size = sk_load_plan_of(link)->value_size;
    char *start = (char *)sk_buffer_reserve(out, value_size + 80);
    char *at = sk_load_put_text(start, kind == SK_LOAD_READ ? "get key:" : "set key:");
    at = sk_load_put_number(at, key, SK_LOAD_KEY_DIGITS);
    if (kind != SK_LOAD_READ) {
        at = sk_load_put_text(sk_load_put_number(sk_load_put_text(at, " 0 0 "), value_size, 1), "\r\n");
        memcpy(at, sk_load_value(link), value_size);
        at += value_size;
    }
    out->size += (size_t)(sk_load_put_text(at, "\r\n") - start);
}

// A hit is a VALUE line, the bytes, and END. Returns the bytes used; 0: not all of them are there.
static size_t take_one(sk_load_link *link, const uint8_t *data, size_t size)
{
    const uint8_t *end = memchr(data, '\n', size);
    if (!end) return 0;
    size_t used = (size_t)(end - data) + 1;
    if (data[0] == 'V') used += sk_load_plan_of(link)->value_size + sizeof "\r\nEND\r\n" - 1;
    else if (used != sizeof "STORED\r\n" - 1 && used != sizeof "END\r\n" - 1) sk_load_error(link, data, used - 1);
    if (used > size) return 0;
    sk_load_answered(link, 0);
    return used;
}

static size_t take(sk_load_link *link, sk_buffer *out, const uint8_t *data, size_t size)
{
    size_t used = 0;
    for (size_t one; used < size && (one = take_one(link, data + used, size - used));) used += one;
    return used;
}

const sk_load_wire bench_wire_memcached = {.put = put, .take = take};
