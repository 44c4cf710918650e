#include "node/space/timekeeper.h"

#include <stdlib.h>
#include "node/space/logged_time.h"
#include "node/space/other_times.h"

static const sk_ns look_pause = 500 * SK_MS;

// ---- What is due ----

// The time was wrong, but none has been lost.
static sk_outage correction_of(const sk_space *space, uint64_t wrong_ms, uint64_t true_ms)
{
    sk_outage none = {.dark = {wrong_ms, wrong_ms}, .back_clock_ms = sk_space_clock_now(&space->clock)};
    none = sk_confirmation_of(none, wrong_ms, true_ms);
    none.lost_ms = 0;
    return none;
}

// How far clocks that nothing has borne out have put the time ahead at the last return.
static uint64_t unproven_ms(const sk_space *space)
{
    const sk_outage *presumed = &space->clock.keeper.presumed;
    if (space->clock.is_guess) return sk_outage_latest(sk_keyspace_in(space)).leap_ms;
    bool is_recent = sk_space_clock_now(&space->clock) <= presumed->back_clock_ms + SK_PRESUMPTION_MS;
    return presumed->kind && is_recent ? presumed->leap_ms : 0;
}

// Most leaps are true: the site was off, or its machines slept. So it proves nothing that a step back is shorter than one.
// It must undo the leap exactly, or be the first word on a return, or be too long for any outage and end before all that
// was stored since. Steps of a few minutes match by chance, and can be waited out.
static bool is_undoing(const sk_space *space, sk_step_back step, uint64_t wrong_ms, uint64_t true_ms)
{
    uint64_t length_ms = sk_minus(wrong_ms, true_ms);
    bool matches = step.is_exact && length_ms > SK_WALL_SLOW_MAX_MS;
    bool is_far = length_ms > SK_WALL_LEAP_MAX_MS && true_ms < step.since_ms;
    return step.undoes_leaps && (matches || length_ms <= unproven_ms(space) || is_far);
}

// An outage since the leap shortens the step back by as much as nobody has counted of it. The step then does not say how
// far ahead the earlier readings are.
static bool may_hide_outage(const sk_space *space, sk_step_back step, uint64_t length_ms)
{
    sk_outage back = space->clock.keeper.presumed;
    if (!back.kind) back = sk_outage_last_return(sk_keyspace_in(space));
    const sk_tree *record = sk_time_record(sk_keyspace_in(space));
    sk_time_period leap;
    if (back.kind != SK_OUTAGE_MEASURED || back.may_be_pause || back.dark.from_ms < step.since_ms) return false;
    return sk_time_period_after(record, SK_PERIOD_LEAPT, step.since_ms, &leap) &&
           length_ms + SK_STEP_MIN_MS <= leap.to_ms - leap.from_ms;
}

// The readings that the site has stamped since it went ahead count as a guess, which this ends.
static sk_outage way_back(const sk_space *space, uint64_t wrong_ms, uint64_t true_ms)
{
    sk_outage outage = correction_of(space, wrong_ms, true_ms);
    if (true_ms + SK_STEP_MIN_MS >= wrong_ms) return outage;
    sk_step_back step = sk_time_step_back(sk_keyspace_in(space), wrong_ms, true_ms);
    if (step.since_ms < true_ms && !is_undoing(space, step, wrong_ms, true_ms)) step.since_ms = true_ms;
    outage.dark.from_ms = outage.dark.to_ms = step.since_ms;
    if (may_hide_outage(space, step, wrong_ms - true_ms)) outage.lost_ms = SK_LOST_SOME_MS;
    return outage;
}

// The time of fallen clocks, if they merely undo what the site has taken from clocks before. Else 0.
static uint64_t excused_ms(const sk_space *space, const sk_wall *wall)
{
    uint64_t now_ms = sk_logged_now_ms(space);
    if (!wall->fallen_ms) return 0;
    sk_step_back step = sk_time_step_back(sk_keyspace_in(space), now_ms, wall->fallen_ms);
    return is_undoing(space, step, now_ms, wall->fallen_ms) ? wall->fallen_ms : 0;
}

