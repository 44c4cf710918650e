#include "node/space/space_clock.h"

#include <string.h>

#include "base/assert.h"
#include "node/state.h"

// The request number of entries that only move the clock: origin 0, so never mixed up with a client's.
static const uint64_t advance_number = 1;
static const sk_ns advance_pause = 5 * SK_MS;
static const sk_ns tell_pause = 500 * SK_MS;
static const sk_ns look_pause = 1 * SK_S;

typedef struct logged_offset {
    uint64_t position;
    sk_wall_offset offset;
} logged_offset;

void sk_space_clock_init(sk_space *space)
{
    space->clock.heard_at = space->node->now; // nothing counts from before
    sk_ring_init(&space->clock.offsets, sizeof(logged_offset));
}

void sk_space_clock_deinit(sk_space *space)
{
    sk_ring_deinit(&space->clock.offsets);
}

uint64_t sk_space_clock_now(const sk_space *space)
{
    const sk_space_clock *clock = &space->clock;
    const uint64_t million = 1000000, drift = space->node->config.lease.drift_ppm;
    sk_ns passed = space->node->now - clock->heard_at;
    // its clock may be slow, and ours fast
    if (!clock->leading) passed = passed / (million + drift) * (million - drift);
    uint64_t now_ms = clock->heard_ms + passed / SK_MS;
    return now_ms > clock->applied_ms ? now_ms : clock->applied_ms;
}

// False: we know better. Our own time may be that at which this turn began.
static bool hear(sk_space *space, uint64_t epoch, uint64_t clock_ms)
{
    const uint64_t turn_ms = 5;
    sk_space_clock *clock = &space->clock;
    if (epoch < clock->heard_epoch || (clock->leading && epoch == clock->heard_epoch)) return false;
    if (epoch == clock->heard_epoch && clock_ms <= sk_space_clock_now(space) + turn_ms) return true;
    if (epoch != clock->heard_epoch) clock->whole = false; // until its leader says so
    clock->heard_epoch = epoch;
    clock->heard_ms = clock_ms > turn_ms ? clock_ms - turn_ms : 0;
    clock->heard_at = space->node->now;
    return true;
}

// ---- What the log tells ----

static sk_wall_offset last_offset(const sk_space_clock *clock)
{
    size_t count = clock->offsets.count;
    return count ? ((const logged_offset *)sk_ring_at(&clock->offsets, count - 1))->offset : clock->offset;
}

static void forget_offsets_from(sk_space_clock *clock, uint64_t position)
{
    for (size_t count; (count = clock->offsets.count) > 0; sk_ring_pop_back(&clock->offsets, 1)) {
        if (((const logged_offset *)sk_ring_at(&clock->offsets, count - 1))->position < position) return;
    }
}

static void forget_offsets_to(sk_space_clock *clock, uint64_t position)
{
    while (clock->offsets.count && ((const logged_offset *)sk_ring_at(&clock->offsets, 0))->position <= position)
        sk_ring_pop_front(&clock->offsets, 1);
}

void sk_space_clock_restored(sk_space *space)
{
    hear(space, space->applied_epoch, space->clock.applied_ms);
    forget_offsets_to(&space->clock, space->applied);
}

static sk_wall_offset offset_of(const sk_envelope *envelope)
{
    bool alone = envelope->flags & SK_ENVELOPE_ALONE;
    return (sk_wall_offset){envelope->wall_offset_ms, alone ? SK_OFFSET_ALONE : SK_OFFSET_AGREED};
}

void sk_space_clock_logged(sk_space *space, const sk_record *record)
{
    sk_envelope envelope;
    if (record->kind != SK_RECORD_STATE) forget_offsets_from(&space->clock, record->position); // what was there is void
    if (record->kind != SK_RECORD_ENTRY || !record->payload.size || sk_envelope_read(record->payload, &envelope) < 0)
        return;
    hear(space, record->epoch, envelope.clock_ms);
    if (!(envelope.flags & SK_ENVELOPE_OFFSET) || record->position <= space->applied) return;
    *(logged_offset *)sk_ring_push(&space->clock.offsets) = (logged_offset){record->position, offset_of(&envelope)};
    if (record->epoch == space->clock.heard_epoch) space->clock.astray = false;
}

