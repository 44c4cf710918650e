// Failure detectors on a simulated network, without the rest of a node, so that hundreds can run for hours.
//
// Messages take 1 to 10 ms and are lost one by one. No connection ever breaks, so silence is the only evidence. Each
// detector ticks once a second.
#ifndef SIM_STUDY_MESH_H
#define SIM_STUDY_MESH_H

#include "detect/detector.h"
#include "sim/base/queue.h"

typedef struct sim_mesh_node {
    sk_detector detector;
    bool down;
    uint32_t side;      // messages only pass between nodes of one side
    uint32_t deaf_to;   // nothing arrives from this node
    sk_ns slow_until;   // its messages, in and out, wait until then, while its ticks go on
    sk_ns paused_until; // nothing runs until then
} sim_mesh_node;

typedef struct sim_mesh sim_mesh;

struct sim_mesh {
    const sk_detect_method *method;
    uint32_t count;
    sim_mesh_node *nodes; // by id, from 1
    uint8_t *verdicts;    // as last seen, count * count
    uint32_t loss_percent;
    sk_ns now;
    sim_queue queue;
    sk_prng prng;
    uint64_t messages;
    size_t message_size_max;
    void (*changed)(sim_mesh *mesh, uint32_t observer, uint32_t about, enum sk_liveness verdict); // may be NULL
};

void sim_mesh_init(sim_mesh *mesh, const sk_detect_method *method, uint32_t count, uint64_t seed);
void sim_mesh_deinit(sim_mesh *mesh);
void sim_mesh_restart(sim_mesh *mesh, uint32_t id); // it is up, and remembers nothing
void sim_mesh_run(sim_mesh *mesh, sk_ns length);

#endif
