#include "site/rules/state/unknown.h"

#include "base/level.h"
#include "base/numbers.h"
#include "promql/pace.h"
#include "promql/request.h"
#include "redis/keyspace/site_time.h"
#include "site/registry/state/gateway.h"
#include "site/registry/state/unheard.h"
#include "site/rules/state/alarm.h"
#include "site/rules/state/device_clock.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/samples_ahead.h"
#include "site/series/format/description.h"
#include "site/series/format/origin.h"
#include "site/series/state/absences.h"
#include "site/series/state/index.h"
#include "site/series/state/last_deleted.h"
#include "site/series/state/removed_devices.h"
#include "site/series/state/table.h"

enum { DEVICE_SERIES_MAX = 16, COUNTED_MAX = 1000, PACE_WORK = SK_PACE_INTERVALS };
enum { BRIEF_RUNS_MS = 30 * 60 * 1000 }; // six times what a device gets to connect
enum { AHEAD_MS = SK_WINDOW_AHEAD_MS, NEAR_MS = SK_RULE_NEAR_MS };
enum { DAY_MS = 24 * 60 * 60 * 1000 };
enum { TIMER_MIN_MS = 5000 }; // faster readings may be a burst

// ---- Routes ----

static bool find_device(const sk_hearing *hearing, sk_slice id, sk_device *out)
{
    return hearing->registry && id.size && id.size <= SK_DEVICE_WORD_MAX && sk_device_get(hearing->registry, id, out) &&
           hearing->may_see(hearing, id);
}

static void note_return(const sk_hearing *hearing, sk_reading_route *route, sk_presence presence)
{
    if (presence.state == SK_PRESENCE_ONLINE && presence.since_ms <= hearing->now_ms + NEAR_MS)
        route->since_ms = sk_rule_later(route->since_ms, presence.since_ms);
}

static void note_dead_end(const sk_hearing *hearing, sk_reading_route *route, sk_slice via)
{
    sk_device gateway;
    sk_slice labels[SK_DEVICE_LABEL_COUNT];
    if (!hearing->is_level_6 || !via.size) return;
    sk_device_get(hearing->registry, via, &gateway);
    if (gateway.fields[SK_DEVICE_DISABLED].size) route->how_dead = "disabled";
    else if (sk_removed_device_find(sk_series_table(hearing->registry), via, labels)) route->how_dead = "removed";
    if (route->how_dead && hearing->may_see(hearing, via)) route->dead_end = via;
}

sk_reading_route sk_reading_route_of_device(const sk_hearing *hearing, sk_slice id)
{
    sk_reading_route route = {.since_ms = hearing->since_ms};
    sk_device device = {0};
    if (find_device(hearing, id, &device)) {
        route.device = route.links[route.link_count++] = id;
        route.presence = sk_presence_of(hearing->registry, id);
        route.is_disabled = device.fields[SK_DEVICE_DISABLED].size > 0;
        note_return(hearing, &route, route.presence);
        sk_value enabled;
        if (sk_device_row_get(hearing->registry, SK_DEVICE_KEY(SERVICE, id), &enabled) && !route.is_disabled &&
            enabled.meta <= hearing->now_ms + NEAR_MS)
            route.enabled_ms = enabled.meta;
        route.since_ms = sk_rule_later(route.since_ms, route.enabled_ms);
    }
    sk_slice via = id;
    for (size_t i = 0; route.device.size && i < SK_ROUTE_GATEWAYS_MAX; i++) {
        via = sk_gateway_of(hearing->registry, via, &device);
        // Nobody is told of a gateway that is removed or disabled, so it excuses nothing.
        if (sk_slice_equal(via, id)) break;
        if (!find_device(hearing, via, &device) || device.fields[SK_DEVICE_DISABLED].size) {
            note_dead_end(hearing, &route, via);
            break;
        }
        route.links[route.link_count++] = via;
        sk_presence presence = sk_presence_of(hearing->registry, via);
        note_return(hearing, &route, presence);
        if (presence.state != SK_PRESENCE_LOST && presence.state != SK_PRESENCE_OFFLINE) continue;
        route.broken = via;
        route.of_broken = presence;
    }
    return route;
}

sk_reading_route sk_reading_route_of_series(const sk_hearing *hearing, const sk_series *series)
{
    sk_reading_route route = sk_reading_route_of_device(hearing, sk_labels_own_device(series->labels));
    if (hearing->is_full) route.broken = SK_SUBJECT_SPACE;
    return route;
}

uint64_t sk_series_online_since(const sk_hearing *hearing, const sk_series *series)
{
    sk_reading_route route = sk_reading_route_of_series(hearing, series);
    return route.presence.state == SK_PRESENCE_ONLINE && !route.broken.size ? sk_rule_later(route.since_ms, 1) : 0;
}

// Each return gives a device `connect_ms` to find the site again. If cuts keep coming before that time is over, it would
// hide a dead sensor for good, so it then lapses. After a longer run it is given again.
static uint64_t left_after(const sk_hearing *hearing, sk_listening listening, uint64_t wait_ms, uint64_t connect_ms)
{
    // The space has been full, and no record says since when.
    if (hearing->since_ms > listening.back_ms + SK_GUESS_WAIT_MS + NEAR_MS) return wait_ms;
    uint64_t left_ms = sk_minus(wait_ms, listening.between_ms);
    if (!left_ms && listening.brief_ms >= BRIEF_RUNS_MS) return 0;
    return sk_rule_later(left_ms, sk_min(wait_ms, connect_ms));
}

