#include "protocol/raft/seats.h"

#include "base/assert.h"
#include "wire/codec.h"

enum { HEAD_SIZE = 9, SEAT_SIZE = 9, SEAT_SIZE_ALL = 18 };
enum { ENTRY_SAYS_ALL = 2 }; // in the place of `charter`

void sk_raft_seats_init(sk_raft_seats *seats, const sk_member *members, size_t count)
{
    SK_ASSERT(count <= SK_VOTERS_MAX);
    *seats = (sk_raft_seats){.count = count};
    sk_ring_init(&seats->later, sizeof(sk_raft_configuration));
    for (size_t i = 0; i < count; i++) {
        seats->numbers[i] = members[i].id;
        seats->applied.marks[i] = seats->applied.last[i] = members[i].mark;
        seats->applied.known |= members[i].mark != 0;
    }
}

void sk_raft_seats_deinit(sk_raft_seats *seats)
{
    sk_ring_deinit(&seats->later);
}

bool sk_raft_seats_valid(sk_slice payload)
{
    if (payload.size < HEAD_SIZE || payload.size > HEAD_SIZE + SEAT_SIZE * SK_MEMBERS_MAX) return false;
    return (payload.size - HEAD_SIZE) % SEAT_SIZE == 0 && payload.data[8] <= 1;
}

static size_t place_of(const sk_raft_seats *seats, sk_node_id number)
{
    size_t i = 0;
    while (i < seats->count && seats->numbers[i] != number) i++;
    return i;
}

static void give(sk_raft_configuration *configuration, size_t place, sk_mark mark)
{
    configuration->marks[place] = mark;
    if (!mark || mark == configuration->last[place]) return;
    if (configuration->last[place] && configuration->times[place] < UINT8_MAX) configuration->times[place]++;
    configuration->last[place] = mark;
}

static void read_configuration(const sk_raft_seats *seats, sk_slice payload, sk_raft_configuration *configuration)
{
    sk_reader reader = sk_reader_make(payload);
    configuration->founding = sk_read_u64(&reader);
    configuration->charter = sk_read_u8(&reader) != 0;
    configuration->known = true;
    while (sk_reader_left(&reader)) {
        sk_node_id number = sk_read_u8(&reader);
        sk_mark mark = sk_read_u64(&reader);
        size_t place = place_of(seats, number);
        if (place < seats->count) give(configuration, place, mark);
    }
    SK_ASSERT(sk_reader_done(&reader));
}

static bool read_all(const sk_raft_seats *seats, sk_slice payload, sk_raft_configuration *configuration)
{
    if (payload.size < HEAD_SIZE || payload.data[8] != ENTRY_SAYS_ALL || (payload.size - HEAD_SIZE) % SEAT_SIZE_ALL)
        return false;
    sk_reader reader = sk_reader_make(payload);
    configuration->founding = sk_read_u64(&reader);
    (void)sk_read_u8(&reader);
    configuration->known = true;
    while (sk_reader_left(&reader)) {
        size_t place = place_of(seats, sk_read_u8(&reader));
        sk_mark mark = sk_read_u64(&reader), last = sk_read_u64(&reader);
        uint8_t times = sk_read_u8(&reader);
        if (place == seats->count) continue;
        configuration->marks[place] = mark;
        configuration->last[place] = last;
        configuration->times[place] = times;
    }
    return true;
}

void sk_raft_seats_add(sk_raft_seats *seats, uint64_t index, sk_slice payload)
{
    sk_raft_configuration configuration = *sk_raft_seats_now(seats);
    SK_ASSERT(sk_raft_seats_valid(payload) && index > configuration.index);
    configuration.index = index;
    read_configuration(seats, payload, &configuration);
    *(sk_raft_configuration *)sk_ring_push(&seats->later) = configuration;
}

void sk_raft_seats_truncate(sk_raft_seats *seats, uint64_t index)
{
    while (seats->later.count && sk_raft_seats_now(seats)->index >= index) sk_ring_pop_back(&seats->later, 1);
    SK_ASSERT(seats->applied.index < index);
}

void sk_raft_seats_settle(sk_raft_seats *seats, uint64_t applied)
{
    if (!seats->later.count) return;
    while (seats->later.count && ((const sk_raft_configuration *)sk_ring_at(&seats->later, 0))->index <= applied) {
        seats->applied = *(const sk_raft_configuration *)sk_ring_at(&seats->later, 0);
        sk_ring_pop_front(&seats->later, 1);
    }
    if (!seats->later.count) sk_ring_deinit(&seats->later); // rarely needed
}

void sk_raft_seats_reset(sk_raft_seats *seats, uint64_t index, sk_slice payload)
{
    sk_ring_deinit(&seats->later);
    seats->applied = (sk_raft_configuration){.index = index};
    if (!read_all(seats, payload, &seats->applied) && sk_raft_seats_valid(payload))
        read_configuration(seats, payload, &seats->applied);
    seats->applied.charter = false; // a charter in a snapshot is final
}

sk_slice sk_raft_seats_encode(const sk_raft_seats *seats, const sk_raft_configuration *configuration, uint32_t places,
                              uint8_t bytes[SK_RAFT_CONFIGURATION_SIZE_MAX])
{
    uint8_t *at = sk_put_u64(bytes, configuration->founding);
    *at++ = configuration->charter;
    for (size_t i = 0; i < seats->count; i++) {
        if (!(places >> i & 1)) continue;
        *at++ = (uint8_t)seats->numbers[i];
        at = sk_put_u64(at, configuration->marks[i]);
    }
    return sk_slice_make(bytes, (size_t)(at - bytes));
}

sk_slice sk_raft_seats_encode_all(const sk_raft_seats *seats, const sk_raft_configuration *configuration,
                                  uint8_t bytes[SK_RAFT_CONFIGURATION_SIZE_MAX])
{
    uint8_t *at = sk_put_u64(bytes, configuration->founding);
    *at++ = ENTRY_SAYS_ALL;
    for (size_t i = 0; i < seats->count; i++) {
        *at++ = (uint8_t)seats->numbers[i];
        at = sk_put_u64(sk_put_u64(at, configuration->marks[i]), configuration->last[i]);
        *at++ = configuration->times[i];
    }
    return sk_slice_make(bytes, (size_t)(at - bytes));
}
