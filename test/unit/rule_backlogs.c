// Loggers upload random histories in pieces, in any order, and mixed with present readings. An excursion that has
// outlasted FOR is told at least once, and a healthy history raises nothing.
//
// But if a logger leaves a short excursion without its end and turns to something else, what is stored is a long one,
// and nothing shows that more will come. That may raise an alarm.
#include "base/prng.h"
#include "server/command/command.h"
#include "test/support/timed_node.h"

enum { LOGGERS = 32, SAMPLES = 50, STEP_MINUTES = 2, FOR_SAMPLES = 8, RULES = 3 };
enum order { OLDEST_FIRST, NEWEST_FIRST, SHUFFLED, ORDERS };
static const char *const conditions[RULES] = {"x > 5", "x + 0 > 5", "min_over_time(x[3m]) > 5"};

typedef struct uploads {
    uint64_t seed;
    int64_t pause_ms; // between two messages of a logger
} uploads;

typedef struct logger {
    enum order order;
    bool is_healthy, mixes;
    bool has_misled; // see above
    bool is_warm[SAMPLES], is_sent[SAMPLES];
    int unsent;
    int warm_ticks; // for which the present is still warm
    sk_buffer story;
} logger;

static void pass(int64_t ms)
{
    run_when_due(&site.w, (sk_ns)ms * SK_MS);
}

static int draw(sk_prng *random, int count)
{
    return (int)sk_prng_below(random, (uint64_t)count);
}

static void invent(logger *self, sk_prng *random)
{
    *self = (logger){(enum order)draw(random, ORDERS), draw(random, 2), draw(random, 2), .unsent = SAMPLES};
    self->warm_ticks = draw(random, 2) ? 1 + draw(random, 12) : 0;
    int length = self->is_healthy ? 1 + draw(random, FOR_SAMPLES - 3) : FOR_SAMPLES + 2 + draw(random, 6);
    int first = 1 + draw(random, SAMPLES - length - 2);
    for (int i = 0; i < length; i++) self->is_warm[first + i] = true;
    sk_buffer_printf(&self->story, "warm %d-%d:", first, first + length - 1);
}

// The first sample that an excursion lacks, if it outlasts FOR by those sent so far. -1: there is none.
static int open_end(const logger *self)
{
    int first = 0, next;
    while (first < SAMPLES && !(self->is_sent[first] && self->is_warm[first])) first++;
    for (next = first; next < SAMPLES && !(self->is_sent[next] && !self->is_warm[next]);) next++;
    if (first == SAMPLES || (next < SAMPLES && next - first < FOR_SAMPLES)) return -1;
    while (self->is_sent[first]) first++;
    return first;
}

static void send_present(logger *self, int number)
{
    self->has_misled |= self->is_healthy && open_end(self) >= 0;
    MUST("TS.ADD d%02d * %d", number, self->warm_ticks ? 9 : 2);
    sk_buffer_printf(&self->story, self->warm_ticks ? " W" : " C");
}

static void send_piece(logger *self, int number, sk_prng *random, int64_t began_ms)
{
    int size = 1 + draw(random, 12), way = self->order == NEWEST_FIRST ? -1 : 1;
    int at = self->order == SHUFFLED ? draw(random, SAMPLES) : way < 0 ? SAMPLES - 1 : 0;
    while (self->is_sent[at]) at = (at + way + SAMPLES) % SAMPLES;
    self->has_misled |= self->is_healthy && open_end(self) >= 0 && open_end(self) != at;
    sk_buffer command = {0};
    sk_buffer_printf(&self->story, " %d", at);
    for (; size && at >= 0 && at < SAMPLES && !self->is_sent[at]; size--, at += way, self->unsent--) {
        self->is_sent[at] = true;
        sk_buffer_printf(&command, " d%02d %" PRId64 " %d", number, began_ms + (at + 1) * STEP_MINUTES * MINUTE,
                         self->is_warm[at] ? 9 : 2);
    }
    sk_buffer_printf(&self->story, "-%d", at - way);
    MUST("TS.MADD%.*s", (int)command.size, (const char *)command.data);
    sk_buffer_deinit(&command);
}

static void act(logger *self, int number, int tick, sk_prng *random, int64_t began_ms)
{
    bool cools = tick && self->warm_ticks == 1;
    if (tick && self->warm_ticks) self->warm_ticks--;
    if (cools || (!tick && (self->warm_ticks || draw(random, 2))) || (self->mixes && self->unsent && !draw(random, 3)))
        send_present(self, number);
    else if (self->unsent) send_piece(self, number, random, began_ms);
}

static void count_alarms(int rule, int counts[LOGGERS])
{
    char request[64];
    snprintf(request, sizeof request, "XRANGE events%d - +", rule);
    sk_resp_value events = ask_value(&site.w, &site.client, request);
    for (size_t i = 0; i < events.count; i++) {
        const sk_resp_value *event = sk_resp_item(&events.items[i], 1);
        const uint8_t *digit = sk_resp_field(event, "series")->text.data;
        while (*digit < '0' || *digit > '9') digit++;
        if (sk_slice_equal_nocase(sk_resp_field(event, "event")->text, "firing"))
            counts[(digit[0] - '0') * 10 + digit[1] - '0']++;
    }
    sk_resp_value_deinit(&events);
}

static void uploads_are_judged_by_their_truth(void **state)
{
    static logger loggers[LOGGERS];
    const uploads *plan = *state;
    sk_prng random;
    sk_prng_init(&random, plan->seed);
    int64_t began_ms = true_ms();
    for (int i = 0; i < LOGGERS; i++) {
        invent(&loggers[i], &random);
        MUST("TS.ADD d%02d * 2 LABELS __name__ x device d%02d", i, i);
    }
    pass((SAMPLES + 1) * STEP_MINUTES * MINUTE - MINUTE);
    for (int i = 0; i < RULES; i++)
        MUST("RULE CREATE r%d WHEN '%s' FOR 15m UNKNOWN 1d SEVERITY warning TO events%d", i, conditions[i], i);
    pass(MINUTE);
    for (int tick = 0, busy = 1; busy; tick++, pass(plan->pause_ms)) {
        busy = 0;
        for (int i = 0; i < LOGGERS; i++) {
            act(&loggers[i], i, tick, &random, began_ms);
            busy += loggers[i].unsent + loggers[i].warm_ticks;
        }
    }
    for (int tick = 0; tick < 5; tick++, pass(4 * MINUTE)) {
        for (int i = 0; i < LOGGERS; i++) MUST("TS.ADD d%02d * 2", i);
    }
    for (int rule = 0; rule < RULES; rule++) {
        int counts[LOGGERS] = {0};
        count_alarms(rule, counts);
        for (int i = 0; i < LOGGERS; i++) {
            logger *one = &loggers[i];
            if (one->is_healthy ? counts[i] && !one->has_misled : !counts[i])
                fail_msg("seed %" PRIu64 ": %d alarms of %s for %.*s", plan->seed, counts[i], conditions[rule],
                         (int)one->story.size, (const char *)one->story.data);
        }
    }
    for (int i = 0; i < LOGGERS; i++) sk_buffer_deinit(&loggers[i].story);
}

// The argument is the first seed.
int main(int argc, char **argv)
{
    uint64_t seed = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
    uploads quick = {seed, 4000}, slow = {seed + 1, 40000};
    const struct CMUnitTest tests[] = {{"quick", uploads_are_judged_by_their_truth, site_open, site_close, &quick},
                                       {"slow", uploads_are_judged_by_their_truth, site_open, site_close, &slow}};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