static uint64_t wait_left_ms(const sk_hearing *hearing, const sk_reading_route *route, uint64_t from_ms,
                             uint64_t wait_ms, uint64_t connect_ms)
{
    // The time to connect begins only when the device's route is back.
    sk_listening_question question = {{from_ms, hearing->now_ms}, hearing->registry, .brief_max_ms = 2 * connect_ms};
    if (route) {
        question.period.from_ms = sk_rule_later(from_ms, route->enabled_ms);
        question.links = route->links;
        question.link_count = route->link_count;
    }
    uint64_t left_ms = left_after(hearing, sk_listening_of(sk_hearing_site(hearing), &question), wait_ms, connect_ms);
    if (hearing->own == sk_hearing_site(hearing)) return left_ms;
    // The site's record lacks the restarts of a gateway's own space.
    return sk_min(left_ms, left_after(hearing, sk_listening_of(hearing->own, &question), wait_ms, connect_ms));
}

uint64_t sk_hearing_wait_left_ms(const sk_hearing *hearing, const sk_reading_route *route, uint64_t from_ms,
                                 uint64_t wait_ms)
{
    return wait_left_ms(hearing, route, from_ms, wait_ms, SK_PROMQL_LOOKBACK_MS);
}

// ---- Holds ----

// The newest valid sample up to `until`, among a bounded number. `first_invalid` gets the time of the sample behind it.
static bool find_valid(sk_series_reader *reader, const sk_rule *rule, uint64_t until, sk_sample *out,
                       uint64_t *first_invalid)
{
    for (size_t i = 0; i < SK_PACE_INTERVALS && sk_series_last_until(reader, until, out); i++) {
        if (sk_rule_is_valid(rule, out->value)) return true;
        *first_invalid = out->time;
        if (!out->time) break;
        until = out->time - 1;
    }
    return false;
}

static uint64_t pace_of(const sk_hearing *hearing, const sk_rule *rule, const sk_series *series, uint64_t time,
                        uint64_t least_ms)
{
    return sk_min(sk_rule_pace_ms(sk_hearing_site(hearing), rule, series, time, sk_rule_later(least_ms, 1)),
                  SK_FOR_EVER);
}

// Whether nine of ten intervals are about that long, and an unchanged value has been sent too.
static bool reports_by_timer(const sk_series *series, uint64_t time, uint64_t interval_ms)
{
    sk_series_reader reader;
    sk_series_reader_init(&reader, series);
    size_t count = 0, regular = 0, repeats = 0;
    sk_sample later, earlier;
    if (interval_ms < TIMER_MIN_MS || !sk_series_last_until(&reader, time, &later)) return false;
    for (; count < SK_PACE_INTERVALS && later.time && sk_series_last_until(&reader, later.time - 1, &earlier);
         count++) {
        uint64_t ms = later.time - earlier.time;
        bool is_regular = ms >= interval_ms - interval_ms / 4 && ms <= interval_ms + interval_ms / 4;
        regular += is_regular;
        repeats += is_regular && earlier.value == later.value;
        later = earlier;
    }
    return repeats && 10 * regular >= 9 * count;
}

// Shortens the pace of a sensor with a timer to five intervals. Any other's pauses may be rests.
static uint64_t without_pauses(const sk_series *series, uint64_t time, uint64_t pace_ms, uint64_t least_ms)
{
    if (pace_ms <= least_ms || pace_ms >= SK_FOR_EVER) return pace_ms;
    uint64_t five_intervals_ms = 2 * sk_min(sk_series_usual_pace_ms(series, time), SK_FOR_EVER);
    if (pace_ms <= five_intervals_ms || !reports_by_timer(series, time, five_intervals_ms / 5)) return pace_ms;
    return sk_rule_later(five_intervals_ms, least_ms);
}

// No pause of a sensor with a timer may delay a safe word.
uint64_t sk_rule_pace_ms(const sk_keyspace *site, const sk_rule *rule, const sk_series *series, uint64_t time,
                         uint64_t least_ms)
{
    uint64_t pace_ms = sk_series_pace_ms(site, series, time, least_ms);
    return rule->extras.safe.size || rule->extras.refresh_ms ? without_pauses(series, time, pace_ms, least_ms)
                                                             : pace_ms;
}

// The second longest of the earlier pauses at this time of day. A rest may begin early by a quarter of its length.
static uint64_t usual_rest_ms(const sk_series *series, uint64_t time)
{
    sk_series_reader reader;
    sk_series_reader_init(&reader, series);
    uint64_t longest_ms = 0, second_ms = 0, end = time;
    sk_sample before;
    for (size_t i = 0; i < SK_PACE_INTERVALS && end && sk_series_last_until(&reader, end - 1, &before); i++) {
        uint64_t ms = sk_min(end - before.time, SK_FOR_EVER), early_ms = ms / 4;
        end = before.time;
        if ((time - before.time + early_ms) % DAY_MS >= early_ms + ms) continue;
        second_ms = sk_rule_later(second_ms, sk_min(ms, longest_ms));
        longest_ms = sk_rule_later(longest_ms, ms);
    }
    return second_ms;
}

