#include "sim/explain/timeline.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include "base/alloc.h"
#include "base/assert.h"

static const char *keep_text(sim_timeline *timeline, const char *text, size_t size)
{
    char *kept = sk_arena_take(&timeline->texts, size + 1);
    memcpy(kept, text, size);
    kept[size] = 0;
    return kept;
}

static bool sane(const sim_timeline *timeline, const sim_recorder_record *record)
{
    const sim_causality *causality = &timeline->causality;
    if (record->size > 1000) return false;
    if (record->is_mark) return record->kind <= SIM_MARK_FAILED;
    return record->kind <= SIM_CAUSAL_RECEIVE && record->topic < SIM_TOPIC_END &&
           record->process < causality->process_count && record->peer < causality->process_count &&
           record->sent_by <= causality->count;
}

static void add_event(sim_timeline *timeline, const sim_recorder_record *record, const char *text)
{
    uint32_t event =
        sim_causality_add(&timeline->causality, (enum sim_causal_kind)record->kind, record->process, record->sent_by);
    if (event >= timeline->capacity) {
        timeline->capacity = timeline->capacity ? timeline->capacity * 2 : 1024;
        timeline->events = sk_realloc(timeline->events, timeline->capacity * sizeof *timeline->events);
    }
    sim_timeline_event *made = &timeline->events[event];
    *made = (sim_timeline_event){
        .time = record->time, .topic = (enum sim_topic)record->topic, .peer = record->peer, .text = text};
    if (!record->sent_by) return;
    sim_timeline_event *sent = &timeline->events[record->sent_by];
    sent->received++;
    if (!record->size) made->text = sent->text;
}

static void add_mark(sim_timeline *timeline, const sim_recorder_record *record, const char *text)
{
    if (timeline->mark_count == timeline->mark_capacity) {
        timeline->mark_capacity = timeline->mark_capacity ? timeline->mark_capacity * 2 : 64;
        timeline->marks = sk_realloc(timeline->marks, timeline->mark_capacity * sizeof *timeline->marks);
    }
    sim_timeline_mark made = {.time = record->time,
                              .after = timeline->causality.count,
                              .mark = (enum sim_mark)record->kind,
                              .a = record->a,
                              .b = record->b,
                              .text = text};
    uint32_t at = timeline->mark_count++;
    if (made.mark == SIM_MARK_FAULT) { // before what it did
        made.after = record->b;
        for (; at > 0 && timeline->marks[at - 1].after >= made.after && timeline->marks[at - 1].time == made.time &&
               timeline->marks[at - 1].mark != SIM_MARK_FAULT;
             at--)
            timeline->marks[at] = timeline->marks[at - 1];
    }
    timeline->marks[at] = made;
}

bool sim_timeline_read(sim_timeline *timeline, FILE *in)
{
    memset(timeline, 0, sizeof *timeline);
    sim_recorder_head head;
    rewind(in);
    if (fread(&head, sizeof head, 1, in) != 1 || memcmp(head.magic, SIM_RECORDER_MAGIC, sizeof head.magic) != 0)
        return false;
    timeline->node_count = head.node_count;
    timeline->client_count = head.client_count;
    sim_causality_init(&timeline->causality, head.node_count + head.client_count);
    sim_recorder_record record;
    char text[1000];
    // A process that died may have left half a record: what came before counts.
    while (fread(&record, sizeof record, 1, in) == 1 && sane(timeline, &record) &&
           fread(text, 1, record.size, in) == record.size) {
        const char *kept = keep_text(timeline, text, record.size);
        if (record.is_mark) add_mark(timeline, &record, kept);
        else add_event(timeline, &record, kept);
    }
    return true;
}

void sim_timeline_deinit(sim_timeline *timeline)
{
    if (timeline->causality.process_count) sim_causality_deinit(&timeline->causality);
    sk_free(timeline->events);
    sk_free(timeline->marks);
    sk_arena_deinit(&timeline->texts);
    memset(timeline, 0, sizeof *timeline);
}

