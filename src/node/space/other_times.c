#include "node/space/other_times.h"

#include <stdlib.h>
#include "node/members/wall.h"
#include "node/space/logged_time.h"

static const sk_space *home_of(const sk_space *space)
{
    return space->all->list[SK_SPACE_DEFAULT];
}

// A new leader's count comes before the entry that says whether its time is a guess.
static bool is_catching_up(const sk_space *home)
{
    return home->applied_epoch < home->clock.heard_epoch || home->clock.offsets.count;
}

static uint64_t uptime_ms(const sk_space *space)
{
    return (space->env->now - space->env->started) / SK_MS;
}

// The space has had no entry since about our start, so nobody has counted how long it was off.
static bool was_off(const sk_space *space)
{
    uint64_t idle_ms = sk_space_clock_now(&space->clock) - space->clock.applied_ms, up_ms = uptime_ms(space);
    return space->clock.astray && idle_ms + sk_lag_max_ms(space, up_ms) + SK_DARK_MIN_MS >= up_ms;
}

// Entries that are not applied count too, since a node that starts without a majority cannot apply them.
static uint64_t now_by_whole_log_ms(const sk_space *space)
{
    return sk_shifted_ms(sk_space_clock_now(&space->clock), sk_space_clock_offset_ms(&space->clock, &(sk_envelope){0}));
}

void sk_other_times_note_spaces(const sk_space *home)
{
    sk_own_wall *own = &home->members->wall;
    uint64_t latest_ms = 0;
    for (size_t i = SK_SPACE_DEFAULT + 1; !own->is_back && i < home->all->count; i++) {
        const sk_space *space = home->all->list[i];
        if (!sk_may_keep_time(space) || !sk_may_have_site(space) || !sk_protocol_trusts_leader(space->protocol))
            continue;
        uint64_t ms = now_by_whole_log_ms(space);
        if (ms >= SK_WALL_BEGIN_MS && ms > latest_ms) latest_ms = ms;
    }
    own->spaces_ms = latest_ms ? (int64_t)latest_ms - (int64_t)(home->env->now / SK_MS) : 0;
}

// The space has run through the site's outage, and has stored sure times beyond its guess. So it can end that guess.
static bool has_kept_time(const sk_space *space)
{
    const sk_space *home = home_of(space);
    if (!home->clock.is_guess || !home->clock.whole || !home->status.leader || is_catching_up(home)) return false;
    if (!sk_keeps_time(space) || !sk_has_site(space) || space->clock.astray || space->clock.is_guess) return false;
    // A gateway that has started alone goes by its own clock, which may be wrong.
    return sk_stored_until_ms(space) > sk_logged_now_ms(home) + SK_WALL_APART_MS &&
           (space->clock.keeper.has_matched || sk_wall_look(space->members).true_ms);
}

void sk_other_times_note_match(sk_space *space)
{
    const sk_space *home = home_of(space);
    if (!space->members->wall.is_back || home->clock.is_guess || is_catching_up(home)) return;
    space->clock.keeper.has_matched |=
        llabs((int64_t)sk_logged_now_ms(space) - (int64_t)sk_logged_now_ms(home)) <= SK_WALL_APART_MS;
}

// A new node knows the date only from the system space's log. If it leads there, its clock must not replace that date.
static bool would_lose_date(const sk_space *space)
{
    if (space->id != SK_SPACE_SYSTEM || !space->clock.leading || space->members->wall.is_logged) return false;
    return sk_wall_look(space->members).earliest_ms + SK_WALL_APART_MS < now_by_whole_log_ms(space);
}

void sk_other_times_hold_offset(sk_space *space)
{
    if (would_lose_date(space)) sk_other_times_start_guess(home_of(space));
    if (space->id <= SK_SPACE_DEFAULT || !(home_of(space)->clock.is_guess || is_catching_up(home_of(space)))) return;
    if (sk_keeps_time(space) && sk_has_site(space) && !space->clock.astray && sk_wall_look(space->members).is_counted)
        space->clock.offset_checked_at = space->env->now;
}