// Nights and weekends come back at the same time of day. Other pauses were dropouts, and delay no critical alarm.
static uint64_t pace_of_input(const sk_hearing *hearing, const sk_rule *rule, const sk_series *series, uint64_t time,
                              uint64_t least_ms)
{
    uint64_t pace_ms = pace_of(hearing, rule, series, time, least_ms);
    if (rule->severity != SK_SEVERITY_CRITICAL || !hearing->is_level_6) return pace_ms;
    uint64_t short_ms = without_pauses(series, time, pace_ms, least_ms);
    if (short_ms == pace_ms) return pace_ms;
    return sk_min(pace_ms, sk_rule_later(short_ms, 5 * usual_rest_ms(series, time) / 2));
}

// A series as its samples and the leader's memory show it.
typedef struct input_facts {
    sk_rule_readings readings;
    sk_series_reader reader;
    uint64_t newest_time;         // of the last sample that counts
    uint64_t heard_ms;            // the arrival of its last valid reading
    uint64_t invalid_ms;          // that of the first invalid one behind it; 0: none
    uint64_t valid_time;          // that reading's own time
    bool is_ahead, is_by_arrival; // see samples_ahead.h
} input_facts;

// An undeclared forecast has a hold, and goes on from the present without a gap, or has gone on since the step.
static bool goes_on_as_forecast(const sk_hearing *hearing, const sk_series *series, sk_series_reader *reader)
{
    sk_sample before, after;
    uint64_t hold_ms = sk_declared_hold_ms(series), now_ms = hearing->now_ms;
    if (!hold_ms || !sk_series_last_until(reader, now_ms, &before) || !sk_series_first_from(reader, now_ms + 1, &after))
        return false;
    if (before.time > sk_outage_latest(sk_hearing_site(hearing)).now_ms + AHEAD_MS) return true;
    return after.time - before.time <= (hold_ms < SK_FOR_EVER ? hold_ms : 2 * (series->newest.time - after.time));
}

// A reading that was under way during the step may land after a newer one, which then outranks nothing.
static bool has_newer_reading(const sk_hearing *hearing, const sk_rule_input *input, sk_series_reader *reader,
                              uint64_t until)
{
    sk_sample last;
    return sk_series_last_until(reader, until, &last) &&
           last.time >= sk_outage_latest(sk_hearing_site(hearing)).now_ms &&
           !sk_hearing_is_wrong_date(hearing, input->keyspace, last.time);
}

// What arrives well after the step is a forecast, or comes from a device's clock. It replaces a stranded reading only when
// its time has come, since the query would read an older one until then.
static void note_renewal(const sk_hearing *hearing, const sk_rule_input *input)
{
    const sk_series_future *future = &input->memory->future;
    sk_series_stranding *stranding = &input->memory->stranding;
    if (!input->has_wrong_date) {
        *stranding = (sk_series_stranding){0};
        return;
    }
    sk_outage latest = sk_outage_latest(sk_hearing_site(hearing));
    if (stranding->outage != latest.number) stranding->renewed_ms = 0;
    stranding->outage = latest.number;
    uint64_t newest = input->series->newest.time, now_ms = hearing->now_ms;
    bool has_grown = future->newest && newest >= future->newest;
    uint64_t time = has_grown ? newest : future->late_time;
    if (time < now_ms || now_ms <= latest.now_ms + AHEAD_MS) return;
    uint64_t from_ms = has_grown && !stranding->is_stranded ? now_ms : time;
    if (!stranding->renewed_ms || from_ms < stranding->renewed_ms) stranding->renewed_ms = from_ms;
}

// Whether a step back has left the last reading beyond a query's sight. An older one must not stand in for it, or it would
// end the alarm and release the cut-out.
static bool is_stranded(const sk_hearing *hearing, const sk_rule_input *input, input_facts *facts)
{
    sk_series_stranding before = input->memory->stranding;
    if (!input->has_wrong_date || !input->reach_ms || input->memory->future.present) return false;
    if (sk_description_is_forecast(input->series->description)) return false;
    if (facts->is_by_arrival && input->reads_present) return false;
    if (before.renewed_ms && before.renewed_ms <= hearing->now_ms) return false;
    if (has_newer_reading(hearing, input, &facts->reader, hearing->now_ms + (before.is_stranded ? 0 : NEAR_MS)))
        return false;
    if (before.is_stranded) return true;
    return input->series->newest.time > hearing->now_ms + AHEAD_MS &&
           (input->had_run_out || !goes_on_as_forecast(hearing, input->series, &facts->reader));
}

static void note_neighbours(const sk_hearing *hearing, const sk_rule_input *input, sk_series_reader *reader)
{
    sk_series_future *future = &input->memory->future;
    uint64_t newest = input->series->newest.time, until = sk_rule_later(hearing->now_ms, future->present);
    sk_sample sample;
    if (future->past && future->present > future->past && (!future->next || future->present < future->next))
        future->arrived = future->present;
    future->past = future->next = 0;
    if ((newest <= until && !future->present) || !sk_hearing_is_wrong_date(hearing, input->keyspace, newest)) return;
    if (sk_series_last_until(reader, until, &sample)) future->past = sample.time;
    if (sk_series_first_from(reader, until + 1, &sample)) future->next = sample.time;
}

