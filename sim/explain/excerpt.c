// Selects the most useful events from a failure's causal past. See print.h.
#include <string.h>
#include "base/alloc.h"
#include "sim/explain/print.h"

enum { RANKS = 7, LEFT_OUT = RANKS };

static bool has(const char *text, const char *part)
{
    return strstr(text, part) != NULL;
}

// Events of higher rank are dropped first.
static int rank_of(const sim_timeline *timeline, uint32_t event, const char *problem, bool about_key)
{
    const sim_timeline_event *about = &timeline->events[event];
    bool system = !strncmp(about->text, "sys ", 4) && !has(problem, "space 0");
    switch (about->topic) {
    case SIM_TOPIC_DEATH: return 0;
    case SIM_TOPIC_LIFE: return 1;
    case SIM_TOPIC_ROLE:
        return system                                                                                       ? 5
               : has(about->text, "leader") || has(about->text, "halted") || has(about->text, "recovering") ? 0
                                                                                                            : 2;
    case SIM_TOPIC_CLIENT:
        if (!about_key) return 5;
        return sim_timeline_names(problem, about->text) ? 0 : 5;
    case SIM_TOPIC_VOTE: return system || has(about->text, "PREVOTE") ? 5 : about_key ? 3 : 1;
    case SIM_TOPIC_LOG: return system ? 5 : has(about->text, "commit") ? 3 : 4;
    case SIM_TOPIC_APPEND: return system ? 5 : has(about->text, "APPEND term") && !has(about->text, "+0") ? 2 : 4;
    case SIM_TOPIC_FORWARD:
    case SIM_TOPIC_SNAPSHOT: return 4;
    default: return 6;
    }
}

// Are two events with this process and text already selected?
static bool told_often(const sim_timeline *timeline, uint32_t event, const bool *chosen)
{
    const sim_causal_line *line = &timeline->causality.lines[timeline->causality.events[event].process];
    int alike = 0;
    for (uint32_t i = line->count; i-- > 0 && alike < 2;) {
        uint32_t other = line->events[i];
        alike += chosen[other] && !strcmp(timeline->events[other].text, timeline->events[event].text);
    }
    return alike >= 2;
}

// A delivered message is printed at its arrival.
static bool told_elsewhere(const sim_timeline *timeline, uint32_t event)
{
    return timeline->causality.events[event].kind == SIM_CAUSAL_SEND && timeline->events[event].received;
}

static uint32_t mark_lines(const sim_timeline *timeline, uint32_t mark)
{
    uint32_t lines = 0;
    sk_buffer unused = {0};
    for (; mark < timeline->mark_count; lines++) {
        sk_buffer_clear(&unused);
        mark = sim_print_marks(timeline, mark, &unused);
    }
    sk_buffer_deinit(&unused);
    return lines;
}

sim_selection sim_select_excerpt(const sim_timeline *timeline, uint32_t failure, const char *problem,
                                 uint32_t lines_max)
{
    uint32_t count = timeline->causality.count, first_mark = 0;
    while (mark_lines(timeline, first_mark) > lines_max / 2) first_mark++; // the newest; half of the room at most
    uint32_t marks = mark_lines(timeline, first_mark);
    bool *chosen = sk_alloc_zeroed(count + 1);
    bool about_key = false;
    for (uint32_t i = 1; i <= count && !about_key; i++)
        about_key = sim_timeline_names(problem, timeline->events[i].text);
    uint32_t left = lines_max > marks + 1 ? lines_max - marks - 1 : 0;
    chosen[failure] = failure > 0;
    for (int rank = 0; rank < RANKS && left; rank++) {
        for (uint32_t event = failure; event-- > 1 && left;) {
            if (chosen[event] || told_elsewhere(timeline, event) ||
                !sim_causality_before(&timeline->causality, event, failure) ||
                rank_of(timeline, event, problem, about_key) != rank ||
                (rank > 1 && told_often(timeline, event, chosen)))
                continue;
            chosen[event] = true;
            left--;
        }
    }
    for (uint32_t event = count; event > 0; event--) {
        uint32_t sent_by = timeline->causality.events[event].sent_by;
        if (chosen[event] && sent_by) chosen[sent_by] = true;
    }
    sim_selection made = {.events = sk_alloc((count + 1) * sizeof *made.events), .mark = first_mark};
    for (uint32_t event = 1; event <= count; event++) {
        if (chosen[event]) made.events[made.count++] = event;
    }
    sk_free(chosen);
    return made;
}
