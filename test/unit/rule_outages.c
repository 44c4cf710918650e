// A leak alarm of a random form goes through power cuts, and its events are held against what the leak has truly done.
//
// Where docs/programming/alarms.md prefers a false alarm to a missed one, there is nothing to hold a rule to. So a history
// without a leak has no critical rule beside a slow meter, and no use in an outage that sensors' arithmetic adds to an amount.
//
//     test-unit-rule_outages [FIRST_SEED [COUNT]]
#include "base/prng.h"
#include "test/support/timed_node.h"

enum { HISTORIES = 100, STEP_MS = 30 * 1000, METERS = 2 };
// A leak STOPS or BEGINS at the end of the last outage. After one that IS_MENDED, the outages keep coming.
enum course { NONE, GOES_ON, STOPS, BEGINS, IS_MENDED, COURSES };

// Ordinary use is 1 a second, and a leak takes as much again between the inlet and the outlet. W is the window's seconds.
// Each limit is met when the leak fills 60% of the window.
static const char *const forms[] = {
    "increase(inlet[W]) > 1.6 * W",
    "rate(inlet[W]) > 1.6",
    "increase(inlet[W]) - increase(outlet[W]) > 0.6 * W",
    "rate(inlet[W]) - rate(outlet[W]) > 0.6",
    "increase(inlet[W]) / increase(outlet[W]) > 1.6",
    "avg_over_time(flow[W]) > 1.6",
    "quantile_over_time(0.4, flow[W]) > 1.6",
    "integrate(flow[W]) > 1.6 * W",
    "sum_over_time(litres[W]) > 1.6 * W",
};

typedef struct meter {
    int64_t every_ms, due_ms, count;
} meter;

typedef struct history {
    uint64_t seed;
    sk_prng random;
    sk_buffer story;
    meter meters[METERS];         // the inlet, which also reports `flow` and `litres`, and the outlet
    int64_t now_ms, confirmed_ms; // the second: when a time server sets the clock
    bool leaks, lacks_battery;
} history;

#define PICK(self, ...) \
    (const int64_t[]){__VA_ARGS__}[sk_prng_below(&(self)->random, sizeof(int64_t[]){__VA_ARGS__} / sizeof(int64_t))]

__attribute__((format(printf, 2, 3))) static void command(history *self, const char *format, ...)
{
    char line[500];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    sk_buffer_printf(&self->story, "%s\n", line);
    MUST("%s", line);
}

static void let_flow(history *self, int64_t ms)
{
    self->meters[0].count += ms / 1000 * (1 + self->leaks);
    self->meters[1].count += ms / 1000;
}

static void run(history *self, int64_t ms)
{
    for (int64_t end_ms = self->now_ms + ms; self->now_ms < end_ms; self->now_ms += STEP_MS) {
        for (meter *one = self->meters; one < self->meters + METERS; one++) {
            if (one->due_ms > self->now_ms) continue;
            one->due_ms += one->every_ms;
            const char *name = one == self->meters ? "inlet" : "outlet";
            MUST("TS.ADD %s * %" PRId64 " LABELS __name__ %s", name, one->count, name);
            if (one != self->meters) continue;
            MUST("TS.ADD flow * %d LABELS __name__ flow", 1 + self->leaks);
            MUST("TS.ADD litres * %" PRId64 " LABELS __name__ litres", one->every_ms / 1000 * (1 + self->leaks));
        }
        run_when_due(&site.w, STEP_MS * SK_MS);
        if (self->now_ms == self->confirmed_ms) site.error_ms = 0;
        let_flow(self, STEP_MS);
    }
}

static enum sk_clock_source from_card(sk_node_host *host)
{
    return SK_CLOCK_FROM_CARD | (site.error_ms ? 0 : SK_CLOCK_FROM_SERVER);
}

// Returns how long it takes until both meters have reported.
static int64_t cut_power_for(history *self, int64_t length_ms, bool stands_still)
{
    int64_t back_ms = 0;
    if (self->lacks_battery) {
        site.error_ms -= length_ms;
        site.ops.clock_source = from_card;
        int64_t guess_ms = PICK(self, MINUTE, 8 * MINUTE, DAY);
        self->confirmed_ms = self->now_ms + guess_ms;
        sk_buffer_printf(&self->story, "a guess of %" PRId64 " min follows ", guess_ms / MINUTE);
    }
    site_cut_power((sk_ns)length_ms * SK_MS);
    if (!stands_still) let_flow(self, length_ms);
    sk_buffer_printf(&self->story, "an outage of %" PRId64 " min; the meters are back after", length_ms / MINUTE);
    for (meter *one = self->meters; one < self->meters + METERS; one++) {
        int64_t wait_ms = PICK(self, 0, 4 * MINUTE, one->every_ms);
        one->due_ms = self->now_ms + wait_ms;
        if (wait_ms > back_ms) back_ms = wait_ms;
        sk_buffer_printf(&self->story, " %" PRId64 " s", wait_ms / 1000);
    }
    sk_buffer_append_byte(&self->story, '\n');
    return back_ms;
}