static void gather_facts(const sk_hearing *hearing, const sk_rule *rule, const sk_rule_input *input, input_facts *facts)
{
    note_renewal(hearing, input);
    sk_newest_standing standing = {0};
    uint64_t newest = sk_newest_that_counts(hearing, input, &facts->reader, &standing), first_invalid = 0;
    facts->is_ahead = standing.is_ahead;
    facts->is_by_arrival = standing.is_by_arrival;
    note_neighbours(hearing, input, &facts->reader);
    input->memory->stranding.is_stranded = is_stranded(hearing, input, facts);
    if (input->memory->stranding.is_stranded) {
        newest = input->series->newest.time;
        facts->is_ahead = true;
        facts->is_by_arrival = input->reads_present; // it is the last value, which fills the gap
    }
    bool knows_arrival = input->memory->heard_ms && newest == input->series->newest.time;
    uint64_t arrived_ms = sk_min(knows_arrival ? input->memory->heard_ms : newest, hearing->now_ms);
    sk_sample valid = facts->reader.series->newest;
    facts->newest_time = newest;
    facts->heard_ms = arrived_ms;
    facts->invalid_ms = input->unread_ms;
    facts->valid_time = newest;
    if (!input->series->filled || (valid.time == newest && sk_rule_is_valid(rule, valid.value))) return;
    bool found = find_valid(&facts->reader, rule, newest, &valid, &first_invalid);
    facts->valid_time = found ? valid.time : first_invalid;
    facts->heard_ms = sk_minus(arrived_ms, newest - facts->valid_time);
    if (first_invalid) facts->invalid_ms = sk_rule_later(sk_minus(arrived_ms, newest - first_invalid), 1);
    // Very many invalid samples in a short time must not hide each other.
    if (!found && input->series->stored > SK_PACE_INTERVALS)
        facts->invalid_ms = facts->heard_ms = sk_min(facts->heard_ms, sk_minus(hearing->now_ms, rule->unknown_ms));
}

// A deletion may leave too few readings to show a pace. Unless the sensor is a contact, a query's window then runs empty,
// and no silence would tell of that.
static bool has_lost_pace(const sk_rule_input *input)
{
    double value = input->series->newest.value;
    bool has_window = input->reach_ms && input->reach_ms < SK_TIME_MAX && !input->holds_values;
    return input->memory->pace_ms == SK_FOR_EVER && has_window && value != 0 && value != 1 && input->keyspace &&
           sk_last_deleted_of(input->keyspace, input->key).at_ms;
}

// The floor allows for a sensor whose rhythm is not known well. One that says "no value" needs no such allowance.
static uint64_t hold_of(const sk_hearing *hearing, const sk_rule *rule, const sk_rule_input *input, input_facts *facts)
{
    uint64_t declared_ms = rule->idle_ms ? rule->idle_ms : sk_declared_hold_ms(input->series);
    uint64_t least_ms = facts->invalid_ms ? 0 : input->lookback_ms;
    if (declared_ms) return declared_ms;
    if (!input->series->filled) return input->lookback_ms;
    if (!input->memory->pace_ms && facts->heard_ms + least_ms > hearing->now_ms + input->memory->lag_ms)
        return least_ms;
    // Earlier pauses excuse a silence, but no run of invalid readings.
    uint64_t last_ms = facts->heard_ms + sk_minus(facts->newest_time, facts->valid_time);
    if (facts->invalid_ms && last_ms >= facts->invalid_ms + input->lookback_ms)
        input->memory->pace_ms = sk_min(sk_series_usual_pace_ms(input->series, facts->valid_time), SK_FOR_EVER);
    else if (!input->memory->pace_ms || facts->invalid_ms)
        input->memory->pace_ms = pace_of_input(hearing, rule, input->series, facts->valid_time, least_ms);
    if (has_lost_pace(input)) return sk_rule_later(input->reach_ms, least_ms);
    // For so long IGNORE may drop every reading.
    const sk_series_settings *settings = &input->series->settings;
    uint64_t ignored_ms = settings->duplicates == SK_DUPLICATES_LAST ? settings->ignore_ms : 0;
    return sk_min(sk_rule_later(input->memory->pace_ms, least_ms) + sk_min(ignored_ms, SK_FOR_EVER), SK_FOR_EVER);
}

static sk_value_setup setup_of(const sk_hearing *hearing, const sk_rule *rule, const sk_rule_input *input)
{
    return (sk_value_setup){.site = hearing->registry,
                            .key = sk_labels_are_of_copy(input->series->labels) ? input->key : (sk_slice){0},
                            .now_ms = hearing->now_ms,
                            .lookback_ms = input->lookback_ms,
                            .hold_ms = rule->idle_ms,
                            .has_range = rule->has_range,
                            .low = rule->valid_low,
                            .high = rule->valid_high};
}

sk_series_value sk_rule_value_at(const sk_hearing *hearing, const sk_rule *rule, const sk_rule_input *input,
                                 uint64_t at_ms)
{
    sk_value_setup setup = setup_of(hearing, rule, input);
    return sk_series_value_at(&setup, input->series, at_ms);
}

