#include "connectors/modbus/queue.h"

#include "base/alloc.h"

enum {
    RETRY_SHARE = 10,    // retries that hold up the others get one part in so many of the line's time
    SLOW_SHARE = 4,      // and so do slow units
    SLOW_FACTOR = 4,     // a unit is slow beside one whose requests are so many times quicker
    PROBATION = 10,      // visits
    CLOCK_STEP_MS = 2000 // backwards, after which the periods begin anew; a site that runs slow takes smaller ones
};

// The pause between retries doubles from the first to the second.
static const sk_ns retry_pause_min = 50 * SK_MS, retry_pause_max = 2 * SK_S;

void sk_modbus_queue_add(sk_modbus_queue *queue, sk_modbus_unit *unit, size_t index, sk_ns now)
{
    queue->places = sk_realloc(queue->places, (queue->count + 1) * sizeof *queue->places);
    queue->places[queue->count++] = (sk_modbus_place){
        .unit = unit, .index = index, .answered_at = now, .period_ms = sk_modbus_unit_shortest_period(unit)};
    queue->spare_at = now;
}

static bool is_sound(const sk_modbus_unit *unit)
{
    return !unit->is_off && !unit->misses && unit->due_ms != UINT64_MAX;
}

// Whether a request of this length leaves each sound unit half of its period. A lasting fault may delay none at all.
static bool is_in_time(const sk_modbus_queue *queue, const sk_modbus_place *asker, bool is_retry)
{
    sk_ns time = is_retry ? asker->retry_time : asker->request_time;
    for (const sk_modbus_place *other = queue->places; other < queue->places + queue->count; other++) {
        uint64_t slack_ms = is_retry && asker->retries > SK_MODBUS_TRIES ? 0 : other->period_ms / 2;
        if (!is_retry && (time < other->period_ms * SK_MS || time < SLOW_FACTOR * other->request_time)) continue;
        if (is_sound(other->unit) && queue->now_ms + time / SK_MS > other->unit->due_ms + slack_ms) return false;
    }
    return true;
}

static bool is_steady(const sk_modbus_place *place)
{
    return !place->unit->sleeps_ms && !place->probation;
}

// A unit that may cost a timeout comes after the steady ones, even with what it has left over from the last period.
static uint64_t rank_of(const sk_modbus_place *place)
{
    uint64_t visit_ms = place->visit_time / SK_MS;
    return place->unit->deadline_ms + (2 * visit_ms > place->period_ms ? SLOW_FACTOR * visit_ms : 0) +
           (is_steady(place) ? 0 : place->period_ms + 1);
}

// When one unit falls silent, its neighbours often do too. The one that has answered last is the safest then.
static bool is_before(const sk_modbus_queue *queue, const sk_modbus_place *a, const sk_modbus_place *b)
{
    if (queue->has_missed && is_steady(a) != is_steady(b)) return is_steady(a);
    if (queue->has_missed) return a->answered_at > b->answered_at;
    if (rank_of(a) != rank_of(b)) return rank_of(a) < rank_of(b);
    return !b->unit->visit && (a->unit->visit || a->answered_at < b->answered_at);
}

static sk_modbus_place *choose_regular(const sk_modbus_queue *queue, sk_ns now, sk_ns *until)
{
    sk_modbus_place *best = NULL;
    for (sk_modbus_place *place = queue->places; place < queue->places + queue->count; place++) {
        const sk_modbus_unit *unit = place->unit;
        if (!unit->visit && !is_sound(unit)) continue;
        if (!unit->visit && unit->due_ms > queue->now_ms)
            *until = sk_earlier(*until, now + (unit->due_ms - queue->now_ms) * SK_MS);
        else if ((!best || is_before(queue, place, best)) &&
                 (now >= queue->slow_share_at || is_in_time(queue, place, false)))
            best = place;
    }
    return best;
}

// The share is taken just after a regular visit, when the time until the next is longest.
static sk_modbus_place *choose_retry(const sk_modbus_queue *queue, bool is_spare, sk_ns now, sk_ns *until)
{
    bool has_share = queue->has_served && now >= queue->retry_share_at;
    sk_modbus_place *best = NULL;
    for (sk_modbus_place *place = queue->places; place < queue->places + queue->count; place++) {
        if (!place->unit->is_ailing || place->unit->is_off || place->unit->visit) continue;
        if (place->retry_at > now) *until = sk_earlier(*until, place->retry_at);
        if (place->retry_at > now || (best && best->retry_at <= place->retry_at)) continue;
        bool is_starved = now > queue->spare_at + 2 * place->period_ms * SK_MS;
        if (is_spare ? has_share || is_in_time(queue, place, true) : has_share && is_starved) best = place;
    }
    return best;
}

