#include "promql/meter.h"

#include "promql/slip.h"

enum {
    HOUR_MS = 3600 * 1000,
    TIMES_AS_FAST = 32,          // a step this many times as fast as its neighbours is in doubt
    WRAP_STEPS = 4,              // a register wraps from within so many of its steps below the top
    GOES_ON_TIMES = 8,           // a rise goes on if it is neither so much greater nor so much smaller
    RESTARTS_SEARCHED = 8,       // readings on each side, for a restart that was not seen
    WITNESSES = 2,               // this many neighbours make a step usual; one could be a second mishap
    SEARCHES_MAX = 64,           // after this many doubts, only the nearest neighbours are checked
    STARTING_MS = 5 * 60 * 1000, // zeros of up to this time never last,
    LONG_ZEROS_MS = 6 * HOUR_MS, // and those beyond this always do
    WATCHED_MS = 5 * 60 * 1000,  // a restart that takes longer may be an exchange, or hide the use before it
    LONE_STEP_MAX = 10,          // a step up to this size needs no neighbours, as with a new plug's first use
};

void sk_meter_judge_open(sk_meter_judge *judge, const sk_meter_terms *terms, bool is_quiet)
{
    static const sk_meter_terms none;
    judge->terms = terms ? terms : &none;
    judge->is_quiet = is_quiet;
    judge->usual[0] = judge->usual[1] = 0;
    judge->doubts = 0;
    judge->line = judge->speed_line = 0;
}

bool sk_meter_zeros_last(int64_t ms, int64_t interval_ms)
{
    return ms > LONG_ZEROS_MS || (ms > STARTING_MS && ms * 2 / 5 > interval_ms);
}

bool sk_meter_begins_at_zero(const sk_meter_terms *terms, int64_t read, int64_t time)
{
    size_t count = terms->exchange_count;
    while (count && terms->exchanges[count - 1].time > time) count--;
    return count && terms->exchanges[count - 1].time > read && terms->exchanges[count - 1].new_reading == 0;
}

static double difference_of(const sk_counter_move *step)
{
    return step->after.value - step->before.value;
}

static double surplus_of(const sk_counter_move *step)
{
    return step->bucket ? sk_bucket_surplus(step->bucket) : 0;
}

// At least one, since a meter that shows whole units counts each of them between two readings, however close those are.
static double hours_of(double ms)
{
    return ms > HOUR_MS ? ms / HOUR_MS : 1;
}

static double ms_of(const sk_counter_move *step)
{
    return (double)(step->after.time - step->before.time);
}

// The time in which the meter has counted this amount. After a restart that begins at its last zero, however long it
// has shown zero before.
static double counting_ms(const sk_meter_terms *terms, const sk_counter_move *step, double amount)
{
    bool restarts = terms->falls == SK_FALLS_RESTART && step->zeros_last && amount == step->after.value;
    return restarts ? (double)step->after_zero_ms : ms_of(step);
}

// Whether the meter may be one that never restarts. Only the owner can rule that out (meter_terms.h).
static bool may_be_lifelong(const sk_meter_terms *terms)
{
    return terms->falls == SK_FALLS_UNDECLARED || (terms->falls == SK_FALLS_RESTART && !terms->zeros_restart);
}

static bool is_long(const sk_counter_move *step)
{
    return !step->bucket && ms_of(step) > SK_METER_LONG_STEP_MS;
}

// The greatest power of ten up to a positive number, within what a person would type.
static double round_figure(double number)
{
    double power = 1;
    while (power * 10 <= number && power < 1e18) power *= 10;
    while (power > number && power > 1e-9) power /= 10;
    return power;
}

static void doubt(sk_meter_use *use, const sk_counter_move *step, enum sk_doubt_reason reason, double figure)
{
    if (!sk_doubt_gives_way(&use->doubt)) return;
    use->doubt = (sk_doubt){reason, step->after.time, step->before.value, step->after.value, .figure = figure};
    const sk_rollup *bucket = step->bucket;
    if (reason == SK_DOUBT_ZEROS) use->doubt.after = 0;
    else if (bucket && sk_bucket_surplus(bucket) != 0 && !bucket->missing)
        use->doubt.before = bucket->max, use->doubt.after = bucket->min;
}

static void doubt_reading(sk_meter_use *use, const sk_counter_move *step, bool is_later_one)
{
    if (!sk_doubt_gives_way(&use->doubt)) return;
    doubt(use, step, SK_DOUBT_READING, 0);
    if (!is_later_one) use->doubt.time = step->before.time;
}