static int64_t cut_power(history *self, bool stands_still)
{
    return cut_power_for(self, PICK(self, 1, 20, 180, 600) * MINUTE, stands_still);
}

static void create_rule(history *self, const char *form, int64_t window_ms, bool is_critical)
{
    sk_buffer when = {0};
    for (const char *at = form; *at; at++) {
        if (*at == 'W') sk_buffer_printf(&when, "%" PRId64 "%s", window_ms / 1000, at[1] == ']' ? "s" : "");
        else sk_buffer_append_byte(&when, (uint8_t)*at);
    }
    const char *severity = is_critical ? "critical" : "warning", *unknown = PICK(self, 0, 1) ? " UNKNOWN OFF" : "";
    command(self, "RULE CREATE leak WHEN '%.*s' SEVERITY %s%s", (int)when.size, (const char *)when.data, severity,
            unknown);
    sk_buffer_deinit(&when);
}

static bool has_event(const char *event)
{
    char field[40];
    snprintf(field, sizeof field, "event\r\n$%zu\r\n%s\r\n", strlen(event), event);
    return strstr(say("XRANGE alarms - +"), field);
}

static const char *broken_promise(history *self)
{
    enum course course = (enum course)sk_prng_below(&self->random, COURSES);
    int64_t window_ms = PICK(self, 30, 120, 240) * MINUTE, slowest_ms = 0;
    const char *form = forms[sk_prng_below(&self->random, sizeof forms / sizeof *forms)];
    bool for_sensors = PICK(self, 0, 1);
    bool stands_still = PICK(self, 0, 1) || (course == NONE && for_sensors && form == forms[0]);
    for (meter *one = self->meters; one < self->meters + METERS; one++) {
        *one = (meter){PICK(self, MINUTE, window_ms / 30, window_ms / 10), .count = 1000000};
        if (one->every_ms > slowest_ms) slowest_ms = one->every_ms;
        sk_buffer_printf(&self->story, "a meter reports every %" PRId64 " s\n", one->every_ms / 1000);
    }
    if (stands_still) sk_buffer_append_text(&self->story, "no water flows in an outage\n");
    if (for_sensors) command(self, "SPACE ALTER default OPTION promql sensors");
    self->leaks = course == GOES_ON || course == STOPS || course == IS_MENDED;
    self->lacks_battery = course == GOES_ON && PICK(self, 0, 1);
    run(self, window_ms + 2 * slowest_ms);
    create_rule(self, form, window_ms, PICK(self, 0, 1) && (course != NONE || slowest_ms < 5 * MINUTE));
    run(self, PICK(self, MINUTE, slowest_ms));
    if (has_event("firing") != self->leaks) return "it is wrong before the outage";

    int64_t back_ms = cut_power(self, stands_still);
    if (PICK(self, 0, 0, 1)) {
        run(self, back_ms + window_ms / 3);
        back_ms = cut_power(self, stands_still);
    }
    if (self->leaks && has_event("resolved")) return "it has resolved while the leak went on";
    self->leaks = course == GOES_ON || course == BEGINS;
    if (course == IS_MENDED) {
        for (int i = 0; i < 6; i++) {
            run(self, back_ms + 2 * slowest_ms + window_ms / 10);
            if (has_event("resolved")) return NULL;
            back_ms = cut_power_for(self, window_ms * 4 / 10, stands_still);
        }
        return "further outages have kept it from ending";
    }
    run(self, back_ms + 2 * slowest_ms + window_ms * 8 / 10);
    if (course == BEGINS) return has_event("firing") ? NULL : "it is late";
    run(self, window_ms * 2 / 10);
    if (course == NONE) return has_event("firing") ? "it has fired without a leak" : NULL;
    if (course == GOES_ON) return has_event("resolved") ? "it has resolved while the leak went on" : NULL;
    return has_event("resolved") ? NULL : "it has outlasted the leak by more than a window";
}

static void promises_are_kept(void **state)
{
    history *self = *state;
    const char *broken = broken_promise(self);
    if (broken) fprintf(stderr, "%.*s", (int)self->story.size, (const char *)self->story.data);
    sk_buffer_deinit(&self->story);
    if (broken) fail_msg("seed %" PRIu64 ": %s", self->seed, broken);
}

static int try_seed(uint64_t seed)
{
    history one = {.seed = seed};
    sk_prng_init(&one.random, seed);
    const struct CMUnitTest tests[] = {{"promises_are_kept", promises_are_kept, site_open, site_close, &one}};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

int main(int argc, char **argv)
{
    // In these rare histories a mended leak's window keeps beginning within an outage.
    static const uint64_t rare[] = {893, 970, 2020};
    uint64_t first = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
    uint64_t count = argc > 2 ? strtoull(argv[2], NULL, 10) : argc > 1 ? 1 : HISTORIES;
    int failed = 0;
    for (uint64_t seed = first; seed < first + count; seed++) failed += try_seed(seed);
    for (size_t i = 0; argc == 1 && i < sizeof rare / sizeof *rare; i++) failed += try_seed(rare[i]);
    return failed != 0;
}
