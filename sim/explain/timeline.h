// A recording read back: a run's events with their texts and vector times, and the marks between them.
#ifndef SIM_EXPLAIN_TIMELINE_H
#define SIM_EXPLAIN_TIMELINE_H

#include "base/arena.h"
#include "sim/world/recorder.h"

typedef struct sim_timeline_event {
    sk_ns time;
    enum sim_topic topic;
    uint32_t received; // SEND: how often it arrived
    uint32_t peer;     // the other process of a message
    const char *text;  // without process and kind: "VOTE term 5 last 12"
} sim_timeline_event;

typedef struct sim_timeline_mark {
    sk_ns time;
    uint32_t after; // the newest event then; 0: none yet
    enum sim_mark mark;
    // CUT, UNCUT: from and to. FAULT: its number in the plan, and the event after which it struck. FAILED: the failing
    // event, or 0.
    uint32_t a, b;
    const char *text;
} sim_timeline_mark;

typedef struct sim_timeline {
    uint32_t node_count, client_count; // processes are numbered from 0: nodes, clients, the auditor
    sim_causality causality;
    sim_timeline_event *events; // by number; [0] unused
    uint32_t capacity;
    sim_timeline_mark *marks;
    uint32_t mark_count, mark_capacity;
    sk_arena texts;
} sim_timeline;

// Reads all records from the start of `in`. False: its header is missing or wrong.
bool sim_timeline_read(sim_timeline *timeline, FILE *in);
void sim_timeline_deinit(sim_timeline *timeline);
// "n2", "c3", "audit"
void sim_timeline_process(const sim_timeline *timeline, uint32_t process, char out[16]);
// The whole event as one line without its number and times: "n2 send VOTE term 5 -> n3".
void sim_timeline_line(const sim_timeline *timeline, uint32_t event, sk_buffer *out);
// The event at which a run that ended with `problem` failed: the newest of the process that the check looked at; else
// the newest that names a key which the problem names, or of the node or client that it names; else the newest. 0:
// there are no events.
uint32_t sim_timeline_failure(const sim_timeline *timeline, const char *problem);
// Does the text name a key that the problem names?
bool sim_timeline_names(const char *problem, const char *text);

#endif
