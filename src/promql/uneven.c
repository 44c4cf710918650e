#include "promql/uneven.h"

void sk_uneven_begin(sk_uneven_pass *pass)
{
    *pass = (sk_uneven_pass){.first.time = INT64_MIN, .reached = INT64_MIN};
}

static bool find_neighbours(sk_uneven_pass *pass, sk_sample_cursor *cursor, int64_t time)
{
    SK_RESUME(pass->line)
    {
        SK_AWAIT(pass->line, sk_sample_cursor_seek_back(cursor, time));
        pass->before = sk_sample_cursor_behind(cursor);
        SK_AWAIT(pass->line, sk_sample_cursor_seek(cursor, time + 1));
        pass->first = sk_sample_cursor_ahead(cursor);
    }
    return sk_finished(&pass->line);
}

// Samples mislead if they leave out a tenth of the time at one end, or if weighing them by time moves their mean by a
// tenth of their range. Neither can happen at a steady pace.
static bool misleads(const sk_uneven_pass *pass)
{
    const sk_rollup *samples = &pass->samples;
    if (samples->count < 2 || samples->min == samples->max) return false;
    double silent_ms = fmax((double)(samples->first.time - pass->from), (double)(pass->reached - samples->last.time));
    if (silent_ms > 2.5 * (double)samples->pause_ms && silent_ms > (double)(pass->reached - pass->from) / 10)
        return true;
    double by_count = (samples->sum - samples->last.value) / (double)(samples->count - 1);
    double by_time = samples->area / (double)(samples->last.time - samples->first.time);
    return fabs(by_count - by_time) > (samples->max - samples->min) / 10;
}

void sk_uneven_end(sk_uneven_pass *pass, sk_evaluation *evaluation)
{
    if (misleads(pass)) sk_evaluation_note_uneven(evaluation, pass->from, pass->reached + 1);
    pass->samples = (sk_rollup){0};
    pass->from = pass->reached;
}

// Windows that overlap are judged in stretches of about one window's length, so that no sample is read twice.
static bool weigh(sk_uneven_pass *pass, sk_sample_cursor *cursor, const sk_step_window *window)
{
    if (pass->reached < window->start) {
        sk_uneven_end(pass, cursor->evaluation);
        pass->from = pass->reached = window->start;
    }
    while (pass->reached < window->end) {
        sk_points points;
        if (!sk_sample_cursor_take(cursor, &pass->reached, window->end, &points)) return false;
        if (!points.closes) {
            if (points.count) sk_rollup_add(&pass->samples, points.samples, points.count);
            continue;
        }
        // Where a bucket lacks single samples, a note says so already.
        for (size_t i = 0; i < points.count; i++) {
            if (!points.closes[i]) {
                sk_rollup_add(&pass->samples, &points.samples[i], 1);
            } else {
                pass->samples = (sk_rollup){0};
                pass->from = points.samples[i].time;
            }
        }
    }
    if (pass->from <= window->start) sk_uneven_end(pass, cursor->evaluation);
    return true;
}

bool sk_uneven_check(sk_uneven_pass *pass, sk_sample_cursor *cursor, enum sk_function_code function,
                     const sk_step_window *window, double *value)
{
    if (function != SK_FN_CHANGES && function != SK_FN_RESETS) return weigh(pass, cursor, window);
    if (pass->first.time <= window->start && !find_neighbours(pass, cursor, window->start)) return false;
    double before = pass->before.value, first = pass->first.value;
    if (pass->before.time != INT64_MIN) *value += first < before || (function == SK_FN_CHANGES && first > before);
    return true;
}
