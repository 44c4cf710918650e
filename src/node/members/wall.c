#include "node/members/wall.h"

#include <stdlib.h>
#include "base/assert.h"
#include "base/numbers.h"

static uint64_t logged_now_ms(const sk_members *members)
{
    return (uint64_t)(members->wall.logged_ms + (int64_t)(members->env->now / SK_MS));
}

// If our clock has jumped, the peers' offsets are corrected so that their times stay the same. That is only a stopgap: a
// suspension within a turn looks like a jump and a jump back, and an offset heard in between would stay too great.
uint64_t sk_wall_own_ms(sk_members *members)
{
    uint64_t wall_ms = members->env->host->ops->wall_us(members->env->host) / 1000;
    sk_own_wall *own = &members->wall;
    int64_t ahead_ms = (int64_t)wall_ms - (int64_t)(members->env->now / SK_MS);
    int64_t more = ahead_ms - own->ahead_ms;
    if (own->known && (more > SK_WALL_SET_MS || more < -SK_WALL_SET_MS)) {
        own->sets++;
        for (size_t i = 0; i < members->peer_count; i++) {
            members->peers[i].wall.ahead_ms -= more;
            members->peers[i].wall.sets = 0; // its next reading replaces this one
        }
    }
    enum sk_clock_trust trust = sk_clock_watch_verdict(&own->watch);
    sk_clock_watch_compare(&own->watch, ahead_ms, own->is_logged ? own->logged_ms : own->watch.peak_ms);
    sk_clock_watch_read(&own->watch, members->env->host, members->env->now, wall_ms);
    // The site may have been ahead, and have been put right since our start.
    if (own->is_back) own->watch.floor_ms = sk_min(own->watch.floor_ms, logged_now_ms(members) - SK_WALL_APART_MS);
    own->sets += trust != sk_clock_watch_verdict(&own->watch); // so that the peers are told at once
    own->known = true;
    own->ahead_ms = ahead_ms;
    return wall_ms;
}

void sk_wall_start(sk_members *members)
{
    sk_node_host *host = members->env->host;
    uint64_t floor_ms = members->wall.is_logged ? logged_now_ms(members) - SK_WALL_APART_MS : SK_WALL_BEGIN_MS;
    sk_clock_watch_start(&members->wall.watch, host, members->env->now, host->ops->wall_us(host) / 1000, floor_ms);
}

bool sk_wall_is_from(const sk_members *members, enum sk_clock_source source)
{
    sk_node_host *host = members->env->host;
    return host->ops->clock_source && (host->ops->clock_source(host) & source);
}

void sk_wall_heard(sk_members *members, sk_peer *peer, uint64_t wall_ms, uint32_t sets, enum sk_clock_trust trust,
                   uint64_t lone_ms)
{
    const uint64_t absurd_ms = (uint64_t)1 << 52; // ignored
    sk_peer_wall *wall = &peer->wall;
    uint64_t number = (uint64_t)sets + 1;
    if (wall_ms >= absurd_ms || number < wall->sets) return;
    int64_t ahead_ms = (int64_t)wall_ms - (int64_t)sk_wall_own_ms(members);
    if (number == wall->sets && ahead_ms < wall->ahead_ms) ahead_ms = wall->ahead_ms - 1; // clocks do drift apart
    if (wall->sets && number != wall->sets) peer->told_sets = members->wall.sets - 1;     // it needs ours anew
    *wall = (sk_peer_wall){.known = true, .ahead_ms = ahead_ms, .sets = number, .trust = trust};
    if (lone_ms && lone_ms < absurd_ms) wall->lone_ms = (int64_t)lone_ms - (int64_t)(members->env->now / SK_MS);
}

// Collects the voters' known clocks in descending order. Returns their number.
static size_t gather(const sk_members *members, uint64_t own_ms, uint64_t *out)
{
    size_t count = 0;
    if (sk_member_is_voting(members->self)) out[count++] = own_ms;
    for (size_t i = 0; i < members->peer_count; i++) {
        const sk_peer_wall *wall = &members->peers[i].wall;
        if (!wall->known || !members->peers[i].votes) continue;
        int64_t ms = (int64_t)own_ms + wall->ahead_ms;
        uint64_t one = ms > 0 ? (uint64_t)ms : 0;
        size_t at = count++;
        for (; at > 0 && out[at - 1] < one; at--) out[at] = out[at - 1];
        out[at] = one;
    }
    return count;
}