// ---- Booking ----

static bool is_exchanged(const sk_meter_terms *terms, const sk_counter_move *step)
{
    int64_t time = sk_meter_next_exchange(terms, step->before.time);
    return time <= step->after.time && time != INT64_MAX;
}

static void doubt_speed(const sk_meter_judge *judge, sk_meter_use *use, const sk_counter_move *step,
                        enum sk_doubt_reason reason, double amount)
{
    if (!sk_doubt_gives_way(&use->doubt)) return;
    doubt(use, step, reason, 10 * round_figure(fabs(amount) / hours_of(counting_ms(judge->terms, step, amount))));
    use->doubt.hides_use = amount < 0 && judge->terms->falls != SK_FALLS_NET;
    if (!is_exchanged(judge->terms, step)) return;
    use->doubt.reason = SK_DOUBT_MISFIT;
    use->doubt.time = sk_meter_next_exchange(judge->terms, step->before.time);
}

static double scale_at(sk_promql_source *source, int64_t time)
{
    double scale = 1;
    (void)source->reception(source, time, &scale);
    return scale;
}

// Each meter's part has the scale of its own readings, so all are converted to that of the last one.
// Where a lower meter took over within a bucket, its extremes are the readings around the exchange.
static double book_exchanges(const sk_meter_terms *terms, sk_promql_source *source, const sk_counter_move *step,
                             sk_meter_use *use)
{
    use->scale = scale_at(source, step->after.time);
    double ratio = scale_at(source, step->before.time) / use->scale;
    use->amount *= ratio; // converts the amount of the step that leads to this bucket
    const sk_rollup *bucket = step->bucket;
    bool shows =
        bucket && !bucket->missing && difference_of(step) < 0 && bucket->min != 0 && terms->falls != SK_FALLS_NET;
    double amount = 0, from = step->before.value, old_reading = shows ? bucket->max : NAN;
    bool lacks = false, falls = false;
    int64_t time = 0;
    for (const sk_meter_exchange *one = terms->exchanges; one < terms->exchanges + terms->exchange_count; one++) {
        if (one->time <= step->before.time || one->time > step->after.time) continue;
        double part = (isnan(one->old_reading) ? old_reading : one->old_reading) - from;
        if (isnan(part)) lacks = true;
        else amount += part * ratio;
        falls |= part < 0;
        ratio = scale_at(source, one->time) / use->scale;
        from = one->new_reading;
        old_reading = NAN;
        time = one->time;
    }
    if (isnan(from) && shows) from = bucket->min;
    if ((bucket || is_long(step)) && (lacks || isnan(from))) {
        use->is_unsettled = true;
        use->doubt = (sk_doubt){SK_DOUBT_UNSETTLED, time, step->before.value, step->after.value, .figure = 0};
    } else if (is_long(step) && (falls || step->after.value < from) && terms->falls != SK_FALLS_NET) {
        use->doubt = (sk_doubt){SK_DOUBT_MISFIT, time, step->before.value, step->after.value, .figure = 0};
    }
    return isnan(from) ? amount : amount + (step->after.value - from);
}

// A reading far below the register's top that falls has restarted.
static bool book_wrap(double size, const sk_counter_move *step, double *out)
{
    double difference = difference_of(step), surplus = surplus_of(step);
    if (fabs(surplus) > size / 2) *out = difference + size * rint(surplus / size);
    else if (surplus != 0) return false;
    else if (difference < -size / 2 && difference >= -size) *out = difference + size;
    else if (difference > 0.9 * size && difference <= size) *out = difference - size;
    else return false;
    return true;
}