// A reading with a wrong date came before the step back, though a new leader sees it only later.
static uint64_t arrival_of_newest(const sk_hearing *hearing, const sk_rule_input *input, const sk_reading_route *route)
{
    uint64_t heard_ms = input->memory->heard_ms, newest = input->series->newest.time;
    sk_presence presence = route->presence.state >= SK_PRESENCE_OFFLINE ? route->presence : route->of_broken;
    if (presence.state < SK_PRESENCE_OFFLINE || !sk_is_wrong_date(hearing->registry, newest)) return heard_ms;
    sk_outage latest = sk_outage_latest(hearing->registry);
    bool precedes_absence = newest > heard_ms + NEAR_MS || newest <= latest.now_ms + NEAR_MS;
    return precedes_absence ? sk_min(heard_ms, presence.since_ms - 1) : heard_ms;
}

// A reading counts from its arrival, so that a clock which is behind does no harm.
static sk_series_value present_value(const sk_hearing *hearing, const sk_rule *rule, const sk_rule_input *input,
                                     const input_facts *facts, const sk_reading_route *route)
{
    bool has_presence = route->device.size || sk_labels_are_of_copy(input->series->labels);
    sk_hearing own = {.registry = has_presence ? hearing->registry : NULL, .now_ms = hearing->now_ms};
    uint64_t newest = input->series->newest.time;
    bool is_present = input->reach_ms ? newest <= hearing->now_ms + SK_PRESENT_SLACK_MS : facts->newest_time == newest;
    sk_value_setup setup = setup_of(&own, rule, input);
    if (facts->is_by_arrival && facts->newest_time != newest) {
        setup.heard_time = facts->newest_time;
        setup.heard_ms = sk_min(facts->newest_time, hearing->now_ms);
    } else if (is_present || facts->is_by_arrival) {
        setup.heard_ms = arrival_of_newest(hearing, input, route);
    }
    return sk_series_value_at(&setup, input->series, hearing->now_ms);
}

// When the value stops being known, and why.
static uint64_t find_end(const sk_hearing *hearing, const sk_rule_input *input, const input_facts *facts,
                         const sk_series_value *value, uint64_t hold_ms, sk_input_verdict *verdict)
{
    sk_series_memory *memory = input->memory;
    uint64_t end_ms = facts->heard_ms + hold_ms;
    if (hold_ms == SK_FOR_EVER) {
        end_ms = value->state > SK_VALUE_NONE ? value->since_ms : SK_FOR_EVER;
        if (facts->invalid_ms) end_ms = sk_min(end_ms, facts->invalid_ms);
    }
    verdict->reason = facts->invalid_ms ? SK_IS_INVALID : SK_IS_SILENT;
    uint64_t reach_ms = sk_rule_later(input->reach_ms, input->holds_values ? hold_ms : 0);
    bool lags = input->reach_ms && memory->lag_ms > reach_ms && end_ms > hearing->now_ms;
    if (!facts->is_ahead && !lags) memory->astray_ms = 0;
    else if (!memory->astray_ms) memory->astray_ms = hearing->now_ms;
    if (!memory->astray_ms) return end_ms;
    verdict->is_stranded = memory->stranding.is_stranded;
    verdict->reason = facts->is_ahead ? SK_IS_AHEAD : SK_IS_LAGGING;
    return verdict->since_ms = sk_min(memory->astray_ms, hearing->now_ms);
}

// When the wait that began with the route's first return ends. A device gets the lookback to find the route again.
static uint64_t end_of_wait(const sk_hearing *hearing, const sk_rule_input *input, const sk_reading_route *route,
                            uint64_t heard_ms, uint64_t wait_ms)
{
    uint64_t end_ms = hearing->now_ms + sk_minus(wait_ms, input->memory->waited_ms);
    if (route->since_ms > heard_ms) // no leader's memory outlasts a power cut
        end_ms = sk_min(end_ms, route->since_ms + sk_hearing_wait_left_ms(hearing, route, heard_ms, wait_ms));
    return sk_min(sk_rule_later(end_ms, route->since_ms + input->lookback_ms), route->since_ms + wait_ms);
}

// A device or gateway that keeps reconnecting would get its time to connect for ever.
static bool keeps_reconnecting(const sk_hearing *hearing, const sk_rule_input *input, const sk_reading_route *route,
                               uint64_t heard_ms, uint64_t wait_ms)
{
    uint64_t from_ms = sk_rule_later(heard_ms, route->enabled_ms);
    if (sk_min(input->memory->waited_ms, sk_minus(hearing->now_ms, from_ms)) >= wait_ms + BRIEF_RUNS_MS) return true;
    // That count begins anew with each start and each leader, so the record decides once this one has seen a further return.
    bool keeps_returning = input->memory->waited_ms >= sk_minus(hearing->now_ms, route->since_ms) + input->lookback_ms;
    return keeps_returning && sk_device_wait_ends_by(hearing, route, from_ms, wait_ms) <= hearing->now_ms;
}

// An arrival is noted by the space's clock, which stands still in a cut without a clock battery. So each such cut makes
// it seem later, and only the reading's own time shows how many runs have followed.
static uint64_t unheard_since(const sk_hearing *hearing, const input_facts *facts)
{
    bool has_moved =
        facts->heard_ms < hearing->since_ms && sk_outage_last_return(sk_hearing_site(hearing)).lost_ms > NEAR_MS;
    return has_moved && facts->valid_time ? sk_min(facts->heard_ms, facts->valid_time) : facts->heard_ms;
}