void sk_space_clock_apply(sk_space *space, const sk_envelope *envelope)
{
    sk_space_clock *clock = &space->clock;
    if (envelope->clock_ms > clock->applied_ms) clock->applied_ms = envelope->clock_ms;
    if (envelope->flags & SK_ENVELOPE_OFFSET) clock->offset = offset_of(envelope);
    forget_offsets_to(clock, space->applied);
    // our own, and what it went by
    if (clock->leading && space->applied_epoch == clock->heard_epoch) clock->whole = true;
    if (!(envelope->flags & SK_ENVELOPE_ORIGIN)) clock->advancing = false;
}

// ---- Office ----

// How long an outage was, if nobody has told us of a count that went through it. What the offset may be wrong by, and a
// moment's drift, is left out. Later than now we may not ask: keys would age that were written since.
static void count_outage(sk_space *space)
{
    sk_space_clock *clock = &space->clock;
    sk_wall wall = sk_wall_look(space->node);
    sk_wall_offset last = last_offset(clock);
    if (last.word != SK_OFFSET_AGREED || !wall.agreed) return;
    int64_t now_ms = (int64_t)wall.sure_ms - last.ms - 2 * SK_CLOCK_OFFSET_MS;
    if (now_ms <= (int64_t)clock->heard_ms) return;
    clock->heard_ms = (uint64_t)now_ms;
    clock->entry_wanted = true; // what is due may not be applied yet
}

void sk_space_clock_office(sk_space *space, bool leads, uint64_t epoch)
{
    sk_space_clock *clock = &space->clock;
    clock->heard_ms = sk_space_clock_now(space);
    clock->heard_at = space->node->now;
    clock->leading = leads;
    if (!leads) return;
    clock->heard_epoch = epoch;
    clock->proposed_ms = clock->applied_ms;
    clock->advancing = clock->entry_wanted = false;
    clock->look_again = 0;
    memset(clock->told, 0, sizeof clock->told);            // whose count it is now, before any entry
    clock->astray = !clock->whole || clock->offsets.count; // such a one may be of somebody else's count
    if (!clock->whole) count_outage(space);
}

// ---- Entries ----

// What the offset should be, if it is known to be another. One clock alone moves none that a majority agreed on. Of two
// times that it may be the later one counts: it makes an outage shorter.
static bool is_offset_wrong(const sk_space *space, uint64_t clock_ms, sk_wall_offset *out)
{
    sk_wall_offset last = last_offset(&space->clock);
    sk_wall wall = sk_wall_look(space->node);
    *out = (sk_wall_offset){(int64_t)(wall.agreed ? wall.most_ms : wall.now_ms) - (int64_t)clock_ms,
                            wall.agreed ? SK_OFFSET_AGREED : SK_OFFSET_ALONE};
    int64_t more = out->ms - last.ms;
    if (space->clock.astray) return true;
    if (last.word == SK_OFFSET_AGREED && out->word == SK_OFFSET_ALONE) return false;
    return last.word != out->word || more > SK_CLOCK_OFFSET_MS || more < -SK_CLOCK_OFFSET_MS;
}

void sk_space_clock_stamp(sk_space *space, sk_envelope *envelope)
{
    sk_space_clock *clock = &space->clock;
    sk_wall_offset offset;
    envelope->clock_ms = sk_space_clock_now(space);
    if (envelope->clock_ms > clock->proposed_ms) clock->proposed_ms = envelope->clock_ms;
    if (!is_offset_wrong(space, envelope->clock_ms, &offset)) return;
    envelope->flags |= SK_ENVELOPE_OFFSET;
    if (offset.word == SK_OFFSET_ALONE) envelope->flags |= SK_ENVELOPE_ALONE;
    envelope->wall_offset_ms = offset.ms;
}

int64_t sk_space_clock_offset_ms(const sk_space *space, const sk_envelope *envelope)
{
    return envelope->flags & SK_ENVELOPE_OFFSET ? envelope->wall_offset_ms : last_offset(&space->clock).ms;
}