// The default space's latest outage, by this space's clock.
static sk_outage sites_outage(const sk_space *space)
{
    const sk_space *home = home_of(space);
    sk_outage outage = sk_outage_latest(sk_keyspace_in(home));
    uint64_t age_ms = sk_minus(sk_space_clock_now(&home->clock), outage.back_clock_ms);
    outage.back_clock_ms = sk_minus(sk_space_clock_now(&space->clock), age_ms);
    outage.now_ms = sk_logged_now_ms(home);
    return outage;
}

// Nothing that the space has stored so far will move with it. What an earlier guess has stamped keeps its note.
static sk_outage guess_of(const sk_space *space, const sk_wall *wall, const sk_outage *latest)
{
    const sk_space_clock *clock = &space->clock;
    uint64_t cut_ms = sk_stored_until_ms(space);
    // Another node's stamp may be a little ahead of its entry, and needs the note too.
    if (clock->is_guess) cut_ms += sk_min((uint64_t)llabs((int64_t)(wall->now_ms - cut_ms)) / 2, SK_WALL_APART_MS);
    sk_outage guess = {SK_OUTAGE_GUESSED, {cut_ms, wall->now_ms}, sk_space_clock_now(clock), .number = latest->number};
    guess.leap_ms = sk_minus(wall->now_ms, sk_logged_now_ms(space)) + (clock->is_guess ? latest->leap_ms : 0);
    // Its first readings have made it part of the site, and were stamped by the guess already.
    if (!clock->astray && !clock->is_guess) guess.dark.to_ms = sk_minus(wall->now_ms, uptime_ms(space));
    if (space->members->wall.is_back && wall->is_guess) guess = sites_outage(space);
    if (guess.dark.from_ms < cut_ms) guess.dark.from_ms = cut_ms;
    guess.now_ms = wall->now_ms;
    return guess;
}

// Links and rules go by the node's guess. But a right clock raises a lone one for a moment, before it is believed.
static bool guesses_apart(sk_space *space, const sk_wall *wall)
{
    const sk_ns patience = 5 * SK_S;
    sk_ns *since = &space->clock.keeper.apart_at;
    if (llabs((int64_t)wall->now_ms - (int64_t)sk_logged_now_ms(space)) <= SK_WALL_APART_MS) *since = 0;
    else if (!*since) *since = space->env->now;
    return *since && (space->members->wall.is_back || space->env->now >= *since + patience);
}

// The space has run on, and the clocks have only taken back its own leap. It waits for the site's step back, as it does
// under a leader that is back. A guess would leave the readings since the leap in the future. A leap must be
// far, or find_own_step_back would not make up for a step back that never comes.
static bool awaits_step_back(const sk_space *space, const sk_wall *wall)
{
    if (space->members->wall.is_back || space->clock.astray || !wall->fallen_ms) return false;
    uint64_t now_ms = sk_logged_now_ms(space);
    sk_step_back step = sk_time_step_back(sk_keyspace_in(space), now_ms, wall->fallen_ms);
    return step.is_exact && step.is_one_leap && step.since_ms > wall->fallen_ms + SK_WALL_LEAP_MAX_MS;
}

static sk_outage find_guess_or_end(sk_space *space, const sk_wall *wall, const sk_outage *latest)
{
    bool is_back = space->members->wall.is_back, is_guess = space->clock.is_guess;
    if (is_guess && was_off(space)) return guess_of(space, wall, latest);
    if (is_back && is_catching_up(home_of(space))) return (sk_outage){0};
    if (wall->is_guess) {
        bool is_due = is_guess ? guesses_apart(space, wall) : !has_kept_time(space) && !awaits_step_back(space, wall);
        return is_due ? guess_of(space, wall, latest) : (sk_outage){0};
    }
    if (!is_back && !wall->true_ms && !wall->is_set) return (sk_outage){0};
    sk_outage confirmed = sk_confirmation_of(*latest, sk_logged_now_ms(space), wall->now_ms),
              sites = sites_outage(space);
    if (is_back && sites.kind == SK_OUTAGE_CONFIRMED) confirmed.number = sites.number;
    return confirmed;
}