// Clocks that have started before the log's time have no say. Yet they may be right, if they undo a leap that nobody has
// confirmed. Dates that were saved before a true leap look the same, so only the owner can tell.
static bool doubts_leap(const sk_space *home, const sk_wall *wall)
{
    uint64_t now_ms = sk_logged_now_ms(home);
    if (wall->is_guess || !wall->in_doubt || wall->true_ms || wall->sure_ms < SK_WALL_BEGIN_MS) return false;
    sk_step_back step = sk_time_step_back(sk_keyspace_in(home), now_ms, wall->sure_ms);
    sk_outage latest = sk_outage_latest(sk_keyspace_in(home));
    bool is_confirmed = latest.kind == SK_OUTAGE_CONFIRMED && latest.now_ms >= step.since_ms;
    return !is_confirmed && is_undoing(home, step, now_ms, wall->sure_ms);
}

bool sk_timekeeper_refuses_clocks(const sk_space *home)
{
    sk_wall wall = sk_wall_look(home->members);
    if (!wall.is_counted || wall.runs_slow || !sk_keyspace_in(home)) return false;
    return wall.fallen_ms ? !excused_ms(home, &wall) : doubts_leap(home, &wall);
}

static bool is_long(sk_time_period dark)
{
    return dark.to_ms >= dark.from_ms + SK_DARK_MIN_MS;
}

// The site would still follow a step back of any length that undoes most of that leap, and move readings by it.
static bool has_just_leapt_far(const sk_space *space, uint64_t time_ms)
{
    sk_time_period leap;
    return sk_time_period_before(sk_time_record(sk_keyspace_in(space)), SK_PERIOD_LEAPT, time_ms, &leap) &&
           leap.to_ms - leap.from_ms > SK_WALL_LEAP_MAX_MS && time_ms < leap.to_ms + SK_LEAP_WATCH_MS;
}

static sk_outage find_return(sk_space *space, const sk_wall *wall, const sk_outage *latest)
{
    sk_space_clock *clock = &space->clock;
    uint64_t cut_ms = clock->whole ? clock->keeper.found.dark.from_ms : sk_stored_until_ms(space);
    uint64_t counted_ms = sk_logged_now_ms(space);
    uint64_t now_ms = wall->true_ms ? wall->true_ms : wall->earliest_ms;
    sk_outage outage = {SK_OUTAGE_MEASURED, {cut_ms, now_ms}, sk_space_clock_now(clock), .now_ms = now_ms};
    if (cut_ms < SK_WALL_BEGIN_MS || cut_ms >= SK_WALL_END_MS || now_ms >= SK_WALL_END_MS) return (sk_outage){0};
    if (clock->is_guess || (wall->in_doubt && !wall->true_ms)) {
        outage.kind = SK_OUTAGE_GUESSED;
        outage.dark.to_ms = outage.now_ms = now_ms > cut_ms ? now_ms : cut_ms + 1;
        outage.leap_ms = sk_minus(outage.now_ms, counted_ms) + (clock->is_guess ? latest->leap_ms : 0);
        return outage;
    }
    // Never 0, by which replicas tell a return from the end of a time without a majority.
    if (wall->true_ms) outage.lost_ms = now_ms > counted_ms ? now_ms - counted_ms : SK_LOST_SOME_MS;
    // Not even a time server measures an outage that began under a date ahead. One that seems short needs an entry too.
    bool may_be_ahead =
        now_ms + SK_WALL_SLOW_MAX_MS < cut_ms || (!is_long(outage.dark) && has_just_leapt_far(space, cut_ms));
    if (!wall->is_set || may_be_ahead) {
        outage.leap_ms = sk_minus(now_ms, cut_ms);
        clock->keeper.presumed = outage;
    }
    return is_long(outage.dark) ? outage : (sk_outage){0};
}

// Nothing spoke against the clocks at the return, but now a time server has put them forward.
static sk_outage find_refutation(const sk_space *space, const sk_wall *wall)
{
    const sk_outage *presumed = &space->clock.keeper.presumed;
    uint64_t age_ms = sk_space_clock_now(&space->clock) - presumed->back_clock_ms;
    if (!presumed->kind || !wall->is_set || age_ms > SK_PRESUMPTION_MS) return (sk_outage){0};
    if (wall->true_ms < presumed->now_ms + age_ms + sk_lag_max_ms(space, age_ms) + SK_DARK_MIN_MS)
        return (sk_outage){0};
    sk_outage guess = *presumed;
    guess.leap_ms = 0; // the leap has already been taken off the deadlines
    return sk_confirmation_of(guess, presumed->now_ms + age_ms, wall->true_ms);
}