// It is a guess if the meter has fallen in a way that nobody has declared.
static sk_counter_use book_without_wrap(const sk_meter_terms *terms, const sk_counter_move *step)
{
    double before = step->before.value, after = step->after.value;
    sk_counter_use use = {after - before, false};
    if (before == 0 || terms->falls == SK_FALLS_NET) return use;
    bool restarts = terms->falls == SK_FALLS_RESTART;
    if (step->bucket) {
        use.amount = step->bucket->rise;
        use.is_guess =
            (step->bucket->rise_is_guess || step->bucket->pause_ms > WATCHED_MS) && surplus_of(step) != 0 && !restarts;
        return use;
    }
    bool is_possible = terms->most == 0 || after <= terms->most * hours_of(counting_ms(terms, step, after));
    if (terms->zeros_restart && step->zeros_last && is_possible) return (sk_counter_use){after, false};
    // A small fall between close readings is jitter.
    double kept = is_long(step) ? before : 0.9 * before;
    if (terms->zeros_restart) return (sk_counter_use){before > 0 && after < kept ? after : use.amount, false};
    use = sk_counter_step(before, after, step->over_zero);
    use.is_guess |= before > 0 && ms_of(step) > WATCHED_MS;
    restarts &= !is_long(step) || after < before / 16; // else it may have repeated an old reading
    use.is_guess &= (before < 0 || use.amount != after - before) && !(restarts && use.amount == after);
    return use;
}

static sk_counter_use book(const sk_meter_terms *terms, const sk_counter_move *step)
{
    sk_counter_use use = {0};
    bool wraps = terms->falls == SK_FALLS_WRAP && step->before.value != 0 && book_wrap(terms->wrap, step, &use.amount);
    return wraps ? use : book_without_wrap(terms, step);
}

static bool is_plain(const sk_meter_judge *judge, const sk_counter_move *step)
{
    return step->bucket ? surplus_of(step) == 0 : judge->booked.amount == difference_of(step);
}

static void doubt_zeros(const sk_meter_judge *judge, const sk_counter_move *step, sk_meter_use *use)
{
    const sk_meter_terms *terms = judge->terms;
    const sk_rollup *bucket = step->bucket;
    if (step->before.value == 0 || !is_plain(judge, step)) return;
    bool hides_zeros =
        bucket && !bucket->missing && bucket->min == 0 && bucket->first.value != 0 && bucket->last.value != 0;
    if (terms->zeros_restart) use->is_unsettled |= hides_zeros;
    else if (step->zeros_last || (hides_zeros && ms_of(step) > LONG_ZEROS_MS)) doubt(use, step, SK_DOUBT_ZEROS, 0);
}

// No reading tells how much of a long step was counted before its scale changed. An exchange at that time would.
static void doubt_scale(sk_promql_source *source, const sk_counter_move *step, sk_meter_use *use)
{
    if (!is_long(step) || !source->reception || difference_of(step) == 0 || use->doubt.reason) return;
    double first = scale_at(source, step->before.time);
    for (int64_t time = step->before.time; time < step->after.time;) {
        double scale = 1;
        int64_t end = source->reception(source, time, &scale).end;
        if (scale != first) {
            use->doubt = (sk_doubt){SK_DOUBT_UNSETTLED, time, step->before.value, step->after.value, .figure = 0};
            return;
        }
        time = end;
    }
}

// ---- A declared limit ----

// Whether the step's reading on this side lies far from both of its neighbours, which agree.
static bool is_misread(const sk_neighbours *all, size_t index, double far, double near)
{
    const sk_neighbour_side *side = &all->sides[index];
    double own = side->readings[0], other = all->sides[!index].readings[0];
    return side->count > 1 && side->readings[1] != 0 && other != 0 && fabs(side->readings[1] - other) <= near &&
           fabs(own - other) > far && fabs(own - side->readings[1]) > far;
}

static double limit_of(const sk_meter_judge *judge, const sk_counter_move *step)
{
    return judge->terms->most * hours_of(counting_ms(judge->terms, step, judge->booked.amount));
}

// Whether the meter also rises beyond its limit right before or after the step, and by about as much. No misreading does
// that, and no exchange. Among buckets it takes two neighbours to cover an hour.
static bool goes_on(const sk_meter_judge *judge, double amount)
{
    for (size_t index = 0; index < SK_SIDES; index++) {
        const sk_neighbour_side *side = &judge->neighbours.sides[index];
        double sign = index == SK_SIDE_AFTER ? 1 : -1, ms = 0;
        for (size_t at = 1; at < side->count && at < 3; at++) {
            if (side->readings[at] == 0 || sign * (side->readings[at] - side->readings[at - 1]) < 0) break;
            double rise = sign * (side->readings[at] - side->readings[0]);
            ms += (double)side->intervals_ms[at];
            if (rise > judge->terms->most * hours_of(ms) && rise < amount * GOES_ON_TIMES &&
                amount < rise * GOES_ON_TIMES)
                return true;
        }
    }
    return false;
}