static void warn(sk_members *members, uint64_t own_ms, uint64_t now_ms)
{
    const sk_ns pause = 600 * SK_S;
    if (members->wall.warned && members->env->now < members->wall.warned + pause) return;
    members->wall.warned = members->env->now;
    sk_log(members->env->sink, SK_LOG_WARN,
           "msg=\"this machine's clock is wrong according to most other nodes: using their time until it is set\" "
           "ahead_s=%lld",
           ((long long)own_ms - (long long)now_ms) / 1000);
}

static sk_wall by_clocks(const sk_members *members, uint64_t own_ms)
{
    uint64_t clocks[SK_NODES_MAX];
    size_t count = gather(members, own_ms, clocks), majority = sk_members_majority(members);
    uint64_t earliest_ms = own_ms;
    for (size_t i = 0; i < count && clocks[i] >= SK_WALL_BEGIN_MS; i++) earliest_ms = clocks[i];
    if (count < majority) return (sk_wall){.now_ms = own_ms, .most_ms = own_ms, .earliest_ms = earliest_ms};
    sk_wall wall = {.now_ms = own_ms,
                    .sure_ms = clocks[majority - 1],
                    .most_ms = clocks[count - majority],
                    .earliest_ms = earliest_ms};
    SK_ASSERT(wall.sure_ms <= wall.most_ms);
    if (own_ms > wall.most_ms + SK_WALL_APART_MS) wall.now_ms = wall.most_ms;
    if (own_ms + SK_WALL_APART_MS < wall.sure_ms) wall.now_ms = wall.sure_ms;
    wall.own_wrong = wall.now_ms != own_ms;
    wall.are_apart = wall.most_ms - wall.sure_ms > SK_WALL_APART_MS;
    wall.agreed = !wall.are_apart && wall.sure_ms >= SK_WALL_BEGIN_MS && wall.most_ms < SK_WALL_END_MS;
    return wall;
}

void sk_wall_logged(sk_members *members, int64_t wall_ms)
{
    if (wall_ms < (int64_t)SK_WALL_BEGIN_MS) return;
    members->wall.logged_ms = wall_ms - (int64_t)(members->env->now / SK_MS);
    members->wall.is_logged = true;
}

static const int64_t leap_ms = 24 * 60 * 60 * 1000;
static const sk_ns probation = 3600 * SK_S;

// What is erased by this time stays erased, so a leap must last. At a start, one from the log's time is a leap too.
static uint64_t settle(sk_members *members, uint64_t sure_ms)
{
    sk_own_wall *own = &members->wall;
    int64_t running_ms = (int64_t)(members->env->now / SK_MS), ahead_ms = (int64_t)sure_ms - running_ms;
    if (sure_ms < SK_WALL_BEGIN_MS) return sure_ms;
    if (!own->has_settled) own->settled_ms = own->is_logged ? own->logged_ms : ahead_ms;
    own->has_settled = true;
    if (!own->leapt_at) own->leapt_at = members->env->now;
    if (ahead_ms - own->settled_ms <= leap_ms || members->env->now >= own->leapt_at + probation) {
        own->settled_ms = ahead_ms;
        own->leapt_at = 0;
    }
    return (uint64_t)(own->settled_ms + running_ms);
}

// ---- Doubtful clocks ----

typedef struct clock_tally {
    uint64_t floor_ms; // a clock that says it has fallen is doubtful before this
    size_t doubtful, sound;
    size_t behind;               // sound ones that lie before floor_ms, as a new machine's may
    uint64_t least_ms, most_ms;  // of the sound ones
    uint64_t set_ms;             // of one that has been set; 0: none has
    uint64_t guess_ms, limit_ms; // the latest time that there is evidence of, up to that limit
} clock_tally;

static bool is_possible(uint64_t ms)
{
    return ms >= SK_WALL_BEGIN_MS && ms < SK_WALL_END_MS;
}

static void raise_guess(clock_tally *tally, uint64_t ms)
{
    if (ms > tally->guess_ms && ms <= tally->limit_ms) tally->guess_ms = ms;
}

// Returns whether it counts among the sound ones.
static bool add_clock(clock_tally *tally, uint64_t ms, enum sk_clock_trust trust, bool votes)
{
    if (trust & SK_TRUST_FALLEN) trust = ms < tally->floor_ms ? SK_TRUST_DOUBTFUL : trust ^ SK_TRUST_FALLEN;
    bool is_doubtful = trust == SK_TRUST_DOUBTFUL || !is_possible(ms);
    tally->doubtful += is_doubtful;
    if (is_doubtful || !votes) {
        raise_guess(tally, ms);
        return false;
    }
    tally->behind += ms < tally->floor_ms;
    tally->least_ms = tally->sound++ ? sk_min(tally->least_ms, ms) : ms;
    if (ms > tally->most_ms) tally->most_ms = ms;
    if (trust == SK_TRUST_SET) tally->set_ms = ms;
    return true;
}