// Finds the period that the end of the site's guess has left in the future, if it began before the outage and this space
// knows nothing of it.
static bool has_missed_step_back(const sk_space *space, const sk_outage *outage, sk_time_period *ahead)
{
    const sk_tree *sites = sk_time_record(sk_keyspace_in(home_of(space))), *own = sk_time_record(sk_keyspace_in(space));
    sk_time_period known;
    if (outage->step_ms > -SK_LEAP_MIN_MS || sk_shifted_ms(outage->dark.to_ms, outage->step_ms) >= outage->dark.from_ms)
        return false;
    if (!sk_time_period_after(sites, SK_PERIOD_AHEAD, outage->dark.from_ms, ahead)) return false;
    return !sk_time_period_after(own, SK_PERIOD_AHEAD, ahead->from_ms, &known) || known.from_ms >= ahead->to_ms;
}

// Finds the first leap whose end the site has not reached.
static bool has_leap_ahead(const sk_space *space, uint64_t now_ms, sk_time_period *leap)
{
    return sk_time_period_after(sk_time_record(sk_keyspace_in(space)), SK_PERIOD_LEAPT, now_ms + SK_LEAP_MIN_MS, leap);
}

// The beginning of the first time that the site has stepped back from, with its readings or without, and that overlaps
// the period. 0: there is none.
static uint64_t left_since_ms(const sk_space *home, sk_time_period period)
{
    static const enum sk_time_period_kind kinds[] = {SK_PERIOD_AHEAD, SK_PERIOD_UNMOVED_AHEAD};
    uint64_t since_ms = period.to_ms;
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        sk_time_period left;
        if (sk_time_period_after(sk_time_record(sk_keyspace_in(home)), kinds[i], period.from_ms, &left))
            since_ms = sk_min(since_ms, left.from_ms);
    }
    return since_ms < period.to_ms ? since_ms : 0;
}

// The site keeps only its latest outage, so a space that was cut off may have missed a step back. It then has a leap ahead
// that the site has not. Nothing says any more how far the clocks have stepped, so its readings stay, with their note.
// A leap at a start includes the outage, and the note lasts longer by as much. So it must lie far from the present.
static sk_outage find_own_step_back(const sk_space *space, const sk_wall *wall, const sk_outage *latest)
{
    const sk_space *home = home_of(space);
    uint64_t now_ms = sk_logged_now_ms(home);
    sk_time_period first, far, next;
    if (is_catching_up(home) || llabs((int64_t)wall->now_ms - (int64_t)now_ms) > SK_WALL_APART_MS)
        return (sk_outage){0};
    if (has_leap_ahead(home, now_ms, &first) || !has_leap_ahead(space, now_ms, &first)) return (sk_outage){0};
    if (!has_leap_ahead(space, now_ms + SK_WALL_LEAP_MAX_MS, &far)) return (sk_outage){0};
    uint64_t end_ms = far.to_ms;
    while (has_leap_ahead(space, end_ms, &next)) end_ms = next.to_ms;
    uint64_t wrong_ms = now_ms + (end_ms - first.from_ms), since_ms = far.to_ms - SK_WALL_APART_MS;
    // A replica that lags may know of neither the leap nor its step back, which will yet move the readings.
    if (!left_since_ms(home, (sk_time_period){since_ms, wrong_ms})) return (sk_outage){0};
    sk_outage none = {.dark = {since_ms, since_ms}, .back_clock_ms = sk_space_clock_now(&space->clock)};
    sk_outage outage = sk_confirmation_of(none, wrong_ms, now_ms);
    outage.number = latest->number;
    outage.lost_ms = SK_LOST_SOME_MS;
    return outage;
}