static double apply_limit(const sk_meter_judge *judge, const sk_counter_move *step, sk_meter_use *use)
{
    const sk_neighbours *all = &judge->neighbours;
    double limit = limit_of(judge, step), amount = judge->booked.amount;
    if (!is_exchanged(judge->terms, step)) {
        bool leaves = is_misread(all, SK_SIDE_AFTER, limit, 2 * limit);
        bool returns = is_misread(all, SK_SIDE_BEFORE, limit, 2 * limit);
        if (leaves || returns) {
            if (is_long(step)) doubt_reading(use, step, leaves);
            // Between two wrong readings the right one looks wrong too, and its use is lost.
            if (leaves && returns) doubt_speed(judge, use, step, SK_DOUBT_DISCARDED, difference_of(step));
            return leaves ? 0 : step->after.value - all->sides[SK_SIDE_BEFORE].readings[1];
        }
        if (fabs(amount) > limit && step->bucket && fabs(difference_of(step)) <= limit) return difference_of(step);
    }
    if (fabs(amount) <= limit) {
        if (judge->booked.is_guess) doubt(use, step, SK_DOUBT_RESTART, 0);
        return amount;
    }
    bool counts = step->before.value != 0 && is_plain(judge, step) && goes_on(judge, amount);
    doubt_speed(judge, use, step, counts ? SK_DOUBT_JUMP : SK_DOUBT_DISCARDED, amount);
    return counts ? amount : 0;
}

// ---- Speed ----

typedef struct testimony {
    size_t heard, agreeing;
    double usual; // a step that they would agree to at any interval
} testimony;

// Whether the change to this reading is more or less taken back by the one before or after it.
static bool is_undone(const sk_neighbours *all, size_t index, size_t at)
{
    const sk_neighbour_side *side = &all->sides[index];
    const double *readings = side->readings;
    double near = fabs(readings[at] - readings[at - 1]) / 8;
    return fabs(readings[at] - (at > 1 ? readings[at - 2] : all->sides[!index].readings[0])) < near ||
           (at + 1 < side->count && fabs(readings[at + 1] - readings[at - 1]) < near);
}

// Whether the meter comes back from a zero at about the reading that it had before. Then that zero may be false.
static bool resumes(const sk_neighbours *all, size_t index, size_t at)
{
    const sk_neighbour_side *side = &all->sides[index];
    if (index == SK_SIDE_AFTER ? at < 2 : at + 1 >= side->count) return false;
    double to = side->readings[at - !index], before = side->readings[index == SK_SIDE_AFTER ? at - 2 : at + 1];
    return to > before && (to - before) * TIMES_AS_FAST < to;
}

// Asks the ordinary steps among the neighbours whether the meter could have counted this much.
static testimony hear(const sk_meter_judge *judge, const sk_counter_move *step, double amount)
{
    testimony said = {.usual = INFINITY};
    double own_ms = counting_ms(judge->terms, step, amount);
    for (size_t index = 0; index < SK_SIDES; index++) {
        const sk_neighbour_side *side = &judge->neighbours.sides[index];
        for (size_t at = 1; at < side->count && said.agreeing < WITNESSES; at++) {
            double from = side->readings[at - index], to = side->readings[at - !index];
            bool is_restart =
                from == 0 && judge->terms->zeros_restart && step->over_zero && !resumes(&judge->neighbours, index, at);
            bool is_odd =
                from == 0 || to == 0 || (from > 0 && to < from / 2) || is_undone(&judge->neighbours, index, at);
            if (is_odd && !is_restart) continue;
            double ms = (double)side->intervals_ms[at], size = TIMES_AS_FAST * fabs(to - from);
            if (ms > own_ms) size *= hours_of(own_ms) / hours_of(ms);
            bool is_longer = own_ms > ms && (to > from) == (amount > 0); // no outage explains a fall
            said.heard++;
            if (!(fabs(amount) <= (is_longer ? size * own_ms / ms : size))) continue;
            said.agreeing++;
            if (size < said.usual) said.usual = size;
        }
    }
    return said;
}

static bool is_usual(const sk_meter_judge *judge, const sk_counter_move *step, double amount)
{
    testimony said = hear(judge, step, amount);
    if (said.heard) return said.agreeing >= WITNESSES || 2 * said.agreeing >= said.heard;
    if (judge->terms->zeros_restart) return true;
    return fabs(amount) <= LONE_STEP_MAX || fabs(amount) * SK_COUNTER_GROWTH_MAX <= fabs(step->after.value);
}