// Whether the rule would switch by a dead value if it took an early reading for a sign of life. A plain cut-out that
// holds may, since that ends a start against it, and the reading may be hot too. Such a reading makes no input unknown:
// it may be what first gives a young series a pace, by which the pause before it would be a silence.
static bool must_not_see_early(const sk_hearing *hearing, const sk_rule *rule, const sk_rule_input *input)
{
    return hearing->is_level_6 && sk_rule_keeps_truth(rule, SK_LEVEL_6) && sk_rule_tells_unknown(rule) &&
           (rule->watches == SK_RULE_QUERY || rule->threshold) && sk_site_time_is_sure(sk_hearing_site(hearing)) &&
           input->was_unknown && !input->holds_cut_out;
}

// A reading is *early* if it is stamped ahead, and the rule does not follow that clock. It shows the rule nothing until
// its time has come, so it ends no silence of `silence_ms`. Returns that time, or SK_RULE_NEVER if nothing waits for it.
static uint64_t pass_over_early(const sk_hearing *hearing, const sk_rule *rule, const sk_rule_input *input,
                                uint64_t silence_ms, input_facts *facts)
{
    uint64_t slack_ms = input->reach_ms ? SK_PRESENT_SLACK_MS : NEAR_MS;
    if (facts->valid_time <= hearing->now_ms + slack_ms || facts->is_by_arrival || facts->is_ahead)
        return SK_RULE_NEVER;
    sk_rule_track track = {0};
    if (!input->reach_ms) (void)sk_rule_track_get(hearing->own, rule->id, input->key, &track);
    uint64_t present = hearing->now_ms + track.ahead;
    if (track.written && track.written <= present) return SK_RULE_NEVER; // a slow clock may have written since
    sk_sample last, next;
    if (!must_not_see_early(hearing, rule, input) || !sk_series_last_until(&facts->reader, present + slack_ms, &last) ||
        last.time + silence_ms > present || !sk_series_first_from(&facts->reader, last.time + 1, &next))
        return SK_RULE_NEVER;
    facts->heard_ms = sk_minus(last.time, track.ahead);
    return next.time - track.ahead - slack_ms;
}

sk_input_verdict sk_rule_judge_input(const sk_hearing *hearing, const sk_rule *rule, const sk_rule_input *input,
                                     const sk_reading_route *route)
{
    input_facts facts;
    sk_series_reader_init(&facts.reader, sk_rule_readings_of(&facts.readings, rule, input->series));
    gather_facts(hearing, rule, input, &facts);
    uint64_t hold_ms = hold_of(hearing, rule, input, &facts), now_ms = hearing->now_ms;
    uint64_t delay_ms = rule->idle_ms ? 0 : rule->unknown_ms;
    uint64_t turn_ms = pass_over_early(hearing, rule, input, hold_ms + delay_ms, &facts);
    sk_input_verdict verdict = {.holds_on = hold_ms == SK_FOR_EVER, .since_ms = sk_rule_later(facts.heard_ms, 1)};
    sk_series_value value = present_value(hearing, rule, input, &facts, route);
    uint64_t end_ms = find_end(hearing, input, &facts, &value, hold_ms, &verdict);
    // What has arrived and is no use is no fault of the route.
    bool blames_route = verdict.reason == SK_IS_SILENT;
    uint64_t due_ms = end_ms + delay_ms;
    uint64_t wait_ms = (verdict.holds_on ? 0 : hold_ms) + delay_ms;
    if (blames_route && !route->broken.size) {
        due_ms = sk_rule_later(due_ms, end_of_wait(hearing, input, route, facts.heard_ms, wait_ms));
        verdict.spans_breaks = due_ms <= now_ms && now_ms + NEAR_MS < route->since_ms + wait_ms;
    }
    // While the site was dark, no gateway could come back, and no valid reading could follow an invalid one.
    if (blames_route ? route->broken.size > 0 : verdict.reason == SK_IS_INVALID) {
        uint64_t from_ms = blames_route ? sk_rule_later(facts.heard_ms, route->of_broken.since_ms) : facts.invalid_ms;
        uint64_t left_ms = sk_hearing_wait_left_ms(hearing, route, from_ms, blames_route ? delay_ms : wait_ms);
        due_ms = sk_rule_later(due_ms, hearing->since_ms + left_ms);
    }
    if (end_ms + delay_ms <= now_ms && now_ms < due_ms && wait_ms && !route->broken.size) {
        uint64_t from_ms = verdict.holds_on ? end_ms : unheard_since(hearing, &facts);
        if (!wait_left_ms(hearing, route, from_ms, wait_ms, input->lookback_ms) ||
            (!verdict.holds_on && keeps_reconnecting(hearing, input, route, facts.heard_ms, wait_ms))) {
            due_ms = now_ms;
            verdict.spans_breaks = true;
        }
    }
    verdict.knowledge = now_ms < end_ms                      ? SK_KNOWN
                        : now_ms < due_ms                    ? SK_WAITS
                        : blames_route && route->broken.size ? SK_BEHIND
                                                             : SK_UNKNOWN;
    verdict.ended_ms = sk_min(end_ms, now_ms);
    verdict.next_ms = now_ms < due_ms && due_ms < SK_FOR_EVER ? sk_min(due_ms, turn_ms) : turn_ms;
    if (verdict.holds_on) verdict.next_ms = sk_min(verdict.next_ms, value.until_ms);
    verdict.is_bygone = verdict.knowledge != SK_KNOWN && facts.heard_ms < route->enabled_ms;
    verdict.reading = (sk_sample){value.time, value.value};
    // For as long as the rule excuses a silence, as after a burst or with IGNORE, its query must not lose the value.
    verdict.holds = verdict.knowledge == SK_KNOWN && (sk_series_value_holds(&value) || value.state == SK_VALUE_SILENT);
    verdict.until_ms = sk_min(value.until_ms, now_ms < end_ms && end_ms < SK_FOR_EVER ? end_ms : SK_RULE_NEVER);
    return verdict;
}