void sim_timeline_process(const sim_timeline *timeline, uint32_t process, char out[16])
{
    uint32_t client = process - timeline->node_count;
    if (process < timeline->node_count) snprintf(out, 16, "n%" PRIu32, process + 1);
    else if (client + 1 < timeline->client_count) snprintf(out, 16, "c%" PRIu32, client);
    else snprintf(out, 16, "audit");
}

// Is this an arrival of a message that had arrived before?
static bool again(const sim_timeline *timeline, uint32_t event)
{
    const sim_causal_event *causal = &timeline->causality.events[event];
    if (!causal->sent_by || timeline->events[causal->sent_by].received < 2) return false;
    const sim_causal_line *line = &timeline->causality.lines[causal->process];
    for (uint32_t i = 0; i + 1 < causal->number; i++) {
        if (timeline->causality.events[line->events[i]].sent_by == causal->sent_by) return true;
    }
    return false;
}

void sim_timeline_line(const sim_timeline *timeline, uint32_t event, sk_buffer *out)
{
    const sim_causal_event *causal = &timeline->causality.events[event];
    const sim_timeline_event *about = &timeline->events[event];
    char process[16], peer[16];
    sim_timeline_process(timeline, causal->process, process);
    sim_timeline_process(timeline, about->peer, peer);
    switch (causal->kind) {
    case SIM_CAUSAL_INTERNAL: sk_buffer_printf(out, "%s %s", process, about->text); break;
    case SIM_CAUSAL_SEND:
        sk_buffer_printf(out, "%s send %s -> %s%s", process, about->text, peer,
                         about->received ? "" : " (never arrives)");
        break;
    case SIM_CAUSAL_RECEIVE:
        sk_buffer_printf(out, "%s receive %s <- %s", process, about->text, peer);
        if (causal->sent_by && timeline->causality.events[causal->sent_by].process != about->peer) {
            sim_timeline_process(timeline, timeline->causality.events[causal->sent_by].process, peer);
            sk_buffer_printf(out, " (which %s sent)", peer);
        }
        if (again(timeline, event)) sk_buffer_append_text(out, " (again)");
        break;
    }
}

// ---- Where it failed ----

static bool is_word(const char *text, const char *word, size_t size)
{
    for (const char *at = text; (at = strstr(at, word)); at++) {
        bool begins = at == text || !isalnum((unsigned char)at[-1]);
        if (begins && !isalnum((unsigned char)at[size])) return true;
    }
    return false;
}

// The next word of the form "a7": a key's name. False: no more.
static bool next_key(const char **problem, char out[16])
{
    for (const char *at = *problem; *at; at++) {
        bool begins = at == *problem || !isalnum((unsigned char)at[-1]);
        size_t size = 1;
        while (isdigit((unsigned char)at[size])) size++;
        if (!begins || !islower((unsigned char)*at) || size < 2 || size > 15 || isalnum((unsigned char)at[size]))
            continue;
        memcpy(out, at, size);
        out[size] = 0;
        *problem = at + size;
        return true;
    }
    return false;
}

bool sim_timeline_names(const char *problem, const char *text)
{
    char key[16];
    while (next_key(&problem, key)) {
        if (is_word(text, key, strlen(key))) return true;
    }
    return false;
}

uint32_t sim_timeline_failure(const sim_timeline *timeline, const char *problem)
{
    for (uint32_t i = timeline->mark_count; i-- > 0;) {
        if (timeline->marks[i].mark == SIM_MARK_FAILED && timeline->marks[i].a) return timeline->marks[i].a;
    }
    for (uint32_t event = timeline->causality.count; event > 0; event--) {
        if (sim_timeline_names(problem, timeline->events[event].text)) return event;
    }
    for (uint32_t process = 0; process < timeline->causality.process_count; process++) {
        bool node = process < timeline->node_count;
        char name[24];
        snprintf(name, sizeof name, "%s %" PRIu32, node ? "node" : "client",
                 node ? process + 1 : process - timeline->node_count);
        const sim_causal_line *line = &timeline->causality.lines[process];
        if (line->count && is_word(problem, name, strlen(name))) return line->events[line->count - 1];
    }
    return timeline->causality.count;
}