sk_outage sk_other_times_find_due(sk_space *space, const sk_outage *latest)
{
    const sk_space *home = home_of(space);
    if (!sk_keyspace_in(home)) return (sk_outage){0};
    sk_other_times_note_spaces(home);
    sk_wall wall = sk_wall_look(space->members);
    if (wall.is_guess || space->clock.is_guess) return find_guess_or_end(space, &wall, latest);
    if (!home->clock.whole || home->applied_epoch != home->status.epoch) return (sk_outage){0};
    sk_outage outage = sites_outage(space);
    if (outage.kind == SK_OUTAGE_GUESSED) return (sk_outage){0};
    if (outage.number <= latest->number) return find_own_step_back(space, &wall, latest);
    // It may have confirmed the same outage by itself, and deadlines must not lose that twice.
    bool is_second_step = outage.kind == SK_OUTAGE_CONFIRMED && outage.leap_ms;
    bool is_step_back = outage.dark.from_ms == outage.dark.to_ms && outage.step_ms < 0;
    if (latest->kind == SK_OUTAGE_CONFIRMED && !is_second_step && !is_step_back &&
        outage.dark.from_ms < sk_shifted_ms(latest->dark.to_ms, latest->step_ms))
        outage.lost_ms = sk_minus(outage.lost_ms, latest->lost_ms);
    // This space has missed the guess, if there was one.
    if (outage.dark.from_ms == outage.dark.to_ms) return outage;
    sk_time_period ahead;
    if (has_missed_step_back(space, &outage, &ahead)) {
        outage.dark.from_ms = outage.dark.to_ms = ahead.from_ms;
        if (!outage.lost_ms) outage.lost_ms = SK_LOST_SOME_MS; // so that its readings stay, as the site's have
        return outage;
    }
    outage.kind = SK_OUTAGE_MEASURED;
    outage.dark.to_ms = sk_shifted_ms(outage.dark.to_ms, outage.step_ms);
    outage.step_ms = 0;
    outage.awake_ms = sk_minus(outage.now_ms, uptime_ms(space));
    return outage;
}

// Clocks that are set back by less are waited for. A guess and a confirmation record their own periods.
sk_time_fall sk_other_times_fall_of(const sk_space *space, const sk_envelope *envelope)
{
    const sk_space_clock *clock = &space->clock;
    sk_slice order = envelope->flags & SK_ENVELOPE_CONTROL ? envelope->command : (sk_slice){0};
    if (space->id <= SK_SPACE_DEFAULT || envelope->level < SK_LEVEL_6 || !(envelope->flags & SK_ENVELOPE_OFFSET) ||
        !sk_keyspace_in(space) || !sk_part_below(sk_keyspace_in(space), NULL) ||
        (order.size > 1 && order.data[0] == SK_CONTROL_OUTAGE && order.data[1] != SK_OUTAGE_MEASURED))
        return (sk_time_fall){0};
    sk_time_fall fall = {sk_stored_until_ms(space), sk_shifted_ms(envelope->clock_ms, clock->offset.ms),
                         sk_shifted_ms(envelope->clock_ms, envelope->wall_offset_ms)};
    bool falls = fall.true_ms >= SK_WALL_BEGIN_MS && fall.true_ms + SK_WALL_SLOW_MAX_MS < fall.wrong_ms;
    return falls ? fall : (sk_time_fall){0};
}

// ---- Orders that a gateway proposes ----

// It is the owner's order, followed by the guessed time and the number of its outage. So it may come late, or twice.
bool sk_other_times_write_kept_time(const sk_space *home, sk_buffer *order)
{
    for (size_t i = SK_SPACE_DEFAULT + 1; home->clock.is_guess && i < home->all->count; i++) {
        if (!has_kept_time(home->all->list[i])) continue;
        sk_write_u8(order, SK_CONTROL_OWNERS_TIME);
        sk_write_varint(order, sk_logged_now_ms(home->all->list[i]));
        sk_write_varint(order, sk_logged_now_ms(home));
        sk_write_varint(order, sk_outage_latest(sk_keyspace_in(home)).number);
        return true;
    }
    return false;
}

// Returns the time of a stamp that the site has not borne out, or 0. The default space stands for the mergeable ones,
// whose notes it keeps.
static uint64_t check_own_clock(sk_space *space)
{
    sk_timekeeper *keeper = &space->clock.keeper;
    sk_wall wall = sk_wall_look(space->members);
    bool is_back = space->members->wall.is_back, is_mergeable = space->id == SK_SPACE_DEFAULT;
    uint64_t now_ms = wall.agreed || is_mergeable ? wall.now_ms : wall.earliest_ms;
    bool keeps_own = is_mergeable && wall.later_ms > now_ms + SK_WALL_APART_MS;
    if (keeps_own) now_ms = wall.later_ms;
    else if (wall.is_guess || space->clock.is_guess || (is_back && is_catching_up(home_of(space)))) return 0;
    bool is_checked = is_back && !keeps_own;
    int64_t offset_ms = (int64_t)now_ms - (int64_t)(space->env->now / SK_MS);
    bool is_refuted = keeper->unchecked.to_ms && llabs(offset_ms - keeper->unchecked_ms) >= SK_SECOND_STEP_MIN_MS;
    if (is_refuted) keeper->refuted = keeper->unchecked;
    if (is_refuted || is_checked) keeper->unchecked = (sk_time_period){0};
    keeper->unchecked_ms = offset_ms;
    return is_checked ? 0 : now_ms;
}

