#include "connectors/modbus/unit.h"

#include <math.h>

#include "base/alloc.h"
#include "connectors/modbus/sunspec.h"

// A reading this near to the beginning of its period has that time, so that those of all devices fall together.
// A long period allows a slow bus more. Rules take a reading for stale after a minute.
enum { NEAR_MS = 5000, NEAR_PART = 30, NEAR_MS_MAX = 45000, SECOND_MS = 1000 };

// An inverter may refuse at night what it answers by day.
static const sk_ns split_lasts = 3600 * SK_S;

// One request: the wanted points from `from` to `end`, in the registers from `low` to `high`, both without their ends.
typedef struct block {
    size_t from, end, points;
    unsigned low, high;
} block;

static uint64_t period_of(const sk_modbus_unit *unit, size_t index)
{
    return unit->map->points[index].every_ms ? unit->map->points[index].every_ms : unit->every_ms;
}

uint64_t sk_modbus_unit_shortest_period(const sk_modbus_unit *unit)
{
    uint64_t shortest = unit->map->count ? UINT64_MAX : unit->every_ms;
    for (size_t i = 0; i < unit->map->count; i++) shortest = sk_earlier(shortest, period_of(unit, i));
    return shortest;
}

// ---- Blocks ----

// A scale factor may change at any moment, so it comes in the same request as its value.
static block block_of(const sk_modbus_unit *unit, size_t index)
{
    const sk_modbus_point *point = &unit->map->points[index];
    block one = {index, index + 1, 1, point->address, (unsigned)point->address + point->width};
    if (point->scaled_by && point->exponent_address < one.low) one.low = point->exponent_address;
    if (point->scaled_by && point->exponent_address >= one.high) one.high = point->exponent_address + 1U;
    return one;
}

// It joins only neighbours, and a value that is wider than the limit goes alone.
static block next_block(sk_modbus_unit *unit)
{
    const sk_modbus_point *points = unit->map->points;
    while (!unit->readings[unit->at].is_wanted) unit->at = (unit->at + 1) % unit->map->count;
    block all = block_of(unit, unit->at);
    unsigned table = points[all.from].table, most = unit->line->registers_max;
    if (!most) most = sk_modbus_has_bits(table) ? SK_MODBUS_BITS_MAX : SK_MODBUS_REGISTERS_MAX;
    for (size_t i = all.end; i < unit->map->count && points[i].table == table; i++) {
        block one = block_of(unit, i);
        if (unit->readings[i].begins_request || one.low > all.high) break;
        if (!unit->readings[i].is_wanted) continue;
        unsigned low = one.low < all.low ? one.low : all.low, high = one.high > all.high ? one.high : all.high;
        if (high - low > most && high - low > all.high - all.low) break;
        all = (block){all.from, i + 1, all.points + 1, low, high};
    }
    return all;
}

static void halve(sk_modbus_unit *unit, const block *asked)
{
    unit->readings[asked->from + (asked->end - asked->from) / 2].begins_request = true;
    if (!unit->rejoin_at) unit->rejoin_at = sk_client_now() + split_lasts;
}

static int request(const sk_modbus_unit *unit, sk_modbus_line *line, const block *asked, uint16_t *values)
{
    return sk_modbus_line_read(line, unit->number, unit->map->points[asked->from].table, asked->low,
                               asked->high - asked->low, values);
}

// ---- Readings ----

static void keep_text(sk_modbus_reading *reading, const sk_modbus_point *point, const uint16_t *registers)
{
    sk_buffer text = {0};
    sk_modbus_decode_text(point, registers, &text);
    sk_buffer_append_byte(&text, 0);
    reading->text = memcpy(sk_realloc(reading->text, text.size), text.data, text.size);
    sk_buffer_deinit(&text);
}

// `values` begin at the address `low`.
static void decode(sk_modbus_unit *unit, size_t index, int outcome, const uint16_t *values, unsigned low)
{
    const sk_modbus_point *point = &unit->map->points[index];
    sk_modbus_reading *reading = &unit->readings[index];
    sk_modbus_point scaled;
    reading->outcome = (uint8_t)outcome;
    reading->value = (double)NAN;
    if (point->model && (outcome ? outcome == SK_MODBUS_BAD_ADDRESS : values[point->address - low] != point->model))
        unit->knows_models = false;
    if (outcome || point->is_hidden) return;
    if (point->form == SK_MODBUS_TEXT) {
        keep_text(reading, point, values + (point->address - low));
        return;
    }
    if (point->scaled_by) {
        scaled = *point;
        if (!sk_modbus_apply_exponent(&scaled, values[point->exponent_address - low])) return;
        point = &scaled;
    }
    reading->raw = sk_modbus_raw(point, values + (point->address - low));
    if (!sk_modbus_decode(point, reading->raw, &reading->value)) reading->outcome = SK_MODBUS_TOO_LARGE;
}