// A saved date lies in the past, so the latest is the best. But of two sound clocks that are apart, one may be ahead. It
// would end the others' deadlines, so neither it nor what its node has guessed by it counts, even once its link is lost.
static clock_tally tally_clocks(const sk_members *members, uint64_t own_ms, uint64_t floor_ms, bool with_absent)
{
    uint64_t logged_ms = logged_now_ms(members), sound_lone_ms = 0, absent_lone_ms = 0;
    int64_t running_ms = (int64_t)(members->env->now / SK_MS);
    clock_tally tally = {.floor_ms = floor_ms, .guess_ms = logged_ms, .limit_ms = logged_ms + SK_WALL_LEAP_MAX_MS};
    clock_tally absent = {.floor_ms = floor_ms}; // the peers without a link
    add_clock(&tally, own_ms, sk_clock_watch_verdict(&members->wall.watch), sk_member_is_voting(members->self));
    if (members->wall.spaces_ms) raise_guess(&tally, (uint64_t)(members->wall.spaces_ms + running_ms));
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        int64_t ms = (int64_t)own_ms + peer->wall.ahead_ms;
        uint64_t lone_ms = peer->wall.lone_ms ? (uint64_t)(peer->wall.lone_ms + running_ms) : 0;
        bool counts = peer->linked || with_absent;
        bool is_sound = peer->wall.known && peer->votes &&
                        add_clock(counts ? &tally : &absent, ms > 0 ? (uint64_t)ms : 0, peer->wall.trust, true);
        uint64_t *latest_ms = counts ? &sound_lone_ms : &absent_lone_ms;
        if (!is_sound) raise_guess(&tally, lone_ms);
        else if (lone_ms > *latest_ms && lone_ms <= tally.limit_ms) *latest_ms = lone_ms;
    }
    raise_guess(&tally, tally.least_ms);
    if (tally.most_ms - tally.least_ms <= SK_WALL_APART_MS) {
        raise_guess(&tally, tally.most_ms);
        raise_guess(&tally, sound_lone_ms);
    }
    if (!tally.sound || absent.most_ms <= tally.least_ms + SK_WALL_APART_MS) raise_guess(&tally, absent_lone_ms);
    return tally;
}

// The sound clocks alone must decide whether the site's time goes back, or a doubtful one would tip the vote.
static bool is_in_doubt(const sk_members *members, const clock_tally *tally)
{
    size_t majority = sk_members_majority(members);
    return tally->doubtful && tally->behind < majority && tally->sound - tally->behind < majority;
}

// 0: none.
static uint64_t confirmed_ms(const sk_members *members, const clock_tally *tally, const sk_wall *wall)
{
    if (!is_in_doubt(members, tally)) return wall->agreed ? wall->most_ms : 0;
    return tally->most_ms - tally->least_ms <= SK_WALL_APART_MS ? tally->set_ms : 0;
}

// Once it runs slow, it does so until the clocks have quite caught up.
static uint64_t lead_over(const sk_members *members, uint64_t clocks_ms)
{
    uint64_t lead_ms = sk_minus(logged_now_ms(members), clocks_ms);
    return lead_ms > (members->wall.runs_slow ? 0 : SK_WALL_SET_MS) && lead_ms <= SK_WALL_SLOW_MAX_MS ? lead_ms : 0;
}

// Peers without a link keep their votes in by_clocks(), so a doubt about their clocks must outlast the link too.
static bool is_outvoted_by_doubtful(const sk_members *members, uint64_t own_ms, uint64_t floor_ms, const sk_wall *wall)
{
    if (!wall->own_wrong) return false;
    clock_tally linked = tally_clocks(members, own_ms, floor_ms, false);
    clock_tally all = tally_clocks(members, own_ms, floor_ms, true);
    return !is_in_doubt(members, &linked) && is_in_doubt(members, &all);
}

// The kernel withdraws a server's word after some hours without one, though the clock has not moved.
static bool is_vouched_for(sk_members *members)
{
    sk_own_wall *own = &members->wall;
    uint64_t number = (uint64_t)own->sets + 1;
    if (own->vouched != number && sk_wall_is_from(members, SK_CLOCK_FROM_SERVER)) own->vouched = number;
    return own->vouched == number;
}

