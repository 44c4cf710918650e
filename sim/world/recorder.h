// Records a run as events of nodes and clients (sends, receives and internal events) and marks (faults, partitions,
// stages, the failure). sim/explain/timeline.h reads them back.
//
// Recording does not change the trace hash. Records are written at once, so they survive an assertion.
#ifndef SIM_WORLD_RECORDER_H
#define SIM_WORLD_RECORDER_H

#include "sim/base/causality.h"
#include "sim/world/world.h"

// An event's topic decides its colour in diagrams and its priority in excerpts.
#define SIM_TOPICS(X)                                                                          \
    X(LIFE, "start")        /* a process starts, runs on after a pause */                      \
    X(DEATH, "crash")       /* it is killed, loses power, is paused */                         \
    X(ROLE, "role")         /* a replica's role or term changes */                             \
    X(VOTE, "vote")         /* votes and pre-votes */                                          \
    X(LOG, "log")           /* a replica's log or what is durable, committed, applied of it */ \
    X(APPEND, "append")     /* entries and their acknowledgements */                           \
    X(BEAT, "heartbeat")    /* heartbeats */                                                   \
    X(READ, "read")         /* reads' rounds */                                                \
    X(FORWARD, "forward")   /* requests that another node asks for, and their answers */       \
    X(SNAPSHOT, "snapshot") /* pieces of snapshots */                                          \
    X(LINK, "link")         /* links between nodes */                                          \
    X(CLIENT, "client")     /* what clients ask and get */

enum sim_topic {
#define X(name, text) SIM_TOPIC_##name,
    SIM_TOPICS(X)
#undef X
        SIM_TOPIC_END
};
const char *sim_topic_name(enum sim_topic topic);

enum sim_mark { SIM_MARK_FAULT, SIM_MARK_CUT, SIM_MARK_UNCUT, SIM_MARK_STAGE, SIM_MARK_FAILED };

// Below: called by the world's parts, only when there is a recorder.

typedef struct sim_recorder sim_recorder;

// `out` stays the caller's and must outlive it.
sim_recorder *sim_recorder_open(FILE *out, const sim_world *world);

// Whole frames leave `from` now. The number of the first one's SEND; the others follow it.
uint32_t sim_recorder_send(sim_recorder *recorder, sk_node_id from, sk_node_id to, sk_slice frames);
// `event`: the frame's SEND. `frame` NULL: it came damaged. `from`: whom the receiver takes for the sender.
void sim_recorder_receive(sim_recorder *recorder, sk_node_id from, sk_node_id to, uint32_t event,
                          const sk_frame *frame);
void sim_recorder_node(sim_recorder *recorder, sk_node_id id, enum sim_topic topic, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
// Its replicas may have changed.
void sim_recorder_look(sim_recorder *recorder, const sim_computer *computer);

void sim_recorder_client(sim_recorder *recorder, uint32_t client, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
uint32_t sim_recorder_ask(sim_recorder *recorder, uint32_t client, sk_node_id to, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
uint32_t sim_recorder_reply(sim_recorder *recorder, sk_node_id from, uint32_t client, sk_slice bytes);
// What was asked (at the node) or replied (at the client) arrives; 0: it carries no message.
void sim_recorder_arrive(sim_recorder *recorder, sk_node_id node, uint32_t client, bool at_node, uint32_t event);

uint32_t sim_recorder_events(const sim_recorder *recorder); // so far
// See sim_timeline_mark for `a` and `b`.
void sim_recorder_mark(sim_recorder *recorder, enum sim_mark mark, uint32_t a, uint32_t b, const char *format, ...)
    __attribute__((format(printf, 5, 6)));

// ---- The records: read by sim/explain/timeline.c in a process of the same program ----

typedef struct sim_recorder_head {
    char magic[8];
    uint32_t node_count, client_count;
} sim_recorder_head;
#define SIM_RECORDER_MAGIC "SKCHRON1"

// The text's bytes follow.
typedef struct sim_recorder_record {
    sk_ns time;
    bool is_mark;
    uint8_t kind;     // enum sim_causal_kind or enum sim_mark
    uint8_t topic;    // events: enum sim_topic
    uint32_t process; // events
    uint32_t peer;    // SEND, RECEIVE: the other process
    uint32_t sent_by; // RECEIVE
    uint32_t a, b;    // marks: see sim_timeline_mark
    uint32_t size;    // of the text
} sim_recorder_record;

#endif