static int64_t offset_after(const sk_outage *outage)
{
    return (int64_t)outage->dark.to_ms + outage->step_ms - (int64_t)outage->back_clock_ms;
}

// Returns the outage that a step may belong to. A time without a majority keeps the date of the return before it.
static sk_outage outage_in_question(const sk_space *space, const sk_outage *latest)
{
    sk_outage back = sk_outage_last_return(sk_keyspace_in(space));
    bool is_recent = sk_space_clock_now(&space->clock) <= back.back_clock_ms + SK_PRESUMPTION_MS;
    bool has_kept_date = llabs(offset_after(latest) - offset_after(&back)) < SK_DARK_MIN_MS;
    return back.dark.from_ms < back.dark.to_ms && is_recent && has_kept_date ? back : *latest;
}

// A router's old date may lie after the cut, so that nothing spoke against it. Its step to the true one is the rest of
// the outage.
static sk_outage find_second_step(const sk_space *space, const sk_wall *wall, sk_outage latest)
{
    uint64_t age_ms = sk_minus(sk_space_clock_now(&space->clock), latest.back_clock_ms);
    if (space->clock.is_guess || latest.dark.from_ms == latest.dark.to_ms || age_ms > SK_PRESUMPTION_MS)
        return (sk_outage){0};
    latest.dark.to_ms = sk_shifted_ms(latest.dark.to_ms, latest.step_ms);
    latest.leap_ms = 0; // the leap has already been taken off the deadlines
    uint64_t believed_ms = latest.dark.to_ms + age_ms, step_ms = sk_minus(wall->true_ms, believed_ms);
    uint64_t least_ms = SK_SECOND_STEP_MIN_MS + sk_lag_max_ms(space, age_ms);
    if (!wall->is_set || step_ms < least_ms || step_ms > SK_WALL_LEAP_MAX_MS) return (sk_outage){0};
    // A clock that has never been in doubt more likely leaps because its machine has slept.
    if (latest.kind != SK_OUTAGE_CONFIRMED && !sk_wall_is_from(space->members, SK_CLOCK_FROM_CARD))
        return (sk_outage){0};
    latest = sk_confirmation_of(latest, believed_ms, wall->true_ms);
    latest.leap_ms = step_ms; // the first date may have been the true one
    return latest;
}

// The clock is read last, since a server's step may come between the two questions.
static bool is_vouched_for(const sk_space *space)
{
    if (!sk_wall_is_from(space->members, SK_CLOCK_FROM_SERVER)) return false;
    return sk_wall_own_ms(space->members) + SK_LEAP_MIN_MS >= sk_logged_now_ms(space);
}

// A clock that a time server has borne out before and after its step forward has stood still, as a paused virtual
// machine's does.
static sk_outage find_standstill(const sk_space *space)
{
    sk_outage skipped = space->clock.keeper.skipped;
    uint64_t age_ms = sk_minus(sk_space_clock_now(&space->clock), skipped.back_clock_ms);
    if (!skipped.kind || skipped.lost_ms > SK_WALL_LEAP_MAX_MS || age_ms > SK_GUESS_WAIT_MS) return (sk_outage){0};
    return sk_logged_now_ms(space) >= skipped.dark.to_ms && is_vouched_for(space) ? skipped : (sk_outage){0};
}

// Clocks that were ahead at a return have made the outage reach into the future.
static sk_outage find_dark_future(const sk_space *space, const sk_wall *wall, const sk_outage *latest)
{
    sk_time_period dark;
    if (wall->runs_slow || wall->true_ms <= latest->dark.from_ms ||
        !sk_time_period_after(sk_time_record(sk_keyspace_in(space)), SK_PERIOD_DARK, wall->true_ms + SK_DARK_MIN_MS,
                              &dark))
        return (sk_outage){0};
    return correction_of(space, dark.to_ms, wall->true_ms);
}

// If the step undoes a leap, the readings since then move or are marked, as when the site had refused the clocks at first.
static sk_outage step_back_of(const sk_space *space, uint64_t wrong_ms, uint64_t true_ms)
{
    sk_step_back step = sk_time_step_back(sk_keyspace_in(space), wrong_ms, true_ms);
    return (is_undoing(space, step, wrong_ms, true_ms) ? way_back : correction_of)(space, wrong_ms, true_ms);
}