static void weigh_doubts(sk_members *members, uint64_t own_ms, sk_wall *wall)
{
    sk_own_wall *own = &members->wall;
    uint64_t floor_ms = own->is_bare ? 0 : logged_now_ms(members) - SK_CLOCK_FALL_MS;
    bool with_absent = is_outvoted_by_doubtful(members, own_ms, floor_ms, wall);
    clock_tally tally = tally_clocks(members, own_ms, floor_ms, with_absent);
    // Our clock may as well have jumped wrong, and the absent peers cannot tell us.
    if (with_absent && !is_vouched_for(members)) tally.set_ms = 0;
    wall->in_doubt = is_in_doubt(members, &tally);
    wall->is_set = tally.set_ms != 0;
    wall->true_ms = confirmed_ms(members, &tally, wall);
    if (wall->in_doubt && !wall->true_ms) {
        clock_tally with_fallen = tally_clocks(members, own_ms, 0, with_absent);
        wall->fallen_ms = confirmed_ms(members, &with_fallen, wall);
        // If the site was running slow when it went off, clocks that are a little behind have no old date.
        bool was_slow = (!own->is_back || own->is_guess) && logged_now_ms(members) < own->slow_until_ms;
        if (was_slow && lead_over(members, wall->fallen_ms)) {
            wall->true_ms = wall->fallen_ms;
            wall->fallen_ms = 0;
        }
    }
    wall->is_guess = own->is_back ? own->is_guess : wall->in_doubt && !wall->true_ms;
    uint64_t now_ms = own->is_back ? logged_now_ms(members) : tally.guess_ms;
    bool is_running = own->is_back && !own->is_bare && !wall->is_guess;
    if (!own->is_bare && !wall->is_guess)
        wall->lead_ms = lead_over(members, wall->true_ms ? wall->true_ms : wall->fallen_ms);
    own->runs_slow = wall->runs_slow = wall->lead_ms != 0;
    if (wall->runs_slow) now_ms = logged_now_ms(members);
    if (!wall->in_doubt && !wall->is_guess && !wall->runs_slow) {
        if (!is_running || !wall->are_apart) return;
        if (now_ms < wall->sure_ms) now_ms = wall->sure_ms;
    }

    if (!wall->is_guess && !wall->runs_slow && wall->true_ms) now_ms = wall->true_ms;
    bool fit = wall->agreed && wall->most_ms <= now_ms + SK_WALL_SET_MS && now_ms <= wall->most_ms + SK_WALL_SET_MS;
    if (fit && !wall->is_guess && !wall->runs_slow) return;
    wall->now_ms = wall->earliest_ms = now_ms;
    if (wall->is_guess && !own->is_back && own_ms > now_ms && own_ms <= tally.limit_ms) wall->now_ms = own_ms;
    // A peer that has more links than we have may go by the agreed clocks, and end a time to live by them.
    bool lags = wall->agreed && !wall->true_ms && wall->sure_ms > now_ms;
    bool may_be_behind = wall->is_guess || ((wall->are_apart || lags) && !wall->own_wrong);
    if (own_ms > wall->now_ms && is_possible(own_ms) && own->watch.trust != SK_TRUST_DOUBTFUL && may_be_behind)
        wall->later_ms = own_ms;
    wall->most_ms = wall->sure_ms = sk_min(wall->sure_ms, now_ms);
    wall->agreed = wall->own_wrong = false;
    wall->is_counted = own->is_back;
}

// The log's time slows down in small steps, and our own clock may be set while the others' are not. Neither may take
// back the times that we stamp. Until the site is back we count alone, and may be ahead of the time that it then takes.
static void smooth(sk_members *members, sk_wall *wall)
{
    sk_own_wall *own = &members->wall;
    if (!own->is_back) return;
    uint64_t passed_ms = (members->env->now - own->shown_at) / SK_MS;
    uint64_t least_ms = own->shown_ms + passed_ms - passed_ms / SK_WALL_SLOW_PART;
    if (own->is_bare || wall->now_ms >= least_ms || least_ms > wall->now_ms + SK_WALL_APART_MS) {
        own->shown_ms = wall->now_ms;
        own->shown_at = members->env->now;
        return;
    }
    wall->now_ms = least_ms;
    if (wall->runs_slow) wall->earliest_ms = least_ms;
}