static sk_modbus_place *start(const sk_modbus_queue *queue, sk_modbus_place *place, enum sk_modbus_visit visit)
{
    sk_modbus_unit *unit = place->unit;
    if (unit->visit) return place;
    if (visit == SK_MODBUS_REGULAR && queue->now_ms < unit->deadline_ms) place->overruns -= place->overruns > 0;
    else if (visit == SK_MODBUS_REGULAR && place->overruns <= SK_MODBUS_OVERRUNS_MAX) place->overruns += 2;
    if (visit != SK_MODBUS_REGULAR) unit->deadline_ms = queue->now_ms + place->period_ms;
    place->visit = visit;
    place->spent = 0;
    sk_modbus_unit_begin(unit, visit, queue->now_ms);
    return place;
}

sk_modbus_place *sk_modbus_queue_next(sk_modbus_queue *queue, sk_ns now, uint64_t now_ms, sk_ns *until)
{
    for (size_t i = 0; now_ms + CLOCK_STEP_MS < queue->now_ms && i < queue->count; i++)
        sk_modbus_unit_make_due(queue->places[i].unit);
    queue->now_ms = now_ms;
    queue->is_on_share = false;
    *until = SK_NEVER;
    for (sk_modbus_place *place = queue->places; place < queue->places + queue->count; place++) {
        // A unit that has not been read yet has the present period, like the others.
        if (!place->unit->deadline_ms) place->unit->deadline_ms = now_ms - now_ms % place->period_ms + place->period_ms;
        if (place->urgent) return start(queue, place, place->urgent);
    }
    sk_modbus_place *regular = choose_regular(queue, now, until), *retry = choose_retry(queue, !regular, now, until);
    queue->has_served = false;
    if (!regular) queue->spare_at = now;
    if (!regular && !retry) return NULL;
    queue->is_on_share = retry ? regular || !is_in_time(queue, retry, true) : !is_in_time(queue, regular, false);
    return retry ? start(queue, retry, SK_MODBUS_RETRY) : start(queue, regular, SK_MODBUS_REGULAR);
}

// A unit that answers is not pestered for the points that it lacks, but each period has a try.
static sk_ns retry_pause(const sk_modbus_place *place)
{
    sk_ns period = place->period_ms * SK_MS, most = retry_pause_max, pause = retry_pause_min;
    if (is_sound(place->unit) && period / RETRY_SHARE > most) most = period / RETRY_SHARE;
    for (unsigned i = 0; i < place->retries && pause < most; i++) pause *= 2;
    return sk_earlier(pause, sk_earlier(most, place->unit->misses ? period : period / 4));
}

void sk_modbus_queue_stepped(sk_modbus_queue *queue, sk_modbus_place *place, sk_ns began, sk_ns now)
{
    const sk_modbus_unit *unit = place->unit;
    bool is_retry = place->visit == SK_MODBUS_RETRY;
    sk_ns took = now - began;
    queue->has_missed = !sk_modbus_is_answer(unit->failure);
    if (queue->is_on_share && is_retry && unit->failure) queue->retry_share_at = began + RETRY_SHARE * took;
    else if (queue->is_on_share && !is_retry) queue->slow_share_at = began + SLOW_SHARE * took;
    if (unit->failure >= SK_MODBUS_ACKNOWLEDGE) place->retry_time = took;
    if (!queue->has_missed) {
        place->answered_at = now;
        place->request_time = unit->line->waited;
        place->spent += unit->line->waited + unit->line->pause;
    }
    // The first request of all has had to open the line.
    bool was_held_up = queue->has_stepped && took > unit->line->timeout + unit->line->pause + place->request_time;
    if (queue->has_missed || was_held_up) place->probation = PROBATION;
    queue->has_stepped = true;
    if (unit->visit) return;
    place->probation -= place->probation > 0;
    place->is_visited = true;
    if (place->urgent == place->visit) place->urgent = SK_MODBUS_NO_VISIT;
    if (place->visit == SK_MODBUS_REGULAR) place->visit_time = place->spent;
    queue->has_served = unit->has_answered && (!is_retry || !unit->is_ailing);
    if (!unit->is_ailing) place->retries = 0;
    if (!unit->is_ailing || (place->retries && !is_retry)) return;
    place->retry_at = now + retry_pause(place);
    place->retries++;
}
