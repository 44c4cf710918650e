// A simulated site (site.h), with what its owner does to it: switches, cables, images, replacements and recoveries.
// Machines dial each other and judge hellos as the daemon does, so several clusters may share the network.
// A machine keeps its node number, so two cards with one number take turns.
#ifndef SIM_STUDY_OWNER_H
#define SIM_STUDY_OWNER_H

#include "sim/study/site.h"

typedef struct sim_owner {
    sim_site site;
    sk_node_host_ops ops;
    bool is_blind;      // hellos and reports lose their lineage on the way
    uint32_t unplugged; // a bit for each machine that is behind a broken cable
    uint32_t cutting;   // and for each that has asked to cut its links
    uint32_t retired;   // and for each that was ever seen retired
    uint32_t restarted; // or has asked to be started again
    void (*send)(sk_node_host *host, sk_node_id peer, sk_slice frames); // the site's own
} sim_owner;

void sim_owner_init(sim_owner *owner, uint32_t count, uint64_t seed, bool is_blind); // all are off
void sim_owner_wait(sim_owner *owner, sk_ns length);
// `machines` has a bit for each id. They go on in a random order, with short pauses, and off at the same moment.
void sim_owner_switch(sim_owner *owner, uint32_t machines, bool on);
// Sends an inline command. The reply is valid until the next one, and empty if none came.
sk_slice sim_owner_ask(sim_owner *owner, sk_node_id id, const char *format, ...) __attribute__((format(printf, 3, 4)));

sim_disk *sim_owner_take_image(sim_owner *owner, sk_node_id id);
// These are for a machine that is off.
void sim_owner_put_back(sim_owner *owner, sk_node_id id, sim_disk *image); // and closes it
bool sim_owner_replace(sim_owner *owner, sk_node_id id, sk_node_id via);   // false: the site refuses
void sim_owner_recover(sim_owner *owner, sk_node_id id, bool is_rehearsal);

#endif