static void note_stamp(sk_space *space)
{
    sk_time_period *unchecked = &space->clock.keeper.unchecked;
    uint64_t now_ms = sk_may_keep_time(space) ? check_own_clock(space) : 0;
    if (now_ms < SK_WALL_BEGIN_MS) return;
    if (!unchecked->to_ms) unchecked->from_ms = now_ms - SK_WALL_APART_MS;
    if (now_ms + SK_WALL_SET_MS > unchecked->to_ms) unchecked->to_ms = now_ms + SK_WALL_SET_MS;
}

void sk_other_times_note_write(sk_space *space)
{
    if (space->id > SK_SPACE_DEFAULT && !space->members->wall.is_back) note_stamp(space);
}

void sk_other_times_start_guess(const sk_space *home)
{
    const sk_own_wall *own = &home->members->wall;
    if (own->is_logged || home->applied || !sk_may_keep_time(home)) return;
    if (own->watch.trust != SK_TRUST_DOUBTFUL && sk_wall_own_ms(home->members) >= SK_WALL_BEGIN_MS) return;
    sk_wall_logged(home->members, (int64_t)now_by_whole_log_ms(home->all->list[SK_SPACE_SYSTEM]));
}

void sk_other_times_note_mergeable_write(sk_space *space)
{
    sk_other_times_start_guess(home_of(space));
    sk_wall_note_mergeable_write(space->members);
    note_stamp(space->all->list[SK_SPACE_DEFAULT]);
}

// The site is sure of its time, has left its own leaps, and has no outage that the space has yet to copy.
static bool has_followed_site(const sk_space *space)
{
    const sk_space *home = home_of(space);
    if (!sk_keyspace_in(home) || !space->members->wall.is_back || !home->status.leader || is_catching_up(home) ||
        home->clock.is_guess || space->clock.is_guess)
        return false;
    return sk_logged_now_ms(home) <= sk_logged_now_ms(space) + SK_WALL_APART_MS &&
           sk_outage_latest(sk_keyspace_in(home)).number <= sk_outage_latest(sk_keyspace_in(space)).number;
}

static bool write_fallen(const sk_space *space, sk_buffer *order)
{
    if (!sk_keeps_time(space) || space->closing) return false;
    const sk_tree *record = sk_time_record(sk_keyspace_in(space));
    for (sk_time_period one = {0}; sk_time_period_after(record, SK_PERIOD_FALLEN, one.to_ms, &one);) {
        if (!has_followed_site(space)) return false;
        // A space whose first series came under the wrong date knows of no leap, and would doubt all times up to that.
        uint64_t since_ms = one.from_ms <= sk_logged_now_ms(space) ? left_since_ms(home_of(space), one) : 0;
        sk_time_period period = {since_ms > one.from_ms ? since_ms : one.from_ms, one.to_ms};
        if (sk_write_guessed_period(space, SK_PERIOD_GUESSED, period, order)) return true;
    }
    return false;
}

bool sk_other_times_write_refuted(sk_space *space, sk_buffer *order)
{
    if (write_fallen(space, order)) return true;
    sk_timekeeper *keeper = &space->clock.keeper;
    bool is_mergeable = space->id == SK_SPACE_DEFAULT;
    if (keeper->unchecked.to_ms) (void)check_own_clock(space);
    if (!keeper->refuted.to_ms || space->closing || !(is_mergeable || sk_keeps_time(space))) return false;
    enum sk_time_period_kind kind = is_mergeable ? SK_PERIOD_UNMOVED : SK_PERIOD_GUESSED;
    if (!sk_has_site(space) || !sk_write_guessed_period(space, kind, keeper->refuted, order)) keeper->refuted.to_ms = 0;
    return keeper->refuted.to_ms != 0;
}