sk_wall sk_wall_look(sk_members *members)
{
    uint64_t own_ms = sk_wall_own_ms(members);
    sk_wall wall = by_clocks(members, own_ms);
    if (members->wall.is_logged && members->env->level >= SK_LEVEL_6) {
        weigh_doubts(members, own_ms, &wall);
        smooth(members, &wall);
    }
    if (wall.own_wrong) warn(members, own_ms, wall.now_ms);
    wall.settled_ms = settle(members, wall.sure_ms);
    if (!members->wall.is_logged) return wall;
    if (wall.now_ms < SK_WALL_BEGIN_MS) wall.now_ms = logged_now_ms(members);
    if (wall.earliest_ms < SK_WALL_BEGIN_MS) wall.earliest_ms = logged_now_ms(members);
    return wall;
}

bool sk_wall_guesses_alone(sk_members *members)
{
    return !members->wall.is_back && sk_wall_look(members).is_guess;
}

// A time that the site counts on against fallen clocks may prove wrong just as a guess may.
static bool may_step_back(sk_members *members)
{
    if (!members->wall.watch.has_fallen) return false;
    sk_wall wall = sk_wall_look(members);
    return wall.in_doubt && !wall.runs_slow;
}

// A guess can also fall, when a peer's clock contradicts it.
static void widen_lone_period(sk_own_wall *own, uint64_t from_ms, uint64_t to_ms)
{
    if (!own->lone_to_ms || from_ms < own->lone_from_ms) own->lone_from_ms = from_ms;
    if (to_ms > own->lone_to_ms) own->lone_to_ms = to_ms;
}

void sk_wall_note_mergeable_write(sk_members *members)
{
    sk_own_wall *own = &members->wall;
    sk_wall_end_guess(members); // or this write would hide a step since the last one
    if (own->is_back && (own->is_guess || (may_step_back(members) && sk_wall_look(members).is_counted))) {
        if (!own->guessed_to_ms) own->guessed_from_ms = logged_now_ms(members) - SK_WALL_SET_MS;
        own->guessed_to_ms = logged_now_ms(members) + SK_WALL_SET_MS;
        own->guessed_logged_ms = own->logged_ms;
    }
    if (!sk_wall_guesses_alone(members)) return;
    uint64_t now_ms = sk_wall_look(members).now_ms;
    own->sets += !own->lone_to_ms; // so that the peers are told at once
    // Its samples were stamped a moment before, and those of one moment take the next free milliseconds.
    widen_lone_period(own, now_ms - SK_WALL_SET_MS, now_ms + SK_WALL_SET_MS);
}

void sk_wall_note_lone_stamp(sk_members *members, uint64_t stamp_ms)
{
    sk_own_wall *own = &members->wall;
    // One period for guesses that are far apart would put the note on all true readings between them.
    bool is_apart = stamp_ms > own->lone_to_ms + (uint64_t)leap_ms || stamp_ms + (uint64_t)leap_ms < own->lone_from_ms;
    if (!is_possible(stamp_ms) || (own->lone_to_ms && is_apart)) return;
    widen_lone_period(own, stamp_ms - SK_WALL_SET_MS, stamp_ms + SK_WALL_SET_MS);
}

void sk_wall_end_guess(sk_members *members)
{
    sk_own_wall *own = &members->wall;
    if (own->is_guess || !own->guessed_to_ms) return;
    bool has_stepped = llabs(own->logged_ms - own->guessed_logged_ms) > SK_WALL_APART_MS;
    if (!has_stepped && may_step_back(members)) return;
    if (has_stepped) widen_lone_period(own, own->guessed_from_ms, own->guessed_to_ms);
    own->guessed_to_ms = 0;
}

uint64_t sk_wall_lone_ms(sk_members *members)
{
    bool has_written = members->wall.lone_to_ms || members->wall.spaces_ms;
    return has_written && sk_wall_guesses_alone(members) ? sk_wall_look(members).now_ms : 0;
}

// The log from which a start takes its time may have followed the leap already, but the deadlines still show it.
uint64_t sk_wall_erases_until(const sk_members *members, sk_wall wall, uint64_t first_deadline_ms)
{
    const uint64_t look_again_ms = 60 * 1000;
    bool is_young = members->env->now < members->env->started + probation;
    bool is_long_overdue = first_deadline_ms >= SK_WALL_BEGIN_MS && first_deadline_ms < wall.settled_ms &&
                           wall.settled_ms - first_deadline_ms > (uint64_t)leap_ms;
    return is_young && is_long_overdue ? first_deadline_ms - look_again_ms : wall.settled_ms;
}
