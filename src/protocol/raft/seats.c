#include "protocol/raft/seats.h"

#include "base/assert.h"
#include "wire/codec.h"

enum { HEAD_SIZE = 9, SEAT_SIZE = 9 };
enum { FORM_ENTRY, FORM_CHARTER, FORM_SNAPSHOT, FORM_FULL };
enum { FULL_CHARTER = 1, FULL_CHANGING = 2 };
enum { SEAT_VOTES = 3, SEAT_WITNESS = 4, SEAT_ABSENT = 8 };

// ---- One configuration ----

const sk_raft_seat *sk_raft_seat_find(const sk_raft_configuration *configuration, sk_node_id id)
{
    for (size_t i = 0; i < configuration->count; i++) {
        if (configuration->seats[i].id == id) return &configuration->seats[i];
    }
    return NULL;
}

sk_raft_seat *sk_raft_seat_ensure(sk_raft_configuration *configuration, sk_node_id id)
{
    const sk_raft_seat *found = sk_raft_seat_find(configuration, id);
    if (found) return &configuration->seats[found - configuration->seats];
    if (!id || id > SK_NODE_ID_MAX || configuration->count == SK_MEMBERS_MAX) return NULL;
    configuration->seats[configuration->count] = (sk_raft_seat){.id = id};
    return &configuration->seats[configuration->count++];
}

static void count_holder(sk_raft_configuration *configuration, const sk_raft_seat *seat)
{
    if (seat->last && configuration->times[seat->id] < UINT8_MAX) configuration->times[seat->id]++;
}

void sk_raft_seat_give(sk_raft_configuration *configuration, sk_raft_seat *seat, sk_mark mark)
{
    seat->mark = mark;
    if (!mark || mark == seat->last) return;
    count_holder(configuration, seat);
    seat->last = mark;
}

void sk_raft_seat_remove(sk_raft_configuration *configuration, sk_raft_seat *seat)
{
    SK_ASSERT(!seat->votes);
    count_holder(configuration, seat);
    configuration->count--;
    memmove(seat, seat + 1, (size_t)(configuration->seats + configuration->count - seat) * sizeof *seat);
}

bool sk_raft_is_joint(const sk_raft_configuration *configuration)
{
    for (size_t i = 0; i < configuration->count; i++) {
        if (configuration->seats[i].votes & SK_RAFT_OLD) return true;
    }
    return false;
}

bool sk_raft_has_witness(const sk_raft_configuration *configuration)
{
    for (size_t i = 0; i < configuration->count; i++) {
        if (configuration->seats[i].witness) return true;
    }
    return false;
}

// ---- Reading ----

static bool read_full(sk_reader *reader, sk_raft_configuration *out)
{
    uint8_t flags = sk_read_u8(reader), votes = 0;
    out->charter = flags & FULL_CHARTER;
    out->changing = flags & FULL_CHANGING;
    out->version = sk_read_u64(reader);
    out->entry.index = sk_read_u64(reader);
    out->entry.term = sk_read_u64(reader);
    size_t count = sk_read_u8(reader);
    out->count = 0;
    for (size_t i = 0; i < count; i++) {
        sk_raft_seat *seat = sk_raft_seat_ensure(out, sk_read_u8(reader));
        if (!seat) return false;
        flags = sk_read_u8(reader);
        seat->votes = flags & SEAT_VOTES;
        seat->witness = flags & SEAT_WITNESS;
        seat->absent = flags & SEAT_ABSENT;
        seat->mark = sk_read_u64(reader);
        seat->last = sk_read_u64(reader);
        votes |= seat->votes;
    }
    memset(out->times, 0, sizeof out->times);
    while (!reader->bad && sk_reader_left(reader)) {
        uint8_t id = sk_read_u8(reader);
        out->times[id] = sk_read_u8(reader);
    }
    bool plausible = out->entry.index && !((out->entry.index | out->entry.term) >> 62);
    return sk_reader_done(reader) && out->count == count && (votes & SK_RAFT_NEW) && plausible;
}

// A list of all seats also says who the members are, which a joiner does not know.
static bool read_short(sk_reader *reader, uint8_t form, const sk_raft_configuration *before, sk_raft_configuration *out)
{
    out->charter = form == FORM_CHARTER;
    if (form != FORM_ENTRY || sk_reader_left(reader) > SEAT_SIZE) out->count = 0;
    while (!reader->bad && sk_reader_left(reader)) {
        sk_raft_seat *seat = sk_raft_seat_ensure(out, sk_read_u8(reader));
        if (!seat) return false;
        const sk_raft_seat *old = sk_raft_seat_find(before, seat->id);
        *seat = (sk_raft_seat){.id = seat->id, .votes = SK_RAFT_NEW, .last = old ? old->last : 0};
        sk_raft_seat_give(out, seat, sk_read_u64(reader));
        if (form != FORM_SNAPSHOT) continue;
        seat->last = sk_read_u64(reader);
        out->times[seat->id] = sk_read_u8(reader);
    }
    return sk_reader_done(reader) && out->count > 0;
}