void sk_space_clock_refused(sk_space *space)
{
    space->clock.advancing = false;
    space->clock.entry_wanted = true;
    space->clock.advance_again = space->node->now + advance_pause;
}

static sk_ns advance_wanted(const sk_space *space)
{
    const sk_space_clock *clock = &space->clock;
    if (clock->entry_wanted) return space->node->now;
    uint64_t deadline = space->machine->ops->next_deadline(space->machine);
    if (deadline == UINT64_MAX) return SK_NEVER;
    if (deadline <= clock->applied_ms) return space->node->now; // removal work is left over
    if (deadline <= clock->proposed_ms) return SK_NEVER;        // an entry under way will do
    if (deadline <= clock->heard_ms) return space->node->now;
    uint64_t wait_ms = deadline - clock->heard_ms;
    return wait_ms > SK_NEVER / SK_MS / 2 ? SK_NEVER : clock->heard_at + wait_ms * SK_MS;
}

sk_ns sk_space_clock_deadline(const sk_space *space)
{
    if (!space->clock.leading || space->clock.advancing) return SK_NEVER;
    sk_ns at = advance_wanted(space);
    return at < space->clock.advance_again ? space->clock.advance_again : at;
}

// Somebody's deadline counts by this clock.
static bool counts(const sk_space *space)
{
    return !space->protocol->mergeable && space->machine->ops->next_deadline(space->machine) != UINT64_MAX;
}

// Wall clocks that were set while nobody writes are to be in the log before an outage comes, which would be taken for a
// longer one.
static void look_at_offset(sk_space *space)
{
    sk_wall_offset offset;
    if (space->node->now < space->clock.look_again) return;
    space->clock.look_again = space->node->now + look_pause;
    if (counts(space) && is_offset_wrong(space, sk_space_clock_now(space), &offset)) space->clock.entry_wanted = true;
}

void sk_space_clock_turn(sk_space *space)
{
    if (!space->clock.leading) return;
    look_at_offset(space);
    if (sk_space_clock_deadline(space) > space->node->now) return;
    space->clock.advancing = true;
    space->clock.entry_wanted = false;
    sk_space_order(space, &(sk_envelope){.number = advance_number});
}

// ---- Peers ----

void sk_space_clock_tell(sk_space *space, sk_peer *peer, bool now)
{
    sk_node *node = space->node;
    sk_ns *told = &space->clock.told[peer - node->peers];
    if (!now && *told && node->now < *told + tell_pause) return;
    *told = node->now;
    if (space->id != SK_SPACE_SYSTEM && !counts(space)) return; // the system space always tells: of the time of day
    uint8_t bytes[5 * SK_VARINT_SIZE_MAX];
    uint8_t *at = sk_put_varint(bytes, sk_node_wall_ms(node));
    at = sk_put_varint(at, node->wall.sets);
    *at++ = space->clock.whole;
    at = sk_put_varint(at, space->clock.heard_epoch);
    at = sk_put_varint(at, sk_space_clock_now(space));
    peer->told_sets = node->wall.sets;
    sk_peer_queue(node, peer->id, SK_FRAME_CLOCK, space->id, sk_slice_make(bytes, (size_t)(at - bytes)), true);
}

void sk_space_clock_told(sk_space *space, sk_peer *peer, sk_slice payload)
{
    sk_reader reader = sk_reader_make(payload);
    uint64_t wall_ms = sk_read_varint(&reader), sets = sk_read_varint(&reader);
    uint8_t whole = sk_read_u8(&reader);
    uint64_t epoch = sk_read_varint(&reader), clock_ms = sk_read_varint(&reader);
    const uint64_t absurd_ms = (uint64_t)1 << 52;
    if (!sk_reader_done(&reader) || sets > UINT32_MAX || whole > 1 || clock_ms >= absurd_ms) return;
    sk_wall_heard(space->node, peer, wall_ms, (uint32_t)sets);
    if (!space->protocol->mergeable && hear(space, epoch, clock_ms)) space->clock.whole |= whole;
}