// Clocks that were ahead have been set back. The parts must undo what that date has done, such as hiding history. If too
// few of them have fallen to hold the site up, an ordinary entry may have taken the log's time back already.
static sk_outage find_step_back(const sk_space *space, const sk_wall *wall)
{
    const sk_outage *found = &space->clock.keeper.found;
    uint64_t now_ms = sk_logged_now_ms(space);
    if (space->clock.is_guess || wall->runs_slow) return (sk_outage){0};
    if (found->kind == SK_OUTAGE_CONFIRMED && found->step_ms < -SK_CLOCK_FALL_MS)
        return step_back_of(space, sk_shifted_ms(now_ms, -found->step_ms), now_ms);
    if (!wall->true_ms || wall->true_ms + SK_CLOCK_FALL_MS >= now_ms) return (sk_outage){0};
    return step_back_of(space, now_ms, wall->true_ms);
}

static sk_outage find_own(sk_space *space, const sk_wall *wall, const sk_outage *latest)
{
    const sk_timekeeper *keeper = &space->clock.keeper;
    uint64_t now_ms = sk_logged_now_ms(space), owners_ms = sk_shifted_ms(now_ms, keeper->owners_step_ms);
    if (keeper->returns) return find_return(space, wall, latest);
    uint64_t said_ms = keeper->has_owners_step ? owners_ms : excused_ms(space, wall);
    // Clocks that are only a little behind the guess bear it out, and the site then waits for them.
    uint64_t true_ms = wall->true_ms < now_ms && now_ms <= wall->true_ms + SK_WALL_SLOW_MAX_MS ? now_ms : wall->true_ms;
    if (space->clock.is_guess && (true_ms || said_ms))
        return sk_confirmation_of(*latest, now_ms, true_ms ? true_ms : said_ms);
    if (said_ms) return way_back(space, now_ms, said_ms);
    sk_outage outage = find_refutation(space, wall);
    if (!outage.kind) outage = find_second_step(space, wall, outage_in_question(space, latest));
    outage.may_be_pause = outage.kind && (keeper->is_served || keeper->skipped.kind);
    if (!outage.kind) outage = find_step_back(space, wall);
    if (!outage.kind) outage = find_standstill(space);
    if (!outage.kind && keeper->found.kind == SK_OUTAGE_MEASURED) {
        outage = keeper->found;
        if (!wall->is_set) outage.leap_ms = outage.dark.to_ms - outage.dark.from_ms;
    }
    return outage.kind ? outage : find_dark_future(space, wall, latest);
}

static sk_outage find_due(sk_space *space)
{
    bool is_wanted = sk_has_site(space) || space->clock.keeper.has_owners_step;
    if (!is_wanted || space->clock.offset.source == SK_OFFSET_NONE) return (sk_outage){0};
    sk_outage latest = sk_outage_latest(sk_keyspace_in(space));
    if (space->id != SK_SPACE_DEFAULT) return sk_other_times_find_due(space, &latest);
    sk_wall wall = sk_wall_look(space->members);
    sk_outage outage = find_own(space, &wall, &latest);
    outage.number = latest.number + 1;
    return outage;
}

// ---- The leader ----

void sk_timekeeper_office(sk_space *space)
{
    sk_timekeeper *keeper = &space->clock.keeper;
    bool is_wanted = sk_keeps_time(space) && sk_may_have_site(space), is_home = space->id == SK_SPACE_DEFAULT;
    bool may_guess = is_wanted && !is_home && (space->clock.is_guess || sk_wall_look(space->members).is_guess);
    keeper->returns = is_wanted && is_home && !space->clock.whole;
    keeper->pauses = keeper->returns || may_guess || (is_wanted && space->clock.offsets.count);
    keeper->found.kind = SK_OUTAGE_NONE;
    keeper->look_at = 0;
}

static bool has_just_stepped(const sk_space *space)
{
    sk_ns stepped_at = space->members->wall.watch.stepped_at;
    return stepped_at && space->env->now < stepped_at + SK_CLOCK_STEP_SETTLES;
}

