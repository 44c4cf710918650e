#include "node/space/space_clock.h"

#include <string.h>
#include "base/assert.h"
#include "base/numbers.h"
#include "node/catalogue/catalogue.h"
#include "node/members/wall.h"
#include "redis/keyspace/site_time.h"
#include "redis/part.h"

static const sk_ns advance_pause = 5 * SK_MS;
static const sk_ns tell_pause = 500 * SK_MS;
static const sk_ns look_pause = 1 * SK_S;

typedef struct logged_offset {
    uint64_t position;
    sk_wall_offset offset;
} logged_offset;

typedef struct told_peer {
    sk_node_id id;
    sk_ns at; // 0: not on this link
} told_peer;

void sk_space_clock_init(sk_space_clock *clock, sk_members *members, const sk_machine *machine, uint32_t id)
{
    *clock = (sk_space_clock){.env = members->env, .members = members, .machine = machine, .id = id};
    sk_ring_init(&clock->told, sizeof(told_peer));
    clock->heard_at = clock->env->now; // start counting now
    sk_ring_init(&clock->offsets, sizeof(logged_offset));
}

void sk_space_clock_deinit(sk_space_clock *clock)
{
    sk_ring_deinit(&clock->told);
    sk_ring_deinit(&clock->offsets);
}

static uint64_t own_count(const sk_space_clock *clock)
{
    const uint64_t million = 1000000, drift = clock->env->config.lease.drift_ppm;
    sk_ns passed = clock->env->now - clock->heard_at;
    // The leader's clock may be slow and ours fast.
    if (!clock->leading) passed = passed / (million + drift) * (million - drift);
    return clock->heard_ms + passed / SK_MS;
}

uint64_t sk_space_clock_now(const sk_space_clock *clock)
{
    uint64_t now_ms = own_count(clock);
    return now_ms > clock->applied_ms ? now_ms : clock->applied_ms;
}

// Adopts a leader's count, less a few milliseconds because `now` may be the start of the turn. False: the count is out
// of date.
static bool hear(sk_space_clock *clock, uint64_t epoch, uint64_t clock_ms)
{
    const uint64_t turn_ms = 5;
    if (epoch < clock->heard_epoch || (clock->leading && epoch == clock->heard_epoch)) return false;
    if (epoch == clock->heard_epoch && clock_ms <= own_count(clock) + turn_ms) return true;
    if (epoch != clock->heard_epoch) clock->whole = false; // until its leader says so
    clock->heard_epoch = epoch;
    clock->heard_ms = clock_ms > turn_ms ? clock_ms - turn_ms : 0;
    clock->heard_at = clock->env->now;
    return true;
}

// Whoever leads it next must know whether the site has been running (timekeeper.h).
static bool is_sites(const sk_space_clock *clock)
{
    const sk_keyspace *keyspace = clock->id == SK_SPACE_DEFAULT ? sk_keyspace_of(clock->machine) : NULL;
    return keyspace && clock->env->level >= SK_LEVEL_6 && sk_part_below(keyspace, NULL);
}

// ---- Times in the log ----

static sk_wall_offset last_offset(const sk_space_clock *clock)
{
    size_t count = clock->offsets.count;
    return count ? ((const logged_offset *)sk_ring_at(&clock->offsets, count - 1))->offset : clock->offset;
}