static bool may_hide_restart(const sk_meter_judge *judge, const sk_counter_move *step)
{
    return judge->terms->zeros_restart && is_long(step) && !step->over_zero && step->before.value > 0 &&
           step->after.value >= 0.9 * step->before.value && !is_exchanged(judge->terms, step);
}

// Whether the meter has been back at over half of its reading when it was first read after a restart. Then a rise may
// hide one too.
static bool restarts_unseen(const sk_meter_judge *judge, const sk_counter_move *step)
{
    for (size_t index = 0; index < SK_SIDES; index++) {
        const sk_neighbour_side *side = &judge->neighbours.sides[index];
        for (size_t at = 1; at < side->count && at < RESTARTS_SEARCHED; at++) {
            double from = side->readings[at - index], to = side->readings[at - !index];
            if (to < from && to > from / 2 && side->intervals_ms[at] > SK_METER_LONG_STEP_MS) return true;
        }
    }
    return difference_of(step) < 0;
}

// Whether the step counts as a wrap, although nothing shows that the register came near its top.
static bool may_not_wrap(const sk_meter_judge *judge, const sk_counter_move *step)
{
    const sk_meter_terms *terms = judge->terms;
    double amount;
    if (terms->falls != SK_FALLS_WRAP || is_exchanged(terms, step) || (step->bucket && step->bucket->missing))
        return false;
    if (step->before.value == 0 || !book_wrap(terms->wrap, step, &amount) || amount <= difference_of(step))
        return false;
    // A meter that shows zero has come to its top before, however long the zeros last.
    const sk_neighbour_side *side = &judge->neighbours.sides[SK_SIDE_BEFORE];
    sk_counter_move climb = *step;
    if (step->over_zero && side->count > 1) climb.after.time = climb.before.time + side->intervals_ms[1];
    double rest = terms->wrap - (step->bucket ? step->bucket->max : step->before.value);
    testimony said = hear(judge, &climb, fmax(rest, 0) * TIMES_AS_FAST / WRAP_STEPS);
    return !said.agreeing && (said.heard || rest > terms->wrap / 100);
}

// Runs take a rise as it is, so it must not be large enough for a register that wraps backwards, or hide a restart.
static void remember_usual(sk_meter_judge *judge, const sk_counter_move *step, double usual)
{
    if (may_hide_restart(judge, step)) usual = 0;
    if (judge->terms->falls == SK_FALLS_WRAP && usual > judge->terms->wrap / 2) usual = judge->terms->wrap / 2;
    judge->usual[step->among_buckets] = usual;
}

// Nor may a run take a rise that could lead back from a misreading.
static void learn_usual(sk_meter_judge *judge, const sk_counter_move *step, double usual)
{
    bool may_be_misread = may_be_lifelong(judge->terms) && is_long(step);
    remember_usual(judge, step, may_be_misread ? fmin(usual, fabs(step->after.value) / 10) : usual);
}

static bool is_vouched_for(sk_meter_judge *judge, const sk_counter_move *step)
{
    testimony said = hear(judge, step, judge->booked.amount);
    if (said.agreeing >= WITNESSES) learn_usual(judge, step, said.usual);
    return said.agreeing >= WITNESSES;
}

// A meter that is read rarely could count its whole reading in one step, so no speed betrays a digit that was left out.
static bool may_lead_back(const sk_meter_judge *judge, const sk_counter_move *step)
{
    return may_be_lifelong(judge->terms) && is_long(step) && step->before.value > 0 &&
           step->before.value < 0.9 * step->after.value;
}

// Whether the step takes back a fall that has counted as a restart.
static bool leads_back(const sk_meter_judge *judge, const sk_counter_move *step)
{
    const sk_neighbour_side *side = &judge->neighbours.sides[SK_SIDE_BEFORE];
    return may_lead_back(judge, step) && side->count > 1 && step->before.value < 0.9 * side->readings[1] &&
           step->after.value >= side->readings[1] && !is_exchanged(judge->terms, step) &&
           sk_meter_next_exchange(judge->terms, step->before.time - side->intervals_ms[1]) > step->before.time;
}