// A time service may call a clock unsynchronised before it steps it. So its word holds until the clock may have drifted.
static bool was_served_lately(sk_space *space)
{
    sk_ns now = space->env->now, *served_at = &space->clock.keeper.served_at;
    if (sk_wall_is_from(space->members, SK_CLOCK_FROM_SERVER)) *served_at = now;
    return *served_at && *served_at >= space->members->wall.watch.stepped_at &&
           now - *served_at <= (sk_ns)SK_PRESUMPTION_MS * SK_MS;
}

void sk_timekeeper_watch_clock(sk_space *space)
{
    (void)sk_wall_own_ms(space->members);
    sk_other_times_note_spaces(space);
    for (size_t i = SK_SPACE_DEFAULT + 1; i < space->all->count; i++) sk_other_times_note_match(space->all->list[i]);
    space->members->wall.is_bare = !sk_may_have_site(space) || !sk_protocol_trusts_leader(space->protocol);
    sk_outage *presumed = &space->clock.keeper.presumed;
    if (presumed->leap_ms && !space->clock.keeper.returns && is_vouched_for(space)) presumed->leap_ms = 0;
    if (!sk_may_keep_time(space)) return;
    bool is_served = was_served_lately(space);
    // It must tell of the time before a step until an entry has taken that. A follower may lead by then.
    // Without a leader the count lags little by little. That clears it before the lag is as long as a leap.
    uint64_t ahead_ms = sk_minus(sk_wall_own_ms(space->members), sk_logged_now_ms(space));
    if (!has_just_stepped(space) && ahead_ms < SK_LEAP_MIN_MS)
        space->clock.keeper.is_served = is_served && !space->clock.is_guess && ahead_ms < SK_LEAP_MIN_MS / 2;
    if (!sk_keeps_time(space)) return;
    sk_wall wall = sk_wall_look(space->members);
    if (has_just_stepped(space) || wall.fallen_ms || wall.runs_slow) sk_space_touch(space);
}

void sk_timekeeper_turn(sk_space *space)
{
    sk_timekeeper *keeper = &space->clock.keeper;
    sk_other_times_hold_offset(space);
    if ((space->env->now < keeper->look_at && !has_just_stepped(space)) || keeper->pauses || !sk_keeps_time(space))
        return;
    keeper->pauses = find_due(space).kind != SK_OUTAGE_NONE;
    if (!keeper->pauses) keeper->look_at = space->env->now + look_pause;
}

// Nothing else wakes an idle node when its clock is set.
sk_ns sk_timekeeper_deadline(const sk_space *space)
{
    const sk_own_wall *own = &space->members->wall;
    bool may_guess = own->is_back ? own->is_guess : own->watch.trust == SK_TRUST_DOUBTFUL;
    bool waits =
        space->clock.is_guess || own->runs_slow || has_just_stepped(space) || (may_guess && sk_may_have_site(space));
    return waits && !space->clock.keeper.pauses && sk_keeps_time(space) ? space->clock.keeper.look_at : SK_NEVER;
}

bool sk_timekeeper_next(sk_space *space, sk_buffer *order, sk_envelope *envelope)
{
    sk_space_clock *clock = &space->clock;
    sk_outage outage = find_due(space);
    // Whoever leads when a time server speaks must know of a presumption, even if it makes the outage seem too short to count.
    const sk_outage *presumed = &clock->keeper.presumed;
    bool presumes = clock->keeper.returns && presumed->kind && presumed->back_clock_ms == sk_space_clock_now(clock) &&
                    outage.kind != SK_OUTAGE_GUESSED;
    if (presumes && !outage.kind) outage = *presumed;
    if (!outage.kind) {
        // Only an entry shows the followers that the site is back.
        clock->entry_wanted |= clock->keeper.returns && sk_has_site(space) && space->members->peer_count;
        clock->keeper.pauses = clock->keeper.returns = clock->keeper.has_owners_step = false;
        return false;
    }
    sk_write_u8(order, presumes ? SK_CONTROL_PRESUMED : SK_CONTROL_OUTAGE);
    sk_outage_write(order, &outage);
    *envelope = (sk_envelope){.flags = SK_ENVELOPE_CONTROL, .number = 1, .command = sk_buffer_slice(order)};
    if (outage.kind == SK_OUTAGE_MEASURED) return true;
    envelope->flags |= SK_ENVELOPE_OFFSET | SK_ENVELOPE_ALONE;
    envelope->wall_offset_ms = (int64_t)outage.now_ms - (int64_t)sk_space_clock_now(clock);
    return true;
}