static void take_block(sk_modbus_unit *unit, const block *asked, int outcome, const uint16_t *values, uint64_t sent_ms,
                       int64_t steps_ms)
{
    bool is_ailing = !sk_modbus_is_answer(outcome) || outcome == SK_MODBUS_BUSY || outcome == SK_MODBUS_ACKNOWLEDGE;
    for (size_t i = asked->from; i < asked->end; i++) {
        sk_modbus_reading *reading = &unit->readings[i];
        if (!reading->is_wanted) continue;
        // The fault was the whole device's, and is over. So halving was no help.
        if (!outcome && reading->has_failed_alone && (reading->outcome == SK_MODBUS_DEVICE_FAILURE || !unit->is_proven))
            unit->rejoin_at = unit->line->sent_at;
        decode(unit, i, outcome, values, asked->low);
        reading->is_wanted = false;
        reading->is_fresh = true;
        reading->is_ailing = is_ailing;
        reading->has_failed_alone = outcome && asked->points == 1;
        if (is_ailing || sent_ms < reading->due_ms) continue;
        uint64_t period_ms = period_of(unit, i), late_ms = sent_ms % period_ms;
        bool is_near = late_ms <= NEAR_MS || (late_ms <= period_ms / NEAR_PART && late_ms <= NEAR_MS_MAX);
        reading->time_ms = sent_ms - (is_near ? late_ms : late_ms % SECOND_MS);
        reading->steps_ms = steps_ms;
        reading->due_ms = sent_ms - late_ms + period_ms;
        if (!unit->time_ms) unit->time_ms = reading->time_ms;
    }
    unit->is_proven |= !outcome;
    unit->left -= asked->points;
    unit->at = asked->end % unit->map->count;
}

static void free_readings(sk_modbus_unit *unit)
{
    for (size_t i = 0; unit->readings && i < unit->map->count; i++) sk_free(unit->readings[i].text);
    sk_free(unit->readings);
    unit->readings = NULL;
}

// ---- A visit ----

static bool is_wanted(const sk_modbus_unit *unit, size_t index, uint64_t now_ms)
{
    const sk_modbus_reading *reading = &unit->readings[index];
    bool is_writable = unit->map->points[index].is_writable, is_due = is_writable || reading->due_ms <= now_ms;
    if (unit->map->points[index].is_write_only) return false;
    switch (unit->visit) {
    case SK_MODBUS_REGULAR: return is_due && !reading->is_ailing;
    case SK_MODBUS_RETRY: return reading->is_ailing || (is_due && unit->misses);
    case SK_MODBUS_ORDER: return is_writable;
    default: return true;
    }
}

void sk_modbus_unit_begin(sk_modbus_unit *unit, enum sk_modbus_visit visit, uint64_t now_ms)
{
    size_t count = unit->map->count;
    bool is_first = !unit->readings, rejoins = unit->rejoin_at && sk_client_now() >= unit->rejoin_at;
    if (is_first && count) unit->readings = sk_alloc_zeroed(count * sizeof *unit->readings);
    if (rejoins) unit->rejoin_at = 0;
    unit->is_proven &= !rejoins;
    unit->visit = visit;
    unit->has_answered = unit->was_timed_out = false;
    unit->failure = 0;
    unit->time_ms = unit->left = 0;
    // A retry goes on behind the request that failed: some units are silent only for the addresses that they lack.
    unit->at = visit == SK_MODBUS_RETRY ? unit->retry_from : 0;
    for (size_t i = 0; i < count; i++) {
        sk_modbus_reading *reading = &unit->readings[i];
        if (is_first) reading->value = (double)NAN;
        if (is_first || (unit->map->points[i].is_writable && !reading->outcome)) reading->outcome = SK_MODBUS_NOT_ASKED;
        if (rejoins) reading->begins_request = reading->has_failed_alone = false;
        reading->time_ms = 0;
        reading->is_fresh = false;
        reading->is_wanted = is_wanted(unit, i, now_ms);
        unit->left += reading->is_wanted;
    }
}

static bool lacks_models(const sk_modbus_unit *unit)
{
    return unit->map->is_sunspec && !unit->knows_models;
}

static void end_visit(sk_modbus_unit *unit)
{
    unit->due_ms = unit->deadline_ms = UINT64_MAX;
    unit->is_ailing = false;
    for (size_t i = 0; i < unit->map->count; i++) {
        const sk_modbus_reading *reading = &unit->readings[i];
        unit->is_ailing |= reading->is_ailing;
        if (reading->is_ailing || unit->map->points[i].is_write_only) continue;
        unit->due_ms = sk_earlier(unit->due_ms, reading->due_ms);
        unit->deadline_ms = sk_earlier(unit->deadline_ms, reading->due_ms + period_of(unit, i));
    }
    bool was_expected = unit->visit == SK_MODBUS_RETRY && !unit->misses && unit->due_ms != UINT64_MAX &&
                        unit->failure != SK_MODBUS_CLOSED && !lacks_models(unit);
    if (unit->has_answered) {
        unit->outcome = 0;
        unit->misses = 0;
    } else if (unit->failure && !was_expected) {
        unit->outcome = unit->failure;
        unit->misses++;
    }
    if (unit->misses || unit->visit == SK_MODBUS_RETRY) unit->retry_from = unit->at;
    unit->is_ailing |= unit->misses > 0;
    unit->visit = SK_MODBUS_NO_VISIT;
}

