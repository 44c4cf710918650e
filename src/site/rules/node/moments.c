#include "site/rules/node/moments.h"

#include "base/assert.h"

enum { LARGE_GROUP = 64 };

// Consecutive samples of one input. Its key is the group, the time of the first, and the input's identity.
typedef struct sample_run {
    uint64_t selector;
    uint64_t late_to; // 1 + the time of the last, if they are late. Else it is 0, and the input has that time
} sample_run;

bool sk_moments_are_spared(const sk_rule_inputs *inputs, const sk_watched_input *input)
{
    return inputs->by_group.tree.count > LARGE_GROUP && sk_ordered_count(&inputs->by_group, input->group) > LARGE_GROUP;
}

bool sk_moments_has_toggle(const sk_watched_input *before, const sk_series *series)
{
    sk_sample sample = before->verdict.reading;
    double other = 1 - sample.value;
    sk_series_reader reader;
    if (other != 0 && other != 1) return false;
    sk_series_reader_init(&reader, series);
    while (sk_series_first_from(&reader, sample.time + 1, &sample)) {
        if (sample.value == other) return true;
    }
    return false;
}

void sk_moments_add(sk_ordered *moments, sk_watched_input *input, uint64_t from, uint64_t to, bool are_late)
{
    sk_ordered_key key = SK_ORDERED_KEY(input->group, from, input->identity);
    sample_run run = {input->selector, are_late ? to + 1 : 0};
    sample_run listed;
    bool is_listed = are_late ? sk_ordered_get(moments, key, &listed, sizeof run) : input->unjudged_to != 0;
    if (are_late && is_listed && listed.late_to) is_listed = listed.late_to > to;
    if (!is_listed) sk_ordered_put(moments, key, &run, sizeof run);
    if (!are_late) input->unjudged_to = to + 1;
}

void sk_moments_add_present(sk_ordered *moments, uint64_t group)
{
    sk_ordered_put(moments, SK_ORDERED_KEY(group, SK_MOMENT_PRESENT, 0), &(sample_run){0}, sizeof(sample_run));
}

bool sk_moments_peek(const sk_ordered *moments, uint64_t group, sk_moment *out)
{
    sk_ordered_key key = SK_ORDERED_KEY(group, 0, 0);
    sample_run run;
    if (!sk_ordered_from(moments, &key, &run, sizeof run)) return false;
    *out = (sk_moment){key.first, key.second, .is_late = run.late_to != 0};
    return true;
}

bool sk_moments_find_next(const sk_look *look, const sk_watched_input *input, uint64_t *time, uint64_t end)
{
    sk_series_store room;
    sk_series series;
    sk_series_reader reader;
    sk_sample next;
    if (*time + 1 >= end || !sk_look_series(look, input, &room, &series)) return false;
    sk_series_reader_init(&reader, &series);
    if (!sk_series_first_from(&reader, *time + 1, &next) || next.time >= end) return false;
    *time = next.time;
    return true;
}

sk_moment sk_moments_take(sk_ordered *moments, uint64_t group, const sk_look *look)
{
    sk_ordered_key key = SK_ORDERED_KEY(group, 0, 0);
    sample_run run;
    bool exists = sk_ordered_from(moments, &key, &run, sizeof run);
    SK_ASSERT(exists);
    sk_ordered_remove(moments, key);
    sk_moment moment = {key.first, key.second, .is_late = run.late_to != 0};
    if (moment.time == SK_MOMENT_PRESENT ||
        !sk_ordered_get(&look->inputs->by_group, SK_ORDERED_KEY(moment.group, run.selector, key.third), &moment.input,
                        sizeof(sk_watched_input *)))
        return moment;
    uint64_t end = moment.is_late ? run.late_to : moment.input->unjudged_to, next = moment.time;
    if (!moment.is_late) moment.input->unjudged_to = 0;
    if (sk_moments_find_next(look, moment.input, &next, end))
        sk_moments_add(moments, moment.input, next, end - 1, moment.is_late);
    return moment;
}