// The size of the register that the step seems to have wrapped around, or 0. Registers often count tenths or thousandths.
static double likely_wrap(const sk_meter_judge *judge, const sk_counter_move *step)
{
    if (judge->terms->falls == SK_FALLS_WRAP || judge->terms->zeros_restart || is_plain(judge, step)) return 0;
    double top = step->bucket ? step->bucket->max : fmax(step->before.value, step->after.value);
    double around = fabs(judge->booked.amount - difference_of(step));
    if (judge->booked.is_guess && around > top * (1 + 0x1p-30) && around < top * 1.01) return around;
    static const double sizes[] = {655.36, 6553.6, 4294967.296, 42949672.96, 429496729.6};
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        if (top < sizes[i] && top > 0.99 * sizes[i] && step->after.value < top / 2) return sizes[i];
    }
    return 0;
}

// The first reading after a restart within a bucket is its least. That was counted in a single step, whose speed the rest
// of the bucket hides. Returns what the whole bucket would have counted at that speed; 0: it shows no such reading.
static double at_speed_of_restart(const sk_meter_judge *judge, const sk_counter_move *step)
{
    const sk_rollup *bucket = step->bucket;
    bool shows = bucket && !bucket->missing && bucket->min > 0 && bucket->pause_ms && surplus_of(step) > 0 &&
                 judge->booked.amount == bucket->rise && !is_exchanged(judge->terms, step);
    return shows ? bucket->min * ms_of(step) / (double)bucket->pause_ms : 0;
}

static bool restarts_too_fast(const sk_meter_judge *judge, const sk_counter_move *step)
{
    double amount = at_speed_of_restart(judge, step);
    return amount > fabs(judge->booked.amount) && !is_usual(judge, step, amount);
}

// Finds the likeliest reason for a step that nothing vouches for.
static void diagnose(sk_meter_judge *judge, const sk_counter_move *step, sk_meter_use *use)
{
    double amount = judge->booked.amount, difference = difference_of(step), size = fabs(difference);
    bool is_fast = !is_usual(judge, step, amount) || restarts_too_fast(judge, step);
    if (!is_fast && !judge->booked.is_guess) {
        if (!is_vouched_for(judge, step) && ms_of(step) <= HOUR_MS) remember_usual(judge, step, fabs(amount));
        return;
    }
    judge->doubts++;
    const sk_neighbour_side *after = &judge->neighbours.sides[SK_SIDE_AFTER];
    bool is_back_at_zero = step->before.value == 0 && after->count > 1 && after->readings[1] == 0;
    bool leaves = is_misread(&judge->neighbours, SK_SIDE_AFTER, size / 2, size / 8);
    double surplus = step->zeros_last && !is_exchanged(judge->terms, step) ? amount - difference : surplus_of(step);
    bool is_spike = leaves || is_misread(&judge->neighbours, SK_SIDE_BEFORE, size / 2, size / 8);
    if (is_spike && is_long(step)) doubt_reading(use, step, leaves);
    else if (is_fast && (is_spike || (difference >= 0 && size < fabs(surplus) / 8)))
        doubt(use, step, SK_DOUBT_MISREAD, round_figure(fmax(size, fabs(amount)) / 2 / hours_of(ms_of(step))));
    else if (judge->booked.is_guess && size < fabs(amount) && is_usual(judge, step, difference))
        doubt(use, step, SK_DOUBT_BACKWARDS, 0);
    else if (is_fast && !is_back_at_zero) doubt_speed(judge, use, step, SK_DOUBT_JUMP, amount);
    else doubt(use, step, SK_DOUBT_RESTART, 0);
}

// Books the step. True: its speed is still to be judged.
static bool begin_step(sk_meter_judge *judge, sk_promql_source *source, const sk_counter_move *step, sk_meter_use *use)
{
    const sk_meter_terms *terms = judge->terms;
    sk_counter_use *booked = &judge->booked;
    if (is_exchanged(terms, step)) {
        *booked = (sk_counter_use){book_exchanges(terms, source, step, use), false};
        if (step->zeros_last && step->after.value != 0) doubt(use, step, SK_DOUBT_ZEROS, 0);
    } else {
        *booked = book(terms, step);
        if (!judge->is_quiet) doubt_scale(source, step, use);
        doubt_zeros(judge, step, use);
        double wrap = terms->falls == SK_FALLS_NET ? 0 : likely_wrap(judge, step);
        if (wrap != 0) doubt(use, step, SK_DOUBT_WRAP, wrap);
    }
    if (terms->most != 0 || judge->is_quiet)
        remember_usual(judge, step, judge->is_quiet ? fabs(step->after.value) : terms->most);
    double size =
        fmax(fabs(booked->amount), terms->most != 0 ? fabs(difference_of(step)) : at_speed_of_restart(judge, step));
    bool needs_neighbours =
        booked->is_guess || may_hide_restart(judge, step) || (terms->falls == SK_FALLS_WRAP && !is_plain(judge, step));
    if (judge->is_quiet || (!needs_neighbours && size <= judge->usual[step->among_buckets])) return false;
    if (!source->is_time_guessed || !source->is_time_guessed(source, step->before.time, step->after.time)) return true;
    if (booked->is_guess) doubt(use, step, SK_DOUBT_RESTART, 0);
    return false;
}

