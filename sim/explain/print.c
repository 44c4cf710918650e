#include "sim/explain/print.h"

#include <inttypes.h>
#include "base/alloc.h"

sim_selection sim_select_window(const sim_timeline *timeline, const sim_window *window)
{
    uint32_t count = timeline->causality.count;
    sim_selection made = {.events = sk_alloc((count + 1) * sizeof *made.events)};
    uint32_t first = 1, end = count + 1;
    while (first < end && timeline->events[first].time < window->from) first++;
    while (end > first && timeline->events[end - 1].time > window->to) end--;
    if (window->last && end - first > window->last) first = end - window->last;
    for (uint32_t event = first; event < end; event++) made.events[made.count++] = event;
    while (made.mark < timeline->mark_count && timeline->marks[made.mark].after + 1 < first) made.mark++;
    return made;
}

void sim_selection_deinit(sim_selection *selection)
{
    sk_free(selection->events);
    *selection = (sim_selection){0};
}

static void print_time(sk_ns time, FILE *out)
{
    fprintf(out, "%4" PRIu64 ".%06" PRIu64 " ", time / SK_S, time % SK_S / SK_US);
}

// ---- Marks ----

void sim_timeline_groups(const sim_timeline *timeline, uint32_t end, uint32_t groups[])
{
    bool cut[SK_NODES_MAX + 1][SK_NODES_MAX + 1] = {{false}};
    for (uint32_t i = 0; i < end; i++) {
        const sim_timeline_mark *mark = &timeline->marks[i];
        if (mark->mark != SIM_MARK_CUT && mark->mark != SIM_MARK_UNCUT) continue;
        if (mark->a <= SK_NODES_MAX && mark->b <= SK_NODES_MAX) cut[mark->a][mark->b] = mark->mark == SIM_MARK_CUT;
    }
    uint32_t nodes = timeline->node_count;
    for (uint32_t a = 1; a <= nodes; a++) groups[a] = a;
    for (uint32_t round = 0; round < nodes; round++) {
        for (uint32_t a = 1; a <= nodes; a++) {
            for (uint32_t b = 1; b <= nodes; b++) {
                if (a != b && !(cut[a][b] && cut[b][a]) && groups[b] < groups[a]) groups[a] = groups[b];
            }
        }
    }
}

// Prints "n1 n3 | n2", or the single directions if groups cannot express the cuts.
static void print_cuts(const sim_timeline *timeline, uint32_t first, uint32_t end, sk_buffer *out)
{
    uint32_t groups[SK_NODES_MAX + 1], count = 0;
    sim_timeline_groups(timeline, end, groups);
    for (uint32_t group = 1; group <= timeline->node_count; group++) {
        bool any = false;
        for (uint32_t a = 1; a <= timeline->node_count; a++) {
            if (groups[a] != group) continue;
            sk_buffer_printf(out, "%sn%" PRIu32, any ? " " : count ? " | " : "partition ", a);
            any = true;
        }
        count += any;
    }
    if (count > 1) return;
    out->size = 0;
    for (int cut = 1; cut >= 0; cut--) {
        const char *between = cut ? "cut " : out->size ? "; open again " : "open again ";
        for (uint32_t i = first; i < end; i++) {
            if ((timeline->marks[i].mark == SIM_MARK_CUT) != cut) continue;
            sk_buffer_printf(out, "%sn%" PRIu32 "->n%" PRIu32, between, timeline->marks[i].a, timeline->marks[i].b);
            between = ", ";
        }
    }
}

static bool is_cut(const sim_timeline_mark *mark)
{
    return mark->mark == SIM_MARK_CUT || mark->mark == SIM_MARK_UNCUT;
}

uint32_t sim_print_marks(const sim_timeline *timeline, uint32_t mark, sk_buffer *out)
{
    const sim_timeline_mark *first = &timeline->marks[mark];
    uint32_t end = mark + 1;
    switch (first->mark) {
    case SIM_MARK_FAULT: sk_buffer_printf(out, "fault %" PRIu32 ": %s", first->a, first->text); break;
    case SIM_MARK_FAILED: sk_buffer_printf(out, "FAILED: %s", first->text); break;
    case SIM_MARK_STAGE: sk_buffer_append_text(out, first->text); break;
    case SIM_MARK_CUT:
    case SIM_MARK_UNCUT:
        while (end < timeline->mark_count && is_cut(&timeline->marks[end]) && timeline->marks[end].time == first->time)
            end++;
        print_cuts(timeline, mark, end, out);
        break;
    }
    return end;
}