void sk_timekeeper_found_dark(sk_space *space, uint64_t length_ms, uint64_t age_ms)
{
    sk_timekeeper *keeper = &space->clock.keeper;
    if (!sk_keeps_time(space) || keeper->pauses || !sk_has_site(space)) return;
    uint64_t now_ms = sk_wall_look(space->members).now_ms, to_ms = sk_minus(now_ms, age_ms);
    uint64_t back_ms = sk_minus(sk_space_clock_now(&space->clock), age_ms), middle_ms = sk_minus(to_ms, length_ms / 2);
    sk_outage latest = sk_outage_latest(sk_keyspace_in(space));
    sk_time_period known;
    if (has_just_stepped(space)) return; // it may be a refutation
    if (latest.kind && back_ms < latest.back_clock_ms + SK_DARK_MIN_MS) return;
    if (sk_time_period_after(sk_time_record(sk_keyspace_in(space)), SK_PERIOD_DARK, middle_ms, &known)) return;
    keeper->found = (sk_outage){SK_OUTAGE_MEASURED, {sk_minus(to_ms, length_ms), to_ms}, back_ms, .now_ms = now_ms};
    keeper->look_at = 0;
    sk_space_touch(space);
}

// ---- Every replica ----

sk_time_period sk_timekeeper_leap_of(const sk_space *space, const sk_envelope *envelope)
{
    const sk_space_clock *clock = &space->clock;
    if (envelope->level < SK_LEVEL_6 || !sk_keyspace_in(space) || !sk_part_below(sk_keyspace_in(space), NULL))
        return (sk_time_period){0};
    uint64_t clock_ms = envelope->clock_ms > clock->applied_ms ? envelope->clock_ms : clock->applied_ms;
    int64_t offset_ms = envelope->flags & SK_ENVELOPE_OFFSET ? envelope->wall_offset_ms : clock->offset.ms;
    sk_time_period leap = {sk_shifted_ms(clock->applied_ms, clock->offset.ms), sk_shifted_ms(clock_ms, offset_ms)};
    if (leap.from_ms < SK_WALL_BEGIN_MS) return (sk_time_period){0};
    uint64_t counted_ms = sk_shifted_ms(clock_ms, clock->offset.ms);
    // The quiet time before a step is no part of it. But a long count may itself be an outage by wrong clocks.
    if (leap.to_ms > counted_ms + SK_WALL_LEAP_MAX_MS && counted_ms <= leap.from_ms + SK_WALL_LEAP_MAX_MS)
        leap.from_ms = counted_ms;
    if (leap.to_ms > leap.from_ms + SK_WALL_LEAP_MAX_MS) return leap;
    uint8_t control = (envelope->flags & SK_ENVELOPE_CONTROL) && envelope->command.size ? envelope->command.data[0] : 0;
    bool is_outage = control == SK_CONTROL_OUTAGE || control == SK_CONTROL_PRESUMED; // it says itself what is unproven
    leap.from_ms = counted_ms;
    return !is_outage && leap.to_ms > leap.from_ms ? leap : (sk_time_period){0};
}

void sk_timekeeper_note_lead(sk_space *space, uint32_t lead_ms)
{
    if (space->id != SK_SPACE_DEFAULT || !sk_keyspace_in(space)) return;
    sk_keyspace *keyspace = SK_CONTAINER(space->machine, sk_keyspace, machine);
    uint64_t until_ms =
        sk_shifted_ms(space->clock.applied_ms, space->clock.offset.ms) + (uint64_t)lead_ms * SK_WALL_SLOW_PART;
    if (until_ms <= sk_time_slow_until(keyspace)) return;
    sk_time_note_slow(keyspace, until_ms);
    sk_space_clock_follow_guess(&space->clock);
}

void sk_timekeeper_write_owners_time(sk_buffer *order, uint64_t now_ms)
{
    sk_write_u8(order, SK_CONTROL_OWNERS_TIME);
    sk_write_varint(order, now_ms);
}