static sk_wall_offset last_agreed(const sk_space_clock *clock)
{
    for (size_t i = clock->offsets.count; i-- > 0;) {
        sk_wall_offset offset = ((const logged_offset *)sk_ring_at(&clock->offsets, i))->offset;
        if (offset.source == SK_OFFSET_AGREED) return offset;
    }
    return clock->offset.source == SK_OFFSET_AGREED ? clock->offset : clock->agreed;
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

static void note_epoch(sk_space_clock *clock, uint64_t epoch)
{
    if (epoch > clock->logged_epoch) clock->logged_epoch = epoch;
}

static void tell_members(const sk_space_clock *clock)
{
    sk_wall_offset offset = last_offset(clock);
    if (clock->id != SK_SPACE_DEFAULT || offset.source == SK_OFFSET_NONE) return;
    sk_wall_logged(clock->members, (int64_t)sk_space_clock_now(clock) + offset.ms);
    // A peer may tell the count, but only the log has its offset, and says whether that is a guess.
    clock->members->wall.is_back |= clock->whole && clock->logged_epoch >= clock->heard_epoch;
}

void sk_space_clock_follow_guess(sk_space_clock *clock)
{
    const sk_keyspace *keyspace = sk_keyspace_of(clock->machine);
    clock->is_guess = keyspace && !sk_site_time_is_sure(keyspace);
    if (clock->id != SK_SPACE_DEFAULT) return;
    uint64_t until_ms = keyspace ? sk_time_slow_until(keyspace) : 0;
    bool is_stuck = clock->is_guess && sk_outage_latest(keyspace).dark.from_ms < until_ms; // a guess never runs slow
    clock->members->wall.is_guess = clock->is_guess;
    clock->members->wall.slow_until_ms = is_stuck ? UINT64_MAX : until_ms;
}

void sk_space_clock_restored(sk_space_clock *clock, uint64_t position, uint64_t epoch)
{
    // A snapshot has only the last offset. Even if no majority agreed on that, no single slow clock has set it back.
    if (clock->offset.source == SK_OFFSET_ALONE && clock->agreed.source == SK_OFFSET_NONE)
        clock->agreed = (sk_wall_offset){clock->offset.ms, SK_OFFSET_AGREED};
    hear(clock, epoch, clock->applied_ms);
    note_epoch(clock, epoch);
    const sk_keyspace *keyspace = sk_keyspace_of(clock->machine);
    clock->keeper = (sk_timekeeper){.presumed = keyspace ? sk_outage_presumed(keyspace) : (sk_outage){0}};
    sk_space_clock_follow_guess(clock);
    forget_offsets_to(clock, position);
    tell_members(clock);
}

static sk_wall_offset offset_of(const sk_envelope *envelope)
{
    bool alone = envelope->flags & SK_ENVELOPE_ALONE;
    return (sk_wall_offset){envelope->wall_offset_ms, alone ? SK_OFFSET_ALONE : SK_OFFSET_AGREED};
}

void sk_space_clock_logged(sk_space_clock *clock, uint64_t applied, const sk_record *record)
{
    sk_envelope envelope;
    if (record->kind != SK_RECORD_STATE) forget_offsets_from(clock, record->position); // those entries are replaced
    if (record->kind == SK_RECORD_ENTRY) note_epoch(clock, record->epoch);
    if (record->kind != SK_RECORD_ENTRY || !sk_envelope_peek(record->payload, &envelope.flags, &envelope.clock_ms))
        return;
    hear(clock, record->epoch, envelope.clock_ms);
    if (!(envelope.flags & SK_ENVELOPE_OFFSET)) tell_members(clock);
    if (!(envelope.flags & SK_ENVELOPE_OFFSET) || record->position <= applied) return;
    if (sk_envelope_read(record->payload, &envelope) < 0) return;
    *(logged_offset *)sk_ring_push(&clock->offsets) = (logged_offset){record->position, offset_of(&envelope)};
    if (record->epoch == clock->heard_epoch) clock->astray = false;
    tell_members(clock);
}

// For timekeeper.c. An outage's own entry clears it.
static void note_skipped(sk_space_clock *clock, uint64_t step_ms)
{
    uint64_t from_ms = clock->applied_ms + (uint64_t)clock->offset.ms, to_ms = from_ms + step_ms;
    clock->keeper.skipped = (sk_outage){SK_OUTAGE_MEASURED, {from_ms, to_ms},    clock->applied_ms, step_ms,
                                        .now_ms = to_ms,    .may_be_pause = true};
    clock->keeper.look_at = 0;
}

void sk_space_clock_apply(sk_space_clock *clock, uint64_t position, uint64_t epoch, const sk_envelope *envelope)
{
    if (clock->keeper.returns && !clock->whole) // until our first entry, which may come before the outage's own
        clock->keeper.found.dark.from_ms = clock->applied_ms + (uint64_t)clock->offset.ms + 1;
    if (envelope->clock_ms > clock->applied_ms) clock->applied_ms = envelope->clock_ms;
    if (clock->offset.source == SK_OFFSET_AGREED) clock->agreed = clock->offset;
    if (envelope->flags & SK_ENVELOPE_OFFSET) {
        int64_t step_ms = envelope->wall_offset_ms - clock->offset.ms;
        if (clock->offset.source != SK_OFFSET_NONE && step_ms < -SK_WALL_APART_MS) {
            clock->keeper.found.kind = SK_OUTAGE_CONFIRMED; // for timekeeper.c; an outage's own entry clears it
            clock->keeper.found.step_ms = step_ms;
        }
        if (clock->keeper.is_served && step_ms >= SK_LEAP_MIN_MS) note_skipped(clock, (uint64_t)step_ms);
        clock->offset = offset_of(envelope);
    }
    forget_offsets_to(clock, position);
    note_epoch(clock, epoch);
    // An entry of our term is applied, and so is the offset that it used.
    if (clock->leading && epoch == clock->heard_epoch && !clock->whole) {
        clock->whole = true;
        if (is_sites(clock)) sk_ring_pop_front(&clock->told, clock->told.count); // any peer may lead next
    }
    tell_members(clock);
    if (!(envelope->flags & SK_ENVELOPE_ORIGIN)) clock->advancing = false;
}

// ---- Elections ----

// Adds an outage of all nodes, as the wall clocks measure it, less the offset's tolerance and a step of our own clock
// too small to be noticed. This can only be done at the election: later it would age keys that were written since.
static void count_outage(sk_space_clock *clock)
{
    sk_wall wall = sk_wall_look(clock->members);
    sk_wall_offset last = last_offset(clock);
    if (last.source != SK_OFFSET_AGREED || !wall.agreed) return;
    int64_t now_ms = (int64_t)wall.sure_ms - last.ms - SK_CLOCK_OFFSET_MS - SK_WALL_SET_MS;
    if (now_ms <= (int64_t)clock->heard_ms) return;
    clock->heard_ms = (uint64_t)now_ms;
    clock->entry_wanted = true; // keys may have expired meanwhile
}

void sk_space_clock_office(sk_space_clock *clock, bool leads, uint64_t epoch)
{
    clock->heard_ms = sk_space_clock_now(clock);
    clock->heard_at = clock->env->now;
    clock->leading = leads;
    if (!leads) return;
    clock->heard_epoch = epoch;
    clock->proposed_ms = clock->applied_ms;
    clock->advancing = clock->entry_wanted = false;
    clock->look_again = 0;
    clock->offset_checked_at = SK_NEVER;
    sk_ring_pop_front(&clock->told, clock->told.count);    // tell all peers before the first entry
    clock->astray = !clock->whole || clock->offsets.count; // unapplied offsets may be another leader's
    if (!clock->whole) count_outage(clock);
}

// ---- Entries ----

// The default space's time loses a tenth of what has passed since the last entry, so it never goes back. One entry takes
// no more than nodes wait out (members/wall.c).
static int64_t slowing_ms(const sk_space_clock *clock, uint64_t clock_ms)
{
    const uint64_t share = SK_WALL_SLOW_PART, most_ms = SK_WALL_SET_MS - 100;
    return (int64_t)sk_min(sk_minus(clock_ms / share, clock->proposed_ms / share), most_ms);
}

// True if the log needs the new offset `out`. One clock alone never replaces an offset that a majority agreed on. Of
// the possible times it takes the latest, which makes outages look shorter.
static bool is_offset_wrong(const sk_space_clock *clock, uint64_t clock_ms, sk_wall_offset *out)
{
    sk_wall_offset last = *out = last_offset(clock);
    if (clock->is_guess && last.source != SK_OFFSET_NONE) return false;
    sk_wall wall = sk_wall_look(clock->members);
    // A time that runs slow towards agreed clocks is later than theirs, so it too makes no outage look longer.
    bool measures = wall.agreed || (wall.runs_slow && wall.true_ms && !wall.in_doubt);
    *out = (sk_wall_offset){(int64_t)(wall.agreed ? wall.most_ms : wall.earliest_ms) - (int64_t)clock_ms,
                            measures ? SK_OFFSET_AGREED : SK_OFFSET_ALONE};
    // A clock that is far behind what a majority has logged is wrong, if another clock is not.
    sk_wall_offset agreed = last_agreed(clock);
    int64_t floor = agreed.ms, latest = (int64_t)wall.most_ms - (int64_t)clock_ms;
    bool is_behind = !wall.agreed && agreed.source == SK_OFFSET_AGREED && out->ms < floor - SK_WALL_APART_MS;
    if (is_behind && floor <= latest + SK_WALL_APART_MS) out->ms = floor < latest ? floor : latest;
    int64_t more = out->ms - last.ms;
    if (clock->astray) return true;
    if (wall.runs_slow) {
        if (clock->id == SK_SPACE_DEFAULT) out->ms = last.ms - slowing_ms(clock, clock_ms);
        return out->ms != last.ms;
    }
    bool is_outdated = wall.is_counted && (more > SK_WALL_APART_MS || more < -SK_WALL_APART_MS);
    if (last.source == SK_OFFSET_AGREED && out->source == SK_OFFSET_ALONE) return is_outdated;
    return last.source != out->source || more > SK_CLOCK_OFFSET_MS || more < -SK_CLOCK_OFFSET_MS;
}

void sk_space_clock_stamp(sk_space_clock *clock, sk_envelope *envelope)
{
    sk_wall_offset offset = {0};
    envelope->clock_ms = sk_space_clock_now(clock);
    bool is_settled = clock->offset_checked_at == clock->env->now || (envelope->flags & SK_ENVELOPE_OFFSET);
    bool is_wrong = !is_settled && is_offset_wrong(clock, envelope->clock_ms, &offset);
    if (envelope->clock_ms > clock->proposed_ms) clock->proposed_ms = envelope->clock_ms;
    if (is_settled) return;
    if (!is_wrong) {
        clock->offset_checked_at = clock->env->now;
        return;
    }
    envelope->flags |= SK_ENVELOPE_OFFSET;
    if (offset.source == SK_OFFSET_ALONE) envelope->flags |= SK_ENVELOPE_ALONE;
    envelope->wall_offset_ms = offset.ms;
}

int64_t sk_space_clock_offset_ms(const sk_space_clock *clock, const sk_envelope *envelope)
{
    return envelope->flags & SK_ENVELOPE_OFFSET ? envelope->wall_offset_ms : last_offset(clock).ms;
}

void sk_space_clock_refused(sk_space_clock *clock)
{
    clock->advancing = false;
    clock->entry_wanted = true;
    clock->advance_again = clock->env->now + advance_pause;
}

// A start believes no saved date that lies far beyond the default space's log. So even if nobody writes there, that log
// gets an entry when half of that limit has passed, or when the clocks are set by as much.
static const int64_t date_slack_ms = SK_WALL_LEAP_MAX_MS / 2;

static bool keeps_date(const sk_space_clock *clock)
{
    return clock->id == SK_SPACE_DEFAULT && clock->offset.source != SK_OFFSET_NONE && clock->env->level >= SK_LEVEL_6;
}

static sk_ns advance_wanted(const sk_space_clock *clock)
{
    if (clock->entry_wanted) return clock->env->now;
    uint64_t deadline = clock->machine->ops->next_deadline(clock->machine);
    if (keeps_date(clock)) deadline = sk_min(deadline, clock->applied_ms + (uint64_t)date_slack_ms);
    if (deadline == UINT64_MAX) return SK_NEVER;
    if (deadline <= clock->applied_ms) return clock->env->now; // removal work is left over
    if (deadline <= clock->proposed_ms) return SK_NEVER;       // an entry under way will do
    if (deadline <= clock->heard_ms) return clock->env->now;
    uint64_t wait_ms = deadline - clock->heard_ms;
    return wait_ms > SK_NEVER / SK_MS / 2 ? SK_NEVER : clock->heard_at + wait_ms * SK_MS;
}

sk_ns sk_space_clock_deadline(const sk_space_clock *clock)
{
    if (!clock->leading || clock->advancing || clock->keeper.pauses) return SK_NEVER;
    sk_ns at = advance_wanted(clock);
    return at < clock->advance_again ? clock->advance_again : at;
}

// Does any key have a deadline?
static bool counts(const sk_space_clock *clock)
{
    return !clock->machine->mergeable && clock->machine->ops->next_deadline(clock->machine) != UINT64_MAX;
}

// A wrong leap in the log would outlast a restart with right clocks. So a step forward counts only if the next start
// depends on a saved date, and no time server had vouched for the date before it.
static bool is_new_date(const sk_space_clock *clock, sk_wall_offset offset)
{
    int64_t step_ms = offset.ms - last_offset(clock).ms;
    if (offset.source != SK_OFFSET_AGREED) return false;
    if (step_ms < -date_slack_ms) return true;
    return step_ms > date_slack_ms && !clock->keeper.is_served && sk_wall_is_from(clock->members, SK_CLOCK_FROM_CARD);
}

// If wall clocks are set while nobody writes, log the new offset. Else the next outage would look too long.
static void look_at_offset(sk_space_clock *clock)
{
    sk_wall_offset offset;
    bool agreed = last_offset(clock).source == SK_OFFSET_AGREED; // else an outage now could not be measured
    bool runs_slow = clock->members->wall.runs_slow;
    if ((agreed || runs_slow) && clock->env->now < clock->look_again) return;
    clock->look_again = clock->env->now + look_pause;
    if (clock->offset_checked_at == clock->env->now) return;
    bool matters = runs_slow ? clock->id == SK_SPACE_DEFAULT : counts(clock);
    if (!matters && !(agreed && keeps_date(clock))) return;
    if (!is_offset_wrong(clock, sk_space_clock_now(clock), &offset)) return;
    if (matters || is_new_date(clock, offset)) clock->entry_wanted = true;
}

bool sk_space_clock_turn(sk_space_clock *clock)
{
    if (!clock->leading || clock->keeper.pauses) return false;
    look_at_offset(clock);
    if (sk_space_clock_deadline(clock) > clock->env->now) return false;
    clock->advancing = true;
    clock->entry_wanted = false;
    return true;
}

// ---- Peers ----

static sk_ns *told_at(sk_space_clock *clock, sk_node_id peer)
{
    for (size_t i = 0; i < clock->told.count; i++) {
        told_peer *told = sk_ring_at(&clock->told, i);
        if (told->id == peer) return &told->at;
    }
    told_peer *told = sk_ring_push(&clock->told);
    *told = (told_peer){.id = peer};
    return &told->at;
}

void sk_space_clock_link_up(sk_space_clock *clock, sk_node_id peer)
{
    *told_at(clock, peer) = 0;
}

// A follower that hears no count falls behind by twice the possible drift. Even without a deadline that shows: reads ask
// it what is due, such as a message about alarms.
static bool may_lag_far(const sk_space_clock *clock, sk_ns told)
{
    const uint64_t lag_max_ms = 100;
    if (!clock->leading || clock->machine->mergeable) return false;
    uint64_t silent_ms = sk_min((clock->env->now - told) / SK_MS, sk_space_clock_now(clock) - clock->applied_ms);
    return silent_ms * 2 * clock->env->config.lease.drift_ppm / 1000000 >= lag_max_ms;
}

void sk_space_clock_tell(sk_space_clock *clock, sk_peer *peer, bool now)
{
    sk_ns *told = told_at(clock, peer->id);
    bool is_due = now || !*told || clock->env->now >= *told + tell_pause;
    if (clock->id != SK_SPACE_SYSTEM) // whose frames carry the wall time
        is_due = (is_due && (is_sites(clock) || counts(clock))) || may_lag_far(clock, *told);
    if (!is_due) return;
    *told = clock->env->now;
    uint64_t lone_ms = sk_wall_lone_ms(clock->members); // only from level 6 on
    uint8_t bytes[6 * SK_VARINT_SIZE_MAX];
    uint8_t *at = sk_put_varint(bytes, sk_wall_own_ms(clock->members));
    at = sk_put_varint(at, clock->members->wall.sets);
    *at++ = clock->whole;
    at = sk_put_varint(at, clock->heard_epoch);
    at = sk_put_varint(at, sk_space_clock_now(clock));
    if (clock->env->level >= SK_LEVEL_6) *at++ = (uint8_t)sk_clock_watch_verdict(&clock->members->wall.watch);
    if (lone_ms) at = sk_put_varint(at, lone_ms);
    peer->told_sets = clock->members->wall.sets;
    sk_peer_queue(clock->members, peer->id, SK_FRAME_CLOCK, clock->id, sk_slice_make(bytes, (size_t)(at - bytes)),
                  true);
}

void sk_space_clock_told(sk_space_clock *clock, sk_peer *peer, sk_slice payload)
{
    sk_reader reader = sk_reader_make(payload);
    uint64_t wall_ms = sk_read_varint(&reader), sets = sk_read_varint(&reader);
    uint8_t whole = sk_read_u8(&reader);
    uint64_t epoch = sk_read_varint(&reader), clock_ms = sk_read_varint(&reader);
    uint8_t trust = sk_reader_left(&reader) ? sk_read_u8(&reader) : SK_TRUST_ORDINARY;
    uint64_t lone_ms = sk_reader_left(&reader) ? sk_read_varint(&reader) : 0;
    const uint64_t absurd_ms = (uint64_t)1 << 52;
    bool is_known = (trust & ~SK_TRUST_FALLEN) <= SK_TRUST_SET;
    if (!sk_reader_done(&reader) || sets > UINT32_MAX || whole > 1 || !is_known || clock_ms >= absurd_ms) return;
    sk_wall_heard(clock->members, peer, wall_ms, (uint32_t)sets, (enum sk_clock_trust)trust, lone_ms);
    if (!clock->machine->mergeable && hear(clock, epoch, clock_ms)) clock->whole |= whole;
    if (clock->whole) tell_members(clock);
}
