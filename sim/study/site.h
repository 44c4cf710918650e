// Whole nodes on simulated disks and a faultless network, with a count of what costs them energy. Unlike sim/world it
// records no history and injects no faults, so it can run for days of virtual time.
#ifndef SIM_STUDY_SITE_H
#define SIM_STUDY_SITE_H

#include "server/node.h"
#include "sim/base/queue.h"
#include "sim/disk/disk.h"

enum { SIM_SITE_NODES_MAX = SK_VOTERS_MAX };
#define SIM_RADIO_TAIL (30 * SK_MS) // a radio stays awake this long after each packet

typedef struct sim_site sim_site;

typedef struct sim_gateway {
    sk_node_host host;
    sim_site *site;
    sk_node_id id;
    sk_node_config config; // may be changed before a start
    sk_profile profile;    // what its sensors say
    sim_disk *disk;
    uint64_t disk_size; // of which other programs leave it the disk's `capacity`; 0: not known
    sk_node *node;      // NULL: it is off
    sk_client *client;  // that of sim_gateway_request
    sk_buffer replies;  // to that client, since its last request
    sk_ns wake_at, radio_until;
    uint64_t turns, packets;
    sk_ns radio_time;
    bool deaf_to[SIM_SITE_NODES_MAX + 1];  // frames from that node vanish
    uint64_t link[SIM_SITE_NODES_MAX + 1]; // the number of its connection to that node; 0: none
    sk_ns delay[SIM_SITE_NODES_MAX + 1];   // of a packet to that node
    sk_ns sending_until[SIM_SITE_NODES_MAX + 1];
} sim_gateway;

// A further client of a gateway, with one request at a time.
typedef struct sim_site_client {
    sim_gateway *gateway;
    sk_client *client; // NULL: not connected. Its owner resets it when the gateway is powered off
    sk_slice request;
    void (*on_reply)(struct sim_site_client *client, sk_slice reply);
} sim_site_client;

struct sim_site {
    sim_gateway gateways[SIM_SITE_NODES_MAX + 1]; // by id
    uint32_t count;
    sk_ns now;
    sim_queue queue;
    sk_prng prng;
    sk_log_sink sink;
    uint64_t links;
    uint64_t bytes_per_s; // of each link and direction; 0: no limit
    uint64_t bytes_sent;
    uint64_t runs;
    bool links_by_hand; // a start makes no links
    bool interrupted;   // set it to make sim_site_run return early
};

void sim_site_init(sim_site *site, uint32_t count, uint64_t seed); // all are off
void sim_site_deinit(sim_site *site);
void sim_site_run(sim_site *site, sk_ns length);
void sim_site_skip(sim_site *site, sk_ns length); // all clocks go on, but nothing happens, as in a suspend
void sim_site_link(sim_site *site, sk_node_id a, sk_node_id b, bool up);
sim_gateway *sim_site_leader(sim_site *site); // of the default space; NULL: none
// The request arrives after `delay`, and is borrowed until then.
void sim_site_send(sim_site_client *client, sk_slice request, sk_ns delay);

void sim_gateway_start(sim_gateway *gateway); // and links it to all that run
void sim_gateway_power_off(sim_gateway *gateway);
void sim_gateway_wake(sim_gateway *gateway);              // call before any input to its node
sk_status sim_gateway_status(const sim_gateway *gateway); // of the default space
// Sends one inline command. False: the last one has no reply yet.
bool sim_gateway_request(sim_gateway *gateway, const char *command);

#endif