bool sk_timekeeper_write_lone_guess(sk_space *home, sk_buffer *order)
{
    sk_own_wall *own = &home->members->wall;
    sk_wall_end_guess(home->members);
    if (!own->lone_to_ms || !own->is_back || !sk_may_keep_time(home)) return false;
    if (!sk_write_guessed_period(home, SK_PERIOD_UNMOVED, (sk_time_period){own->lone_from_ms, own->lone_to_ms}, order))
        own->lone_to_ms = 0;
    return own->lone_to_ms != 0;
}

static void on_lone_guess(sk_space *space, sk_reader *reader)
{
    sk_keyspace *keyspace = SK_CONTAINER(space->machine, sk_keyspace, machine);
    sk_time_period period = {.from_ms = sk_read_varint(reader)};
    period.to_ms = sk_read_varint(reader);
    if (!sk_reader_done(reader)) return;
    if (space->id == SK_SPACE_DEFAULT) sk_time_note_lone_guess(keyspace, sk_stored_until_ms(space), period);
    else sk_time_note_guessed(keyspace, sk_stored_until_ms(space), period);
}

// It changes no state, since only a leader can give the log a new offset.
static void on_owners_time(sk_space *space, sk_reader *reader)
{
    sk_space_clock *clock = &space->clock;
    uint64_t now_ms = sk_read_varint(reader), believed_ms = sk_shifted_ms(clock->applied_ms, clock->offset.ms);
    if (sk_reader_left(reader)) {
        believed_ms = sk_read_varint(reader);
        if (sk_read_varint(reader) != sk_outage_latest(sk_keyspace_in(space)).number || believed_ms > now_ms) return;
    }
    if (!sk_reader_done(reader) || now_ms >= SK_WALL_END_MS) return;
    clock->keeper.owners_step_ms = (int64_t)now_ms - (int64_t)believed_ms;
    clock->keeper.has_owners_step = true;
    clock->keeper.look_at = 0;
}

static void presume(sk_space *space, sk_outage outage)
{
    sk_outage_presume(SK_CONTAINER(space->machine, sk_keyspace, machine), &outage);
    space->clock.keeper.presumed = outage;
}

static void on_outage(sk_space *space, const sk_outage *outage)
{
    sk_timekeeper *keeper = &space->clock.keeper;
    sk_keyspace *keyspace = SK_CONTAINER(space->machine, sk_keyspace, machine);
    sk_keyspace_report_entry(keyspace);
    if (space->clock.applied_ms > keyspace->clock_ms) keyspace->clock_ms = space->clock.applied_ms;
    keyspace->lead_ms = 0; // snapshots do not hold the last entry's lead
    sk_outage_apply(keyspace, *outage);
    sk_keyspace_report(keyspace, NULL);
    sk_space_clock_follow_guess(&space->clock);
    keeper->has_owners_step = false;
    keeper->found.kind = keeper->skipped.kind = SK_OUTAGE_NONE;
    if (outage->kind != SK_OUTAGE_MEASURED || outage->lost_ms) presume(space, (sk_outage){0});
    if (space->clock.whole) keeper->returns = false; // else the entry is an earlier leader's
    for (size_t i = SK_SPACE_DEFAULT + 1; space->id == SK_SPACE_DEFAULT && i < space->all->count; i++) {
        space->all->list[i]->clock.keeper.look_at = 0;
        sk_space_touch(space->all->list[i]);
    }
}

static void on_presumed(sk_space *space, const sk_outage *outage)
{
    if (is_long(outage->dark)) on_outage(space, outage);
    presume(space, *outage);
    if (space->clock.whole) space->clock.keeper.returns = false;
}

void sk_timekeeper_apply(sk_space *space, sk_slice order)
{
    sk_reader reader = sk_reader_make(order);
    sk_outage outage;
    uint8_t kind = sk_read_u8(&reader);
    if (!sk_keyspace_in(space)) return;
    if (kind == SK_CONTROL_OWNERS_TIME) on_owners_time(space, &reader);
    if (kind == SK_CONTROL_LONE_GUESS) on_lone_guess(space, &reader);
    if (kind != SK_CONTROL_OUTAGE && kind != SK_CONTROL_PRESUMED) return;
    if (!sk_outage_read(sk_read_bytes(&reader, sk_reader_left(&reader)), &outage)) return;
    if (kind == SK_CONTROL_OUTAGE) on_outage(space, &outage);
    else on_presumed(space, &outage);
}
