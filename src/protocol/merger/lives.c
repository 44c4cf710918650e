#include "protocol/merger/lives.h"

#include "base/assert.h"

uint64_t sk_life_choose(uint32_t node, uint64_t boot, uint64_t wall_ms, const sk_vector *seen, uint64_t beyond)
{
    // The moduli are primes, so that the random bits in the middle of a boot number count (store/identity.h).
    enum { BOOT_BITS = 7, BOOT_MODULUS = 127, SPREAD = 65537 };
    const uint64_t begin_ms = 1577836800000; // 2020
    // 34 years later: see sk_life_beyond_time
    const uint64_t end_ms = (uint64_t)1 << (SK_LIFE_TIME_BITS - 1 - BOOT_BITS);
    for (size_t i = 0; i < seen->count; i++) {
        sk_actor actor = seen->list[i].actor;
        bool ours = sk_actor_node(actor) == node && sk_life_times(sk_actor_life(actor)) == sk_life_times(beyond);
        if (ours && sk_actor_life(actor) > beyond) beyond = sk_actor_life(actor);
    }
    uint64_t time_ms = wall_ms > begin_ms ? wall_ms - begin_ms : 0;
    if (time_ms >= end_ms) time_ms = 0; // the clock is unusable
    uint64_t life = time_ms << BOOT_BITS | boot % BOOT_MODULUS;
    const uint64_t times = beyond & ~(((uint64_t)1 << SK_LIFE_TIME_BITS) - 1);
    beyond = sk_life_time(beyond);
    // Do not simply take the next number: a lost life may have used it. The boot number spreads different starts apart.
    if (!time_ms || life <= beyond) life = beyond + 1 + boot % SPREAD;
    SK_ASSERT(sk_life_times(life) == 0); // any time-based number leaves room for 2^31 more starts
    return times | life;
}

uint64_t sk_life_beyond_time(uint64_t boot)
{
    const uint64_t half = (uint64_t)1 << (SK_LIFE_TIME_BITS - 1);
    return half | (boot & (half / 2 - 1));
}

sk_operation_head sk_operation_head_read(sk_reader *reader)
{
    sk_operation_head head = {.actor = sk_actor_read(reader)};
    head.first = sk_read_varint(reader);
    uint64_t more = sk_read_varint(reader);
    sk_read_sized(reader);
    if (head.first == 0 || head.first > SK_COUNTER_MAX || more > 1) reader->bad = true;
    head.last = head.first + more;
    return head;
}

sk_slice sk_operations_take(sk_reader *reader, size_t size, sk_operation_head *last)
{
    const uint8_t *from = reader->at;
    while (sk_reader_left(reader) && (size_t)(reader->at - from) < size) {
        *last = sk_operation_head_read(reader);
        SK_ASSERT(!reader->bad);
    }
    return sk_slice_make(from, (size_t)(reader->at - from));
}