// Changes nothing if the payload is malformed.
static bool read_into(sk_raft_configuration *configuration, sk_slice payload)
{
    sk_raft_configuration next = *configuration;
    sk_reader reader = sk_reader_make(payload);
    next.known = true;
    next.founding = sk_read_u64(&reader);
    uint8_t form = sk_read_u8(&reader);
    if (reader.bad || form > FORM_FULL) return false;
    if (!(form == FORM_FULL ? read_full(&reader, &next) : read_short(&reader, form, configuration, &next)))
        return false;
    *configuration = next;
    return true;
}

bool sk_raft_seats_valid(sk_slice payload)
{
    sk_raft_configuration scratch = {0};
    return payload.size <= SK_RAFT_CONFIGURATION_SIZE_MAX && read_into(&scratch, payload) &&
           payload.data[HEAD_SIZE - 1] != FORM_SNAPSHOT;
}

// ---- Writing ----

static uint8_t *write_full(const sk_raft_configuration *configuration, uint8_t *at)
{
    *at++ = FORM_FULL;
    *at++ = (configuration->charter ? FULL_CHARTER : 0) | (configuration->changing ? FULL_CHANGING : 0);
    at = sk_put_u64(at, configuration->version);
    at = sk_put_u64(sk_put_u64(at, configuration->entry.index), configuration->entry.term);
    *at++ = (uint8_t)configuration->count;
    for (size_t i = 0; i < configuration->count; i++) {
        const sk_raft_seat *seat = &configuration->seats[i];
        *at++ = (uint8_t)seat->id;
        *at++ = (uint8_t)(seat->votes | (seat->witness ? SEAT_WITNESS : 0) | (seat->absent ? SEAT_ABSENT : 0));
        at = sk_put_u64(sk_put_u64(at, seat->mark), seat->last);
    }
    for (sk_node_id id = 1; id <= SK_NODE_ID_MAX; id++) {
        if (!configuration->times[id]) continue;
        *at++ = (uint8_t)id;
        *at++ = configuration->times[id];
    }
    return at;
}

static uint8_t *write_short(const sk_raft_configuration *configuration, uint8_t form, sk_node_id only, uint8_t *at)
{
    *at++ = form;
    for (size_t i = 0; i < configuration->count; i++) {
        const sk_raft_seat *seat = &configuration->seats[i];
        if (only && seat->id != only) continue;
        *at++ = (uint8_t)seat->id;
        at = sk_put_u64(at, seat->mark);
        if (form != FORM_SNAPSHOT) continue;
        at = sk_put_u64(at, seat->last);
        *at++ = configuration->times[seat->id];
    }
    return at;
}

static sk_slice encode(const sk_raft_configuration *configuration, uint8_t short_form, sk_node_id only, uint8_t *bytes)
{
    uint8_t *at = sk_put_u64(bytes, configuration->founding);
    at = configuration->entry.index ? write_full(configuration, at) : write_short(configuration, short_form, only, at);
    SK_ASSERT(at - bytes <= SK_RAFT_CONFIGURATION_SIZE_MAX);
    return sk_slice_make(bytes, (size_t)(at - bytes));
}

sk_slice sk_raft_seats_encode(const sk_raft_configuration *configuration, sk_node_id only,
                              uint8_t bytes[SK_RAFT_CONFIGURATION_SIZE_MAX])
{
    return encode(configuration, configuration->charter ? FORM_CHARTER : FORM_ENTRY, only, bytes);
}

sk_slice sk_raft_seats_encode_all(const sk_raft_configuration *configuration,
                                  uint8_t bytes[SK_RAFT_CONFIGURATION_SIZE_MAX])
{
    return encode(configuration, FORM_SNAPSHOT, 0, bytes);
}

// ---- The configurations of a log ----

void sk_raft_seats_init(sk_raft_seats *seats, const sk_member *members, size_t count)
{
    *seats = (sk_raft_seats){0};
    sk_ring_init(&seats->later, sizeof(sk_raft_configuration));
    for (size_t i = 0; i < count; i++) {
        sk_raft_seat *seat = sk_raft_seat_ensure(&seats->applied, members[i].id);
        SK_ASSERT(seat);
        seat->votes = sk_member_votes(members[i].role) ? SK_RAFT_NEW : 0;
        seat->mark = seat->last = members[i].mark;
        seats->applied.known |= members[i].mark != 0;
    }
}

void sk_raft_seats_deinit(sk_raft_seats *seats)
{
    sk_ring_deinit(&seats->later);
}

void sk_raft_seats_add(sk_raft_seats *seats, uint64_t index, sk_slice payload)
{
    sk_raft_configuration configuration = *sk_raft_seats_now(seats);
    SK_ASSERT(sk_raft_seats_valid(payload) && index > configuration.index);
    configuration.index = index;
    (void)read_into(&configuration, payload); // can fail only for one seat too many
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
    sk_raft_configuration *applied = &seats->applied, bare = {.index = index, .count = applied->count};
    for (size_t i = 0; i < bare.count; i++)
        bare.seats[i] = (sk_raft_seat){.id = applied->seats[i].id, .votes = applied->seats[i].votes};
    sk_ring_deinit(&seats->later);
    *applied = bare;
    (void)read_into(applied, payload);
    applied->charter = false; // a charter in a snapshot is final
}