// The neighbours have been glanced at. May pause.
static bool judge_speed(sk_meter_judge *judge, sk_sample_cursor *cursor, const sk_counter_move *step, sk_meter_use *use)
{
    SK_RESUME(judge->speed_line)
    {
        if (may_hide_restart(judge, step)) {
            SK_AWAIT(judge->speed_line, sk_neighbours_read(&judge->neighbours, cursor, RESTARTS_SEARCHED));
            if (restarts_unseen(judge, step)) doubt(use, step, SK_DOUBT_UNSEEN, 0);
        }
        if (may_not_wrap(judge, step))
            SK_AWAIT(judge->speed_line, sk_neighbours_read(&judge->neighbours, cursor, SK_NEIGHBOURS_MAX));
        if (may_not_wrap(judge, step)) {
            judge->booked = (sk_counter_use){book_without_wrap(judge->terms, step).amount, true};
            doubt(use, step, SK_DOUBT_RESTART, 0);
        }
        if (judge->terms->most != 0) {
            SK_AWAIT(judge->speed_line, sk_neighbours_read(&judge->neighbours, cursor, 3));
            judge->booked.amount = apply_limit(judge, step, use);
            break;
        }
        if (may_lead_back(judge, step)) SK_AWAIT(judge->speed_line, sk_neighbours_read(&judge->neighbours, cursor, 2));
        if (leads_back(judge, step)) {
            doubt_reading(use, step, false);
            break;
        }
        bool is_vouched = is_vouched_for(judge, step) && !restarts_too_fast(judge, step);
        if (is_vouched && !judge->booked.is_guess) break;
        if ((!is_vouched || is_long(step)) && judge->doubts < SEARCHES_MAX)
            SK_AWAIT(judge->speed_line, sk_neighbours_read(&judge->neighbours, cursor, SK_NEIGHBOURS_MAX));
        diagnose(judge, step, use);
    }
    return sk_finished(&judge->speed_line);
}

static bool may_slip(const sk_meter_judge *judge, const sk_counter_move *step, const sk_meter_use *use)
{
    return judge->booked.amount < 0 && difference_of(step) < 0 && sk_meter_doubts_falls(judge) && !use->doubt.reason &&
           is_plain(judge, step) && !is_exchanged(judge->terms, step);
}

bool sk_meter_judge_step(sk_meter_judge *judge, sk_sample_cursor *cursor, const sk_counter_move *step,
                         sk_meter_use *use)
{
    SK_RESUME(judge->line)
    {
        if (begin_step(judge, cursor->evaluation->source, step, use)) {
            sk_neighbours_glance(&judge->neighbours, cursor, step->before, step->after);
            SK_AWAIT(judge->line, judge_speed(judge, cursor, step, use));
        } else if (may_slip(judge, step, use)) {
            sk_neighbours_glance(&judge->neighbours, cursor, step->before, step->after);
        }
        // A step of days could fall by a tenth of the reading at a usual speed.
        if (judge->booked.amount < 0 && is_long(step) && may_be_lifelong(judge->terms) && !judge->is_quiet)
            doubt(use, step, SK_DOUBT_FALL, 0);
        if (!may_slip(judge, step, use) || sk_fall_is_made_up(&judge->neighbours, step)) break;
        SK_AWAIT(judge->line, sk_neighbours_read(&judge->neighbours, cursor, SK_SLIP_NEIGHBOURS));
        if (judge->neighbours.sides[SK_SIDE_AFTER].passed && !sk_fall_is_made_up(&judge->neighbours, step))
            doubt(use, step, SK_DOUBT_SLIP, 0);
    }
    if (use->is_unsettled && use->doubt.reason == SK_DOUBT_SLIP) use->doubt = (sk_doubt){0}; // `missing` says more
    use->amount += judge->booked.amount;
    return sk_finished(&judge->line);
}