// These two return whether the visit goes on.
static bool learn_models(sk_modbus_unit *unit)
{
    sk_modbus_map found = {0};
    unit->failure = sk_modbus_sunspec_discover(unit->line, unit->number, &found);
    if (unit->failure) return false;
    free_readings(unit);
    if (unit->models) sk_modbus_map_deinit(unit->models);
    else unit->models = sk_alloc(sizeof *unit->models);
    *unit->models = found;
    unit->map = unit->models;
    unit->knows_models = true;
    unit->retry_from = 0;
    sk_modbus_unit_begin(unit, SK_MODBUS_WHOLE, 0);
    return true;
}

static bool read_block(sk_modbus_unit *unit, sk_modbus_clock *clock)
{
    uint16_t values[SK_MODBUS_BITS_MAX];
    block asked = next_block(unit);
    int outcome = unit->failure = request(unit, unit->line, &asked, values);
    bool is_timed_out = sk_modbus_line_timed_out(unit->line, outcome), was_timed_out = unit->was_timed_out;
    unit->was_timed_out = is_timed_out;
    unit->has_answered |= sk_modbus_is_answer(outcome);
    if (outcome >= SK_MODBUS_BAD_ADDRESS && outcome <= SK_MODBUS_DEVICE_FAILURE && asked.points > 1) {
        halve(unit, &asked);
        return true;
    }
    // A unit that has given values and now answers nothing is switched off, and smaller requests will not help.
    bool is_ignored = outcome == SK_MODBUS_SILENT || outcome == SK_MODBUS_NO_PATH || outcome == SK_MODBUS_NO_TARGET;
    if (is_ignored && asked.points > 1 && unit->readings[asked.from].outcome == outcome &&
        !(unit->misses && unit->is_proven))
        halve(unit, &asked);
    sk_ns ago = sk_client_now() - unit->line->read_at;
    take_block(unit, &asked, outcome, values, sk_modbus_clock_ms(clock) - ago / SK_MS, clock->steps_ms);
    if (lacks_models(unit)) { // they have moved, as when an inverter is switched from integers to floats
        unit->has_answered = false;
        unit->failure = SK_MODBUS_NO_MODELS;
        return false;
    }
    return unit->left && (!is_timed_out || (unit->visit == SK_MODBUS_WHOLE && unit->has_answered && !was_timed_out));
}

bool sk_modbus_unit_step(sk_modbus_unit *unit, sk_modbus_clock *clock)
{
    SK_ASSERT(unit->visit);
    bool goes_on = lacks_models(unit) ? learn_models(unit) : unit->left && read_block(unit, clock);
    if (!goes_on) end_visit(unit);
    return goes_on;
}

void sk_modbus_unit_read_point(sk_modbus_unit *unit, sk_modbus_line *line, size_t index)
{
    uint16_t values[SK_MODBUS_REGISTERS_MAX];
    block asked = block_of(unit, index);
    decode(unit, index, request(unit, line, &asked, values), values, asked.low);
}

void sk_modbus_unit_make_due(sk_modbus_unit *unit)
{
    for (size_t i = 0; unit->readings && i < unit->map->count; i++) unit->readings[i].due_ms = 0;
    unit->due_ms = unit->deadline_ms = 0;
}

void sk_modbus_unit_deinit(sk_modbus_unit *unit)
{
    free_readings(unit);
    if (unit->models) sk_modbus_map_deinit(unit->models);
    sk_free(unit->models);
    unit->models = NULL;
}

bool sk_modbus_unit_complain(const sk_modbus_unit *unit, sk_buffer *out)
{
    enum { NAMED_MAX = 3 };
    if (unit->outcome == SK_MODBUS_CLOSED) sk_buffer_append_text(out, unit->line->port.problem);
    else if (unit->outcome) sk_buffer_printf(out, "unit %u: %s", unit->number, sk_modbus_outcome_text(unit->outcome));
    if (unit->outcome) return true;
    size_t failed = 0;
    for (size_t i = 0; unit->readings && i < unit->map->count; i++) {
        if (sk_modbus_has_failed(&unit->readings[i]) && !unit->map->points[i].is_hidden && failed++ < NAMED_MAX)
            sk_buffer_printf(out, "%s%s (%s)", failed > 1 ? ", " : "", unit->map->points[i].name,
                             sk_modbus_outcome_text(unit->readings[i].outcome));
    }
    if (failed > NAMED_MAX) sk_buffer_printf(out, " and %zu more", failed - NAMED_MAX);
    return failed;
}