void sk_input_verdict_explain(const sk_input_verdict *verdict, const sk_reading_route *route, sk_buffer *out)
{
    static const char *const reasons[] = {
        [SK_IS_SILENT] = " is silent",
        [SK_IS_INVALID] = " sends no valid readings",
        [SK_IS_AHEAD] = " has a clock that is ahead, so the query does not see its readings",
        [SK_IS_LAGGING] = " has a clock that is behind, so the query does not see its readings"};
    enum sk_presence_state state = route->presence.state;
    if (verdict->reason == SK_IS_AHEAD && verdict->is_stranded)
        sk_buffer_append_text(out,
                              " last reported while the site's date was ahead, so the query does not see that reading");
    else sk_buffer_append_text(out, reasons[verdict->reason]);
    if (verdict->reason == SK_IS_SILENT && (state == SK_PRESENCE_LOST || state == SK_PRESENCE_OFFLINE))
        sk_buffer_printf(out, ", and its device is %s", sk_presence_name(state));
    if (verdict->reason == SK_IS_SILENT && route->dead_end.size)
        sk_buffer_printf(out, ", and its gateway %.*s is %s", (int)route->dead_end.size,
                         (const char *)route->dead_end.data, route->how_dead);
}

// ---- Devices ----

enum { UNHEARD_MS = 15 * 60 * 1000 }; // to set the device up, and for Tasmota's usual period of five minutes

// For how long the site has run with all of the device's gateways there.
static uint64_t reachable_ms_since(const sk_hearing *hearing, const sk_reading_route *route, uint64_t from_ms)
{
    uint64_t to_ms = hearing->now_ms;
    for (size_t link = 1; link < route->link_count; link++) {
        sk_presence gateway = sk_presence_of(hearing->registry, route->links[link]);
        if (gateway.state == SK_PRESENCE_LOST || gateway.state == SK_PRESENCE_OFFLINE)
            to_ms = gateway.since_ms > hearing->now_ms + NEAR_MS ? 0 : sk_min(to_ms, gateway.since_ms);
    }
    sk_listening_question question = {
        {from_ms, to_ms}, hearing->registry, route->links + 1, .link_count = (size_t)sk_minus(route->link_count, 1)};
    return sk_listening_of(sk_hearing_site(hearing), &question).total_ms;
}

uint64_t sk_device_wait_ends_by(const sk_hearing *hearing, const sk_reading_route *route, uint64_t from_ms,
                                uint64_t wait_ms)
{
    if (!hearing->is_level_6) return SK_RULE_NEVER;
    uint64_t reachable_ms = reachable_ms_since(hearing, route, sk_rule_later(from_ms, route->enabled_ms));
    // A gateway's shorter goodbye is on no record.
    return hearing->now_ms + sk_minus(wait_ms + SK_GOODBYE_PATIENCE_MS, reachable_ms);
}

static uint64_t end_of_patience(const sk_hearing *hearing, const sk_reading_route *route, uint64_t heard_ms,
                                uint64_t patience_ms)
{
    uint64_t end_ms = route->since_ms + sk_hearing_wait_left_ms(hearing, route, heard_ms, patience_ms);
    if (end_ms > hearing->now_ms)
        end_ms = sk_min(end_ms, sk_device_wait_ends_by(hearing, route, heard_ms, patience_ms));
    return sk_rule_later(heard_ms + patience_ms, end_ms);
}

uint64_t sk_device_away_at(const sk_hearing *hearing, const sk_rule *rule, const sk_reading_route *route,
                           uint64_t *work)
{
    uint64_t heard_ms = route->presence.since_ms, pace_ms = SK_FOR_EVER;
    uint64_t patience_ms = rule->idle_ms ? rule->idle_ms : SK_AWAY_MS;
    uint64_t earliest_ms = end_of_patience(hearing, route, heard_ms, patience_ms);
    if (earliest_ms > hearing->now_ms) return earliest_ms;
    sk_filter filter = {.count = 1, .matchers = {{.name = sk_slice_text("device"), .values = route->device}}};
    sk_series_store store = sk_series_store_of(hearing->registry);
    sk_series_search search;
    sk_series_search_begin(&search, &store, &filter, NULL);
    for (size_t i = 0; i < DEVICE_SERIES_MAX && sk_series_search_next(&search); i++) {
        const sk_series *series = &search.series;
        if (!search.matches || !series->filled || sk_labels_are_of_copy(series->labels)) continue;
        // A connection may have been too short for the registry to note it.
        if (series->newest.time <= hearing->now_ms) heard_ms = sk_rule_later(heard_ms, series->newest.time);
        if (rule->idle_ms || pace_ms <= patience_ms) continue;
        pace_ms = sk_min(pace_ms, pace_of(hearing, rule, series, series->newest.time, SK_PROMQL_LOOKBACK_MS));
        *work += PACE_WORK;
    }
    return end_of_patience(hearing, route, heard_ms,
                           pace_ms == SK_FOR_EVER ? patience_ms : sk_rule_later(pace_ms, patience_ms));
}

