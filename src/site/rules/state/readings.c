#include "site/rules/state/readings.h"

enum { INVALID_SAMPLES_MAX = 256 }; // it decides outcomes

static sk_sample convert(const sk_rule_readings *self, sk_sample sample)
{
    double value = sk_calibrated(&self->calibration, sample.time, sample.value);
    return (sk_sample){sample.time, sk_rule_is_valid(self->rule, value) ? value : NAN};
}

static size_t load(const sk_series *series, uint64_t time, bool back, sk_sample *block, uint64_t *work)
{
    const sk_rule_readings *self = (const sk_rule_readings *)series;
    size_t count = self->stored->load(self->stored, time, back, block, work);
    for (size_t i = 0; i < count; i++) block[i] = convert(self, block[i]);
    return count;
}

const sk_series *sk_rule_readings_of(sk_rule_readings *room, const sk_rule *rule, const sk_series *stored)
{
    // A rule without windows meets each reading, and applies its own range then.
    if (!sk_calibration_read(stored->description, &room->calibration) && !(rule->has_range && rule->window_ms))
        return stored;
    room->stored = stored;
    room->rule = rule;
    room->series = *stored;
    room->series.load = load;
    room->series.newest = convert(room, stored->newest);
    return &room->series;
}

const sk_series *sk_rule_readings_source(const sk_series *readings)
{
    return readings->load == load ? ((const sk_rule_readings *)readings)->stored : readings;
}

sk_sample sk_rule_reading(const sk_series *readings, sk_sample stored)
{
    return readings->load == load ? convert((const sk_rule_readings *)readings, stored) : stored;
}

bool sk_rule_last_valid(sk_series_reader *reader, const sk_rule *rule, uint64_t until, sk_sample *out)
{
    for (size_t i = 0; i < INVALID_SAMPLES_MAX && sk_series_last_until(reader, until, out); i++) {
        if (sk_rule_is_valid(rule, out->value)) return true;
        if (!out->time) break;
        until = out->time - 1;
    }
    return false;
}

bool sk_rule_first_valid(sk_series_reader *reader, const sk_rule *rule, uint64_t from, sk_sample *out)
{
    for (size_t i = 0; i < INVALID_SAMPLES_MAX && sk_series_first_from(reader, from, out); i++) {
        if (sk_rule_is_valid(rule, out->value)) return true;
        from = out->time + 1;
    }
    return false;
}