// Prints the marks from `mark` up to event `until`. Returns the next mark.
static uint32_t print_marks(const sim_timeline *timeline, uint32_t mark, uint32_t until, FILE *out, uint32_t *lines)
{
    sk_buffer text = {0};
    while (mark < timeline->mark_count && timeline->marks[mark].after < until) {
        sk_ns time = timeline->marks[mark].time;
        sk_buffer_clear(&text);
        mark = sim_print_marks(timeline, mark, &text);
        fputs("------- ", out);
        print_time(time, out);
        fprintf(out, "%.*s\n", (int)text.size, (const char *)text.data);
        (*lines)++;
    }
    sk_buffer_deinit(&text);
    return mark;
}

// ---- Events ----

static void print_head(const sim_timeline *timeline, uint32_t event, FILE *out)
{
    fprintf(out, "e%-6" PRIu32 " ", event);
    print_time(timeline->events[event].time, out);
}

void sim_print_event(const sim_timeline *timeline, uint32_t event, FILE *out)
{
    sk_buffer line = {0};
    sim_timeline_line(timeline, event, &line);
    print_head(timeline, event, out);
    fprintf(out, "%.*s [", (int)line.size, (const char *)line.data);
    const uint32_t *time = sim_causality_time(&timeline->causality, event);
    for (uint32_t i = 0; i < timeline->causality.process_count; i++) fprintf(out, "%s%" PRIu32, i ? "," : "", time[i]);
    fputs("]\n", out);
    sk_buffer_deinit(&line);
}

void sim_print_window(const sim_timeline *timeline, const sim_selection *selection, FILE *out)
{
    uint32_t mark = selection->mark, lines = 0;
    for (uint32_t i = 0; i < selection->count; i++) {
        mark = print_marks(timeline, mark, selection->events[i], out, &lines);
        sim_print_event(timeline, selection->events[i], out);
    }
    bool to_the_end = !selection->count || selection->events[selection->count - 1] == timeline->causality.count;
    if (to_the_end) print_marks(timeline, mark, UINT32_MAX, out, &lines);
}

uint32_t sim_print_excerpt(const sim_timeline *timeline, const sim_selection *selection, FILE *out)
{
    uint32_t mark = selection->mark, lines = 0;
    sk_buffer line = {0};
    for (uint32_t i = 0; i < selection->count; i++) {
        uint32_t event = selection->events[i];
        const sim_causal_event *causal = &timeline->causality.events[event];
        if (causal->kind == SIM_CAUSAL_SEND && timeline->events[event].received) continue;
        mark = print_marks(timeline, mark, event, out, &lines);
        sk_buffer_clear(&line);
        sim_timeline_line(timeline, event, &line);
        print_head(timeline, event, out);
        fprintf(out, "%.*s", (int)line.size, (const char *)line.data);
        if (causal->sent_by) fprintf(out, " (e%" PRIu32 ")", causal->sent_by);
        fputc('\n', out);
        lines++;
    }
    sk_buffer_deinit(&line);
    print_marks(timeline, mark, UINT32_MAX, out, &lines);
    return lines;
}

void sim_print_order(const sim_timeline *timeline, uint32_t a, uint32_t b, FILE *out)
{
    static const char *const says[] = {"is the same as", "happened before", "happened after", "is concurrent with"};
    enum sim_causal_order order = sim_causality_order(&timeline->causality, a, b);
    fprintf(out, "e%" PRIu32 " %s e%" PRIu32 "\n", a, says[order], b);
    if (order == SIM_CAUSAL_SAME || order == SIM_CAUSAL_CONCURRENT) {
        sim_print_event(timeline, a, out);
        if (a != b) sim_print_event(timeline, b, out);
        return;
    }
    uint32_t chain[2 * SIM_CAUSALITY_PROCESSES_MAX];
    bool before = order == SIM_CAUSAL_BEFORE;
    size_t count = sim_causality_chain(&timeline->causality, before ? a : b, before ? b : a, chain,
                                       2 * timeline->causality.process_count);
    for (size_t i = 0; i < count; i++) {
        if (i)
            fprintf(out, "  %s\n",
                    timeline->causality.events[chain[i]].sent_by == chain[i - 1]
                        ? "which sends what is received in"
                        : "which is earlier in the same process than");
        sim_print_event(timeline, chain[i], out);
    }
}
