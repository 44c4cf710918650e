#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "sim/cli/command.h"
#include "sim/cli/summary.h"
#include "sim/explain/diagram.h"
#include "sim/run/attempt.h"

enum { PICTURE_EVENTS = 150 };

// "e17", "17", "n2.5": the fifth event of n2.
static uint32_t event_of(const sim_timeline *timeline, const char *text)
{
    char *end = NULL;
    const char *digits = text + (*text == 'e');
    unsigned long event = strtoul(digits, &end, 10);
    if (end > digits && !*end && event >= 1 && event <= timeline->causality.count) return (uint32_t)event;
    size_t size = strcspn(text, ".");
    for (uint32_t process = 0; text[size] && process < timeline->causality.process_count; process++) {
        char name[16];
        sim_timeline_process(timeline, process, name);
        if (strlen(name) != size || strncmp(name, text, size) != 0) continue;
        unsigned long number = strtoul(text + size + 1, &end, 10);
        const sim_causal_line *line = &timeline->causality.lines[process];
        if (!*end && number >= 1 && number <= line->count) return line->events[number - 1];
    }
    fprintf(stderr, "skein-sim: there is no event %s: e1 to e%" PRIu32 ", or n2.5 for the fifth of n2\n", text,
            timeline->causality.count);
    exit(2);
}

static int write_picture(const sim_options *options, const sim_timeline *timeline, const sim_attempt_result *result)
{
    FILE *out = fopen(options->svg_path, "w");
    if (!out) sim_options_fail("cannot write ", options->svg_path);
    sim_window window = options->window;
    bool open = !window.from && window.to == SK_NEVER && !window.last;
    if (open) window.last = PICTURE_EVENTS;
    sim_selection selection = sim_select_window(timeline, &window);
    char title[200];
    snprintf(title, sizeof title, "skein-sim, seed %" PRIu64 ": %s; %" PRIu32 " of %" PRIu32 " events",
             options->batch.first, sim_verdict_text(result->verdict), selection.count, timeline->causality.count);
    sim_diagram_write(timeline, &selection, title, result->problem, out);
    printf("%s: %" PRIu32 " of %" PRIu32 " events\n", options->svg_path, selection.count, timeline->causality.count);
    sim_selection_deinit(&selection);
    return fclose(out) ? 1 : 0;
}

int sim_command_trace(const sim_options *options)
{
    FILE *recorder = tmpfile();
    if (!recorder) sim_options_fail("no temporary file", "");
    sim_attempt attempt = {
        .batch = &options->batch, .seed = options->batch.first, .overrides = &options->overrides, .recorder = recorder};
    sim_attempt_result result;
    sim_attempt_run(&attempt, &result);
    sim_timeline timeline;
    bool readable = sim_timeline_read(&timeline, recorder);
    fclose(recorder);
    if (!readable) {
        fprintf(stderr, "skein-sim: the run ended before anything happened: %s\n", result.problem);
        return (int)result.verdict;
    }
    int status = 0;
    if (options->before[0]) {
        uint32_t a = event_of(&timeline, options->before[0]), b = event_of(&timeline, options->before[1]);
        sim_print_order(&timeline, a, b, stdout);
    } else if (options->svg_path) {
        status = write_picture(options, &timeline, &result);
    } else {
        sim_selection selection = sim_select_window(&timeline, &options->window);
        sim_print_window(&timeline, &selection, stdout);
        sim_selection_deinit(&selection);
        printf("%s %s\n", sim_verdict_text(result.verdict), result.problem);
        status = (int)result.verdict;
    }
    sim_timeline_deinit(&timeline);
    return status;
}