static bool is_locked_out(const sk_hearing *hearing, sk_slice id)
{
    sk_unheard unheard;
    sk_device device;
    return sk_unheard_get(hearing->registry, id, &unheard) && unheard.was_refused &&
           sk_device_get(hearing->registry, id, &device) && sk_device_has_credential(&device);
}

static bool holds_alarms_back(const sk_hearing *hearing, const sk_rule *rule)
{
    return sk_rule_row_exists(hearing->registry, SK_RULE_ROW(UNKNOWN, .id = rule->id, .name = SK_SUBJECT_UNHEARD));
}

uint64_t sk_device_unheard_at(const sk_hearing *hearing, const sk_rule *rule, const sk_reading_route *route,
                              uint64_t clock_ms)
{
    sk_unheard unheard;
    sk_device device;
    if (is_locked_out(hearing, route->device) || !sk_unheard_get(hearing->registry, route->device, &unheard)) return 0;
    sk_device_get(hearing->registry, route->device, &device);
    uint64_t periods_ms = (uint64_t)sk_device_every_s(&device) * 2500;
    // A device whose alarm is held back is overdue already, so an outage must not begin its wait anew.
    sk_reading_route way = *route;
    if (holds_alarms_back(hearing, rule)) way.since_ms = 0;
    return end_of_patience(hearing, &way, sk_minus(hearing->now_ms, sk_minus(clock_ms, unheard.since_ms)),
                           sk_rule_later(periods_ms, rule->idle_ms ? rule->idle_ms : UNHEARD_MS));
}

uint64_t sk_device_loops_at(const sk_hearing *hearing, const sk_rule *rule, const sk_reading_route *route,
                            uint64_t clock_ms)
{
    sk_unheard unheard;
    if (!sk_unheard_get(hearing->registry, route->device, &unheard) ||
        !sk_presence_fits_loop(hearing->registry, unheard, route->presence, hearing->now_ms))
        return SK_RULE_NEVER;
    // The device's own returns give it no time anew. The site's do, but they end no alarm.
    bool is_found = sk_rule_row_exists(hearing->registry, SK_RULE_ROW(UNKNOWN, .id = rule->id, .name = route->device));
    sk_reading_route way = {.since_ms = is_found ? 0 : hearing->since_ms};
    // A short IDLE must leave a connection the time to last.
    return end_of_patience(hearing, &way, sk_minus(hearing->now_ms, sk_minus(clock_ms, unheard.since_ms)),
                           sk_rule_later(rule->idle_ms, UNHEARD_MS));
}

bool sk_rule_has_room_for_unheard(const sk_hearing *hearing, const sk_rule *rule, sk_slice id, size_t begun)
{
    enum { UNHEARD_ALARMS_MAX = 50 }; // they fit into one message
    uint64_t count =
        sk_rule_row_count(hearing->registry, SK_RULE_ROW(UNKNOWN, .id = rule->id)) - holds_alarms_back(hearing, rule);
    return count + begun < UNHEARD_ALARMS_MAX ||
           sk_rule_row_exists(hearing->registry, SK_RULE_ROW(UNKNOWN, .id = rule->id, .name = id)) ||
           is_locked_out(hearing, id);
}

void sk_device_explain_absence(const sk_hearing *hearing, const sk_reading_route *route, bool loops, sk_buffer *out)
{
    sk_buffer_clear(out);
    if (loops) sk_buffer_append_text(out, " keeps reconnecting, and sends no reading. It may be in a boot loop");
    else if (route->presence.state == SK_PRESENCE_LOST) sk_buffer_append_text(out, " is lost");
    else if (route->presence.state) sk_buffer_append_text(out, " has said goodbye, and has not come back");
    else if (!is_locked_out(hearing, route->device))
        sk_buffer_append_text(out, " has sent no new reading since it was added, so its readings may be old. "
                                   "Check that it works");
    else
        sk_buffer_printf(out,
                         " seems locked out: a client with its id has another login. "
                         "Give it its own, or let it keep that one: skein device set %.*s sha256 ''",
                         (int)route->device.size, (const char *)route->device.data);
}

uint64_t sk_rule_unknown_count(const sk_keyspace *keyspace, const sk_rule *rule)
{
    const sk_rule_row *group = SK_RULE_ROW(UNKNOWN, .id = rule->id);
    uint64_t count = 0;
    sk_slice name;
    for (uint64_t i = 0; i < COUNTED_MAX && sk_rule_row_at(keyspace, group, i, &name, &(sk_value){0}); i++) {
        sk_alarm alarm;
        count += sk_alarm_get(keyspace, rule->id, SK_ALARM_ABSENCE, name, &alarm) && !alarm.shelved_until;
        sk_alarm_deinit(&alarm);
    }
    return count;
}
